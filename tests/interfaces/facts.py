"""An interface as a set of facts, and the two rules by which it is compared with that of a release.

A fact is a path of words, such as ("Server", "send", "parameter to", "position 1"). So is each of its beginnings.
"""

from collections.abc import Iterable, Iterator
from itertools import groupby

Fact = tuple[str, ...]

#: Ends the path of what every program has to write or handle: a required argument, or a variant of an exhaustive enum.
REQUIRED = "!"
#: Ends the path of a field that programs can count on receiving.
ALWAYS = "always"


def below(word: str, facts: Iterable[Fact] = (), *, required: bool = False) -> Iterator[Fact]:
    yield (word, REQUIRED) if required else (word,)
    for fact in facts:
        yield (word, *fact)


def with_beginnings(facts: Iterable[Fact]) -> set[Fact]:
    return {fact[:length] for fact in facts for length in range(len(fact) + 1)} | {()}


def breaks(released: set[Fact], today: set[Fact]) -> Iterator[str]:
    """Nothing that was released is gone, and nothing that was released requires more."""
    added = sorted(today - released)
    for fact in sorted(released - today):
        if fact[-1] != REQUIRED and fact[:-1] in today:
            instead = [new[-1] for new in added if new[:-1] == fact[:-1] and new[-1] != REQUIRED]
            yield f"{' > '.join(fact)}: gone or changed" + (f" (new there: {', '.join(instead)})" if instead else "")
    for fact in added:
        if fact[-1] == REQUIRED and fact[:-2] in released:
            yield f"{' > '.join(fact[:-1])}: released programs would have to give or handle this"


def to_lines(facts: Iterable[Fact], depth: int = 0) -> Iterator[str]:
    """A tree, indented by tabs. Words that have nothing below them follow their parent on its line."""
    for word, group in groupby(sorted(filter(None, facts)), key=lambda fact: fact[0]):
        children = [fact[1:] for fact in group if fact[1:]]
        branches = {child[0] for child in children if child[1:]}
        yield "\t" * depth + "\t".join([word, *(child[0] for child in children if child[0] not in branches)])
        yield from to_lines((child for child in children if child[0] in branches), depth + 1)


def from_lines(lines: Iterable[str]) -> Iterator[Fact]:
    path: Fact = ()
    for line in lines:
        text = line.lstrip("\t")
        word, *leaves = text.split("\t")
        path = (*path[: len(line) - len(text)], word)
        yield path
        yield from ((*path, leaf) for leaf in leaves)

"""Commands and flags as the programs' help shows them, and settings as the generated reference does."""

import os
import re
import subprocess
from collections.abc import Iterator
from pathlib import Path

from facts import Fact, below


def programs() -> Iterator[Fact]:
    campanile = Path(os.environ["CAMPANILE_BIN"])
    yield from below("campanile", _command([str(campanile)]))
    yield from below("campanile-bench", _command([str(campanile.with_name("campanile-bench"))]))


def _command(words: list[str]) -> Iterator[Fact]:
    text = subprocess.check_output([*words, "--help"], text=True, env={"COLUMNS": "1000"})
    text = text[text.index("Usage: ") :].partition("\nExample")[0]
    yield from arguments(text)
    for aliases in re.findall(r"\[alias(?:es)?:([^]]*)", text):
        yield from ((f"alias {alias.strip()}",) for alias in aliases.split(","))
    for name in re.findall(r"^  ([a-z][\w-]*)(?:  |$)", text.partition("\nOptions:")[0], re.MULTILINE):
        if name != "help":
            yield from below(name, _command([*words, name]))


def arguments(text: str) -> Iterator[Fact]:
    usage, _, entries = text.partition("\n")
    if "<COMMAND>" in usage:
        yield from below("a command", required=True)
    for first in re.findall(r" <(--[\w-]+)", usage):
        yield from below(f"{first} or an alternative", required=True)
    position = 0
    for head, details in re.findall(r"^ {2,6}([-<\[](?:\S| (?! ))*)(.*(?:\n+ {7}.*)*)", entries, re.MULTILINE):
        facts: list[Fact] = [(f"${name}",) for name in re.findall(r"\[env:\s+(\w+)", details)]
        listed = " ".join(re.findall(r"\[possible\s+values:([^]]*)", details)).replace(",", " ").split()
        facts += [(f"={value}",) for value in listed + re.findall(r"^ +- ([\w-]+)(?::|$)", details, re.MULTILINE)]
        if head.endswith("..."):
            facts.append(("many",))
        flags = re.findall(r"(?<!\S)--?\w[\w-]*", head)
        if not flags:
            position += 1
            yield from below(f"argument {position}", facts, required=head.startswith("<"))
        elif flags[-1] != "--help":
            facts += [("value" if "<" in head else "switch",), *((short,) for short in flags[:-1])]
            yield from below(flags[-1], facts, required=flags[-1] in usage.split())


def settings() -> Iterator[Fact]:
    section = ""
    for line in Path("docs/reference/settings.md").read_text().splitlines():
        if heading := re.fullmatch(r"(?:# )?(\[+[\w.]+\]+)", line):
            section = heading[1]
        elif key := re.match(r"(?:# )?(\w+) = ", line):
            yield (section, key[1])

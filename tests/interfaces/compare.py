"""Compares today's interfaces with the lists in released/. tests/parts/interfaces runs it from the checkout's root."""

import json
import re
import subprocess
import sys
from collections.abc import Callable, Iterable
from pathlib import Path

import commands
import python_package
import rust
import schemas
from facts import Fact, breaks, from_lines, to_lines, with_beginnings

HERE = Path(__file__).parent


def typescript() -> Iterable[Fact]:
    return map(tuple, json.loads(subprocess.check_output(["node", "client/scripts/interfaces.js"])))


def c_header() -> Iterable[Fact]:
    """Each declaration, without the names of its parameters."""
    header = re.sub(r"#include.*", "", Path("client/phone/ffi/include/campanile.h").read_text())
    code = subprocess.check_output(["cc", "-E", "-P", "-"], input=header, text=True)
    if 'extern "C"' in header:
        yield ("linkage for C++",)
    for declaration in code.split(";")[:-1]:
        yield (re.sub(r"(?:(?<=\w) |(?<=\*))\w+(?=[,)])", "", " ".join(declaration.split())),)


KINDS: dict[str, Callable[[], Iterable[Fact]]] = {
    "rust": rust.client,
    "typescript": typescript,
    "python": python_package.package,
    "c-header": c_header,
    "c-json": schemas.c_json,
    "openapi": schemas.openapi,
    "asyncapi": schemas.asyncapi,
    "commands": commands.programs,
    "settings": commands.settings,
}


def is_whole(kind: str, *, store: bool) -> bool:
    path = HERE / "released" / f"{kind}.txt"
    released = with_beginnings(from_lines(path.read_text().splitlines()))
    today = with_beginnings(KINDS[kind]())
    found = list(breaks(released, today))
    for finding in found:
        print(f"FAIL {kind}: {finding}")
    if not found:
        print(f"ok {kind}: {len(released)} released facts, {len(today - released)} new")
        if store:
            path.write_text("".join(f"{line}\n" for line in to_lines(today)))
    return not found


def main(arguments: list[str]) -> None:
    kinds = [argument for argument in arguments if argument != "store"] or list(KINDS)
    if not KINDS.keys() >= set(kinds):
        sys.exit(f"expected compile, store, or some of: {' '.join(KINDS)}")
    if broken := [kind for kind in kinds if not is_whole(kind, store="store" in arguments)]:
        sys.exit(f"See tests/interfaces/README.md, and repeat with: tests/run interfaces {' '.join(broken)}")


if __name__ == "__main__":
    main(sys.argv[1:])

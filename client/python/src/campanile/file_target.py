"""Where files are saved."""

from __future__ import annotations

import contextlib
import itertools
import os
from collections.abc import Iterable
from pathlib import Path
from typing import IO, Union

from .file_names import safe_name
from .ids import new_id

#: A path, that of a directory with a slash at its end, or a file object. Without it, the bytes are the result.
Target = Union[str, "os.PathLike[str]", IO[bytes], None]
Downloaded = Union[bytes, Path, None]


def save(pieces: Iterable[bytes], name: str, to: Target) -> Downloaded:
    """``name`` is as the sender wrote it. Returns the bytes, or the path where the file is now."""
    if to is None:
        return b"".join(pieces)
    if not isinstance(to, (str, os.PathLike)):
        for piece in pieces:
            to.write(piece)
        return None
    given = Path(to)
    if str(to).endswith(("/", os.sep)):
        given.mkdir(parents=True, exist_ok=True)
    if not given.is_dir():
        return _write(pieces, given)
    path = _free_path(given, safe_name(name))
    try:
        return _write(pieces, path)
    except BaseException:
        path.unlink()
        raise


def _write(pieces: Iterable[bytes], path: Path) -> Path:
    """A partial file never appears there."""
    part = path.with_name(f".{new_id()}.part")
    try:
        with part.open("xb") as file:
            for piece in pieces:
                file.write(piece)
        return part.replace(path)
    except BaseException:
        with contextlib.suppress(FileNotFoundError):
            part.unlink()
        raise


def _free_path(directory: Path, name: str) -> Path:
    """``cat.jpg``, or ``cat (2).jpg`` if that is there: nothing is overwritten."""
    wanted = directory / name
    for number in itertools.count(1):
        path = wanted if number == 1 else wanted.with_name(f"{wanted.stem} ({number}){wanted.suffix}")
        with contextlib.suppress(FileExistsError):
            path.touch(exist_ok=False)
            return path
    raise AssertionError("counting has no end")

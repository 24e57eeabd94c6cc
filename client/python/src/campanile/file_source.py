"""Files on their way out."""

from __future__ import annotations

import contextlib
import io
import os
import shutil
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import IO, Any, Union

from .errors import ServiceError

#: A path, bytes, or a file object that is open for reading bytes.
FileSource = Union[str, "os.PathLike[str]", bytes, IO[bytes]]


class Source:
    """Something to send, which can be read at any place."""

    def __init__(self, file: IO[bytes], name: str | None) -> None:
        if not name:
            raise TypeError("name: bytes have none, so say what the file is called, such as report.pdf")
        self.name = name
        self._file = file
        self._start = file.tell()
        self.size = file.seek(0, os.SEEK_END) - self._start
        if self._start and self.size <= 0:
            raise ValueError(f"file: {name} is at its end and would arrive empty: call seek(0) first")
        self._before = self._state()

    def read(self, offset: int, length: int) -> bytes:
        self._file.seek(self._start + offset)
        content = self._file.read(min(length, self.size - offset))
        if self._state() != self._before:
            message = f"{self.name} was changed while it was sent: send it again"
            raise ServiceError({"name": "file_changed", "message": message, "effect": "none", "retryable": True})
        return content

    def _state(self) -> tuple[int, int] | None:
        try:
            there = os.fstat(self._file.fileno())
        except (OSError, AttributeError):  # It is in memory alone.
            return None
        return there.st_size, there.st_mtime_ns


@contextlib.contextmanager
def open_source(file: FileSource, name: str | None) -> Iterator[Source]:
    """A file object stays open, and is read from where it stands."""
    if isinstance(file, (str, os.PathLike)):
        with Path(file).open("rb") as opened:
            yield Source(opened, name or Path(file).name)
    elif isinstance(file, (bytes, bytearray, memoryview)):
        yield Source(io.BytesIO(file), name)
    elif isinstance(file, io.TextIOBase) or not hasattr(file, "read"):
        raise TypeError('file: expected a path, bytes or a file that is open for bytes: open(path, "rb")')
    elif _is_seekable(file):
        yield Source(file, name or _name_of(file))
    else:
        # The service asks first how long a file is, and after a cut for what has gone by.
        with tempfile.TemporaryFile() as kept:
            shutil.copyfileobj(file, kept)
            kept.seek(0)
            yield Source(kept, name or _name_of(file))


def _is_seekable(file: Any) -> bool:
    return hasattr(file, "seekable") and bool(file.seekable())


def _name_of(file: Any) -> str | None:
    # Pipes and files without a name have a number.
    name = getattr(file, "name", None)
    return Path(name).name if isinstance(name, str) else None

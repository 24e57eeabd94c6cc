"""Files on their way to the service and back, however often the way breaks."""

from __future__ import annotations

import contextlib
import random
import threading
import time
from collections.abc import Callable, Iterator, Mapping
from typing import Any, Literal, Union
from urllib.parse import urlsplit

from .errors import ServiceError
from .exchange import Connections, read_answer
from .file_names import fitting_name, kind_of, type_of
from .file_source import FileSource, Source, open_source
from .file_target import Downloaded, Target, save
from .picture_size import PICTURE_HEAD_BYTES, picture_size
from .repeat import pause_seconds
from .small_versions import SmallVersions, small_versions

#: Gets how many bytes have gone by, and how many there are.
Progress = Union[Callable[[int, int], Any], None]
#: A small JPEG, PNG or WebP to show in a file's place. ``None``: Pillow makes one, if it is installed. ``False``: none.
Thumbnail = Union[FileSource, Literal[False], None]

_PIECE_BYTES = 4 * 1024 * 1024
# Many proxies refuse larger bodies than this with status 413.
_SMALL_PIECE_BYTES = 1024 * 1024
_READ_BYTES = 64 * 1024
# Nodes cut what stands still for half as long.
_SILENCE_SECONDS = 60.0
# Uploads that the service lost, one after the other.
_LOSSES_MAX = 3
_TUS = {"Tus-Resumable": "1.0.0"}
_GONE = (404, 410)
_PASSING = frozenset([408, 409, 423, 425, 429, 460])


class Files:
    """Sends by tus 1.0: https://tus.io/protocols/resumable-upload. Any number of threads may use it at once.

    It is tried for ``give_up_after`` seconds while nothing moves.
    """

    def __init__(self, connections: Connections, give_up_after: float) -> None:
        self._connections, self._give_up_after = connections, give_up_after
        self._last_url = ""
        self._stopped = threading.Event()

    def stop(self) -> None:
        """Whatever is on its way fails."""
        self._stopped.set()
        self._connections.abort()

    def upload(
        self,
        file: FileSource,
        begin: Callable[[int], str],
        *,
        name: str | None,
        thumbnail: Thumbnail,
        on_progress: Progress,
    ) -> dict[str, Any]:
        """The body of a message with the file. ``begin`` asks the service for a place for so many bytes."""
        with contextlib.ExitStack() as opened:
            source = opened.enter_context(open_source(file, name))
            own = opened.enter_context(open_source(thumbnail, "thumbnail")) if thumbnail else None
            called = fitting_name(source.name)
            media_type = type_of(called)
            kind = kind_of(media_type)
            size = picture_size(source.read(0, PICTURE_HEAD_BYTES)) if kind == "image" else {}
            made = small_versions(source, size) if thumbnail is None else SmallVersions()
            address = self._store(source, begin, on_progress)
            body = {"kind": kind, "file": address, "name": called, "type": media_type, **size}
            if made.preview:
                body["preview"] = made.preview
            if own:
                body["thumbnail"] = self._store(own, begin, None)
            elif made.thumbnail:
                # The picture is there, so its message is sent even if there is no room for more.
                with contextlib.suppress(ServiceError), open_source(made.thumbnail, "thumbnail") as small:
                    body["thumbnail"] = self._store(small, begin, None)
            return body

    def _store(self, source: Source, begin: Callable[[int], str], on_progress: Progress) -> str:
        """The upload's address."""
        for _ in range(_LOSSES_MAX):
            address = begin(source.size)
            if self._bring(source, address, on_progress):
                return address
        raise ServiceError({"name": "file_not_found", "message": "the service lost the upload", "retryable": True})

    def download(
        self, body: Mapping[str, Any] | None, locate: Callable[[str], str], to: Target, on_progress: Progress
    ) -> Downloaded:
        """``locate`` asks the service for the address of a file."""
        if not body or not isinstance(body.get("file"), str):
            raise TypeError("download: this message has no file")
        pieces = self._pieces(lambda: locate(body["file"]), body["size"], on_progress)
        return save(pieces, body["name"], to)

    def _bring(self, source: Source, path: str, on_progress: Progress) -> bool:
        """Whether the address was good to the end."""
        patience = _Patience(self._give_up_after, self._stopped)
        piece_bytes, arrived = _PIECE_BYTES, 0
        offset: int | None = 0
        while offset is None or offset < source.size:
            piece = None if offset is None else self._read(source, path, offset, piece_bytes)
            try:
                offset = self._send(path, offset, piece)
            except ServiceError as error:
                if error.status in _GONE:
                    return False
                if error.status == 413 and piece_bytes > _SMALL_PIECE_BYTES:
                    piece_bytes = _SMALL_PIECE_BYTES
                else:
                    patience.wait(error)
                    self._connections.nodes.leave(self._last_url)
                offset = None
                continue
            if offset > arrived:
                patience.renew()
            arrived = offset
            if on_progress:
                on_progress(offset, source.size)
        return True

    def _read(self, source: Source, path: str, offset: int, length: int) -> bytes:
        try:
            return source.read(offset, length)
        except ServiceError:
            # What has come of it is not to take the app's room for a day.
            self._give_up(path)
            raise

    def _give_up(self, path: str) -> None:
        with contextlib.suppress(ServiceError):  # The service finds out in time.
            self._ask("DELETE", path, _TUS)

    def _send(self, path: str, offset: int | None, piece: bytes | None) -> int:
        """Sends a piece, or asks without one. Returns how much of the file has arrived."""
        if piece is None:
            arrived = self._ask("HEAD", path, _TUS)
        else:
            headers = {"Upload-Offset": str(offset), "Content-Type": "application/offset+octet-stream"}
            arrived = self._ask("PATCH", path, {**_TUS, **headers}, piece)
        if arrived is None or not arrived.isdecimal():
            message = "the answer has no Upload-Offset: is this the address of a node?"
            raise ServiceError({"name": "not_the_service", "message": message})
        return int(arrived)

    def _ask(self, method: str, path: str, headers: Mapping[str, str], content: bytes | None = None) -> str | None:
        url, path = self._place(path)
        asked = self._connections.ask(url, method, path, headers=headers, content=content, timeout=_SILENCE_SECONDS)
        with asked as response:
            answer = response.read()
        _demand(response.status, answer)
        return response.getheader("Upload-Offset")

    def _place(self, path: str) -> tuple[str, str]:
        """Any node is good for an address."""
        url = self._last_url = self._connections.nodes.current()
        return url, urlsplit(url).path.removesuffix("/v1") + path

    def _pieces(self, locate: Callable[[], str], size: int, on_progress: Progress) -> Iterator[bytes]:
        """The address is asked for before each request, as it ends after some minutes."""
        patience = _Patience(self._give_up_after, self._stopped)
        received = 0
        while received < size:
            path = locate()
            try:
                for piece in self._pull(path, received):
                    received += len(piece)
                    patience.renew()
                    yield piece
                    if on_progress:
                        on_progress(received, size)
                if received < size:
                    raise ServiceError({"name": "connection_lost", "message": "the file broke off", "retryable": True})
            except ServiceError as error:
                patience.wait(error)
                self._connections.nodes.leave(self._last_url)

    def _pull(self, path: str, received: int) -> Iterator[bytes]:
        url, path = self._place(path)
        headers = {"Range": f"bytes={received}-"}
        asked = self._connections.ask(url, "GET", path, headers=headers, content=None, timeout=_SILENCE_SECONDS)
        with asked as response:
            if response.status != 206:
                _demand(response.status, response.read())
                raise ServiceError({"name": "not_the_service", "message": "no part of a file came"}, response.status)
            while piece := response.read(_READ_BYTES):
                if self._stopped.is_set():
                    raise _ended()
                yield piece


class _Patience:
    """Waits between attempts, until nothing has moved for too long."""

    def __init__(self, give_up_after: float, stopped: threading.Event) -> None:
        self._give_up_after, self._stopped = give_up_after, stopped
        self._attempt, self._end = 0, 0.0

    def renew(self) -> None:
        self._attempt = 0

    def wait(self, error: ServiceError) -> None:
        passes = error.retryable if error.status is None else error.status in _PASSING or error.status >= 500
        self._attempt += 1
        if self._attempt == 1:
            self._end = time.monotonic() + self._give_up_after
        pause = pause_seconds(error, attempt=self._attempt, random=random.random())
        if not passes or time.monotonic() + pause > self._end:
            raise error
        if self._stopped.wait(pause):
            raise _ended()


def _ended() -> ServiceError:
    return ServiceError({"name": "connection_lost", "message": "the bot has ended", "retryable": True})


def _demand(status: int, content: bytes) -> None:
    """Many of these answers have a status alone."""
    if status < 300:
        return
    if content:
        read_answer(status, content)
    raise ServiceError({"name": "file_refused", "message": f"the node answered with HTTP {status}"}, status)

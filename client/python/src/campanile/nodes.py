"""Which node gets the next HTTP request, and whether the one that has a request is alive."""

from __future__ import annotations

import contextlib
import http.client
import socket
import ssl
import threading
import time
from collections.abc import Iterator, Sequence
from urllib.parse import urlsplit

# From a request to the check of its node, and the time for that check.
_ANSWER_SECONDS = 2.0
_AVOID_SECONDS = 60.0


class Watch:
    """Of one request."""

    def __init__(self) -> None:
        self.response: http.client.HTTPResponse | None = None
        self.ended = threading.Event()
        # A connection that is used again must not be cut.
        self.ending = threading.Lock()

    def progress(self) -> tuple[bool, int | None]:
        return self.response is not None, self.response.length if self.response else None


class Nodes:
    """Any number of threads may use it at once.

    The last node that is not avoided is never given up early: if all seem silent, the link is slow.
    """

    def __init__(self, urls: Sequence[str], tls: ssl.SSLContext) -> None:
        self._urls, self._tls = urls, tls
        self._current = urls[0]
        self._avoided_until = dict.fromkeys(urls, 0.0)

    def current(self) -> str:
        return self._current

    def leave(self, url: str) -> None:
        """Requests that fail together move on by one node, and not around to the same one."""
        if url == self._current:
            self._current = self._after(url) or url

    def avoid(self, url: str) -> None:
        if self._after(url):
            self._avoided_until[url] = time.monotonic() + _AVOID_SECONDS
            self.leave(url)

    def connect_seconds(self, url: str, timeout: float) -> float:
        return min(timeout, 2 * _ANSWER_SECONDS) if self._after(url) else timeout

    @contextlib.contextmanager
    def watching(self, url: str, sock: socket.socket, quiet: float) -> Iterator[Watch]:
        """Cuts the connection if its node is silent after ``quiet`` seconds."""
        watch = Watch()
        if self._after(url):
            threading.Thread(target=self._watch, args=(url, sock, quiet, watch), daemon=True).start()
        try:
            yield watch
        finally:
            with watch.ending:
                watch.ended.set()

    def _watch(self, url: str, sock: socket.socket, quiet: float, watch: Watch) -> None:
        watch.ended.wait(quiet)
        while True:
            progress = watch.progress()
            if watch.ended.wait(_ANSWER_SECONDS):
                return
            if watch.progress() == progress and self._after(url) and self._is_silent(url):
                with watch.ending, contextlib.suppress(OSError):
                    if not watch.ended.is_set() and watch.progress() == progress:
                        self.avoid(url)
                        # The method of a TLS socket would switch off the encryption first.
                        socket.socket.shutdown(sock, socket.SHUT_RDWR)

    def _is_silent(self, url: str) -> bool:
        """Any answer is a sign of life, and so is a refusal: a node that stops still finishes its requests."""
        with contextlib.closing(new_connection(url, self._tls, _ANSWER_SECONDS)) as connection:
            try:
                connection.request("HEAD", f"{urlsplit(url).path.removesuffix('/v1')}/readyz")
                connection.getresponse()
            except (OSError, http.client.HTTPException) as error:
                return isinstance(error, socket.timeout)
        return False

    def _after(self, url: str) -> str | None:
        """The next other node that is not avoided."""
        at, now = self._urls.index(url), time.monotonic()
        others = [*self._urls[at:], *self._urls[:at]]
        return next((one for one in others if one != url and self._avoided_until[one] <= now), None)


def new_connection(url: str, tls: ssl.SSLContext, timeout: float) -> http.client.HTTPConnection:
    address = urlsplit(url)
    host = address.hostname or ""
    if address.scheme == "https":
        return http.client.HTTPSConnection(host, address.port, timeout=timeout, context=tls)
    return http.client.HTTPConnection(host, address.port, timeout=timeout)

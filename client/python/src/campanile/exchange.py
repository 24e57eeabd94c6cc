"""One HTTP exchange with one node, over connections that stay open."""

from __future__ import annotations

import contextlib
import http.client
import json
import os
import re
import selectors
import socket
import ssl
import time
import warnings
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, NamedTuple
from urllib.parse import urlsplit
from uuid import UUID

from .errors import ServiceError
from .nodes import Nodes, new_connection

# Nodes close a connection that was idle for 75 s: it is not used any more before that.
_IDLE_SECONDS_MAX = 60.0
_reported: set[str] = set()


class _Idle(NamedTuple):
    url: str
    process: int
    since: float
    connection: http.client.HTTPConnection


class Exchange:
    """Any number of threads may use it at once."""

    def __init__(self, api_key: str, connections: Connections) -> None:
        self._headers = {"Authorization": f"Bearer {api_key}"}
        self._connections = connections

    def ask(self, url: str, method: str, path: str, body: Any, *, timeout: float, quiet: float) -> Any:
        """The JSON of the answer. ``path`` is what follows ``url``."""
        content, headers = None, self._headers
        if body is not None:
            content, headers = to_json(body), {**headers, "Content-Type": "application/json"}
        path = urlsplit(url).path + path
        asked = self._connections.ask(url, method, path, headers=headers, content=content, timeout=timeout, quiet=quiet)
        with asked as response:
            answer = response.read()
        _report_warnings(response.getheader("Warning", ""))
        return read_answer(response.status, answer)


def _report_warnings(header: str) -> None:
    """A node names the fields and parameters that it has ignored. Each text is reported once."""
    for text in re.findall(r'299 - "([^"]*)"', header):
        if text not in _reported:
            _reported.add(text)
            warnings.warn(f"Campanile: {text}", stacklevel=1)


class Connections:
    """HTTP connections that stay open. Any number of threads may use them at once."""

    def __init__(self, urls: Sequence[str], tls: ssl.SSLContext) -> None:
        """``urls`` are the nodes' addresses with ``/v1``."""
        self.nodes = Nodes(urls, tls)
        self._tls = tls
        self._idle: list[_Idle] = []
        self._busy: set[http.client.HTTPConnection] = set()

    def abort(self) -> None:
        """Whatever waits for an answer gets none."""
        for connection in list(self._busy):
            with contextlib.suppress(OSError, AttributeError):  # It has ended already.
                connection.sock.shutdown(socket.SHUT_RDWR)

    @contextlib.contextmanager
    def ask(
        self,
        url: str,
        method: str,
        path: str,
        *,
        headers: Mapping[str, str],
        content: bytes | None,
        timeout: float,
        quiet: float = 0,
    ) -> Iterator[http.client.HTTPResponse]:
        """The answer, which is to be read to its end. ``url`` names the node alone.

        For ``quiet`` seconds the node is meant to say nothing.
        """
        connection = self._connection(url, timeout)
        self._busy.add(connection)
        try:
            with self.nodes.watching(url, connection.sock, quiet) as watch:
                connection.request(method, path, content, dict(headers))
                response = watch.response = connection.getresponse()
                yield response
        except (OSError, http.client.HTTPException) as error:
            connection.close()
            refusal = {"name": "connection_lost", "message": f"no answer came: {error!r}", "retryable": True}
            raise ServiceError(refusal) from error
        except BaseException:
            connection.close()
            raise
        finally:
            self._busy.discard(connection)
        if response.will_close or not response.isclosed():
            connection.close()
        else:
            self._idle.append(_Idle(url, os.getpid(), time.monotonic(), connection))

    def _connection(self, url: str, timeout: float) -> http.client.HTTPConnection:
        while self._idle:
            try:
                idle = self._idle.pop()
            except IndexError:  # Another thread was faster.
                break
            # A process that was forked must not speak on its parent's connections.
            mine = idle.url == url and idle.process == os.getpid()
            if mine and time.monotonic() - idle.since < _IDLE_SECONDS_MAX and _is_open(idle.connection.sock):
                idle.connection.sock.settimeout(timeout)
                return idle.connection
            idle.connection.close()
        return self._connect(url, timeout)

    def _connect(self, url: str, timeout: float) -> http.client.HTTPConnection:
        connection = new_connection(url, self._tls, self.nodes.connect_seconds(url, timeout))
        try:
            connection.connect()
        except ssl.SSLCertVerificationError as error:
            message = (
                f"the node's certificate is not trusted ({error.verify_message}): set ca_file to the cluster's ca.pem"
            )
            raise ServiceError({"name": "connection_failed", "message": message, "effect": "none"}) from error
        except OSError as error:
            if isinstance(error, socket.timeout):
                self.nodes.avoid(url)
            # What never reached a node did nothing. A name that does not resolve will not resolve in a moment either.
            unknown = isinstance(error, socket.gaierror) and error.errno != socket.EAI_AGAIN
            message = f"no node could be reached at {url}: {error}"
            refusal = {"name": "connection_failed", "message": message, "effect": "none", "retryable": not unknown}
            raise ServiceError(refusal) from error
        connection.sock.settimeout(timeout)
        return connection


def _is_open(sock: socket.socket) -> bool:
    """Something to read on an idle connection is its end."""
    try:
        with selectors.DefaultSelector() as selector:
            selector.register(sock, selectors.EVENT_READ)
            return not selector.select(0)
    except (OSError, ValueError):
        return False


def to_json(value: Any) -> bytes:
    """Half of a surrogate pair becomes U+FFFD, as the service has it."""
    text = json.dumps(value, ensure_ascii=False, separators=(",", ":"), default=_uuid_text)
    return text.encode("utf-16-le", "surrogatepass").decode("utf-16-le", "replace").encode()


def _uuid_text(value: object) -> str:
    if not isinstance(value, UUID):
        raise TypeError(f"Object of type {type(value).__name__} is not JSON serializable")
    return str(value)


def read_answer(status: int, content: bytes) -> Any:
    try:
        answer = json.loads(content)
    except ValueError as error:
        raise _not_the_service(status, "no JSON") from error
    if 200 <= status < 300:
        return answer
    if not isinstance(answer, dict) or not isinstance(answer.get("name"), str):
        raise _not_the_service(status, "not of a node")
    raise ServiceError(answer, status)


def _not_the_service(status: int, what: str) -> ServiceError:
    """A proxy in front of the nodes says what it likes. While nodes restart, that is a 502 or the like."""
    temporary = status >= 500
    if temporary:
        message = f"a proxy answered with HTTP {status}: it reaches no node now"
    else:
        message = f"the answer (HTTP {status}) is {what}: is this the address of a node?"
    effect = "unknown" if temporary else "none"
    refusal = {"name": "not_the_service", "message": message, "effect": effect, "retryable": temporary}
    return ServiceError(refusal, status)

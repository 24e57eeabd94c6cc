"""One WebSocket to one node: docs/build/connect.md."""

from __future__ import annotations

import asyncio
import contextlib
import hashlib
import itertools
import json
import ssl
import time
from collections.abc import Callable
from typing import Any, cast
from urllib.parse import urlsplit

from websockets.asyncio.client import ClientConnection, connect
from websockets.exceptions import ConnectionClosed, InvalidStatus, WebSocketException
from websockets.typing import Subprotocol

from .errors import ServiceError
from .exchange import to_json
from .patience import Patience, Silence

Frame = dict[str, Any]

_SUBPROTOCOL = Subprotocol("campanile.v1.json")
# A page of history or a list of conversations is far smaller.
_FRAME_BYTES_MAX = 16 * 1024 * 1024
# As many requests may be unanswered: docs/build/connect.md.
_IN_FLIGHT_MAX = 64


class _Socket(ClientConnection):
    """Tells of all bytes, so that a large frame on a slow link is a sign of life before it is whole."""

    on_bytes: Callable[[], None] | None = None

    def data_received(self, data: bytes) -> None:
        if self.on_bytes:
            self.on_bytes()
        super().data_received(data)


class Connection:
    """Logged in. ``on_push`` gets ``resumed`` and every frame that answers nothing, in order, and must not wait."""

    def __init__(self, socket: _Socket, on_push: Callable[[Frame], None], patience: Patience) -> None:
        self._socket = socket
        self._on_push = on_push
        self._ids = itertools.count(1)
        self._answers: dict[int, asyncio.Future[Frame]] = {}
        self._room = asyncio.Semaphore(_IN_FLIGHT_MAX)
        # The size of each request without an answer, by its id.
        self._sizes: dict[int, int] = {}
        self._silence = Silence(patience, time.monotonic())
        self._asked = asyncio.Event()
        # Why this side has ended the connection.
        self._left: Frame | None = None
        socket.on_bytes = lambda: self._silence.heard(time.monotonic())
        self._watcher = asyncio.create_task(self._watch())
        self._reader = asyncio.create_task(self._read())

    @classmethod
    async def open(
        cls,
        url: str,
        tls: ssl.SSLContext | None,
        login: Frame,
        on_push: Callable[[Frame], None],
        patience: Patience | None = None,
    ) -> tuple[Connection, Frame]:
        """The connection, and the node's ``hello``."""
        patience = patience or Patience(1)
        try:
            socket = await connect(
                url,
                ssl=tls,
                subprotocols=[_SUBPROTOCOL],
                max_size=_FRAME_BYTES_MAX,
                compression=None,
                open_timeout=patience.open_seconds(),
                ping_interval=None,
                create_connection=_Socket,
            )
        except InvalidStatus as error:
            raise _refused(error) from error
        except ImportError as error:
            # Of `websockets`: the system's settings name a SOCKS proxy.
            raise _lost("this machine has a SOCKS proxy: run pip install python-socks[asyncio]", final=True) from error
        except (OSError, WebSocketException, asyncio.TimeoutError) as error:
            if isinstance(error, (TimeoutError, asyncio.TimeoutError)):
                patience.ran_out()
            raise _lost(f"no node could be reached at {url}: {error!r}", isinstance(error, ssl.SSLError)) from error
        connection = cls(cast(_Socket, socket), on_push, patience)
        try:
            return connection, await connection._login(login)
        except BaseException:
            await connection.close()
            raise

    async def _login(self, login: Frame) -> Frame:
        try:
            return await self.request(login)
        except ServiceError as error:
            if error.name != "challenge_required" or error.challenge is None:
                raise
            proof = await asyncio.to_thread(solve, error.challenge["nonce"], error.challenge["bits"])
            return await self.request({**login, "proof": proof})

    async def request(self, frame: Frame) -> Frame:
        """The answer, or a :class:`ServiceError`: ``connection_lost`` if it is not known what became of the request."""
        async with self._room:
            number = next(self._ids)
            answer: asyncio.Future[Frame] = asyncio.get_running_loop().create_future()
            self._answers[number] = answer
            try:
                content = to_json({**frame, "id": number})
                self._sizes[number] = len(content)
                if len(self._sizes) == 1:
                    self._silence.asked(time.monotonic())
                    self._asked.set()
                await self._socket.send(content.decode())
                return await answer
            except ConnectionClosed as error:
                raise self._ended() from error
            finally:
                self._answers.pop(number, None)
                self._sizes.pop(number, None)

    async def ended(self) -> ServiceError:
        """Waits for the end of the connection, and says why it is."""
        await asyncio.wait([self._reader])
        self._reader.result()
        return self._ended()

    async def close(self) -> None:
        await self._socket.close()
        await asyncio.wait([self._reader])

    async def _watch(self) -> None:
        """Pings a silent node, and leaves it if that brings no sign of life. A WebSocket's ping needs no login."""
        while not self._reader.done():
            largest = max(self._sizes.values(), default=0)
            step = self._silence.check(time.monotonic(), largest)
            if step == "leave":
                self._leave({"message": "the node does not answer"})
                return
            self._asked.clear()
            # Sending the ping waits while the node reads nothing, so it has the same deadline.
            with contextlib.suppress(asyncio.TimeoutError, ConnectionClosed):
                seconds = self._silence.look_at(largest) - time.monotonic()
                await asyncio.wait_for(self._ping() if step == "ping" else self._asked.wait(), seconds)

    async def _ping(self) -> None:
        await (await self._socket.ping())

    def _leave(self, why: Frame) -> None:
        """Without the closing handshake, which a silent node would not answer."""
        self._left = {"name": "connection_lost", "retryable": True, **why}
        self._socket.transport.abort()

    async def _read(self) -> None:
        try:
            async for text in self._socket:
                frame = json.loads(text)
                if frame["type"] == "goaway":
                    self._leave({"message": "the node is stopping", "retry_after_ms": frame["reconnect_after_ms"]})
                answer = self._answers.get(frame.get("re") or 0)
                if answer is None or frame["type"] == "resumed":
                    self._on_push(frame)
                if answer is None or answer.done():
                    continue
                if frame["type"] == "error":
                    answer.set_exception(ServiceError(frame))
                else:
                    answer.set_result(frame)
        except ConnectionClosed:
            pass
        finally:
            self._watcher.cancel()
            for answer in self._answers.values():
                if not answer.done():
                    answer.set_exception(self._ended())

    def _ended(self) -> ServiceError:
        if self._left:
            return ServiceError(self._left)
        code, reason = self._socket.protocol.close_code, self._socket.protocol.close_reason
        # docs/reference/errors.md: after these, the same attempt fails again.
        final = code is not None and (4500 <= code < 5000 or code in (1002, 1007))
        return _lost(f"the connection ended with {code} {reason or ''}".rstrip(), final)


def _lost(message: str, final: bool = False) -> ServiceError:
    return ServiceError({"name": "connection_lost", "message": message, "retryable": not final})


def _refused(error: InvalidStatus) -> ServiceError:
    try:
        return ServiceError(json.loads(error.response.body), error.response.status_code)
    except (ValueError, KeyError, TypeError):
        return _lost(f"the connection was refused with HTTP {error.response.status_code}")


def solve(nonce: str, bits: int) -> str:
    """A proof of work: docs/build/log-in.md#proof-of-work."""
    for number in itertools.count():
        digest = hashlib.sha256(f"{nonce}:{number}".encode()).digest()
        if int.from_bytes(digest, "big") >> (256 - bits) == 0:
            return str(number)
    raise AssertionError("counting has no end")


def client_url(url: str) -> str:
    """Where clients connect, from any address of a node."""
    address = urlsplit(url)
    scheme = {"http": "ws", "https": "wss"}.get(address.scheme, address.scheme)
    if scheme not in ("ws", "wss") or not address.hostname:
        raise ValueError(f"url: expected wss://HOST:PORT, not {url!r}")
    path = address.path.rstrip("/")
    if not path.endswith("/connect"):
        path = f"{path.removesuffix('/v1')}/v1/connect"
    return f"{scheme}://{address.netloc}{path}"

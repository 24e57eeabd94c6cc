"""One WebSocket to one node: docs/build/connect.md."""

from __future__ import annotations

import asyncio
import hashlib
import itertools
import json
import ssl
from collections.abc import Callable
from typing import Any
from urllib.parse import urlsplit

from websockets.asyncio.client import ClientConnection, connect
from websockets.exceptions import ConnectionClosed, InvalidStatus, WebSocketException
from websockets.typing import Subprotocol

from .errors import ServiceError
from .exchange import to_json

Frame = dict[str, Any]

_SUBPROTOCOL = Subprotocol("campanile.v1.json")
# A page of history or a list of conversations is far smaller.
_FRAME_BYTES_MAX = 16 * 1024 * 1024
# As many requests may be unanswered: docs/build/connect.md.
_IN_FLIGHT_MAX = 64
# Nodes of version 0.1 do not know these requests, and refuse them without saying which request they mean.
_NEWER_REQUESTS = frozenset(["search", "vote", "get_poll", "close_poll"])


class Connection:
    """Logged in. ``on_push`` gets ``resumed`` and every frame that answers nothing, in order, and must not wait."""

    def __init__(self, socket: ClientConnection, on_push: Callable[[Frame], None]) -> None:
        self._socket = socket
        self._on_push = on_push
        self._ids = itertools.count(1)
        self._answers: dict[int, asyncio.Future[Frame]] = {}
        self._newer: list[int] = []
        self._room = asyncio.Semaphore(_IN_FLIGHT_MAX)
        self._reader = asyncio.create_task(self._read())

    @classmethod
    async def open(
        cls, url: str, tls: ssl.SSLContext | None, login: Frame, on_push: Callable[[Frame], None]
    ) -> tuple[Connection, Frame]:
        """The connection, and the node's ``hello``."""
        try:
            socket = await connect(
                url, ssl=tls, subprotocols=[_SUBPROTOCOL], max_size=_FRAME_BYTES_MAX, compression=None
            )
        except InvalidStatus as error:
            raise _refused(error) from error
        except ImportError as error:
            # Of `websockets`: the system's settings name a SOCKS proxy.
            raise _lost("this machine has a SOCKS proxy: run pip install python-socks[asyncio]", final=True) from error
        except (OSError, WebSocketException, asyncio.TimeoutError) as error:
            raise _lost(f"no node could be reached at {url}: {error!r}", isinstance(error, ssl.SSLError)) from error
        connection = cls(socket, on_push)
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
            if frame["type"] in _NEWER_REQUESTS:
                self._newer.append(number)
            try:
                await self._socket.send(to_json({**frame, "id": number}).decode())
                return await answer
            except ConnectionClosed as error:
                raise self._ended() from error
            finally:
                self._answers.pop(number, None)

    async def ended(self) -> ServiceError:
        """Waits for the end of the connection, and says why it is."""
        await asyncio.wait([self._reader])
        self._reader.result()
        return self._ended()

    async def close(self) -> None:
        await self._socket.close()
        await asyncio.wait([self._reader])

    async def _read(self) -> None:
        try:
            async for text in self._socket:
                frame = json.loads(text)
                answer = self._answers.get(self._answered(frame))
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
            for answer in self._answers.values():
                if not answer.done():
                    answer.set_exception(self._ended())

    def _answered(self, frame: Frame) -> int:
        """The id of the request that the frame answers, or 0."""
        number: int = frame.get("re") or 0
        if not number and frame.get("name") == "malformed_frame" and self._newer:
            return self._newer.pop(0)
        if number in self._newer:
            self._newer.remove(number)
        return number

    def _ended(self) -> ServiceError:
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
    """A proof of work: docs/build/proof-of-work.md."""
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

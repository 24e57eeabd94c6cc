"""A connection whenever there can be one."""

from __future__ import annotations

import asyncio
import contextlib
import itertools
import logging
import random
import ssl
import time
from collections.abc import Awaitable, Callable, Iterator, Sequence

from .connection import Connection, Frame
from .errors import ServiceError
from .ids import with_ids
from .patience import Patience

_log = logging.getLogger("campanile")

_RECONNECT_SECONDS_MAX = 30.0
_REPEAT_SECONDS_MAX = 5.0

# A new token of the same user helps, and each login has one.
_TOKEN_ERRORS = frozenset(["token_expired", "login_revoked"])


class Link:
    """Connects to one node after the other, and again after every loss.

    ``login`` makes the frame for each login, and ``resume`` gets the new connection and the node's ``hello``.
    """

    def __init__(
        self,
        urls: Sequence[str],
        tls: ssl.SSLContext,
        login: Callable[[], Awaitable[Frame]],
        resume: Callable[[Connection, Frame], Awaitable[None]],
        on_push: Callable[[Frame], None],
        *,
        user: str,
    ) -> None:
        self._urls, self._tls = urls, tls
        self._login, self._resume, self._on_push = login, resume, on_push
        self._online: asyncio.Future[Connection] = asyncio.get_running_loop().create_future()
        self._listeners: set[Callable[[Frame], None]] = set()
        # For each conversation, the ids of the unacknowledged messages in their order, each with its end.
        self._unsent: dict[str, list[tuple[object, asyncio.Event]]] = {}
        self._clock_offset_ms = 0.0
        self.user = user

    async def run(self) -> None:
        """Ends with a :class:`ServiceError` once another attempt would fail the same way."""
        failures = 0
        patience = Patience(len(self._urls))
        # The node that was left comes last.
        for url in itertools.cycle(self._urls):
            try:
                tls = self._tls if url.startswith("wss") else None
                connection, hello = await Connection.open(url, tls, await self._login(), self._push, patience)
                self._clock_offset_ms = hello["time_ms"] - time.time() * 1_000
                try:
                    await self._resume(connection, hello)
                    failures = 0
                    self._online.set_result(connection)
                    error = await connection.ended()
                finally:
                    if self._online.done():
                        self._online = asyncio.get_running_loop().create_future()
                    await connection.close()
            except ServiceError as refusal:
                error = refusal
            if not error.retryable and error.name not in _TOKEN_ERRORS:
                raise error
            failures += 1
            _log.warning("%s; connecting again", error)
            await asyncio.sleep((error.retry_after or 0) + _growing(failures, _RECONNECT_SECONDS_MAX))

    async def request(self, frame: Frame) -> Frame:
        """Waits for the connection, and repeats what can succeed later."""
        frame = with_ids(frame)
        if frame.get("type") != "send":
            return await self._repeat(frame)
        to = str(frame.get("to"))
        queue = self._unsent.setdefault(to, [])
        own = (frame.get("client_msg_id"), asyncio.Event())
        queue.append(own)

        async def in_order(attempt: int) -> Frame:
            # A repetition waits for its turn, because it would only be refused again.
            while attempt > 1 and queue[0] is not own:
                await queue[queue.index(own) - 1][1].wait()
            earlier = [one for one, _ in queue[: queue.index(own)] if one != own[0]]
            return {"after": earlier[-1], **frame} if earlier else frame

        try:
            return await self._repeat(frame, in_order)
        finally:
            queue.remove(own)
            own[1].set()
            if not queue:
                del self._unsent[to]

    async def _repeat(self, frame: Frame, prepare: Callable[[int], Awaitable[Frame]] | None = None) -> Frame:
        attempt = 1
        while True:
            prepared = await prepare(attempt) if prepare else frame
            connection = await asyncio.shield(self._online)
            try:
                return await connection.request(prepared)
            except ServiceError as error:
                if not error.retryable and error.name != "connection_lost":
                    raise
                wait = error.retry_after or 0
            await asyncio.sleep(wait + _growing(attempt, _REPEAT_SECONDS_MAX))
            attempt += 1

    async def request_once(self, frame: Frame) -> Frame:
        """For a request that is of no use later: without a connection it fails with ``connection_lost``."""
        if not self._online.done():
            raise ServiceError({"name": "connection_lost", "message": "there is no connection", "retryable": True})
        return await self._online.result().request(frame)

    def service_time_ms(self) -> float:
        return time.time() * 1_000 + self._clock_offset_ms

    @contextlib.contextmanager
    def listening(self, listener: Callable[[Frame], None]) -> Iterator[None]:
        """The listener gets each pushed frame at once, even while its conversation waits for a handler."""
        self._listeners.add(listener)
        try:
            yield
        finally:
            self._listeners.remove(listener)

    def _push(self, frame: Frame) -> None:
        self._on_push(frame)
        for listener in self._listeners:
            listener(frame)


def _growing(attempt: int, most: float) -> float:
    return min(0.1 * 2.0 ** min(attempt, 16), most) * (0.5 + random.random() / 2)

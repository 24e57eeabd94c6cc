"""Limits how many handlers run at once. A handler that waits for a person does not count."""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import AsyncIterator, Callable, Iterator

Idle = Callable[[], contextlib.AbstractContextManager[None]]


class Slots:
    def __init__(self, count: int) -> None:
        self._count = count
        # Each handler that has begun, with the number of its open questions.
        self._questions: dict[object, int] = {}
        self._busy: set[object] = set()
        self._queue = asyncio.Lock()
        self._freed = asyncio.Event()
        self._is_stopping = False

    @property
    def is_full(self) -> bool:
        return len(self._busy) >= self._count

    @contextlib.asynccontextmanager
    async def take(self) -> AsyncIterator[Idle]:
        handler = object()
        async with self._queue:
            await self._until_fewer_than(self._count)
        self._end_if_stopping()
        self._questions[handler] = 0
        self._busy.add(handler)
        try:
            yield lambda: self._idle(handler)
        finally:
            del self._questions[handler]
            self._free(handler)

    async def stop(self, grace_seconds: float) -> None:
        """Waits for the handlers that are busy."""
        self._is_stopping = True
        with contextlib.suppress(asyncio.TimeoutError):
            await asyncio.wait_for(self._until_fewer_than(1), grace_seconds)

    @contextlib.contextmanager
    def _idle(self, handler: object) -> Iterator[None]:
        self._count_question(handler, 1)
        try:
            yield
        finally:
            self._count_question(handler, -1)
        self._end_if_stopping()

    def _count_question(self, handler: object, change: int) -> None:
        if handler not in self._questions:
            return
        self._questions[handler] += change
        if self._questions[handler]:
            self._free(handler)
        else:
            # It does not queue again, so an approval takes effect at once.
            self._busy.add(handler)

    def _free(self, handler: object) -> None:
        self._busy.discard(handler)
        self._freed.set()

    async def _until_fewer_than(self, count: int) -> None:
        while len(self._busy) >= count:
            self._freed.clear()
            await self._freed.wait()

    def _end_if_stopping(self) -> None:
        """A handler could catch another error, and its message would then count as handled."""
        if self._is_stopping:
            raise asyncio.CancelledError

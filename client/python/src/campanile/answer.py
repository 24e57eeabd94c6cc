"""An answer that readers see while it is written: docs/build/agents.md."""

from __future__ import annotations

import asyncio
import contextlib
import time
from collections.abc import AsyncGenerator, AsyncIterable, Awaitable, Callable, Iterable, Mapping
from dataclasses import dataclass
from typing import Optional, Union

from .answer_text import is_blank, overflow, prefix, without_controls
from .connection import Frame
from .errors import ServiceError
from .link import Link

_PART_BYTES = 4_096
# Nodes deliver no more often than this.
_PART_EVERY_SECONDS = 0.1
# The service stores no parts, so late readers wait for the next repetition.
_REPEAT_EVERY_SECONDS = 2.0
_REPEAT_SHORT_SECONDS = 1.0
_END = object()

Parts = Union[AsyncIterable[Optional[str]], Iterable[Optional[str]]]


@dataclass(frozen=True)
class Streamed:
    """The result of :meth:`Message.stream`. ``seq`` is that of the last message, if one was sent."""

    text: str
    stopped: bool
    seq: int | None


@dataclass
class Answer:
    link: Link
    to: Mapping[str, str]
    asker: str
    stopping: asyncio.Event
    #: Whether all members may see the parts.
    is_shown: bool
    #: A long answer has several messages, each with its own id.
    id_of: Callable[[int], str]
    send: Callable[[str, str], Awaitable[int | None]]

    def __post_init__(self) -> None:
        self._ids = [self.id_of(0)]
        self._parts: list[str] = []
        self._draft = ""
        self._seq: int | None = None
        self._repeat_at = 0.0
        self._publisher: asyncio.Task[None] | None = None

    async def write(self, parts: Parts) -> Streamed:
        if self.stopping.is_set():
            return Streamed("", True, None)
        self._show()
        # One task reads all parts, because HTTP clients tie a response to the task that began it.
        reading = asyncio.create_task(self._read(parts))
        stopped = asyncio.create_task(self.stopping.wait())
        try:
            with self.link.listening(self._hear):
                await asyncio.wait([reading, stopped], return_when=asyncio.FIRST_COMPLETED)
                if not reading.cancel():
                    reading.result()
                # A stop may have interrupted this, and sending again is safe.
                await self._send_overflow()
                await self._send(self._draft)
        except Exception:
            await self._withdraw()
            raise
        finally:
            self._hide()
            stopped.cancel()
            # A second cancellation would interrupt the source's cleanup.
            if not self.stopping.is_set():
                reading.cancel()
        return Streamed("".join(self._parts), self.stopping.is_set(), self._seq)

    def _hear(self, frame: Frame) -> None:
        if frame["type"] == "resumed":
            self._repeat_at = 0.0
        elif frame["type"] == "signal" and frame["from"] == self.asker:
            body = frame["body"]
            if isinstance(body, dict) and body.get("stop") in self._ids:
                self.stopping.set()

    async def _read(self, parts: Parts) -> None:
        source = parts if isinstance(parts, AsyncIterable) else _in_thread(parts)
        try:
            async for part in source:
                if self.stopping.is_set():
                    return
                if isinstance(part, str):
                    self._parts.append(part)
                    self._draft += without_controls(part)
                    await self._send_overflow()
                elif part is not None:
                    raise TypeError("stream: expected strings; yield the text of each chunk")
                # A source that never waits would keep a stop from arriving.
                await asyncio.sleep(0)
        finally:
            if isinstance(source, AsyncGenerator):
                await source.aclose()

    async def _send_overflow(self) -> None:
        while cut := overflow(self._draft):
            full, rest = cut
            await self._send(full)
            self._ids.append(self.id_of(len(self._ids)))
            self._draft = rest
            self._show()

    async def _send(self, text: str) -> None:
        self._hide()
        if is_blank(text):
            await self._withdraw()
        else:
            self._seq = await self.send(self._ids[-1], text) or self._seq

    async def _withdraw(self) -> None:
        """Tells the readers that no message follows."""
        self._hide()
        if self.is_shown:
            with contextlib.suppress(ServiceError):
                await self.link.request_once({"type": "signal", "to": self.to, "body": {"stop": self._ids[-1]}})

    def _show(self) -> None:
        """Parts leave in the background, so a lost connection never slows the model."""
        if self.is_shown:
            self._publisher = asyncio.create_task(self._publish())

    def _hide(self) -> None:
        if self._publisher is not None:
            self._publisher.cancel()

    async def _publish(self) -> None:
        frame = {"type": "stream", "to": self.to, "client_msg_id": self._ids[-1]}
        sent = ""
        while True:
            await asyncio.sleep(_PART_EVERY_SECONDS)
            # A space lets the user see and stop a model that still thinks.
            text = self._draft or " "
            if time.monotonic() >= self._repeat_at or not text.startswith(sent):
                sent = ""
                is_short = len(text.encode()) <= _PART_BYTES
                self._repeat_at = time.monotonic() + (_REPEAT_SHORT_SECONDS if is_short else _REPEAT_EVERY_SECONDS)
            try:
                while part := prefix(text[len(sent) :], _PART_BYTES):
                    await self.link.request_once({**frame, "offset": len(sent.encode()), "text": part})
                    sent += part
            except ServiceError as error:
                if error.name == "connection_lost":
                    continue
                # The message is sent all the same, and reports a refusal that lasts.
                if not (error.retryable or error.retry_after or error.name == "limit_reached"):
                    return
                await asyncio.sleep(_REPEAT_EVERY_SECONDS)


async def _in_thread(parts: Iterable[object]) -> AsyncGenerator[object, None]:
    """A blocking iterator would hold up all conversations."""
    iterator = iter(parts)
    while (part := await asyncio.to_thread(next, iterator, _END)) is not _END:
        yield part

"""An answer that readers see while it is written: docs/build/agents.md."""

from __future__ import annotations

import asyncio
import codecs
import contextlib
import itertools
import logging
import time
from collections.abc import AsyncGenerator, AsyncIterable, Callable, Iterable, Mapping
from dataclasses import dataclass
from typing import Any, Optional, Union

from .answer_text import is_blank, overflow, prefix, with_code_closed, without_controls
from .connection import Frame
from .errors import ServiceError
from .history import find_answer
from .ids import new_id
from .link import Link

_log = logging.getLogger("campanile")

_PART_BYTES = 4_096
# Nodes deliver no more often than this.
_PART_EVERY_SECONDS = 0.1
# The service stores no parts, so late readers wait for the next repetition.
_REPEAT_EVERY_SECONDS = 2.0
_REPEAT_SHORT_SECONDS = 1.0
# After these refusals nobody can read or stop the answer.
_SHUT_OUT = ("not_a_member", "not_accepted", "group_dissolved")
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
    #: The message that is answered.
    cause: Mapping[str, Any]
    stopping: asyncio.Event
    #: Whether all members may see the parts.
    is_shown: bool
    #: A long answer has several messages, each with its own id.
    id_of: Callable[[int], str]
    #: Further fields of ``send``.
    fields: Mapping[str, Any]

    def __post_init__(self) -> None:
        self._ids = [self.id_of(0)]
        self._parts: list[str] = []
        self._draft = ""
        self._seq: int | None = None
        self._has_replaced = False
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
                await self._send(with_code_closed(self._draft) if self.stopping.is_set() else self._draft)
                if self._has_replaced:
                    await self._recall_rest()
        except Exception:
            await self._withdraw()
            raise
        finally:
            self._hide()
            stopped.cancel()
            # A second cancellation would interrupt the source's cleanup.
            if not self.stopping.is_set():
                reading.cancel()
        text = "".join(self._parts)
        # Some libraries end the stream of a failed model without an error.
        if is_blank(text) and not self.stopping.is_set():
            where = f"message {self.cause['seq']} of {self.cause['conversation']}"
            _log.warning("the answer to %s is empty, and is not sent", where)
        return Streamed(text, self.stopping.is_set(), self._seq)

    def _hear(self, frame: Frame) -> None:
        if frame["type"] == "resumed":
            self._repeat_at = 0.0
        elif frame["type"] == "signal" and frame["from"] == self.cause["from"]:
            body = frame["body"]
            if isinstance(body, dict) and body.get("stop") in self._ids:
                self.stopping.set()

    async def _read(self, parts: Parts) -> None:
        source = parts if isinstance(parts, AsyncIterable) else _in_thread(parts)
        # JSON can put the halves of an emoji into two parts.
        decoder = codecs.getincrementaldecoder("utf-16-le")("replace")
        try:
            async for part in source:
                if self.stopping.is_set():
                    return
                if isinstance(part, str):
                    text = decoder.decode(part.encode("utf-16-le", "surrogatepass"))
                    self._parts.append(text)
                    self._draft += without_controls(text)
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
            self._seq = await self._send_new(text) or await self._replace(text) or self._seq

    async def _send_new(self, text: str) -> int | None:
        """Gives no seq if the id was used. An app with filters then reports a duplicate, whatever the text."""
        message = {"type": "send", "to": self.to, "body": {"kind": "text", "text": text}, **self.fields}
        try:
            ack = await self.link.request({**message, "client_msg_id": self._ids[-1]})
        except ServiceError as error:
            if error.name == "id_conflict":
                return None
            raise
        return None if ack.get("duplicate") else int(ack["seq"])

    async def _replace(self, text: str) -> int | None:
        """A model words each run differently, so the earlier message would not fit what follows."""
        await self._withdraw()
        old = await find_answer(self.link, self.cause, self._ids[-1])
        if old is None:
            return None
        seq: int = old["seq"]
        body = {"kind": "text", "text": text}
        if old.get("body") == body:
            return seq
        self._has_replaced = await self._try_change("edit", seq=seq, client_msg_id=new_id(), body=body)
        return seq if self._has_replaced else None

    async def _recall_rest(self) -> None:
        """The answer of an earlier run may have had more messages."""
        indexes = itertools.count(len(self._ids))
        while old := await find_answer(self.link, self.cause, self.id_of(next(indexes))):
            await self._try_change("recall", seq=old["seq"])

    async def _try_change(self, kind: str, **fields: Any) -> bool:
        """Whether the edit or recall is accepted: the app's time for it may be over."""
        try:
            await self.link.request({"type": kind, "conversation": self.cause["conversation"], **fields})
        except ServiceError:
            return False
        return True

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
                if error.name in _SHUT_OUT:
                    self.stopping.set()
                # The message is sent all the same, and reports a refusal that lasts.
                if not (error.retryable or error.retry_after or error.name == "limit_reached"):
                    return
                await asyncio.sleep(_REPEAT_EVERY_SECONDS)


async def _in_thread(parts: Iterable[object]) -> AsyncGenerator[object, None]:
    """A blocking iterator would hold up all conversations."""
    iterator = iter(parts)
    while (part := await asyncio.to_thread(next, iterator, _END)) is not _END:
        yield part

"""What a bot's handler gets."""

from __future__ import annotations

import asyncio
import contextlib
import itertools
import os
from collections.abc import AsyncIterable, Awaitable, Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import IO, Any, overload

from .answer import Answer, Parts, Streamed
from .content import with_checked_recipients
from .errors import ServiceError
from .file_source import FileSource
from .file_target import Downloaded, Target
from .files import Progress
from .ids import answer_id, derived_id, question_id
from .lifetimes import Lifetimes
from .link import Link
from .question import Question, answer_to, close_earlier_questions
from .restrictions import refusal, restricted, restricted_by_seq, stricter, with_reply_to
from .slots import Idle

# The service remembers the id of a question for this long.
_ASK_SECONDS_MAX = 7 * 86_400

Send = Callable[..., Awaitable[int]]
Download = Callable[[Mapping[str, Any], Target, Progress], Awaitable[Downloaded]]
# The ids of the questions that an `ask` waits for, each with the message whose handler asked.
Awaited = dict[str, Mapping[str, Any]]


@dataclass(frozen=True)
class Message:
    """A message of another user. ``event`` is all of it, as docs/reference/events.md has it."""

    conversation: str
    seq: int
    from_: str
    time_ms: int
    #: Empty if the body has none.
    text: str
    body: Mapping[str, Any]
    event: Mapping[str, Any] = field(repr=False)
    _send: Send = field(repr=False, compare=False)
    _download: Download = field(repr=False, compare=False)
    # Users build messages in their tests, so each further field has a default. No default may need an event loop.
    _link: Link | None = field(default=None, repr=False, compare=False)
    _idle: Idle = field(default=contextlib.nullcontext, repr=False, compare=False)
    _replies: Iterator[int] = field(default_factory=itertools.count, repr=False, compare=False)
    _streams: Iterator[int] = field(default_factory=itertools.count, repr=False, compare=False)
    _steps: set[str] = field(default_factory=set, repr=False, compare=False)
    _stopping: asyncio.Event | None = field(default=None, repr=False, compare=False)
    _awaited: Awaited = field(default_factory=dict, repr=False, compare=False)
    _lifetimes: Lifetimes = field(default_factory=Lifetimes, repr=False, compare=False)

    @property
    def stopped(self) -> bool:
        """Whether the user has stopped a streamed answer to this message."""
        return self._stopping is not None and self._stopping.is_set()

    @property
    def file(self) -> Mapping[str, Any] | None:
        """What the sender says of the picture or other file, if there is one. :meth:`download` fetches it."""
        return self.body if "file" in self.body else None

    @property
    def thread(self) -> int | None:
        """The seq of the thread's first message, if this one is an answer in a thread."""
        return self.event.get("thread")

    @property
    def only_to(self) -> Sequence[str] | None:
        """Its only readers besides the author, if it is restricted."""
        return self.event.get("only_to") or None

    @property
    def metadata(self) -> Mapping[str, Any] | None:
        """The app's own data, if it has some."""
        return self.event.get("metadata")

    @property
    def poll(self) -> Mapping[str, Any] | None:
        """The question and options, if it is a poll. Its counts are old: :meth:`Bot.get_poll` has the present ones."""
        return self.event.get("poll")

    @property
    def call(self) -> Mapping[str, Any] | None:
        """The state of the call, if a user has called the bot."""
        return self.event.get("call")

    async def reply(
        self, content: str | Mapping[str, Any] = "", *, file: FileSource | None = None, **more: Any
    ) -> int | None:
        """Answers in the same conversation, and in the same thread if there is one. Returns the answer's seq.

        It inherits this message's readers and expiry. ``only_to=[]``, ``expires_in_ms=0`` and ``burn=False`` lift them.
        If ``reply_to`` names another message, it reaches only the readers of both, and has the shorter expiry.

        Its id is made of this message: if the handler runs again after a crash, no second answer is sent, unless the
        message was edited in between. The result is ``None`` if the first one had another text.

        ``file`` is a path, bytes or a file object. Its caption is ``content`` then. ``more`` are further arguments of
        :meth:`Bot.send`, such as ``name``, and fields of ``send``, such as ``mentions``.
        """
        client_msg_id = self._version_id(next(self._replies))
        more = await self._restricted_by_both({"file": file, **more}, content)
        return await self._reply(client_msg_id, content, more)

    async def stream(self, parts: Parts, **more: Any) -> Streamed:
        """Shows an answer while it is written, and then sends it as :meth:`reply` does.

        A long one becomes several messages, and an empty one none. If the user stops it, ``parts`` is cancelled and the
        text so far is sent. With ``only_to``, ``burn`` or ``thread`` in ``more``, no parts are shown.
        """
        if not isinstance(parts, (AsyncIterable, Iterable)):
            raise TypeError("stream: expected an iterable of strings, such as the result of an async generator")
        count = next(self._streams)
        more = with_checked_recipients(await self._restricted_by_both(more))
        answer = Answer(
            link=self._bot_link(),
            to=self._to,
            cause=self.event,
            stopping=self._stopping or asyncio.Event(),
            is_shown="only_to" not in more and _fits_thread(more) and more.get("thread", self.thread) == self.thread,
            id_of=lambda index: answer_id(self._version_id("stream", count, index), self.seq),
            fields=self._fields(more),
        )
        return await answer.write(parts)

    async def ask(
        self,
        step: str,
        text: str,
        buttons: Sequence[Mapping[str, str]],
        *,
        user: str | int | None = None,
        timeout_seconds: float = 15 * 60,
        only_to: Sequence[str] | None = None,
        expires_in_ms: int | None = None,
        burn: bool | None = None,
    ) -> str | None:
        """Asks with buttons, and returns the ``id`` of the first one that ``user`` presses: by default, the author.

        The result is ``None`` after the timeout, a stop or the question's expiry, if this message is edited or
        recalled, and if the user of a private chat has written something else since. ``step`` names the question among
        those of this handler, which finds it again after a restart. The question is restricted as in :meth:`reply`.
        """
        if not buttons or not all(isinstance(one, Mapping) and one.get("id") and one.get("text") for one in buttons):
            raise TypeError("ask: expected a step, a text and buttons, each with an id and a text")
        if not 0 < timeout_seconds <= _ASK_SECONDS_MAX:
            raise ValueError("timeout_seconds: expected more than 0, and at most 7 days")
        user = self.from_ if user in (None, "") else str(user)
        if burn:
            raise refusal("invalid_field", "ask: buttons that burn end before the press")
        more = self._restricted({"only_to": only_to, "expires_in_ms": expires_in_ms, "burn": burn}, may_burn=False)
        if more.get("only_to") and user not in more["only_to"]:
            more["only_to"] = [*more["only_to"], user]
        # One press would approve both.
        if step in self._steps:
            raise ValueError(f"ask: the step {step!r} was already asked; give each its own name")
        self._steps.add(step)
        body = {"kind": "buttons", "text": text, "buttons": [dict(one) for one in buttons]}
        offered = [one["id"] for one in buttons]
        if self.stopped:
            return None
        content = [user, text, *offered, *(one["text"] for one in buttons)]
        # An approval is for the message as it was then. The step's id stays, by which the earlier question is closed.
        if self.event.get("edited_seq"):
            content.append(str(self.event["edited_seq"]))
        client_msg_id = question_id(self._id("ask", step), content, self.seq)
        link = self._bot_link()
        self._awaited[client_msg_id] = self.event
        try:
            await close_earlier_questions(link, self._awaited, self.event, client_msg_id)
            seq = await self._reply(client_msg_id, body, more)
            if seq is None:
                return None
            with self._idle():
                return await answer_to(link, Question(self.event, link.user, seq, offered, user, timeout_seconds))
        finally:
            self._awaited.pop(client_msg_id, None)

    def _bot_link(self) -> Link:
        if self._link is None:
            raise RuntimeError("only a message of a running bot can stream or ask")
        return self._link

    def _restricted(self, more: dict[str, Any], content: object = "", *, may_burn: bool = True) -> dict[str, Any]:
        # A message that a test has built may have a partial event, and no link.
        question = {"from": self.from_, "time_ms": self.time_ms, **self.event}
        answerer = self._link.user if self._link else None
        return restricted(question, answerer, with_reply_to(more), content, may_burn=may_burn)

    async def _restricted_by_both(self, more: dict[str, Any], content: object = "") -> dict[str, Any]:
        """Also inherits from another message that ``reply_to`` names."""
        own = self._restricted(more, content)
        if self._link is None or (own.get("reply_to") or self.seq) == self.seq:
            return own
        other = await restricted_by_seq(self._link, self._to, more, content, self._lifetimes, thread=self.thread)
        return stricter(own, other, more.get("only_to"))

    @property
    def _to(self) -> Mapping[str, str]:
        return {"group": self.conversation[2:]} if self.conversation.startswith("g:") else {"user": self.from_}

    def _id(self, *parts: str | int) -> str:
        return derived_id(self.conversation, self.from_, self.event["client_msg_id"], *parts)

    def _version_id(self, *parts: str | int) -> str:
        """An answer to an edited message is no duplicate of one to its earlier text."""
        edited_seq = self.event.get("edited_seq")
        return self._id(*parts, edited_seq) if edited_seq else self._id(*parts)

    def _fields(self, more: Mapping[str, Any]) -> Mapping[str, Any]:
        if self.thread is not None and _fits_thread(more):
            more = {"thread": self.thread, **more}
        return {"reply_to": self.seq, **more}

    async def _reply(self, client_msg_id: str, content: str | Mapping[str, Any], more: Mapping[str, Any]) -> int | None:
        try:
            return await self._send(self._to, content, client_msg_id=client_msg_id, **self._fields(more))
        except ServiceError as error:
            if error.name == "id_conflict":
                return None
            raise

    async def reply_in_thread(
        self, content: str | Mapping[str, Any] = "", *, file: FileSource | None = None, **more: Any
    ) -> int | None:
        """As :meth:`reply`, but begins a thread at this message if it is in none."""
        client_msg_id = self._version_id(next(self._replies))
        more = await self._restricted_by_both({"file": file, **more}, content)
        if _fits_thread(self.event) and _fits_thread(more):
            more = {"thread": self.thread or self.seq, **more}
        return await self._reply(client_msg_id, content, more)

    @overload
    async def download(self, to: None = None, *, on_progress: Progress = None) -> bytes: ...
    @overload
    async def download(self, to: str | os.PathLike[str], *, on_progress: Progress = None) -> Path: ...
    @overload
    async def download(self, to: IO[bytes], *, on_progress: Progress = None) -> None: ...
    async def download(self, to: Target = None, *, on_progress: Progress = None) -> Downloaded:
        """Fetches the file of this message.

        ``to`` is a path, that of a directory with a slash at its end, or a file object. Without it, the bytes are the
        result.
        """
        return await self._download(self.event, to, on_progress)


def _fits_thread(message: Mapping[str, Any]) -> bool:
    """The service refuses the others in a thread, and as the first of one."""
    return not message.get("only_to") and not message.get("burn")


def read_message(
    event: Mapping[str, Any],
    send: Send,
    download: Download,
    link: Link,
    *,
    idle: Idle,
    awaited: Awaited,
    lifetimes: Lifetimes,
) -> Message:
    body = event["body"]
    place = (event["conversation"], event["seq"], event["from"], event["time_ms"])
    return Message(
        *place,
        text=body.get("text", ""),
        body=body,
        event=event,
        _send=send,
        _download=download,
        _link=link,
        _idle=idle,
        _stopping=asyncio.Event(),
        _awaited=awaited,
        _lifetimes=lifetimes,
    )

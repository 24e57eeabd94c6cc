"""What a bot's handler gets."""

from __future__ import annotations

import os
from collections.abc import Awaitable, Callable, Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import IO, Any, overload

from .errors import ServiceError
from .file_source import FileSource
from .file_target import Downloaded, Target
from .files import Progress
from .ids import derived_id

Send = Callable[..., Awaitable[int]]
Download = Callable[[Mapping[str, Any], Target, Progress], Awaitable[Downloaded]]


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
    _replies: list[str] = field(default_factory=list, repr=False, compare=False)

    @property
    def file(self) -> Mapping[str, Any] | None:
        """What the sender says of the picture or other file, if there is one. :meth:`download` fetches it."""
        return self.body if "file" in self.body else None

    @property
    def thread(self) -> int | None:
        """The seq of the thread's first message, if this one is an answer in a thread."""
        return self.event.get("thread")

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

        Its id is made of this message: if the handler runs again after a crash, no second answer is sent. The result
        is ``None`` if the first one had another text.

        ``file`` is a path, bytes or a file object. Its caption is ``content`` then. ``more`` are further arguments of
        :meth:`Bot.send`, such as ``name``, and fields of ``send``, such as ``mentions``.
        """
        to = {"group": self.conversation[2:]} if self.conversation.startswith("g:") else {"user": self.from_}
        parts = (self.conversation, self.from_, self.event["client_msg_id"], len(self._replies))
        client_msg_id = derived_id(*parts)
        self._replies.append(client_msg_id)
        if self.thread is not None and _fits_thread(more):
            more = {"thread": self.thread, **more}
        try:
            more = {"reply_to": self.seq, **more}
            return await self._send(to, content, file=file, client_msg_id=client_msg_id, **more)
        except ServiceError as error:
            if error.name == "id_conflict":
                return None
            raise

    async def reply_in_thread(
        self, content: str | Mapping[str, Any] = "", *, file: FileSource | None = None, **more: Any
    ) -> int | None:
        """As :meth:`reply`, but begins a thread at this message if it is in none."""
        if _fits_thread(self.event) and _fits_thread(more):
            more = {"thread": self.thread or self.seq, **more}
        return await self.reply(content, file=file, **more)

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


def read_message(event: Mapping[str, Any], send: Send, download: Download) -> Message:
    body = event["body"]
    place = (event["conversation"], event["seq"], event["from"], event["time_ms"])
    return Message(*place, text=body.get("text", ""), body=body, event=event, _send=send, _download=download)

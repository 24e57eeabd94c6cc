"""A program that answers messages, each once: docs/build/bots.md."""

from __future__ import annotations

import asyncio
import contextlib
import functools
import inspect
import logging
import os
import re
import signal
import ssl
import threading
from collections.abc import Awaitable, Callable, Mapping, Sequence
from typing import Any, cast

from . import types as t
from .bot_files import BotFiles
from .chains import Chains
from .connection import Connection, Frame, client_url
from .content import body_of, with_checked_recipients
from .device import described_device
from .errors import ServiceError
from .exchange import Connections
from .file_source import FileSource
from .files import Files, Thumbnail
from .files import Progress as FileProgress
from .following import Following
from .history import current_message
from .ids import new_id, with_ids
from .lifetimes import Lifetimes
from .link import Link
from .message import Awaited, Message, read_message
from .progress import Event
from .question import is_question, settle_question
from .restrictions import restricted_by_seq
from .saving import Saving
from .search import Search
from .slots import Idle
from .store import FileStore, Store
from .tokens import sign_token

_log = logging.getLogger("campanile")

_TOKEN_SECONDS = 12 * 3_600
# How long handlers may take to end once the bot is to stop. Service managers wait for a little longer.
_GRACE_SECONDS = 8.0
# After that the handler fails, and is tried again.
_FILE_GIVE_UP_SECONDS = 30.0

Handler = Callable[[Message], Awaitable[None]]


class Bot:
    """One user of an app that a program plays. Run it in one process at a time.

    ``url`` is a node's address, or several; ``key`` the app's private key, with which the bot signs its own tokens, or
    else ``get_token`` gives them. ``store`` is the file that remembers what is handled, or an object like it.

    A handler that fails is tried again after 1, 2, 4 … 300 seconds, ``attempts`` times at most if that is given. What
    the service refuses for good is not tried again. ``concurrency`` is how many messages are handled at once.
    A long chain of bots' answers to each other is slowed. After ``chain_max`` answers, or else 100, the handler does
    not get the last.
    """

    def __init__(
        self,
        url: str | Sequence[str],
        user: str | int,
        *,
        store: str | os.PathLike[str] | Store,
        key: str | bytes | None = None,
        app: str = "main",
        kid: str | None = None,
        get_token: Callable[[], Awaitable[str]] | None = None,
        ca_file: str | None = None,
        attempts: int | None = None,
        concurrency: int = 100,
        chain_max: int | None = None,
    ) -> None:
        self.user = cast(str, with_ids(user, "user"))
        self._urls = [client_url(one) for one in ([url] if isinstance(url, str) else url)]
        self._tls = ssl.create_default_context(cafile=ca_file)
        if (key is None) == (get_token is None):
            raise TypeError("either key or get_token is needed")
        self._get_token = get_token
        if key is not None:
            self._sign = functools.partial(
                sign_token, key=key, app=app, user=user, kid=kid, valid_for_seconds=_TOKEN_SECONDS
            )
            self._sign()  # A wrong key is told now.
        self._store: Store = FileStore(store) if isinstance(store, (str, os.PathLike)) else store
        self._attempts, self._concurrency = attempts, concurrency
        self._chains = Chains(chain_max)
        self._lifetimes = Lifetimes()
        self._awaited: Awaited = {}
        self._handler: Handler | None = None
        self._loop: asyncio.AbstractEventLoop | None = None
        self._state: dict[str, Any] = {}

    def on_message(self, handler: Handler) -> Handler:
        """A decorator: the function gets each :class:`Message` of another user, once.

        Each attempt gets the message as it is then, or not at all.
        """
        if not inspect.iscoroutinefunction(handler):
            raise TypeError("on_message: expected an `async def`")
        self._handler = handler
        return handler

    def run(self) -> None:
        """Runs until Ctrl-C or SIGTERM. Raises a :class:`ServiceError` if the service lets the bot in no more."""
        with contextlib.suppress(KeyboardInterrupt):
            asyncio.run(self._run())

    async def _run(self) -> None:
        if threading.current_thread() is threading.main_thread():
            for number in (signal.SIGINT, signal.SIGTERM):
                with contextlib.suppress(NotImplementedError):  # Windows has Ctrl-C alone.
                    asyncio.get_running_loop().add_signal_handler(number, self.stop)
        await self.serve()

    def stop(self) -> None:
        """Has :meth:`serve` and :meth:`run` return, once handlers that run have ended. Any thread may call it."""
        if self._loop is not None:
            with contextlib.suppress(RuntimeError):  # It has ended already.
                self._loop.call_soon_threadsafe(self._stopping.set)

    async def serve(self) -> None:
        """As :meth:`run`, in an event loop of yours."""
        if self._handler is None:
            raise RuntimeError("on_message: the bot has no handler")
        positions = await self._load()
        self._loop, self._stopping = asyncio.get_running_loop(), asyncio.Event()
        self._saving = Saving(self._store, lambda: {**self._state, "positions": self._following.positions()})
        self._following = Following(
            self.user,
            positions,
            accepts=self._accepts,
            pause_seconds=lambda event: self._chains.pause_ms(event, self._link.service_time_ms()) / 1_000,
            handle=self._handle,
            request=self.request,
            on_change=self._saving.changed,
            attempts=self._attempts,
            concurrency=self._concurrency,
        )
        self._link = Link(self._urls, self._tls, self._login, self._resume, self._following.push, user=self.user)
        urls = [re.sub("^ws", "http", url).removesuffix("/connect") for url in self._urls]
        self._files = BotFiles(Files(Connections(urls, self._tls), _FILE_GIVE_UP_SECONDS), self.request)
        linked = asyncio.create_task(self._link.run())
        stopping = asyncio.create_task(self._stopping.wait())
        try:
            await asyncio.wait([linked, stopping], return_when=asyncio.FIRST_COMPLETED)
            if linked.done():
                await linked
        finally:
            await self._following.stop(_GRACE_SECONDS)
            self._files.stop()
            await self._saving.stop()
            for task in (linked, stopping):
                task.cancel()
            await asyncio.gather(linked, stopping, return_exceptions=True)

    async def request(self, frame: Frame) -> Frame:
        """Any request of docs/build, without its ``id``. What can succeed later is repeated."""
        return await self._link.request(frame)

    async def send(
        self,
        to: Mapping[str, str] | Mapping[str, int],
        content: str | Mapping[str, Any] = "",
        *,
        file: FileSource | None = None,
        name: str | None = None,
        thumbnail: Thumbnail = None,
        on_progress: FileProgress = None,
        client_msg_id: str | None = None,
        **more: Any,
    ) -> int:
        """Returns the message's seq once it is on the disks of a majority.

        ``to`` is ``{"user": …}`` or ``{"group": …}``. ``more`` are further fields of ``send``, such as ``thread``.
        With ``reply_to`` or ``thread``, it inherits that message's readers and expiry, as :meth:`Message.reply` does.

        ``file`` is a path, bytes or a file object. Its caption is ``content`` then, and ``name`` what it is called if
        it has no name of its own. ``thumbnail`` is as in :meth:`Server.send`.
        """
        fields = await restricted_by_seq(self._link, to, more, content, self._lifetimes)
        upload = {"file": file, "name": name, "thumbnail": thumbnail, "on_progress": on_progress}
        return await self._send(to, content, client_msg_id=client_msg_id, **upload, **fields)

    async def _send(self, to: Mapping[str, Any], content: str | Mapping[str, Any], **more: Any) -> int:
        file, name, thumbnail, on_progress, client_msg_id = (
            more.pop(option, None) for option in ("file", "name", "thumbnail", "on_progress", "client_msg_id")
        )
        uploaded = None if file is None else await self._files.upload(file, name, thumbnail, on_progress)
        body = body_of(content, uploaded)
        message = {"type": "send", "to": to, "client_msg_id": client_msg_id or new_id(), "body": body, **more}
        seq: int = (await self.request(with_checked_recipients(message)))["seq"]
        return seq

    async def search(
        self,
        text: str = "",
        *,
        conversation: str | None = None,
        from_: str | int | None = None,
        since_ms: int | None = None,
        before_ms: int | None = None,
        files: bool = False,
        cursor: str | None = None,
        limit: int = 20,
    ) -> t.SearchResults:
        """Finds messages that the bot can read, the newest first. Otherwise as :meth:`Server.search`."""
        query = {"text": text, "conversation": conversation, "from": from_, "files": files}
        search = Search({**query, "since_ms": since_ms, "before_ms": before_ms}, cursor, limit)
        while not search.is_done:
            search.add(await self.request({"type": "search", **search.request()}))
        return search.results

    async def vote(self, conversation: str, seq: int, choices: Sequence[int]) -> None:
        """Replaces the bot's vote in a poll. ``choices`` are indexes of options, from 0; ``[]`` takes it back."""
        await self.request({"type": "vote", "conversation": conversation, "seq": seq, "choices": list(choices)})

    async def get_poll(
        self, conversation: str, seq: int, *, after: str | None = None, limit: int | None = None
    ) -> dict[str, Any]:
        """A ``poll`` with its counts, and a page of its ``votes``. A secret poll shows no votes."""
        ask = {"type": "get_poll", "conversation": conversation, "seq": seq, "after": after, "limit": limit}
        answer = await self.request(ask)
        return {name: answer[name] for name in ("poll", "votes", "more")}

    async def close_poll(self, conversation: str, seq: int) -> None:
        """Ends a poll. The bot is its author, or moderates the group."""
        await self.request({"type": "close_poll", "conversation": conversation, "seq": seq})

    def _accepts(self, event: Event) -> bool:
        self._lifetimes.add(event)
        may_answer = self._chains.add(event)
        if event["from"] == self.user:
            return is_question(event, self.user)
        if may_answer:
            return True
        where = f"message {event['seq']} of {event['conversation']}"
        _log.warning("%s is not handled: bots' answers have reached chain_max", where)
        return False

    async def _handle(self, told: Event, idle: Idle, has_waited: bool) -> None:
        if self._handler is None or not told.get("body"):
            return
        event = await current_message(self._link, told, has_waited)
        if event is None or not event.get("body") or await settle_question(self._link, self._awaited, event):
            return
        message = read_message(
            event,
            self._send,
            self._files.download,
            self._link,
            idle=idle,
            awaited=self._awaited,
            lifetimes=self._lifetimes,
        )
        try:
            await self._handler(message)
        except Exception:
            # Nothing acts on an answer to this run.
            for question in [question for question, cause in self._awaited.items() if cause is event]:
                del self._awaited[question]
            # Another attempt would begin again what the user has stopped.
            if not message.stopped:
                raise
            _log.exception("the handler failed after a stop")

    async def _login(self) -> Frame:
        try:
            token = self._sign() if self._get_token is None else (await self._get_token()).strip()
        except Exception as error:
            refusal = {"name": "no_token", "message": f"get_token failed: {error!r}", "retryable": True}
            raise ServiceError(refusal) from error
        device = {**self._state["device"], **described_device()}
        return {"type": "login", "auth": {"token": token}, "device": device}

    async def _resume(self, connection: Connection, hello: Frame) -> None:
        if self._state["app"] not in (None, hello.get("app")):
            raise ServiceError({"name": "wrong_app", "message": f"store: it belongs to the app {self._state['app']}"})
        self._state["app"] = hello.get("app")
        if self._state["epoch"] not in (None, hello["epoch"]):
            # Restored from a backup: seqs are given anew, and nothing is known of what is handled.
            self._following.forget()
            self._state["since_ms"] = None
        self._state["epoch"] = hello["epoch"]
        await self._following.resume(connection, self._state["since_ms"])
        # From now on it is known where each conversation was at this time.
        self._state["since_ms"] = hello["time_ms"]
        self._saving.changed()

    async def _load(self) -> dict[str, int]:
        there = await asyncio.to_thread(self._store.load) or {}
        if there and there["user"] != self.user:
            raise ValueError(f"store: it belongs to the bot {there['user']!r}")
        self._state = {
            "version": 1,
            "user": self.user,
            "app": there.get("app"),
            "device": there.get("device", {"id": new_id(), "platform": "server"}),
            "epoch": there.get("epoch"),
            "since_ms": there.get("since_ms"),
        }
        return dict(there.get("positions", {}))

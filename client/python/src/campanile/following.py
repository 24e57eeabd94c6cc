"""A bot's conversations: each has its events handled one after the other, and none waits for another."""

from __future__ import annotations

import asyncio
import functools
import logging
from collections.abc import Awaitable, Callable, Mapping

from .connection import Connection, Frame
from .errors import ServiceError
from .progress import Event, Progress
from .slots import Idle, Slots

_log = logging.getLogger("campanile")

_RETRY_SECONDS_MAX = 300.0


class Following:
    """``handle`` gets each message that ``accepts`` lets pass, and whether it has waited.

    A message first waits for its ``pause_seconds``, and takes no slot meanwhile.
    ``request`` asks the service, and ``on_change`` hears of progress.
    """

    def __init__(
        self,
        user: str,
        positions: Mapping[str, int],
        *,
        accepts: Callable[[Event], bool],
        pause_seconds: Callable[[Event], float],
        handle: Callable[[Event, Idle, bool], Awaitable[None]],
        request: Callable[[Frame], Awaitable[Frame]],
        on_change: Callable[[], None],
        attempts: int | None,
        concurrency: int,
    ) -> None:
        self._conversations = {name: Progress(seq, seq) for name, seq in positions.items()}
        self._ask_handler, self._request, self._on_change = handle, request, on_change
        self._accepts = accepts
        self._pause_seconds = pause_seconds
        self._user = user
        self._attempts = attempts
        self._slots = Slots(concurrency)
        # When the bot resumed last before this run or connection, and since then the conversations that are new to it,
        # with their heads, until it is known where they begin.
        self._since_ms: int | None = None
        self._strangers: dict[str, int] = {}
        self._workers: dict[str, asyncio.Task[None]] = {}
        self._is_stopping = False

    def positions(self) -> dict[str, int]:
        """Up to where each conversation is handled."""
        return {name: progress.position for name, progress in self._conversations.items()}

    def forget(self) -> None:
        self._conversations.clear()

    async def resume(self, connection: Connection, since_ms: int | None) -> None:
        """Without positions: what came meanwhile is read from history, by each conversation when it is its turn."""
        self._since_ms = since_ms
        self._strangers.clear()
        since = {} if since_ms is None else {"since_ms": since_ms}
        await connection.request({"type": "resume", "have": [], **since})
        for conversation, head in list(self._strangers.items()):
            position = await self._beginning(connection, conversation, head)
            self._follow(conversation, position, self._strangers.pop(conversation, head))

    def push(self, frame: Frame) -> None:
        """What the service tells: ``resumed``, and all that answers nothing."""
        kind, conversation = frame["type"], frame.get("conversation", "")
        if kind == "resumed":
            for one in frame["conversations"]:
                self._meet(one["conversation"], one["live_after"], one["head"])
        elif kind == "conversation_added":
            self._follow(conversation, frame["live_after"], frame["live_after"])
        elif kind == "conversation_removed":
            self._conversations.pop(conversation, None)
            self._on_change()
        elif kind == "event" and conversation in self._strangers:
            self._strangers[conversation] = frame["seq"]
        elif kind == "event":
            self._follow(conversation, frame["seq"] - 1, frame["seq"]).push(frame)
        elif kind == "must_resync" and conversation in self._conversations:
            # Something is left out: history says what there is.
            position = self._conversations[conversation].position
            self._follow(conversation, position, position + 1)
        elif kind == "error":
            _log.warning("%s", ServiceError(frame))

    async def stop(self, grace_seconds: float) -> None:
        """Nothing new begins, and what runs has this long to end."""
        self._is_stopping = True
        await self._slots.stop(grace_seconds)
        workers = list(self._workers.values())
        for worker in workers:
            worker.cancel()
        await asyncio.gather(*workers, return_exceptions=True)

    def _meet(self, conversation: str, live_after: int, head: int) -> None:
        """``since_ms`` does not cover an old conversation that is back in a full list: it starts at its head."""
        is_new = conversation not in self._conversations and self._since_ms is not None
        if is_new and live_after == head > 0:
            self._strangers[conversation] = head
        else:
            self._follow(conversation, live_after, head)

    async def _beginning(self, connection: Connection, conversation: str, head: int) -> int:
        """The seq before the first event since the bot was away, or in a group since it is there."""
        ask = {"type": "history", "conversation": conversation, "after": 0, "limit": 200}
        before, more = head + 1, True
        while more:
            page = await connection.request({**ask, "before": before})
            late = [event for event in page["events"] if event["time_ms"] >= (self._since_ms or 0)]
            for event in reversed(late):
                seq: int = event["seq"]
                if _joins(event, self._user):
                    return seq - 1
                before = seq
            more = page["more"] and 0 < len(late) == len(page["events"])
        return head if conversation.startswith("g:") else before - 1

    def _follow(self, conversation: str, position: int, head: int) -> Progress:
        """``position`` is where a conversation begins that is new to the bot."""
        progress = self._conversations.setdefault(conversation, Progress(position, head))
        progress.head = max(progress.head, head)
        if progress.is_behind() and conversation not in self._workers and not self._is_stopping:
            self._workers[conversation] = asyncio.create_task(self._work(conversation, progress))
        return progress

    async def _work(self, conversation: str, progress: Progress) -> None:
        is_wanted = functools.partial(self._is_followed, conversation, progress)
        # Only an event that has just come, with none behind it, has not waited.
        prompt = progress.next() if progress.head == progress.position + 1 else None
        try:
            while progress.is_behind() and is_wanted():
                event = progress.next()
                if event is None:
                    ask = {"type": "history", "conversation": conversation, "after": progress.position, "limit": 100}
                    page = await self._request(ask)
                    progress.read(page["events"], more=page["more"])
                elif event["event"] != "message" or await self._handle(event, is_wanted, event is not prompt):
                    progress.done(event)
                    self._on_change()
        except ServiceError as error:
            _log.error("%s cannot be read: %s", conversation, error)
        finally:
            del self._workers[conversation]
        # The bot left and came back meanwhile.
        if conversation in self._conversations and not is_wanted():
            now = self._conversations[conversation]
            self._follow(conversation, now.position, now.head)

    def _is_followed(self, conversation: str, progress: Progress) -> bool:
        return self._conversations.get(conversation) is progress and not self._is_stopping

    async def _handle(self, event: Event, is_wanted: Callable[[], bool], has_waited: bool) -> bool:
        """Whether it is done with: handled, or given up."""
        if not self._accepts(event):
            return True
        if pause := self._pause_seconds(event):
            await asyncio.sleep(pause)
            has_waited = True
        attempt = 1
        while is_wanted():
            wait = min(2.0 ** (attempt - 1), _RETRY_SECONDS_MAX)
            has_waited = has_waited or attempt > 1 or self._slots.is_full
            try:
                async with self._slots.take() as idle:
                    await self._ask_handler(event, idle, has_waited)
                return True
            except ServiceError as error:
                # Slow mode, for example, ends soon.
                failure: Exception = error
                wait = max(wait, error.retry_after or 0)
                final = not error.retryable and not 0 < (error.retry_after or 0) <= _RETRY_SECONDS_MAX
            except Exception as error:
                failure, final = error, False
            where = f"message {event['seq']} of {event['conversation']}"
            if final or attempt == self._attempts:
                _log.error("the handler failed, and %s is given up", where, exc_info=failure)
                return True
            _log.error("the handler failed, and %s is tried again", where, exc_info=failure)
            if is_wanted():
                await asyncio.sleep(wait)
            attempt += 1
        return False


def _joins(event: Event, user: str) -> bool:
    """Whether it made the user a member."""
    if event["event"] == "joined":
        return user in event["users"]
    return event["event"] == "group_created" and user in (event["by"], *event["members"])

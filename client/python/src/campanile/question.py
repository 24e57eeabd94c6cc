"""A question with buttons. Only the history decides its answer, so a handler that runs again gets the same one."""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import AsyncIterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from .connection import Frame
from .errors import ServiceError
from .ids import derived_id, is_question_id
from .link import Link
from .progress import Event

_PAGE = 200


@dataclass(frozen=True)
class Question:
    conversation: str
    seq: int
    buttons: Sequence[str]
    #: Only this user's press counts.
    user: str
    timeout_seconds: float

    def verdict(self, event: Event, deadline_ms: float) -> tuple[bool, str | None]:
        """Whether this event ends the question, and the button if it answers it."""
        is_closed = event["event"] in ("edited", "recalled") and event["target"] == self.seq
        if is_closed or event["time_ms"] > deadline_ms:
            return True, None
        if event["event"] != "message" or event["from"] != self.user:
            return False, None
        body = event.get("body") or {}
        if body.get("kind") != "pressed":
            # A user who writes on expects a reply, and that waits for this handler.
            return self.conversation.startswith("p:"), None
        if event.get("reply_to") != self.seq:
            return False, None
        # An edit must not turn a refusal into an approval.
        if event.get("edited_seq"):
            return True, None
        return (True, body["button"]) if body["button"] in self.buttons else (False, None)


async def answer_to(link: Link, question: Question) -> str | None:
    """The id of the button, if one is pressed."""
    asked = await _message_at(link, question.conversation, question.seq)
    if asked is None:
        return None
    deadline_ms = asked["time_ms"] + question.timeout_seconds * 1_000
    woken = asyncio.Event()

    def hear(frame: Frame) -> None:
        kind, is_here = frame["type"], frame.get("conversation") == question.conversation
        has_gap = kind == "resumed" or (is_here and kind in ("must_resync", "conversation_removed"))
        if has_gap or (is_here and kind == "event" and question.verdict(frame, deadline_ms)[0]):
            woken.set()

    with link.listening(hear):
        while True:
            woken.clear()
            is_last = link.service_time_ms() >= deadline_ms
            # The edit comes first, so that the order of the log decides about a press in the last moment.
            if is_last:
                await _remove_buttons(link, asked)
            async for event in _events_after(link, question.conversation, question.seq):
                ends, button = question.verdict(event, deadline_ms)
                if ends:
                    if not is_last:
                        await _remove_buttons(link, asked)
                    return button
            if is_last:
                return None
            with contextlib.suppress(asyncio.TimeoutError):
                await asyncio.wait_for(woken.wait(), (deadline_ms - link.service_time_ms()) / 1_000)


async def withdraw_question(link: Link, cause: Mapping[str, Any], question_id: str) -> None:
    """Closes the question with this id, which an earlier run asked."""
    async for event in _events_after(link, cause["conversation"], cause["seq"]):
        if event["event"] == "message" and event["from"] == link.user and event["client_msg_id"] == question_id:
            await _remove_buttons(link, event)
            return


async def is_press_on_question(link: Link, event: Event) -> bool:
    """Such a press belongs to ``ask``, even if it does not count."""
    if event["body"].get("kind") != "pressed" or not event.get("reply_to"):
        return False
    offer = await _message_at(link, event["conversation"], event["reply_to"])
    return offer is not None and offer["from"] == link.user and is_question_id(offer["client_msg_id"])


async def _remove_buttons(link: Link, asked: Event) -> None:
    body = asked.get("body") or {}
    if not body.get("buttons"):
        return
    edit = {"type": "edit", "conversation": asked["conversation"], "seq": asked["seq"], "body": {**body, "buttons": []}}
    # The app's time for edits may be over. The buttons then stay, without effect.
    with contextlib.suppress(ServiceError):
        await link.request({**edit, "client_msg_id": derived_id(asked["client_msg_id"], "closed")})


async def _message_at(link: Link, conversation: str, seq: int) -> Event | None:
    page = await link.request({"type": "history", "conversation": conversation, "after": seq - 1, "limit": 1})
    return next((event for event in page["events"] if event["seq"] == seq and event["event"] == "message"), None)


async def _events_after(link: Link, conversation: str, seq: int) -> AsyncIterator[Event]:
    while True:
        page = await link.request({"type": "history", "conversation": conversation, "after": seq, "limit": _PAGE})
        for event in page["events"]:
            yield event
        if not (page["more"] and page["events"]):
            return
        seq = page["events"][-1]["seq"]

"""A question with buttons. Only the history decides its answer, so a handler that runs again gets the same one."""

from __future__ import annotations

import asyncio
import contextlib
import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from .connection import Frame
from .errors import ServiceError
from .history import events_after, message_at
from .ids import derived_id, is_other_version, is_question_id
from .link import Link
from .progress import Event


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
        is_closed = event["event"] in ("edited", "recalled", "expired") and event["target"] == self.seq
        has_left = event["event"] in ("left", "kicked", "banned") and event["user"] == self.user
        if is_closed or has_left or event["time_ms"] > deadline_ms:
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
    asked = await message_at(link, question.conversation, question.seq)
    if asked is None:
        return None
    deadline_ms = min(asked["time_ms"] + question.timeout_seconds * 1_000, asked.get("expires_ms") or math.inf)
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
            async for event in events_after(link, question.conversation, question.seq):
                ends, button = question.verdict(event, deadline_ms)
                if ends:
                    if not is_last:
                        await _remove_buttons(link, asked)
                    return button
            if is_last:
                return None
            with contextlib.suppress(asyncio.TimeoutError):
                await asyncio.wait_for(woken.wait(), (deadline_ms - link.service_time_ms()) / 1_000)


async def withdraw_other_versions(link: Link, cause: Mapping[str, Any], question_id: str) -> None:
    """Closes what earlier runs asked in place of this question."""
    async for event in events_after(link, cause["conversation"], cause["seq"]):
        is_own = event["event"] == "message" and event["from"] == link.user
        if is_own and is_other_version(event["client_msg_id"], question_id):
            await _remove_buttons(link, event)


async def is_press_on_question(link: Link, event: Event) -> bool:
    """Such a press belongs to ``ask``, even if it does not count."""
    if event["body"].get("kind") != "pressed" or not event.get("reply_to"):
        return False
    offer = await message_at(link, event["conversation"], event["reply_to"])
    return offer is not None and offer["from"] == link.user and is_question_id(offer["client_msg_id"])


async def _remove_buttons(link: Link, asked: Event) -> None:
    body = asked.get("body") or {}
    if not body.get("buttons"):
        return
    edit = {"type": "edit", "conversation": asked["conversation"], "seq": asked["seq"], "body": {**body, "buttons": []}}
    # The app's time for edits may be over. The buttons then stay, without effect.
    with contextlib.suppress(ServiceError):
        await link.request({**edit, "client_msg_id": derived_id(asked["client_msg_id"], "closed")})

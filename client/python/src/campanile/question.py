"""A question with buttons. Only the history decides its answer, so a handler that runs again gets the same one."""

from __future__ import annotations

import asyncio
import contextlib
import math
from collections.abc import Container, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from .connection import Frame
from .errors import ServiceError
from .history import events_after, message_at
from .ids import derived_id, is_other_version, is_question_id
from .link import Link
from .progress import Event

# Stands for every erased user.
_ERASED = "deleted-user"


@dataclass(frozen=True)
class Question:
    #: The message whose handler asks.
    cause: Mapping[str, Any]
    asker: str
    seq: int
    buttons: Sequence[str]
    #: Only this user's press counts.
    user: str
    timeout_seconds: float

    def verdict(self, event: Event, deadline_ms: float) -> tuple[bool, str | None]:
        """Whether this event ends the question, and the button if it answers it."""
        if self._is_ended_by(event) or event["time_ms"] > deadline_ms:
            return True, None
        if event["event"] != "message" or event["from"] != self.user:
            return False, None
        body = event.get("body") or {}
        if body.get("kind") != "pressed":
            # A user who writes on expects a reply, and that waits for this handler.
            return self.cause["conversation"].startswith("p:") and (bool(body) or event["seq"] > self.seq), None
        if event.get("reply_to") != self.seq:
            return False, None
        # An edit must not turn a refusal into an approval.
        if event.get("edited_seq"):
            return True, None
        return (True, body["button"]) if body["button"] in self.buttons else (False, None)

    def _is_ended_by(self, event: Event) -> bool:
        kind, cause = event["event"], self.cause
        if kind in ("edited", "recalled") and event["target"] == cause["seq"]:
            return bool(event["seq"] > (cause.get("edited_seq") or 0))
        if kind in ("edited", "recalled", "expired"):
            return bool(event["target"] == self.seq)
        if kind in ("left", "kicked", "banned"):
            return event["user"] in (self.user, _ERASED)
        # The bot was removed, and may be unable to read what came before its return.
        return kind == "joined" and self.asker in event["users"]


async def answer_to(link: Link, question: Question) -> str | None:
    """The id of the button, if one is pressed."""
    conversation = question.cause["conversation"]
    asked = await message_at(link, conversation, question.seq)
    if asked is None:
        return None
    deadline_ms = min(asked["time_ms"] + question.timeout_seconds * 1_000, asked.get("expires_ms") or math.inf)
    woken = asyncio.Event()

    def hear(frame: Frame) -> None:
        kind, is_here = frame["type"], frame.get("conversation") == conversation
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
            async for event in events_after(link, conversation, question.cause["seq"]):
                ends, button = question.verdict(event, deadline_ms)
                if ends:
                    if not is_last:
                        await _remove_buttons(link, asked)
                    return button
            if is_last:
                return None
            with contextlib.suppress(asyncio.TimeoutError):
                await asyncio.wait_for(woken.wait(), (deadline_ms - link.service_time_ms()) / 1_000)


def is_question(event: Event, asker: str) -> bool:
    return event["event"] == "message" and event["from"] == asker and is_question_id(event["client_msg_id"])


async def close_earlier_questions(
    link: Link, awaited: Container[str], cause: Mapping[str, Any], question_id: str
) -> None:
    """Closes what earlier runs asked in place of this question, and what ended handlers have left open."""
    async for event in events_after(link, cause["conversation"], cause["seq"]):
        if not is_question(event, link.user):
            continue
        is_left = event.get("reply_to", math.inf) < cause["seq"] and event["client_msg_id"] not in awaited
        if is_left or is_other_version(event["client_msg_id"], question_id):
            await _remove_buttons(link, event)


async def settle_question(link: Link, awaited: Container[str], event: Event) -> bool:
    """Whether it is a question of the bot or a press on one, which belongs to ``ask`` even if it does not count.

    When it is their turn, the handler that asked has ended. So the question is closed, in whichever run it was asked,
    unless that handler has left an ``ask`` waiting.
    """
    is_press = event["body"].get("kind") == "pressed" and event.get("reply_to")
    offer = await message_at(link, event["conversation"], event["reply_to"]) if is_press else event
    if offer is None or not is_question(offer, link.user):
        return False
    if offer["client_msg_id"] not in awaited:
        await _remove_buttons(link, offer)
    return True


async def _remove_buttons(link: Link, asked: Event) -> None:
    body = asked.get("body") or {}
    if not body.get("buttons"):
        return
    edit = {"type": "edit", "conversation": asked["conversation"], "seq": asked["seq"], "body": {**body, "buttons": []}}
    # The app's time for edits may be over. The buttons then stay, without effect.
    with contextlib.suppress(ServiceError):
        await link.request({**edit, "client_msg_id": derived_id(asked["client_msg_id"], "closed")})

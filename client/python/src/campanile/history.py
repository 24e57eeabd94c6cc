"""Reads a message again, and finds what an earlier run of a handler has sent."""

from __future__ import annotations

from collections.abc import AsyncIterator, Mapping
from typing import Any

from .errors import ServiceError
from .link import Link
from .progress import Event

_PAGE = 200
# An older event was held up on its way, and the news of its recall may be just behind it.
_FRESH_MS = 1_000


async def current_message(link: Link, event: Event, has_waited: bool) -> Event | None:
    """The message as it is now, if the bot can still read it.

    One that has just come is not read again.
    """
    if not has_waited and link.service_time_ms() - event["time_ms"] < _FRESH_MS:
        return event
    try:
        return await message_at(link, event["conversation"], event["seq"])
    except ServiceError as error:
        if error.name == "not_a_member":
            return None
        raise


async def find_answer(link: Link, cause: Mapping[str, Any], client_msg_id: str) -> Event | None:
    """The bot's answer with this id."""
    async for event in events_after(link, cause["conversation"], cause["seq"]):
        if event["event"] == "message" and event["from"] == link.user and event["client_msg_id"] == client_msg_id:
            return event
    return None


async def event_at(link: Link, conversation: str, seq: int) -> Event | None:
    page = await link.request({"type": "history", "conversation": conversation, "after": seq - 1, "limit": 1})
    return next((event for event in page["events"] if event["seq"] == seq), None)


async def message_at(link: Link, conversation: str, seq: int) -> Event | None:
    event = await event_at(link, conversation, seq)
    return event if event and event["event"] == "message" else None


async def events_after(link: Link, conversation: str, seq: int) -> AsyncIterator[Event]:
    while True:
        page = await link.request({"type": "history", "conversation": conversation, "after": seq, "limit": _PAGE})
        for event in page["events"]:
            yield event
        if not (page["more"] and page["events"]):
            return
        seq = page["events"][-1]["seq"]

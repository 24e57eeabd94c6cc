"""An answer is as private as its question. client/node/test/answer-cases.json has the rule for all packages."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from .errors import ServiceError
from .history import message_at
from .link import Link

_NAMES = ("only_to", "expires_in_ms", "burn")
# The codes make these refusals final, so that the handler is not tried again.
_CODES = {"invalid_field": 1003, "event_not_found": 1321}


def refusal(name: str, message: str) -> ServiceError:
    return ServiceError({"name": name, "message": message, "code": _CODES[name], "effect": "none"})


def restricted(
    question: Mapping[str, Any], answerer: str | None, more: Mapping[str, Any], content: object = ""
) -> dict[str, Any]:
    """The fields of an answer. It inherits each restriction that is missing or ``None``; an empty value lifts it."""
    fields: dict[str, Any] = {"burn": question.get("burn")}
    if question.get("only_to"):
        # An author always reads their message. Without the answerer, the list has room for the one who asked.
        fields["only_to"] = sorted({question["from"], *(set(question["only_to"]) - {answerer})})
    if question.get("expires_ms"):
        # The same duration, unlike the time that is left, is the same content if the answer is repeated.
        fields["expires_in_ms"] = question["expires_ms"] - question["time_ms"]
    fields.update({name: value for name, value in more.items() if name not in _NAMES or value is not None})
    is_poll = isinstance(content, Mapping) and content.get("kind") == "poll"
    if (fields.get("only_to") or fields["burn"]) and (fields.get("thread") or is_poll):
        raise refusal("invalid_field", "a thread or a poll cannot have the only_to or burn of this answer")
    return {name: value for name, value in fields.items() if name not in _NAMES or value}


async def restricted_by_seq(
    link: Link, to: Mapping[str, str], more: Mapping[str, Any], content: object
) -> Mapping[str, Any]:
    """As :func:`restricted`, for a message that names its question by ``reply_to`` or ``thread``, if it has one."""
    seq = more.get("reply_to") or more.get("thread")
    if not seq:
        return more
    # The first message of a thread can only expire.
    unchosen = [name for name in (_NAMES if more.get("reply_to") else ["expires_in_ms"]) if more.get(name) is None]
    if not unchosen:
        return restricted({}, link.user, more, content)
    conversation = f"g:{to['group']}" if "group" in to else "p:" + ":".join(sorted([link.user, to["user"]]))
    question = await message_at(link, conversation, seq)
    # A recalled or expired message has lost its restrictions too.
    if question is None or not question.get("body"):
        needed = ", ".join(unchosen)
        raise refusal("event_not_found", f"message {seq} cannot be read, so its answer needs its own {needed}")
    return restricted(question, link.user, more, content)

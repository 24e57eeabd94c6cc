"""An answer is as private as its question. client/node/test/answer-cases.json has the rule for all packages."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any

from .errors import ServiceError
from .history import event_at
from .ids import conversation_id
from .lifetimes import Lifetimes
from .link import Link

_NAMES = ("only_to", "expires_in_ms", "burn")
_REPLY = re.compile(r"reply_?to", re.IGNORECASE)
_SEQ = re.compile(r"[1-9][0-9]*")
# An answer ends after this time if its question has expired, or burns while the answer cannot.
_FALLBACK_EXPIRY_MS = 86_400_000
# The codes make these refusals final, so that the handler is not tried again.
_CODES = {"invalid_field": 1003, "event_not_found": 1321}


def refusal(name: str, message: str) -> ServiceError:
    return ServiceError({"name": name, "message": message, "code": _CODES[name], "effect": "none"})


def with_reply_to(fields: Mapping[str, Any]) -> Mapping[str, Any]:
    """The fields with a ``reply_to`` that was given in any spelling, also in JavaScript's option ``more``.

    Ignoring it would answer a restricted message to everybody. A value that is no seq, such as an email address, is
    left out.
    """
    nested = fields["more"] if isinstance(fields.get("more"), Mapping) else {}
    values = [str(value) for name, value in (*fields.items(), *nested.items()) if _REPLY.fullmatch(str(name))]
    reply_to = fields.get("reply_to") or next((int(value) for value in values if _SEQ.fullmatch(value)), None)
    if not reply_to:
        return fields
    others = {name: value for name, value in fields.items() if not _REPLY.fullmatch(name)}
    return {**others, "reply_to": reply_to}


def restricted(
    question: Mapping[str, Any],
    answerer: str | None,
    more: Mapping[str, Any],
    content: object = "",
    *,
    may_burn: bool = True,
) -> dict[str, Any]:
    """The fields of an answer. It inherits each restriction that is missing or ``None``; an empty value lifts it.

    In a group, an empty ``only_to`` is left to the node if there is nothing to lift.
    """
    is_thread_or_poll = more.get("thread") or (isinstance(content, Mapping) and content.get("kind") == "poll")
    loses_burn = question.get("burn") and more.get("burn") is None and (is_thread_or_poll or not may_burn)
    fields: dict[str, Any] = {"burn": question.get("burn") and not loses_burn}
    if question.get("only_to"):
        # An author always reads their message. Without the answerer, the list has room for the one who asked.
        fields["only_to"] = sorted({question["from"], *(set(question["only_to"]) - {answerer})})
    if question.get("expires_ms"):
        # The same duration, unlike the time that is left, is the same content if the answer is repeated.
        fields["expires_in_ms"] = question["expires_ms"] - question["time_ms"]
    elif loses_burn or (question.get("recalled") or {}).get("expired"):
        fields["expires_in_ms"] = _FALLBACK_EXPIRY_MS
    fields.update({name: value for name, value in more.items() if name not in _NAMES or value is not None})
    if (fields.get("only_to") or fields["burn"]) and is_thread_or_poll:
        raise refusal("invalid_field", "a thread or a poll cannot have the only_to or burn of this answer")
    fields = {name: value for name, value in fields.items() if name not in _NAMES or value}
    # An empty list with no restriction to lift is probably a filter's empty result, so it must not mean "everybody".
    if _names_nobody(more) and not question.get("only_to") and question.get("conversation", "").startswith("g:"):
        fields["only_to"] = []
    return fields


async def restricted_by_seq(
    link: Link,
    to: Mapping[str, Any],
    more: Mapping[str, Any],
    content: object,
    lifetimes: Lifetimes,
    *,
    thread: int | None = None,
) -> Mapping[str, Any]:
    """As :func:`restricted`, for a message that names its question by ``reply_to`` or ``thread``, if it has one.

    The argument ``thread`` is a seq that is known to begin one.
    """
    more = with_reply_to(more)
    seq = more.get("reply_to") or more.get("thread")
    if not seq:
        return more
    # The first message of a thread can only expire.
    unchosen = [name for name in (_NAMES if more.get("reply_to") else ["expires_in_ms"]) if more.get(name) is None]
    if not unchosen and not _names_nobody(more):
        return restricted({}, link.user, more, content)
    conversation = conversation_id(link.user, to)
    question = await event_at(link, conversation, seq) or {"event": "hidden"}
    # Only a group has messages for some of its members, and none of those begins a thread.
    has_unknown_readers = "group" in to and seq not in (more.get("thread"), thread) and not _shows_readers(question)
    if "only_to" in unchosen and has_unknown_readers:
        raise refusal("event_not_found", f"message {seq} cannot be read, so its answer needs its own only_to, or []")
    known = question if question["event"] == "message" else {}
    fields = restricted({**known, **lifetimes.lost_by(known), "conversation": conversation}, link.user, more, content)
    if has_unknown_readers and _names_nobody(fields):
        del fields["only_to"]
    return fields


def stricter(one: Mapping[str, Any], other: Mapping[str, Any], chosen: object) -> dict[str, Any]:
    """The fields of an answer to two messages, from those that it would have for each.

    ``chosen`` is the caller's ``only_to``.
    """
    fields = {**one, **other}
    both = one.keys() & other.keys()
    if "expires_in_ms" in both:
        fields["expires_in_ms"] = min(one["expires_in_ms"], other["expires_in_ms"])
    # An empty list is no slip if it lifts the readers of either message.
    if chosen is not None and "only_to" not in both:
        fields.pop("only_to", None)
    if chosen is None and "only_to" in both:
        fields["only_to"] = [user for user in one["only_to"] if user in other["only_to"]]
        if not fields["only_to"]:
            reason = "the two messages have no reader in common, so the answer needs its own only_to"
            raise refusal("invalid_field", reason)
    return fields


def _names_nobody(fields: Mapping[str, Any]) -> bool:
    return fields.get("only_to") is not None and not fields["only_to"]


def _shows_readers(event: Mapping[str, Any]) -> bool:
    """A recalled or expired message has lost its ``only_to``. If it is part of a thread, it had none."""
    if event["event"] == "message":
        return any(event.get(name) for name in ("body", "thread", "answers"))
    return bool(event["event"] != "hidden")

"""Ids that make repeating safe, and those of users and conversations as the service spells them."""

from __future__ import annotations

import contextlib
import hashlib
import json
import os
import re
import time
import uuid
from collections.abc import Mapping
from typing import Any

_STEP_DIGITS = 4
# client/js/test/targets.json lists where these stand.
_USER_FIELDS = {"user", "users", "members", "owner", "by", "from", "only_to"}
# Only these have ids inside. Others may have an app's own data.
_NESTING_FIELDS = {"", "to", "of", "mentions", "message", "forwarded", "change", "permissions", "users"}


def new_id() -> str:
    """A UUID of version 7: its time and randomness."""
    return _written(int(time.time() * 1_000).to_bytes(6, "big") + os.urandom(10), 0x70)


def derived_id(*parts: str | int) -> str:
    """The same UUID for the same parts, always."""
    return _written(hashlib.sha256(json.dumps(parts).encode()).digest()[:16], 0x80)


def is_derived_id(client_msg_id: str) -> bool:
    """Apps give their messages version 4 or 7."""
    return client_msg_id[14:15] == "8"


def answer_id(derived: str, seq: int) -> str:
    """Readers learn from this id which message a stream answers: docs/build/typing.md."""
    return f"{derived[:18]}-a000-{seq:012x}"


def question_id(step_id: str, content: list[str], seq: int) -> str:
    """A bot knows its questions by this id, also after a restart.

    An approval belongs to one content, and the service does not always refuse another one under the same id.
    """
    return f"{step_id[:_STEP_DIGITS]}{derived_id(step_id, *content)[_STEP_DIGITS:18]}-b000-{seq:012x}"


def is_other_version(one: str, other: str) -> bool:
    """Whether two questions have the same message and step, but not the same content."""
    return one != other and one.startswith(other[:_STEP_DIGITS]) and one.endswith(other[18:])


def is_question_id(client_msg_id: str) -> bool:
    """The zeros of the seq keep other derived ids from matching by chance."""
    return re.search(r"-8\w{3}-b000-0000", client_msg_id) is not None


def conversation_id(user: str, target: str | Mapping[str, Any]) -> str:
    """client/js/test/targets.json has the cases. What cannot be a conversation is left for the service to refuse."""
    if not isinstance(target, str):
        to = with_ids(target)
        target = f"g:{to['group']}" if "group" in to else f"p:{user}:{to['user']}"
    kind, _, rest = target.partition(":")
    if kind == "p":
        return "p:" + ":".join(sorted(one.strip() for one in rest.split(":")))
    with contextlib.suppress(ValueError):
        return f"{kind}:{uuid.UUID(rest)}"
    return target


def with_ids(value: Any, field: str = "") -> Any:
    """A request with its ids as the service spells them. A whole number stands for its digits."""
    if isinstance(value, Mapping) and field in _NESTING_FIELDS:
        return {name: with_ids(one, name) for name, one in value.items()}
    if field in _USER_FIELDS and isinstance(value, (list, tuple)):
        return [with_ids(one, field) for one in value]
    if field in _USER_FIELDS and isinstance(value, int) and not isinstance(value, bool):
        return f"{value:d}"
    if field == "group" and isinstance(value, str):
        return value.removeprefix("g:")
    return conversation_id("", value) if field == "conversation" and isinstance(value, str) else value


def _written(data: bytes, version: int) -> str:
    marked = bytearray(data)
    marked[6] = marked[6] & 0x0F | version
    marked[8] = marked[8] & 0x3F | 0x80
    return str(uuid.UUID(bytes=bytes(marked)))

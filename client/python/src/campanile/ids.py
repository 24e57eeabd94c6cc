"""Ids that make repeating safe."""

from __future__ import annotations

import hashlib
import json
import os
import re
import time
import uuid

_STEP_DIGITS = 4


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


def _written(data: bytes, version: int) -> str:
    marked = bytearray(data)
    marked[6] = marked[6] & 0x0F | version
    marked[8] = marked[8] & 0x3F | 0x80
    return str(uuid.UUID(bytes=bytes(marked)))

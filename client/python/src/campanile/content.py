"""What messages say."""

from __future__ import annotations

import logging
from collections.abc import Mapping
from typing import Any


def body_of(content: str | Mapping[str, Any], uploaded: Mapping[str, Any] | None) -> Mapping[str, Any]:
    """The body of a message: a text, or the file with what is said of it."""
    if isinstance(content, str):
        return {"kind": "text", **(uploaded or {}), "text": content}
    _refuse_recipients(content)
    if "file" in content and "kind" not in content and uploaded is None:
        raise TypeError("file: it is an argument of its own: send(to, text, file=…)")
    return {**(uploaded or {}), **content}


def with_checked_recipients(message: dict[str, Any]) -> dict[str, Any]:
    """Refuses misspelled recipients, and puts an empty list of them where the node sees it."""
    _refuse_recipients({name: value for name, value in message.items() if name != "only_to"})
    if isinstance(message.get("more"), Mapping):
        _refuse_recipients(message["more"])
    if message.get("only_to") or not (_recipients_in(message) or _recipients_in(message.get("body", {}))):
        return message
    logging.getLogger("campanile").warning("only_to is empty, which the service refuses")
    return {**message, "only_to": []}


def _recipients_in(fields: Mapping[str, Any]) -> list[Any]:
    return [value for name, value in fields.items() if str(name).lower() in ("only_to", "onlyto") and value is not None]


def _refuse_recipients(fields: Mapping[str, Any]) -> None:
    if any(_recipients_in(fields)):
        raise TypeError("only_to: it is an argument of its own: send(to, text, only_to=…)")

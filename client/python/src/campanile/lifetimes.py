"""Remembers when the latest expiring messages end, which the service no longer tells after a recall."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

_MESSAGES_MAX = 10_000


class Lifetimes:
    def __init__(self) -> None:
        self._seen: dict[tuple[str, int, int], Mapping[str, Any]] = {}

    def add(self, event: Mapping[str, Any]) -> None:
        if lifetime := {name: event[name] for name in ("expires_ms", "burn") if event.get(name)}:
            self._seen[_key_of(event)] = lifetime
        if len(self._seen) > _MESSAGES_MAX:
            del self._seen[next(iter(self._seen))]

    def lost_by(self, event: Mapping[str, Any]) -> Mapping[str, Any]:
        """The ``expires_ms`` and ``burn`` that a recall has taken from the message, if they are known."""
        is_recalled = event.get("recalled") and not event["recalled"].get("expired")
        return self._seen.get(_key_of(event), {}) if is_recalled else {}


def _key_of(event: Mapping[str, Any]) -> tuple[str, int, int]:
    """After a restore from a backup, a seq alone may be that of another message."""
    return event["conversation"], event["seq"], event["time_ms"]

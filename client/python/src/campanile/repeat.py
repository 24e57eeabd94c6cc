"""When a request is sent again."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from .errors import ServiceError

_FIRST_WAIT_SECONDS = 0.2
_WAIT_SECONDS_MAX = 5.0

# POST requests that have one effect however often they come. All other methods are so by themselves.
_SAFE_POSTS = frozenset(
    [
        "/messages",
        "/messages/search",
        "/uploads",
        "/users/import",
        "/users/{user}/activate",
        "/users/{user}/deactivate",
        "/users/{user}/consent/withdraw",
        "/users/{user}/requests",
        "/conversations/{conversation}/messages/{seq}/edit",
        "/conversations/{conversation}/messages/{seq}/recall",
        "/conversations/{conversation}/messages/{seq}/react",
        "/conversations/{conversation}/messages/{seq}/pin",
        "/conversations/{conversation}/messages/{seq}/read",
        "/conversations/{conversation}/messages/{seq}/poll/close",
        "/conversations/{conversation}/messages/{seq}/call/end",
        "/conversations/{conversation}/typing",
        "/conversations/{conversation}/stream",
        "/broadcasts",
        "/broadcasts/{broadcast}/stop",
        "/groups/{group}/members",
        "/reviews/{review}/approve",
        "/privacy/policies",
    ]
)


def is_repeatable(method: str, template: str, body: Any) -> bool:
    """Whether a request may be sent again though it may have been done."""
    if method != "POST":
        return True
    if template == "/groups":
        return isinstance(body, Mapping) and bool(body.get("group"))
    return template in _SAFE_POSTS


def wait_seconds(error: ServiceError, *, attempt: int, may_repeat: bool, random: float) -> float | None:
    """How long to wait before the same request is sent again, or ``None`` if it is not to be.

    ``attempt`` counts from 1, and ``random`` is from 0 to 1.
    """
    if not error.retryable or (error.effect != "none" and not may_repeat):
        return None
    # Requests that are too many together get through one after the other. Longer waits would only leave some of them
    # behind.
    return pause_seconds(error, attempt=1 if error.name == "rate_limited" else attempt, random=random)


def pause_seconds(error: ServiceError, *, attempt: int, random: float) -> float:
    """Longer after each attempt, and half of it is left to chance."""
    growing = min(_FIRST_WAIT_SECONDS * 2.0 ** min(attempt - 1, 16), _WAIT_SECONDS_MAX)
    return (error.retry_after or 0) + growing * (0.5 + random / 2)

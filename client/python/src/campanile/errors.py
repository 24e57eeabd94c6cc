"""What can go wrong between a backend and the service."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any


class ServiceError(Exception):
    """A refusal of the service, or a request that it did not answer.

    Decide by ``name``: docs/reference/errors.md has them all. ``connection_failed``, ``connection_lost``,
    ``file_changed`` and ``file_refused`` are this package's own.
    """

    def __init__(self, refusal: Mapping[str, Any], status: int | None = None) -> None:
        self.name: str = refusal["name"]
        self.code: int = refusal.get("code", 0)
        self.message: str = refusal.get("message", "")
        #: What the request did: ``none``, ``unknown`` or ``applied``.
        self.effect: str = refusal.get("effect", "unknown")
        #: The same request can succeed later, after ``retry_after`` seconds if there are any.
        self.retryable: bool = refusal.get("retryable", False)
        milliseconds = refusal.get("retry_after_ms")
        self.retry_after: float | None = None if milliseconds is None else milliseconds / 1_000
        #: Finds the request in the node's log, which has refusals only at ``debug``.
        self.trace_id: str | None = refusal.get("trace_id")
        #: Of HTTP, if there was an answer.
        self.status = status
        #: Of ``challenge_required``.
        self.challenge: Mapping[str, Any] | None = refusal.get("challenge")
        super().__init__(f"{self.name}: {self.message}")

    def __reduce__(self) -> tuple[Any, ...]:
        """Process pools and job queues pickle errors. By default, that would pass the sentence as ``refusal``."""
        return type(self), ({"name": self.name, "message": self.message},), self.__dict__

"""When a silent node is pinged, and when it is left. Times are in seconds, and come in with each call."""

from __future__ import annotations

from typing import Literal

_FIRST_SECONDS = 2.0
_LONGEST_SECONDS = 16.0
# For a pong if there is no other address to go to.
_PONG_SECONDS = 5.0
# For a pong that no request waits for. A short stall of a node must not send all its idle clients away.
_IDLE_PONG_SECONDS = 4.0
_OPEN_SECONDS = 10.0
# Nodes ping every 20 s.
_IDLE_SECONDS = 25.0
# How long the longer waits are kept on a new connection, and after an answer that needed them.
_NEW_SECONDS = 10.0
_NEEDED_SECONDS = 60.0
# A slow mobile link, of 128 kbit/s. On it, a large request holds up the ping.
_BYTES_PER_SECOND = 16_000
# A timer that is so late shows that the program stood still. It gets time to read the waiting input.
_LATE_SECONDS = 0.25
_READ_SECONDS = 1.0


class Patience:
    """The waits of all connections. A slow link looks like a silent node, so they double from the second silence on."""

    def __init__(self, addresses: int) -> None:
        self._has_choice = addresses > 1
        self._silences = 0

    def answer_seconds(self) -> float:
        """From a request to the ping."""
        return min(_FIRST_SECONDS * 2.0 ** min(max(self._silences - 1, 0), 16), _LONGEST_SECONDS)

    def pong_seconds(self, *, is_urgent: bool) -> float:
        if is_urgent and self._has_choice:
            return self.answer_seconds()
        return max(self.answer_seconds(), _IDLE_PONG_SECONDS if self._has_choice else _PONG_SECONDS)

    def idle_seconds(self) -> float:
        """From the last sign of life to the ping, while no request waits."""
        return min(2 * self.answer_seconds(), _IDLE_SECONDS) if self._has_choice else _IDLE_SECONDS

    def open_seconds(self) -> float:
        return min(2 * self.answer_seconds(), _OPEN_SECONDS) if self._has_choice else _OPEN_SECONDS

    def ran_out(self) -> None:
        self._silences += 1

    def reset(self) -> None:
        self._silences = 0


class Silence:
    """Of one connection. ``largest`` is the size of the largest request without an answer, or 0."""

    def __init__(self, patience: Patience, now: float) -> None:
        self._patience = patience
        self._heard_at = self._asked_at = now
        self._kept_until = now + _NEW_SECONDS
        self._pinged_at: float | None = None
        self._leave_at = 0.0
        self._is_put_off = False

    def asked(self, now: float) -> None:
        """A request has left, and no other one waits."""
        self._asked_at = now

    def heard(self, now: float) -> None:
        if self._pinged_at is not None and now - self._pinged_at > _FIRST_SECONDS:
            self._kept_until = now + _NEEDED_SECONDS
        if now >= self._kept_until:
            self._patience.reset()
        self._heard_at, self._pinged_at = now, None

    def look_at(self, largest: int) -> float:
        """When :meth:`check` is due."""
        if self._pinged_at is not None:
            return self._leave_at
        idle_at = self._heard_at + self._patience.idle_seconds()
        answer_at = max(self._heard_at, self._asked_at) + self._patience.answer_seconds()
        return min(idle_at, answer_at) if largest else idle_at

    def check(self, now: float, largest: int) -> Literal["wait", "ping", "leave"]:
        if now < self.look_at(largest):
            return "wait"
        if self._pinged_at is None:
            self._pinged_at, self._is_put_off = now, False
            self._leave_at = now + self._patience.pong_seconds(is_urgent=largest > 0) + largest / _BYTES_PER_SECOND
            return "ping"
        if now > self._leave_at + _LATE_SECONDS and not self._is_put_off:
            self._leave_at, self._is_put_off = now + _READ_SECONDS, True
            return "wait"
        self._patience.ran_out()
        return "leave"

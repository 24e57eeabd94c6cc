"""A backend's message that readers see while it is written. The server API takes the whole text so far each time."""

from __future__ import annotations

import contextlib
import threading
import time
from collections.abc import Callable, Iterable
from typing import NamedTuple

from .answer_text import is_blank, overflow, without_controls
from .errors import ServiceError
from .ids import derived_id

# Nodes deliver no more often than this.
_SHOW_EVERY_SECONDS = 0.1
# The service stores no parts, so late readers wait for the next repetition.
_REPEAT_EVERY_SECONDS = 2.0


class Requests(NamedTuple):
    """Each takes the message's id first."""

    show: Callable[[str, str], object]
    send: Callable[[str, str], int]
    #: Tells the readers that no message follows.
    withdraw: Callable[[str], object]


def stream_message(parts: Iterable[str | None], first_id: str, requests: Requests) -> tuple[str, int | None]:
    """Returns the whole text, and the seq of its last message."""
    draft = _Draft(first_id, requests)
    count, text, seq = 1, "", None
    try:
        for part in parts:
            if not isinstance(part, (str, type(None))):
                raise TypeError("stream: expected strings; yield the text of each chunk")
            text += part or ""
            rest = draft.text + without_controls(part or "")
            while cut := overflow(rest):
                full, rest = cut
                seq = draft.send(full) or seq
                draft = _Draft(derived_id(first_id, count), requests)
                count += 1
            draft.text = rest
        return text, draft.send(draft.text) or seq
    except BaseException:
        draft.withdraw()
        raise


class _Draft:
    """One message. Its ``text`` goes to the readers in the background, so a slow request never slows the source."""

    def __init__(self, id_: str, requests: Requests) -> None:
        self.text = ""
        self._id = id_
        self._requests = requests
        self._shown = ""
        self._ended = threading.Event()
        self._showing = threading.Thread(target=self._show, daemon=True)
        self._showing.start()

    def send(self, text: str) -> int | None:
        if is_blank(text):
            self.withdraw()
            return None
        self._end()
        return self._requests.send(self._id, text)

    def withdraw(self) -> None:
        self._end()
        if self._shown:
            with contextlib.suppress(ServiceError):
                self._requests.withdraw(self._id)

    def _end(self) -> None:
        """A part that came after its message would be shown again."""
        self._ended.set()
        self._showing.join()

    def _show(self) -> None:
        repeat_at = 0.0
        # The message is sent all the same, and reports a refusal that lasts.
        with contextlib.suppress(ServiceError):
            while not self._ended.wait(_SHOW_EVERY_SECONDS):
                text = self.text
                if is_blank(text) or (text == self._shown and time.monotonic() < repeat_at):
                    continue
                self._shown = text
                repeat_at = time.monotonic() + _REPEAT_EVERY_SECONDS
                self._requests.show(self._id, text)

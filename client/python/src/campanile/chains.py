"""Counts how many answers of bots follow each other."""

from __future__ import annotations

from collections import OrderedDict

from .ids import is_derived_id
from .progress import Event

# The next link of a chain follows long before so many other answers.
_REMEMBERED_MAX = 50_000


class Chains:
    """No event says that its author is a bot, but the id of an answer does."""

    def __init__(self) -> None:
        self._lengths: OrderedDict[tuple[str, int], int] = OrderedDict()

    def add(self, message: Event) -> int:
        """Returns the length of the chain that ends with this message."""
        if not message.get("reply_to") or not is_derived_id(message["client_msg_id"]):
            return 0
        length = self._lengths.get((message["conversation"], message["reply_to"]), 0) + 1
        self._lengths[message["conversation"], message["seq"]] = length
        if len(self._lengths) > _REMEMBERED_MAX:
            self._lengths.popitem(last=False)
        return length

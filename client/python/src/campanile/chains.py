"""Slows and ends bots that answer each other. client/node/test/chain-cases.json has the rule for both packages."""

from __future__ import annotations

import itertools
from collections import OrderedDict
from collections.abc import Iterator

from .ids import is_derived_id
from .progress import Event

# From this answer on, a chain is long.
_LONG = 6
_PAUSE_STEP_MS = 100
_PAUSE_MS_MAX = 5_000
# Without `chain_max`, a long chain ends here. Its branches count together, because three bots double them at each step.
_ANSWERS_MAX = 100
# The next link of a chain follows long before so many other answers.
_REMEMBERED_MAX = 50_000


class Chains:
    """No event says that its author is a bot, but the id of an answer does."""

    def __init__(self, chain_max: int | None) -> None:
        self._chain_max = chain_max
        # The length of the chain that ends with each answer, and a count that all its branches share.
        self._links: OrderedDict[tuple[str, int], tuple[int, Iterator[int]]] = OrderedDict()

    def add(self, message: Event) -> bool:
        """Returns whether the message may still be answered."""
        if not message.get("reply_to") or not is_derived_id(message["client_msg_id"]):
            return True
        before, count = self._links.get((message["conversation"], message["reply_to"]), (0, itertools.count(1)))
        length, answers = before + 1, next(count)
        self._links[message["conversation"], message["seq"]] = (length, count)
        if len(self._links) > _REMEMBERED_MAX:
            self._links.popitem(last=False)
        if self._chain_max is None:
            return length < _LONG or answers < _ANSWERS_MAX
        return length < self._chain_max

    def pause_ms(self, message: Event, now_ms: float) -> float:
        """How long an added message still waits for its handler.

        The pause begins when it was sent, so those of a conversation's messages do not add up.
        """
        length, _ = self._links.get((message["conversation"], message["seq"]), (0, None))
        whole_ms = min((length - _LONG + 1) * _PAUSE_STEP_MS, _PAUSE_MS_MAX)
        age_ms: float = max(now_ms - message["time_ms"], 0)
        return max(whole_ms - age_ms, 0)

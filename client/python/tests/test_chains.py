"""Node has the same cases."""

from __future__ import annotations

import asyncio
import json
import unittest
from pathlib import Path
from unittest.mock import AsyncMock

from campanile.chains import Chains
from campanile.following import Following
from campanile.ids import derived_id, new_id
from campanile.progress import Event

CASES = json.loads((Path(__file__).parents[2] / "node" / "test" / "chain-cases.json").read_text(encoding="utf-8"))
SENT_MS = 1_000_000


def answer(seq: int, reply_to: int, **more: str) -> Event:
    place = {"conversation": "g:1", "seq": seq, "reply_to": reply_to}
    return {**place, "time_ms": SENT_MS, "client_msg_id": derived_id(seq), **more}


def chain_of(length: int) -> Chains:
    """Its answers have the seqs from 2 on."""
    chains = Chains(None)
    for seq in range(2, length + 2):
        chains.add(answer(seq, seq - 1))
    return chains


class ChainsTest(unittest.IsolatedAsyncioTestCase):
    def test_a_chain_ends(self) -> None:
        for case in CASES["ends"]:
            with self.subTest(case["name"]):
                chains = Chains(case.get("chainMax"))
                sent = [answer(2, 1)]
                for message in sent:
                    if chains.add(message) and len(sent) <= case["answers"]:
                        for _ in range(case["answersEach"]):
                            sent.append(answer(len(sent) + 2, message["seq"]))
                self.assertEqual(len(sent), case["answers"])

    def test_a_pause_grows_with_the_chain_and_begins_when_its_message_was_sent(self) -> None:
        for case in CASES["pauses"]:
            with self.subTest(**case):
                last = answer(case["length"] + 1, case["length"])
                self.assertEqual(chain_of(case["length"]).pause_ms(last, SENT_MS + case["ageMs"]), case["pauseMs"])

    def test_a_reply_of_a_person_and_another_conversation_are_no_part_of_a_chain(self) -> None:
        for more in [{"client_msg_id": new_id()}, {"conversation": "g:2"}]:
            chains = chain_of(100)
            message = answer(102, 101, **more)
            self.assertEqual((chains.add(message), chains.pause_ms(message, SENT_MS)), (True, 0))

    async def test_a_message_that_pauses_holds_up_no_other_conversation_and_is_left_to_the_next_run(self) -> None:
        handle = AsyncMock()
        done = asyncio.Event()
        following = Following(
            "helper",
            {},
            accepts=lambda _: True,
            pause_seconds=lambda event: 3_600 if event["conversation"] == "g:slow" else 0,
            handle=handle,
            request=AsyncMock(),
            on_change=done.set,
            attempts=1,
            concurrency=1,
        )
        for conversation in ["g:slow", "g:other"]:
            following.push(answer(1, 0, type="event", event="message", conversation=conversation))
        await asyncio.wait_for(done.wait(), 180)
        await following.stop(3_600)
        self.assertEqual([call.args[0]["conversation"] for call in handle.call_args_list], ["g:other"])
        self.assertEqual(following.positions(), {"g:slow": 0, "g:other": 1})

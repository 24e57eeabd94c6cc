"""An answer is as private as its question: bob asks, and helper answers. Node and the MCP server have the same list."""

from __future__ import annotations

import asyncio
import functools
import json
import unittest
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

from node import Node
from test_agents import BUTTONS, Device, until

from campanile import Bot, Message, Server, ServiceError
from campanile.connection import Connection, Frame
from campanile.ids import new_id

CASES = json.loads((Path(__file__).parents[2] / "node" / "test" / "answer-cases.json").read_text(encoding="utf-8"))


async def slowly() -> AsyncIterator[str]:
    """Slow enough for a part to be shown."""
    yield "4711"
    await asyncio.sleep(0.3)


WAYS: dict[str, Any] = {
    "reply": lambda message, chosen: message.reply("4711", **chosen),
    "stream": lambda message, chosen: message.stream(slowly(), **chosen),
    "file": lambda message, chosen: message.reply(file=b"4711", name="code.txt", **chosen),
    "buttons": lambda message, chosen: message.reply({"kind": "buttons", "text": "47?", "buttons": BUTTONS}, **chosen),
    "ask": lambda message, chosen: message.ask("sure", "4711?", BUTTONS, timeout_seconds=0.001, **chosen),
    "thread": lambda message, chosen: message.reply_in_thread("4711", **chosen),
    "poll": lambda message, _: message.reply({"kind": "poll", "question": "Which?", "options": ["4711", "4712"]}),
}


def restrictions_of(event: Frame) -> dict[str, Any]:
    life_ms = event.get("expires_ms", event["time_ms"]) - event["time_ms"]
    found = {"only_to": sorted(event.get("only_to", [])), "expires_in_ms": life_ms, "burn": event.get("burn")}
    return {name: value for name, value in found.items() if value}


async def ask(bob: Device, case: dict[str, Any]) -> Frame:
    """No thread begins at a message that has expired, as one may have on a slow machine."""
    while True:
        thread = (await bob.say("Topic"))["seq"] if case.get("inThread") else None
        asked = await bob.say("Code?", thread=thread, **case["question"])
        try:
            if case.get("beginsThread"):
                await bob.say("Soon", thread=asked["seq"])
            return asked
        except ServiceError as error:
            if error.name != "message_recalled":
                raise


class Answers(unittest.IsolatedAsyncioTestCase):
    async def asyncSetUp(self) -> None:
        node = Node()
        self.addCleanup(node.stop)
        server = Server(node.told["api"], node.told["api_key"])
        server.import_users([{"user": "helper"}])
        server.set_kind("helper", "bot")
        self.group = server.create_group(owner="bob", name="Desk", members=["alice", "helper"])["group"]
        store = Path(node.directory.name) / "helper.json"
        key = await asyncio.to_thread(Path(node.told["token_key_file"]).read_text)
        self.bot = Bot(node.told["client"], "helper", key=key, store=store)
        self.messages: dict[tuple[str, int], Message] = {}

        @self.bot.on_message
        async def keep(message: Message) -> None:
            self.messages[message.conversation, message.seq] = message

        self.addAsyncCleanup(asyncio.wait, [asyncio.create_task(self.bot.serve())])
        self.addCleanup(self.bot.stop)
        await until(store.exists)
        auth = {"token": node.told["users"]["bob"]["token"]}
        login = {"type": "login", "auth": auth, "device": {"id": new_id(), "platform": "web"}}
        self.frames: list[Frame] = []
        self.bob, _ = await Connection.open(node.told["client"], None, login, self.frames.append)
        self.addAsyncCleanup(self.bob.close)
        await self.bob.request({"type": "resume", "have": []})

    async def test_an_answer_is_as_private_as_its_question(self) -> None:
        for case in CASES:
            with self.subTest(case["name"]):
                await self.check(case)

    async def test_a_question_that_expires_is_waited_for_no_longer(self) -> None:
        await Device(self.bob, self.frames, {"group": self.group}).say("Code?")
        (message,) = (await until(lambda: self.messages)).values()
        self.assertIsNone(await asyncio.wait_for(message.ask("soon", "4711?", BUTTONS, expires_in_ms=1_000), 30))

    async def test_a_reply_to_a_recalled_message_inherits_the_expiry_that_the_bot_has_seen(self) -> None:
        for life in ({"expires_in_ms": 600_000}, {"burn": True}):
            asked = await Device(self.bob, self.frames, {"user": "helper"}).say("Code?", **life)
            conversation, seq = place = asked["conversation"], asked["seq"]
            await until(functools.partial(self.messages.get, place))
            await self.end("recalled", conversation, seq)
            answer = await self.bot.send({"user": "bob"}, "4711", reply_to=seq)
            page = {"type": "history", "conversation": conversation, "after": answer - 1, "limit": 1}
            self.assertEqual(restrictions_of((await self.bob.request(page))["events"][0]), life)

    async def test_a_reply_in_a_thread_may_name_its_hidden_first_message(self) -> None:
        bob = Device(self.bob, self.frames, {"group": self.group})
        first = (await bob.say("Topic"))["seq"]
        asked = await bob.say("Code?", thread=first)
        message = await until(lambda: self.messages.get((asked["conversation"], asked["seq"])))
        await self.end("deleted", message.conversation, first)
        self.assertIsNotNone(await message.reply("4711", reply_to=first))

    async def check(self, case: dict[str, Any]) -> None:
        bob = Device(self.bob, self.frames, {"user": "helper"} if case.get("private") else {"group": self.group})
        if case.get("toOtherThread"):
            case = {**case, "chosen": {"thread": (await bob.say("Topic"))["seq"]}}
        if "other" in case:
            if case.get("otherFrom") == "helper":
                other = await self.bot.send({"group": self.group}, "Note", **case["other"])
            else:
                other = (await bob.say("Note", **case["other"]))["seq"]
            case = {**case, "chosen": {**case.get("chosen", {}), "reply_to": other}}
        asked = await asyncio.wait_for(ask(bob, case), 180)
        conversation = asked["conversation"]
        seq = after = await self.end(case.get("end"), conversation, asked["seq"])
        for way in case.get("ways", ["send", *(way for way in WAYS if way != "poll")]):
            if refused := case.get("refused", {}).get(way):
                with self.assertRaisesRegex(ServiceError, refused):
                    await self.answer(way, case, conversation, seq)
            else:
                await self.answer(way, case, conversation, seq)
            page = {"type": "history", "conversation": conversation, "after": after, "limit": 50}
            events = (await self.bob.request(page))["events"]
            after = events[-1]["seq"] if events else after
            answers = [event for event in events if event["event"] == "message" and event["from"] == "helper"]
            self.assertEqual([restrictions_of(one) for one in answers], [] if refused else [case["answer"]], way)
            if answers and case["answer"].keys() & {"only_to", "burn"}:
                shown = [frame["client_msg_id"] for frame in self.frames if frame["type"] == "stream"]
                self.assertNotIn(answers[0]["client_msg_id"], shown)

    async def end(self, how: str | None, conversation: str, seq: int) -> int:
        """Returns the seq that the answer names."""
        place = {"conversation": conversation, "seq": seq}
        if how == "recalled":
            await self.bob.request({"type": "recall", **place})
        elif how == "deleted":
            await self.bot.request({"type": "delete_for_me", "conversation": conversation, "first": seq, "last": seq})
        elif how == "expired":
            await asyncio.wait_for(self.expiry(conversation, seq), 180)
        elif how == "pinned":
            seq = (await self.bob.request({"type": "pin", **place, "on": True}))["seq"]
        return seq

    async def expiry(self, conversation: str, seq: int) -> None:
        """History shows it at once, while its event can take a minute."""
        page = {"type": "history", "conversation": conversation, "after": seq - 1, "limit": 1}
        while True:
            if not (await self.bob.request(page))["events"][0].get("body"):
                return
            await asyncio.sleep(0.05)

    async def answer(self, way: str, case: dict[str, Any], conversation: str, seq: int) -> None:
        chosen = case.get("chosen", {})
        if way == "send":
            # This answer burns the question, which the other ways need.
            if case["question"].get("burn"):
                await until(lambda: (conversation, seq) in self.messages)
            to = {"user": "bob"} if case.get("private") else {"group": self.group}
            names: dict[str, Any] = dict.fromkeys(case.get("by", ["reply_to"]), seq)
            await self.bot.send(to, "4711", **names, **chosen)
        else:
            await WAYS[way](await until(lambda: self.messages.get((conversation, seq))), chosen)

"""The clients' shared ways to name a conversation, with a real node."""

from __future__ import annotations

import asyncio
import json
import unittest
from pathlib import Path
from typing import Any

from node import Node
from test_bot import Memory

from campanile import Bot, Message, Server, ServiceError
from campanile.ids import with_ids

CASES = json.loads((Path(__file__).resolve().parents[2] / "js/test/targets.json").read_text("utf-8"))
USER = CASES["user"]


def request_with(path: str, value: Any) -> Any:
    name, _, rest = path.partition(".")
    return {name: request_with(rest, value) if rest else value}


class UserFields(unittest.TestCase):
    def test_each_field_with_users_takes_a_number(self) -> None:
        for path in CASES["userFields"]["frames"] + CASES["userFields"]["api"]:
            self.assertEqual(with_ids(request_with(path, 7)), request_with(path, "7"))


class Targets(unittest.IsolatedAsyncioTestCase):
    def setUp(self) -> None:
        node = Node()
        self.addCleanup(node.stop)
        self.server = Server(node.told["api"], node.told["api_key"])
        self.server.import_users({"user": user} for user in [USER, *CASES["others"]])
        self.server.create_group(group=CASES["group"], owner=USER, name="Sales", members=CASES["others"])
        self.bot = Bot(node.told["client"], USER, key=Path(node.told["token_key_file"]).read_bytes(), store=Memory())

    async def test_the_backend_and_a_bot_reach_the_conversation_that_a_target_names_or_fail(self) -> None:
        heard = asyncio.Event()

        @self.bot.on_message
        async def hear(_: Message) -> None:
            heard.set()

        serving = asyncio.create_task(self.bot.serve())
        try:
            # A bot hears only what is sent after its first login.
            while not heard.is_set():
                await asyncio.to_thread(self.server.send, {"user": USER}, "Are you there?")
            for case in CASES["cases"]:
                with self.subTest(case["target"]):
                    await (self.reaches(case["target"], case["id"]) if case["id"] else self.fails(case["target"]))
        finally:
            self.bot.stop()
            await serving

    async def read(self, conversation: str) -> Any:
        return await self.bot.request({"type": "history", "conversation": conversation, "after": 0})

    async def reaches(self, target: Any, conversation: str) -> None:
        if isinstance(target, str):
            self.assertEqual((await self.read(target))["events"][0]["conversation"], conversation)
            return
        sent = self.server.send(target, "Hello", from_=USER, expires_in_ms=3_600_000)
        # The bot has to read that message, whose expiry the reply inherits.
        seq = await self.bot.send(target, "Hello again", reply_to=sent["seq"], mentions={"users": [USER]})
        (reply,) = self.server.history(conversation, after=seq - 1)["events"]
        self.assertEqual((sent["conversation"], "expires_ms" in reply), (conversation, True))

    async def fails(self, target: Any) -> None:
        with self.assertRaises(ServiceError):
            await (self.read(target) if isinstance(target, str) else self.bot.send(target, "Hello"))
        if not isinstance(target, str):
            self.assertRaises(ServiceError, self.server.send, target, "Hello", from_=USER)

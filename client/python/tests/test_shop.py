from __future__ import annotations

import asyncio
import functools
import unittest
import uuid
from datetime import datetime, timezone
from pathlib import Path
from typing import Any

from node import Node, until
from test_bot import Memory, Running

from campanile import Bot, Message, Server, ServiceError, marked_parts
from campanile.types import When

LUNCH = {"kind": "poll", "question": "Lunch?", "options": ["Pizza", "Sushi"]}


class Shop(unittest.TestCase):
    node: Node
    server: Server

    @classmethod
    def setUpClass(cls) -> None:
        cls.node = Node()
        cls.addClassCleanup(cls.node.stop)
        cls.server = Server(cls.node.told["api"], cls.node.told["api_key"])
        cls.server.import_users([{"user": "carol"}, {"user": "helper"}])

    def create_group(self, *members: str) -> None:
        created = self.server.create_group(owner="alice", name="Orders", members=members)
        self.group = created["group"]
        self.conversation = created["conversation"]
        self.to = {"group": self.group}

    def test_a_shop_finds_an_order_answers_in_its_thread_asks_schedules_and_broadcasts(self) -> None:
        self.create_group("bob")
        self.order = self.server.send(self.to, "📦 Where is order A-4711?", from_="bob")["seq"]
        self.server.send(self.to, "And order A-4712?", from_="bob")
        for step in (self.search, self.answer, self.ask, self.schedule, self.broadcast, self.archive):
            with self.subTest(step.__name__):
                step()

    def test_a_group_without_an_owner_has_its_first_settings(self) -> None:
        rights = {"send": "member", "invite": "admin", "change_info": "owner"}
        settings: dict[str, Any] = {"attributes": {"listing": "17"}, "rights": rights, "join": "open", "findable": True}
        created = self.server.create_group(name="Red bike", members=["bob", "carol"], history="all", **settings)
        group: dict[str, Any] = dict(self.server.get_group(created["group"]))
        self.assertEqual({name: group[name] for name in settings}, settings)
        self.assertEqual((group.get("owner"), group["history"]), (None, "all"))

    def search(self) -> None:
        (hit,) = self.server.search("4711", conversation=self.conversation)["hits"]
        self.assertEqual(marked_parts(hit), [("📦 Where is order A-", False), ("4711", True), ("?", False)])
        hits = self.server.search_all("order", user="alice", conversation=self.conversation, from_="bob", limit=1)
        self.assertEqual([hit["message"]["seq"] for hit in hits], [self.order + 1, self.order])
        with self.assertRaisesRegex(ServiceError, "not_a_member"):
            self.server.search("4711", user="carol", conversation=self.conversation)

    def answer(self) -> None:
        server = self.server
        texts = ["We are looking", "It ships today"]
        for text in texts:
            server.send(self.to, text, thread=self.order)
        thread = server.get_thread(self.conversation, self.order)
        self.assertEqual((thread["first"]["seq"], thread["count"]), (self.order, 2))
        place = {"conversation": self.conversation, "limit": 1}
        answers = server.all("GET /conversations/{conversation}/threads/{thread}", thread=self.order, **place)
        self.assertEqual([event["body"]["text"] for event in answers], texts)
        events = server.main_history(self.conversation, after=self.order - 1)["events"]
        self.assertEqual((len(events), events[0]["answers"]["count"]), (2, 2))
        self.assertEqual(list(server.all("GET /conversations/{conversation}/main-messages", **place))[-2:], events)
        for change in (server.follow_thread, server.leave_thread):
            twice = [change(self.conversation, self.order, "alice")["duplicate"] for _ in range(2)]
            self.assertEqual(twice, [False, True])

    def ask(self) -> None:
        server = self.server
        feed = functools.partial(server.request, "GET /events", types="poll.closed")
        cursor = feed()["cursor"]
        seq = server.send(self.to, LUNCH, from_="alice")["seq"]
        with self.assertRaisesRegex(ServiceError, "forbidden"):
            server.close_poll(self.conversation, seq, by="bob")
        closed = server.close_poll(self.conversation, seq)
        self.assertEqual(server.close_poll(self.conversation, seq), {**closed, "duplicate": True})
        poll = server.get_poll(self.conversation, seq)["poll"]
        self.assertEqual((poll["options"], poll["counts"], poll["closed"]), (LUNCH["options"], [0, 0], True))
        (event,) = until(lambda: feed(after=cursor, wait=5)["events"], "the end of the poll")
        self.assertEqual((event["type"], event["data"]["target"]), ("poll.closed", seq))

    def schedule(self) -> None:
        server = self.server
        now = datetime.now(timezone.utc)
        when: When = {"local": f"{now.year + 1}-07-01T09:00", "zone": "Europe/Berlin"}
        later_id = str(uuid.uuid4())
        schedule = functools.partial(server.schedule, {"user": "bob"}, when=when)
        item = schedule("Happy with your order?", later_id=later_id)
        at = datetime(now.year + 1, 7, 1, 7, tzinfo=timezone.utc)
        self.assertEqual((item["state"], item["when"]["at_ms"]), ("waiting", at.timestamp() * 1_000))
        self.assertEqual(schedule("Happy with your order?", later_id=later_id), item)
        schedule("Still happy?", later_id=later_id, replace=True)
        schedule("Your voucher")
        waiting = server.all("GET /users/{user}/scheduled", user="system", limit=1)
        self.assertCountEqual([one["message"]["body"]["text"] for one in waiting], ["Still happy?", "Your voucher"])
        server.withdraw_scheduled(later_id)
        with self.assertRaisesRegex(ServiceError, "too_late"):
            server.withdraw_scheduled(later_id)
        self.assertEqual(len(server.list_scheduled()["items"]), 1)
        label: dict[str, Any] = {"file": b"%PDF", "name": "label.pdf"}
        due = server.schedule(self.to, "It has shipped", when=now, from_="alice", thread=self.order, **label)
        (sent,) = until(lambda: server.get_thread(self.conversation, self.order)["events"][2:], "sending")
        self.assertEqual((sent["client_msg_id"], server.download(sent)), (due["later_id"], b"%PDF"))

    def broadcast(self) -> None:
        server = self.server
        own = str(uuid.uuid4())
        sale: dict[str, Any] = {"id_": own, "filter_": {"group": self.group}, "file": b"%PDF", "name": "sale.pdf"}
        server.broadcast("Sale!", **sale)
        until(lambda: server.get_broadcast(own)["state"] == "finished", "the end of the broadcast")
        again = server.broadcast("Sale!", **sale)
        self.assertEqual((again["duplicate"], again["sent"]), (True, 2))
        for user in ("alice", "bob"):
            events = server.history(f"p:system:{user}")["events"]
            self.assertEqual([event["body"]["text"] for event in events], ["Sale!"])
        with self.assertRaisesRegex(ServiceError, "not_a_member"):
            server.history("p:system:carol")
        with self.assertRaisesRegex(ServiceError, "id_conflict"):
            server.broadcast("Another sale!", id_=own)
        self.assertEqual(server.stop_broadcast(own)["state"], "finished")
        other = server.broadcast("Hello", filter_={"kinds": ["staff"]}, per_second=1)["id"]
        self.assertEqual([one["id"] for one in server.all("GET /broadcasts", limit=1)], sorted([own, other]))
        self.assertTrue(server.list_broadcasts(limit=1)["more"])

    def archive(self) -> None:
        server = self.server
        head = server.history(self.conversation)["head"]
        server.set_shelf("bob", self.conversation, "archive", returns_after=head)
        conversations = server.list_user_conversations("bob")["conversations"]
        (item,) = [one for one in conversations if one["conversation"] == self.conversation]
        self.assertEqual((item["shelf"], item["returns_after"]), ("archive", head))
        server.change_group(self.group, {"findable": True})
        self.assertTrue(server.get_group(self.group)["findable"])

    def test_the_shops_bot_stays_in_threads_searches_and_takes_part_in_polls(self) -> None:
        store = Memory()
        key = Path(self.node.told["token_key_file"]).read_text()
        bot = Bot(self.node.told["client"], "helper", key=key, store=store)
        loops: list[asyncio.AbstractEventLoop] = []

        @bot.on_message
        async def answer(message: Message) -> None:
            loops.append(asyncio.get_running_loop())
            if message.poll:
                await bot.vote(message.conversation, message.seq, [message.poll["options"].index("Sushi")])
            elif message.text == "/help":
                await message.reply_in_thread("How can I help?")
            elif message.text == "/code":
                await message.reply("Your code", only_to=[message.from_])
            else:
                await message.reply(f"re: {message.text}")

        with Running(bot, store):
            self.create_group("helper")
            say = functools.partial(self.server.send, self.to, from_="alice")
            thread = say("/help")["seq"]
            for text in ("my parcel", "/help", "/code"):
                say(text, thread=thread)
            say("thanks")
            seq = say(LUNCH)["seq"]
            until(lambda: self.server.get_poll(self.conversation, seq)["votes"], "the bot's vote")
            events = self.server.history(self.conversation)["events"]
            asyncio.run_coroutine_threadsafe(self.search_and_ask(bot), loops[0]).result(30)
        replies = [(event["body"]["text"], event.get("thread")) for event in events if event.get("from") == "helper"]
        in_thread = [(text, thread) for text in ("How can I help?", "re: my parcel", "How can I help?")]
        self.assertEqual(replies, [*in_thread, ("Your code", None), ("re: thanks", None)])
        name = "GET /conversations/{conversation}/messages/{seq}/poll"
        votes = self.server.all(name, conversation=self.conversation, seq=seq)
        self.assertEqual([(vote["user"], vote["choices"]) for vote in votes], [("helper", [1])])

    async def search_and_ask(self, bot: Bot) -> None:
        (hit,) = (await bot.search("parcel", conversation=self.conversation, from_="alice"))["hits"]
        self.assertEqual(hit["message"]["body"]["text"], "my parcel")
        seq = await bot.send(self.to, LUNCH)
        await bot.vote(self.conversation, seq, [0])
        await bot.close_poll(self.conversation, seq)
        poll = (await bot.get_poll(self.conversation, seq))["poll"]
        self.assertEqual((poll["counts"], poll["mine"], poll["closed"]), ([1, 0], [0], True))
        with self.assertRaisesRegex(ServiceError, "poll_closed"):
            await bot.vote(self.conversation, seq, [1])

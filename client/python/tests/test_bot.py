from __future__ import annotations

import signal
import subprocess
import sys
import tempfile
import threading
import unittest
from collections.abc import Awaitable, Callable
from contextlib import AbstractContextManager
from pathlib import Path
from typing import Any

from node import Node, Way, until

from campanile import Bot, FileStore, Message, Server, Store


class Memory:
    """A store that can be set back, as after a crash."""

    def __init__(self) -> None:
        self.state: dict[str, Any] | None = None

    def load(self) -> dict[str, Any] | None:
        return self.state

    def save(self, state: dict[str, Any]) -> None:
        self.state = state


class Bots(unittest.TestCase):
    node: Node
    server: Server

    @classmethod
    def setUpClass(cls) -> None:
        cls.node = Node()
        cls.addClassCleanup(cls.node.stop)
        cls.server = Server(cls.node.told["api"], cls.node.told["api_key"])
        people, bots = ["alice", "bob", "carol", "dave"], ["echo", "crashing", "failing", "signalled", "cut"]
        cls.server.import_users([{"user": name} for name in people + bots])

    def run_bot(
        self, user: str, store: str | Store, handler: Callable[[Message], Awaitable[None]], url: str = ""
    ) -> AbstractContextManager[Any]:
        """A bot that runs until the end of the block."""
        key = Path(self.node.told["token_key_file"]).read_text()
        bot = Bot(url or self.node.told["client"], user, key=key, store=store)
        bot.on_message(handler)
        return Running(bot, FileStore(store) if isinstance(store, str) else store)

    def say(self, user: str, to: str, text: str) -> None:
        self.server.send({"user": to}, text, from_=user)

    def texts(self, one: str, other: str) -> list[str]:
        """What is in the conversation of the two."""
        names = sorted([one, other])
        events = self.server.history(f"p:{names[0]}:{names[1]}")["events"]
        return [event["body"]["text"] for event in events if event["event"] == "message"]

    def answers_in(self, group: str) -> list[str]:
        events = self.server.history(f"g:{group}")["events"]
        return [event["body"]["text"] for event in events if event.get("from") == "echo"]

    def test_each_message_is_answered_once_also_those_that_came_while_the_bot_was_away(self) -> None:
        async def answer(message: Message) -> None:
            await message.reply(f"re: {message.text}")

        with tempfile.TemporaryDirectory() as directory:
            store = str(Path(directory) / "echo.json")
            self.say("alice", "echo", "before the first start")
            with self.run_bot("echo", store, answer):
                self.say("alice", "echo", "1")
                until(lambda: "re: 1" in self.texts("alice", "echo"), "an answer")
            for number in range(2, 5):
                self.say("alice", "echo", str(number))
            self.say("carol", "echo", "a conversation that began meanwhile")
            self.say("carol", "echo", "and went on")
            group = self.server.create_group(owner="alice", name="Team")["group"]
            self.server.send({"group": group}, "before the bot was there", from_="alice")
            self.server.add_members(group, ["echo"])
            self.server.send({"group": group}, "welcome", from_="alice")
            with self.run_bot("echo", store, answer):
                until(lambda: "re: and went on" in self.texts("carol", "echo"), "carol's answers")
                until(lambda: "re: 4" in self.texts("alice", "echo"), "alice's answers")
                until(lambda: self.answers_in(group), "an answer in the group")
            with self.run_bot("echo", store, answer):
                self.say("alice", "echo", "5")
                until(lambda: "re: 5" in self.texts("alice", "echo"), "an answer")
        self.assertEqual(
            self.texts("alice", "echo"),
            ["before the first start", "1", "re: 1", "2", "3", "4", "re: 2", "re: 3", "re: 4", "5", "re: 5"],
        )
        self.assertEqual(len(self.texts("carol", "echo")), 4)
        self.assertEqual(self.answers_in(group), ["re: welcome"])

    def test_a_handler_that_runs_again_after_a_crash_sends_no_second_answer(self) -> None:
        answers = iter(["first words", "other words"])
        handled: list[str] = []

        async def answer(message: Message) -> None:
            await message.reply(next(answers))
            handled.append(message.text)

        store = Memory()
        with self.run_bot("crashing", store, answer):
            pass
        before = store.state
        with self.run_bot("crashing", store, answer):
            self.say("bob", "crashing", "hello")
            until(lambda: handled, "an answer")
        store.state = before
        with self.run_bot("crashing", store, answer):
            until(lambda: len(handled) == 2, "the same message again")
        self.assertEqual((handled, self.texts("bob", "crashing")), (["hello"] * 2, ["hello", "first words"]))

    def test_a_handler_that_fails_is_tried_again_and_blocks_no_other_user(self) -> None:
        handled: list[str] = []
        failed = threading.Event()

        async def answer(message: Message) -> None:
            if message.text == "bad" and not failed.is_set():
                failed.set()
                raise ValueError("the first time")
            handled.append(message.text)

        with self.assertLogs("campanile", "ERROR") as logs, self.run_bot("failing", Memory(), answer):
            self.say("alice", "failing", "bad")
            failed.wait(30)
            self.say("alice", "failing", "after it")
            self.say("bob", "failing", "somebody else")
            until(lambda: len(handled) == 3, "all messages")
        self.assertEqual(handled, ["somebody else", "bad", "after it"])
        self.assertIn("the first time", logs.output[0])

    def test_nothing_is_lost_or_answered_twice_when_the_connection_is(self) -> None:
        async def answer(message: Message) -> None:
            await message.reply(f"re: {message.text}")

        way = Way(self.node.told["client"])
        self.addCleanup(way.close)
        with self.assertLogs("campanile", "WARNING"), self.run_bot("cut", Memory(), answer, way.url):
            for number in range(1, 4):
                way.cut()
                self.say("carol", "cut", str(number))
                self.say("dave", "cut", str(number))
            until(lambda: "re: 3" in self.texts("carol", "cut"), "carol's answers")
            until(lambda: "re: 3" in self.texts("cut", "dave"), "dave's answers")
        for user in ("carol", "dave"):
            answers = [text for text in self.texts(user, "cut") if text.startswith("re: ")]
            self.assertEqual(answers, ["re: 1", "re: 2", "re: 3"])

    def test_a_signal_ends_the_bot_once_its_handler_has_ended(self) -> None:
        program = """
import asyncio, sys
from campanile import Bot
url, key, store = sys.argv[1:]
bot = Bot(url, "signalled", key=open(key).read(), store=store)
@bot.on_message
async def answer(message):
    print("begun", flush=True)
    await asyncio.sleep(0.3)
    await message.reply("done")
bot.run()
"""
        with tempfile.TemporaryDirectory() as directory:
            store = Path(directory) / "bot.json"
            arguments = [self.node.told["client"], self.node.told["token_key_file"], str(store)]
            command = [sys.executable, "-c", program, *arguments]
            with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
                assert process.stdout is not None
                until(store.exists, "the first start")
                self.say("dave", "signalled", "hello")
                self.assertEqual(process.stdout.readline(), "begun\n")
                process.send_signal(signal.SIGTERM)
                self.assertEqual(process.wait(30), 0)
            self.assertIn('"p:dave:signalled": 1', store.read_text())
        self.assertEqual(self.texts("dave", "signalled"), ["hello", "done"])


class Running(AbstractContextManager["Running"]):
    """Runs a bot in a thread. What comes once it has begun is handled."""

    def __init__(self, bot: Bot, store: Store) -> None:
        self._bot, self._store = bot, store
        self._thread = threading.Thread(target=bot.run)

    def __enter__(self) -> Running:
        self._thread.start()
        until(self._store.load, "the first start")
        return self

    def __exit__(self, *_: object) -> None:
        self._bot.stop()
        self._thread.join()

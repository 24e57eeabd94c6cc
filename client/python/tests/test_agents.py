from __future__ import annotations

import asyncio
import contextlib
import subprocess
import tempfile
import time
import unittest
from collections.abc import AsyncIterator, Callable
from pathlib import Path
from typing import Any

from node import PROGRAM, Node, Way

from campanile import Bot, Message, Server, Streamed, sign_token
from campanile.answer_text import overflow
from campanile.bot import Handler
from campanile.connection import Connection, Frame
from campanile.ids import new_id

BUTTONS = [{"id": "yes", "text": "Refund"}, {"id": "no", "text": "Keep"}]


async def until(check: Callable[[], Any]) -> Any:
    end = time.monotonic() + 180
    while not (value := check()):
        assert time.monotonic() < end, "not within 30 s"
        await asyncio.sleep(0.02)
    return value


class Device:
    def __init__(self, connection: Connection, frames: list[Frame], to: dict[str, str]) -> None:
        self.connection, self.frames, self.to = connection, frames, to

    async def request(self, kind: str, **fields: Any) -> Frame:
        return await self.connection.request({"type": kind, "to": self.to, **fields})

    async def say(self, text: str, **more: Any) -> Frame:
        return await self.request("send", client_msg_id=new_id(), body={"kind": "text", "text": text}, **more)

    async def press(self, question: Frame, button: str) -> None:
        text = next(one["text"] for one in BUTTONS if one["id"] == button)
        body = {"kind": "pressed", "button": button, "text": text}
        await self.request("send", client_msg_id=new_id(), body=body, reply_to=question["seq"])

    async def sees(self, kind: str, text: str) -> Any:
        def matches(frame: Frame) -> bool:
            return frame.get("event", frame["type"]) == kind and bool(frame.get("body", frame)["text"] == text)

        return await until(lambda: next(filter(matches, self.frames), None))


class Agents(unittest.IsolatedAsyncioTestCase):
    node: Node
    server: Server
    key: str

    @classmethod
    def setUpClass(cls) -> None:
        cls.node = Node()
        cls.addClassCleanup(cls.node.stop)
        cls.server = Server(cls.node.told["api"], cls.node.told["api_key"])
        cls.key = Path(cls.node.told["token_key_file"]).read_text()
        cls.server.import_users([{"user": "helper"}])
        cls.server.set_kind("helper", "bot")
        # A filter changes how the service answers a repeated id.
        command = [PROGRAM, "filter", "links", "main", "links", "--action", "mask", "--config", cls.node.told["config"]]
        subprocess.run(command, check=True, capture_output=True)

    def setUp(self) -> None:
        self.store = Path(tempfile.mkdtemp(dir=self.node.directory.name)) / "helper.json"
        self.group = self.server.create_group(owner="alice", name="Desk", members=["bob", "helper"])["group"]

    @contextlib.asynccontextmanager
    async def running(self, handler: Handler, url: str = "") -> AsyncIterator[None]:
        bot = Bot(url or self.node.told["client"], "helper", key=self.key, store=self.store, concurrency=1)
        bot.on_message(handler)
        serving = asyncio.create_task(bot.serve())
        try:
            await until(self.store.exists)
            yield
        finally:
            bot.stop()
            await serving

    async def device(self, user: str, to: dict[str, str] | None = None) -> Device:
        auth = {"token": sign_token(key=self.key, app="main", user=user)}
        login = {"type": "login", "auth": auth, "device": {"id": new_id(), "platform": "web"}}
        frames: list[Frame] = []
        connection, _ = await Connection.open(self.node.told["client"], None, login, frames.append)
        self.addAsyncCleanup(connection.close)
        await connection.request({"type": "resume", "have": []})
        return Device(connection, frames, to or {"group": self.group})

    def answers(self) -> list[Any]:
        events = self.server.history(f"g:{self.group}")["events"]
        return [event["body"] for event in events if event.get("from") == "helper" and "body" in event]

    async def test_an_answer_reaches_a_late_reader_outlives_a_cut_and_is_stopped_by_the_asker(self) -> None:
        words: asyncio.Queue[str] = asyncio.Queue()
        closed = asyncio.Event()
        results: list[Streamed] = []

        async def model() -> AsyncIterator[str]:
            try:
                while True:
                    yield await words.get()
            finally:
                closed.set()

        async def answer(message: Message) -> None:
            results.append(await message.stream(model()))

        way = Way(self.node.told["client"])
        self.addCleanup(way.close)
        alice, bob = await self.device("alice"), await self.device("bob")
        async with self.running(answer, way.url):
            asked = await alice.say("Tell me")
            words.put_nowait("Grüße")
            stream = (await alice.sees("stream", "Grüße"))["client_msg_id"]
            self.assertTrue(stream.endswith(f"-a000-{asked['seq']:012x}"))
            await bob.request("signal", body={"stop": stream})
            phone = await self.device("alice")
            await phone.sees("stream", "Grüße")
            way.cut()
            words.put_nowait(" 🔔")
            await phone.sees("stream", "Grüße 🔔")
            await phone.request("signal", body={"stop": stream})
            sent = await alice.sees("message", "Grüße 🔔")
            await until(closed.is_set)
        self.assertEqual((results, sent["client_msg_id"]), ([Streamed("Grüße 🔔", True, sent["seq"])], stream))
        self.assertEqual(len(self.answers()), 1)

    async def test_a_long_answer_has_several_messages_and_an_empty_or_failed_one_has_none(self) -> None:
        lines = [f"print('€ {number}')" for number in range(1_500)]

        async def failing() -> AsyncIterator[str]:
            yield "Half"
            raise ConnectionError

        async def answer(message: Message) -> None:
            await message.stream([None, "", " \n"])
            await message.stream(["```py\r\n", "\r\n".join(lines), "\n```"])
            try:
                await message.stream(failing())
            except ConnectionError:
                await message.reply("Sorry")

        alice = await self.device("alice")
        async with self.running(answer):
            await alice.say("Write a program")
            await alice.sees("message", "Sorry")
        first, second, _ = (body["text"].split("\n") for body in self.answers())
        self.assertEqual([first[0], first[-1], second[0], second[-1]], ["```py", "```"] * 2)
        self.assertEqual(first[1:-1] + second[1:-1], lines)

    async def test_an_approval_counts_once_from_the_asker_and_for_the_same_text_after_a_restart(self) -> None:
        results: list[tuple[str, str | None]] = []
        amount = 40

        async def answer(message: Message) -> None:
            seconds = 0.01 if message.text == "hurry" else 600
            text = f"{message.text} {amount}?"
            results.append((message.text, await message.ask("refund", text, BUTTONS, timeout_seconds=seconds)))

        alice, bob = await self.device("alice"), await self.device("bob")
        async with self.running(answer):
            await alice.say("refund")
            old = await alice.sees("message", "refund 40?")
            # The only handler waits, and another conversation goes on.
            private = await self.device("bob", {"user": "helper"})
            for text in ("ignored", "approved"):
                await private.say(text)
                question = await private.sees("message", f"{text} 40?")
            await private.press(question, "yes")
            await until(lambda: len(results) == 2)
        await alice.press(old, "yes")
        amount = 400
        async with self.running(answer):
            question = await alice.sees("message", "refund 400?")
            await bob.press(question, "yes")
        for button in ("no", "yes"):
            await alice.press(question, button)
        async with self.running(answer):
            await alice.say("hurry")
            await until(lambda: ("hurry", None) in results)
        self.assertEqual(results, [("ignored", None), ("approved", "yes"), ("refund", "no"), ("hurry", None)])
        self.assertEqual([body["buttons"] for body in self.answers()], [[], [], []])

    def test_a_cut_respects_longer_and_indented_fences(self) -> None:
        words = "word " * 2_000
        for start, reopened in [("```\na\n````", ""), ("1. Run\n   ```sh", "```sh\n"), ("````md\n```js", "````md\n")]:
            cut = overflow(f"{start}\n{words}\n\n{words}")
            self.assertEqual(cut and cut[1], reopened + words)

    async def test_the_answer_of_a_second_run_replaces_that_of_a_failed_one(self) -> None:
        runs = [["word " * 7_000], ["In short \ud83d", "\udd14"]]

        async def answer(message: Message) -> None:
            await message.stream(runs.pop(0))
            if runs:
                raise ConnectionError
            await message.reply("Done")

        alice = await self.device("alice")
        with self.assertLogs("campanile"):
            async with self.running(answer):
                await alice.say("Write")
                await alice.sees("message", "Done")
        self.assertEqual([body["text"] for body in self.answers()], ["In short 🔔", "Done"])

    async def test_a_restricted_message_gets_restricted_answers_and_nothing_waits_for_who_is_gone(self) -> None:
        handled: list[Message] = []

        async def endless() -> AsyncIterator[str]:
            yield "Well"
            await asyncio.Event().wait()

        async def answer(message: Message) -> None:
            handled.append(message)
            await message.stream(["Secret"] if message.from_ == "bob" else endless())
            await message.reply("Secret reply")
            await message.reply_in_thread("Secret, too", only_to=None)
            await message.reply("For all", only_to=[])
            await message.ask("sure", "Secret?", BUTTONS)

        alice, bob = await self.device("alice"), await self.device("bob")
        with self.assertLogs("campanile"):
            async with self.running(answer):
                await bob.say("Between us", only_to=["helper"])
                await bob.sees("message", "Secret?")
                self.server.remove_member(self.group, "bob")
                await alice.say("Think")
                await alice.sees("stream", "Well")
                self.server.remove_member(self.group, "helper")
                await until(lambda: handled[-1].stopped)
        self.assertNotIn("Secret", str(alice.frames))
        self.assertIn("For all", str(alice.frames))

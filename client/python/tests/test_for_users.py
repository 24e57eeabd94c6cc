"""A backend does what its users' clients do, with a real node."""

from __future__ import annotations

import contextlib
import json
import time
import unittest
import uuid
import warnings
from collections.abc import Callable, Iterator
from datetime import datetime, timedelta, timezone
from pathlib import Path
from typing import Any
from unittest import mock

from node import Node, until
from test_bot import Memory, Running
from websockets.sync.client import connect
from websockets.typing import Subprotocol

from campanile import Bot, Message, Server

# These names have ids in other places, where the package respells them.
METADATA = {"user": 7, "group": "g:1"}
BOB = {"user": "bob"}


class ForUsers(unittest.TestCase):
    node: Node
    server: Server

    @classmethod
    def setUpClass(cls) -> None:
        cls.node = Node()
        cls.addClassCleanup(cls.node.stop)
        cls.server = Server(cls.node.told["api"], cls.node.told["api_key"])
        cls.server.import_users([{"user": user} for user in ["41", "42", "helper"]])

    def new_group(self, **more: Any) -> str:
        return self.server.create_group(name="Ward", owner="alice", members=["bob"], **more)["group"]

    def messages(self, conversation: str) -> list[dict[str, Any]]:
        return [event for event in self.server.history(conversation)["events"] if event["event"] == "message"]

    @contextlib.contextmanager
    def bob_online(self) -> Iterator[Callable[[str], Any]]:
        """Gives a function that waits for the next frame of a type."""
        with connect(self.node.told["client"], subprotocols=[Subprotocol("campanile.v1.json")]) as socket:

            def wait_for(kind: str) -> Any:
                return until(lambda: (frame := json.loads(socket.recv(60)))["type"] == kind and frame, kind)

            auth = {"token": self.node.told["users"]["bob"]["token"]}
            socket.send(json.dumps({"id": 1, "type": "login", "auth": auth, "device": {"id": "d", "platform": "web"}}))
            wait_for("hello")
            socket.send(json.dumps({"id": 2, "type": "resume", "have": []}))
            wait_for("resumed")
            self.server.send(BOB, "Hello", from_="alice")
            wait_for("event")
            yield wait_for

    def test_unread_messages_are_counted(self) -> None:
        for text in ["one", "two"]:
            self.server.send({"user": 41}, text, from_="bob")
        until(lambda: any(one["unread"] == 2 for one in self.server.get_unread(41, threads=True)["counts"]), "both")

    def test_contacts_and_blocks_are_set_listed_and_removed(self) -> None:
        server = self.server
        for other in ["alice", "bob"]:
            server.add_contact(42, other)
        contacts = server.all("GET /users/{user}/contacts", user=42, limit=1)
        self.assertEqual([one["user"] for one in contacts], ["alice", "bob"])
        server.remove_contact("alice", 42)
        self.assertEqual(server.list_contacts("alice")["users"], [])
        server.block("bob", 42)
        self.assertEqual(server.list_blocks("bob")["users"][0]["user"], "42")
        server.unblock("bob", 42)
        self.assertEqual(server.list_blocks("bob")["users"], [])

    def test_a_profile_is_changed_in_part_also_by_an_import(self) -> None:
        self.server.import_users([{"user": "carol", "name": "Carol", "fields": {"ward": "3", "room": "7"}}])
        self.server.change_profile("carol", fields={"room": None})
        self.server.import_users([{"user": "carol", "name": "Caroline"}], update=True)
        self.assertEqual(self.server.get_profile("carol"), {"name": "Caroline", "avatar": "", "fields": {"ward": "3"}})

    def test_groups_are_found_by_an_attribute(self) -> None:
        wanted = self.new_group(attributes={"status": "open"})
        self.new_group(attributes={"status": "closed"})
        found = self.server.list_groups(attribute="status", value="open")["groups"]
        self.assertEqual([one["group"] for one in found], [wanted])

    def test_sent_scheduled_and_broadcast_messages_carry_metadata(self) -> None:
        conversation = self.server.send(BOB, "sent", metadata=METADATA)["conversation"]
        soon = datetime.now(timezone.utc) + timedelta(seconds=3)
        self.server.schedule(BOB, "scheduled", when=soon, metadata=METADATA)
        self.server.broadcast("broadcast", metadata=METADATA)
        until(lambda: sum(one.get("metadata") == METADATA for one in self.messages(conversation)) == 3, "all three")

    def test_a_bot_reads_and_sends_metadata(self) -> None:
        store = Memory()
        key = Path(self.node.told["token_key_file"]).read_text()
        bot = Bot(self.node.told["client"], "helper", key=key, store=store)

        @bot.on_message
        async def answer(message: Message) -> None:
            await message.reply("noted", metadata=message.metadata)

        with Running(bot, store):
            sent = self.server.send({"user": "helper"}, "note", from_="alice", metadata=METADATA)
            (reply,) = until(lambda: self.messages(sent["conversation"])[1:], "the reply")
        self.assertEqual(reply["metadata"], METADATA)

    def test_typing_and_a_signal_reach_a_member(self) -> None:
        with self.bob_online() as wait_for:
            self.server.typing("p:alice:bob", from_="alice")
            self.assertIn("alice", wait_for("typing").values())
            self.server.signal("p:alice:bob", METADATA, from_="alice")
            self.assertEqual(wait_for("signal")["body"], METADATA)

    def test_a_streamed_text_grows_and_becomes_the_message_with_its_id(self) -> None:
        id_ = str(uuid.uuid4())
        with self.bob_online() as wait_for:

            def model() -> Iterator[str]:
                yield "It"
                self.assertEqual(wait_for("stream")["text"], "It")
                yield " is"
                until(lambda: wait_for("stream")["text"] == "It is", "the text grows")

            streamed = self.server.stream(BOB, model(), from_="alice", client_msg_id=id_)
        last = self.messages("p:alice:bob")[-1]
        self.assertEqual((last["seq"], last["client_msg_id"], last["body"]["text"]), (streamed.seq, id_, "It is"))

    def test_a_failed_source_withdraws_its_text(self) -> None:
        with self.bob_online() as wait_for:

            def model() -> Iterator[str]:
                yield "Half"
                wait_for("stream")
                raise OSError("no model")

            with self.assertRaisesRegex(OSError, "no model"):
                self.server.stream(BOB, model(), from_="alice")
            self.assertIn("stop", wait_for("signal")["body"])

    def test_a_long_stream_becomes_several_messages_and_an_empty_one_none(self) -> None:
        group = self.new_group()
        self.assertIsNone(self.server.stream({"group": group}, [" ", None]).seq)
        self.server.stream({"group": group}, ["word " * 4_000])
        self.assertEqual(len(self.messages(f"g:{group}")), 2)

    def test_a_stream_shows_no_part_of_a_reply_to_a_restricted_message(self) -> None:
        def slow_model() -> Iterator[str]:
            yield "secret"
            time.sleep(0.3)

        to = {"group": self.new_group()}
        note = self.server.send(to, "note", only_to=["alice"])
        with mock.patch.object(self.server, "show_text") as show_text:
            self.server.stream(to, slow_model(), reply_to=note["seq"])
        show_text.assert_not_called()

    def test_an_ignored_field_is_reported_once(self) -> None:
        with warnings.catch_warnings(record=True) as caught:
            warnings.simplefilter("always", UserWarning)
            for text in ["one", "two"]:
                self.server.send({"group": self.new_group()}, {"kind": "text", "text": text, "colour": "red"})
        texts = [str(one.message) for one in caught if one.category is UserWarning]
        self.assertEqual(texts, ["Campanile: ignored: there is no field body.colour"])

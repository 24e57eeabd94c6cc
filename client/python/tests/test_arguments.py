"""Arguments that could lose or double a message."""

from __future__ import annotations

import asyncio
import io
import unittest
from typing import Any
from unittest.mock import AsyncMock, patch

from campanile import Message, Server
from campanile.file_source import Source


def message(*callbacks: Any) -> Message:
    return Message("p:bob:bot", 1, "bob", 1, "hi", {"kind": "text", "text": "hi"}, {"client_msg_id": "1"}, *callbacks)


class Arguments(unittest.TestCase):
    def test_a_string_that_cannot_be_split_is_a_list_of_users(self) -> None:
        server = Server("http://127.0.0.1:1", "cak_1")
        for given, users in [("", []), ("7", ["7"])]:
            with self.subTest(given), patch.object(server, "request") as request:
                server.create_group(owner="alice", name="Order", members=given)
                self.assertEqual(request.call_args.kwargs["body"]["members"], users)
                server.add_members("group", given)
                self.assertEqual(request.call_args.kwargs["body"]["users"], users)

    def test_the_reply_to_an_unedited_message_keeps_its_id(self) -> None:
        send = AsyncMock()
        asyncio.run(message(send, AsyncMock()).reply("hello"))
        self.assertEqual(send.call_args.kwargs["client_msg_id"], "5c220e7f-7f5b-8e06-b22d-b76706c63789")

    def test_a_message_without_a_bot_says_why_it_cannot_stream(self) -> None:
        with self.assertRaisesRegex(RuntimeError, "running bot"):
            asyncio.run(message(AsyncMock(), AsyncMock()).stream(["hello"]))

    def test_a_file_at_its_end_is_not_sent_empty(self) -> None:
        file = io.BytesIO()
        file.write(b"invoice")
        with self.assertRaisesRegex(ValueError, "would arrive empty"):
            Source(file, "a.pdf")

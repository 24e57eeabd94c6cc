"""A reply that loses its target loses the readers that it would inherit, so every spelling of the option counts."""

from __future__ import annotations

import unittest
from typing import Any
from unittest.mock import AsyncMock, Mock, patch

from campanile import Bot, Message, Server

TO = {"group": "01936f3e-7c00-7000-8000-00000000000a"}
BODY = {"kind": "text", "text": "Code?"}
NOTE = {"seq": 5, "event": "message", "from": "bob", "client_msg_id": "1", "body": BODY, "only_to": ["bot"]}
SPELLINGS: list[dict[str, Any]] = [
    {"reply_to": 5},
    {"replyTo": 5},
    {"ReplyTo": 5},
    {"replyto": "5"},
    {"reply_to": None, "replyTo": 5},
    {"replyTo": 4, "reply_to": 5},
    {"more": {"reply_to": 5}},
    {"more": {"replyTo": 5}},
]


async def sent_by_bot(options: dict[str, Any]) -> Any:
    bot = Bot("http://127.0.0.1:1", "bot", get_token=Mock(), store=Mock())
    link = Mock(user="bot", request=AsyncMock(return_value={"events": [NOTE], "seq": 10}))
    with patch.object(bot, "_link", link, create=True):
        await bot.send(TO, "4711", **options)
    return link.request.call_args.args[0]


class ReplyOption(unittest.IsolatedAsyncioTestCase):
    async def test_send_inherits_the_readers_in_any_spelling(self) -> None:
        for options in SPELLINGS:
            with self.subTest(options):
                sent = await sent_by_bot(options)
                self.assertEqual((sent.get("reply_to"), sent.get("only_to")), (5, ["bob"]))
                self.assertNotIn("replyTo", sent)

    async def test_reply_takes_the_option_in_any_spelling(self) -> None:
        for options in SPELLINGS:
            with self.subTest(options):
                send = AsyncMock()
                message = Message(f"g:{TO['group']}", 9, "bob", 1, "Code?", BODY, NOTE, send, AsyncMock())
                await message.reply("4711", **options)
                self.assertEqual(send.call_args.kwargs["reply_to"], 5)

    async def test_a_value_that_is_no_seq_is_ignored_in_another_spelling(self) -> None:
        for value in ("desk@example.org", True, 0):
            with self.subTest(value):
                self.assertNotIn("reply_to", await sent_by_bot({"replyTo": value}))

    def test_the_server_refuses_another_spelling(self) -> None:
        server: Any = Server("http://127.0.0.1:1", "cak_1")
        with patch.object(server, "request"):
            with self.assertRaisesRegex(TypeError, "replyTo"):
                server.send(TO, "4711", replyTo=5)
            with self.assertRaisesRegex(TypeError, "replyTo"):
                server.schedule(TO, "4711", when={"at_ms": 1}, replyTo=5)

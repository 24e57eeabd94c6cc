from __future__ import annotations

import asyncio
import hashlib
import json
import unittest
from typing import Any

from websockets.asyncio.server import ServerConnection, serve

from campanile import Bot, Message, ServiceError

PLACE = {"conversation": "p:alice:echo", "event": "message", "from": "alice"}
BEFORE_MS, SINCE_MS, AFTER_MS = 1_000, 2_000, 3_000


def said(seq: int, time_ms: int) -> dict[str, Any]:
    return {**PLACE, "seq": seq, "time_ms": time_ms, "client_msg_id": f"id-{seq}", "body": {"text": str(seq)}}


class PlayedNode:
    """Has a conversation that is back in a full list, and asks for a proof of work."""

    events = (said(1, BEFORE_MS), said(2, AFTER_MS), said(3, AFTER_MS))

    async def talk(self, socket: ServerConnection) -> None:
        async for text in socket:
            frame = json.loads(text)
            await socket.send(json.dumps({"re": frame["id"], **getattr(self, frame["type"])(frame)}))

    def login(self, frame: dict[str, Any]) -> dict[str, Any]:
        if frame["auth"]["token"] != "good":
            return {"type": "error", "name": "bad_credentials", "retryable": False}
        proof = hashlib.sha256(f"abc:{frame.get('proof')}".encode()).hexdigest()
        if not proof.startswith("00"):
            challenge = {"nonce": "abc", "bits": 8}
            return {"type": "error", "name": "challenge_required", "retryable": False, "challenge": challenge}
        return {"type": "hello", "app": "main", "epoch": 1, "time_ms": 4_000}

    def resume(self, _: dict[str, Any]) -> dict[str, Any]:
        here = {"conversation": "p:alice:echo", "live_after": 3, "head": 3}
        return {"type": "resumed", "conversations": [here]}

    def history(self, frame: dict[str, Any]) -> dict[str, Any]:
        """One event a page."""
        last = frame.get("before", 4) - 1
        there = [event for event in self.events if frame["after"] < event["seq"] <= last]
        return {"type": "history", "events": there[-1:] if "before" in frame else there[:1], "more": len(there) > 1}


class Memory:
    def __init__(self) -> None:
        self.state: dict[str, Any] | None = {"version": 1, "user": "echo", "since_ms": SINCE_MS, "epoch": 1}

    def load(self) -> dict[str, Any] | None:
        return self.state

    def save(self, state: dict[str, Any]) -> None:
        self.state = state


class Resume(unittest.IsolatedAsyncioTestCase):
    async def run_bot(self, token: str, store: Memory) -> list[str]:
        async def get_token() -> str:
            return f"{token}\n"

        handled: list[str] = []
        async with serve(PlayedNode().talk, "127.0.0.1", 0) as service:
            port = next(iter(service.sockets)).getsockname()[1]
            bot = Bot(f"ws://127.0.0.1:{port}", "echo", store=store, get_token=get_token)

            @bot.on_message
            async def hear(message: Message) -> None:
                handled.append(message.text)
                if message.seq == 3:
                    bot.stop()

            await asyncio.wait_for(bot.serve(), 30)
        return handled

    async def test_what_came_while_the_bot_was_away_is_read_from_history(self) -> None:
        store = Memory()
        self.assertEqual(await self.run_bot("good", store), ["2", "3"])
        assert store.state is not None
        self.assertEqual((store.state["positions"], store.state["since_ms"]), ({"p:alice:echo": 3}, 4_000))

    async def test_a_bot_that_is_not_let_in_says_so(self) -> None:
        with self.assertRaisesRegex(ServiceError, "bad_credentials"):
            await self.run_bot("bad", Memory())

    async def test_a_store_of_another_app_is_refused(self) -> None:
        store = Memory()
        await self.run_bot("good", store)
        assert store.state is not None
        self.assertEqual(store.state["app"], "main")
        store.state["app"] = "north"
        with self.assertRaisesRegex(ServiceError, "wrong_app"):
            await self.run_bot("good", store)

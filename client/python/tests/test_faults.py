"""A bot writes through ``campanile dev --faults``."""

from __future__ import annotations

import asyncio
import json
import os
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from node import Node
from test_agents import until

from campanile import Bot, Message, Server

SEEDS = 20 if os.environ.get("JOURNEY_SCALE") == "10" else 1
TEXTS = [str(number) for number in range(36)]


async def ignore(_: Message) -> None:
    pass


async def write(node: Node, key: str) -> None:
    store = Path(node.directory.name, "bot.json")
    bot = Bot(node.told["faults"]["client"], "alice", key=key, store=store)
    bot.on_message(ignore)
    serving = asyncio.create_task(bot.serve())
    await until(store.exists)
    for at in range(0, len(TEXTS), 3):
        await asyncio.gather(*(bot.send({"user": "bob"}, text) for text in TEXTS[at : at + 3]))
    bot.stop()
    await serving


def chat(seed: int) -> tuple[list[str], Any, int]:
    node = Node(f"--faults={seed}")
    try:
        asyncio.run(write(node, Path(node.told["token_key_file"]).read_text()))
        server = Server(node.told["api"], node.told["api_key"])
        page = server.request("GET /conversations/{conversation}/messages", conversation="p:alice:bob")
    finally:
        node.stop()
    verdict = json.loads(node.last_lines[-1])
    return [event["body"]["text"] for event in page["events"]], verdict["remarks"], len(verdict["faults"])


class Faults(unittest.TestCase):
    def test_bot_meets_every_fault_and_gets_no_remark(self) -> None:
        with ThreadPoolExecutor(5) as pool:
            for seed, result in enumerate(pool.map(chat, range(SEEDS))):
                self.assertEqual(result, (TEXTS, [], 7), f"seed {seed}")

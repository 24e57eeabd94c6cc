"""A bot whose handler client/node/test/handlers.test.js plays, in lines of JSON."""

from __future__ import annotations

import asyncio
import json
import sys
from pathlib import Path
from typing import Any

from campanile import Bot, Message

url, user, key_file, store, *chain_max = sys.argv[1:]
options: dict[str, Any] = {"chain_max": int(chain_max[0])} if chain_max else {}
bot = Bot(url, user, key=Path(key_file).read_text(), store=store, **options)
orders: dict[str, asyncio.Future[str]] = {}
questions: list[asyncio.Task[None]] = []


class DeadlockError(Exception):
    code = 1213


@bot.on_message
async def play(message: Message) -> None:
    def tell(**news: object) -> None:
        print(json.dumps({"conversation": message.conversation, **news}), flush=True)

    async def ask() -> None:
        tell(answer=await message.ask("sure", "Sure?", [{"id": "yes", "text": "Yes"}], burn=False))

    orders[message.conversation] = asyncio.get_running_loop().create_future()
    tell(text=message.text)
    order = await orders[message.conversation]
    if order == "ask":
        await ask()
    elif order == "ask and go on":
        questions.append(asyncio.create_task(ask()))
    elif order == "echo":
        await message.reply(f"You said: {message.text}")
    elif order.startswith("pay"):
        await message.reply(f"Paying: {message.text}")
        await message.stream([f"Paid: {message.text}"])
    elif order == "stream nothing":
        await message.stream([])
    elif order == "be refused":
        await bot.send({"user": "nobody"}, "Hello")
    if order.endswith("fail"):
        raise DeadlockError


async def main() -> None:
    serving = asyncio.create_task(bot.serve())
    while line := await asyncio.to_thread(sys.stdin.readline):
        conversation, order = json.loads(line)
        orders.pop(conversation).set_result(order)
    serving.cancel()


asyncio.run(main())

// A bot whose handler handlers.test.js plays, in lines of JSON. python/tests/played_bot.py is the same in Python.
import { EventEmitter, once } from "node:events";
import { readFileSync } from "node:fs";
import { createInterface } from "node:readline";
import { Bot } from "@campanile/server";

const [url, user, keyFile, store, chainMax] = process.argv.slice(2);
const bot = new Bot({ url, user, key: readFileSync(keyFile), store, ...(chainMax && { chainMax: Number(chainMax) }) });
const orders = new EventEmitter();
createInterface({ input: process.stdin })
  .on("line", (line) => orders.emit(...JSON.parse(line)))
  .on("close", () => process.exit());

bot.onMessage(async (message) => {
  const { conversation, text } = message;
  const tell = (news) => console.log(JSON.stringify({ conversation, ...news }));
  const ask = async () => {
    const answer = await message.ask("sure", "Sure?", [{ id: "yes", text: "Yes" }], { burn: false });
    tell({ answer: answer ?? null });
  };
  tell({ text });
  const [order] = await once(orders, conversation);
  if (order === "ask") await ask();
  if (order === "ask and go on") void ask();
  if (order === "echo") await message.reply(`You said: ${text}`);
  if (order.startsWith("pay")) await message.reply(`Paying: ${text}`).then(() => message.stream([`Paid: ${text}`]));
  if (order === "stream nothing") await message.stream([]);
  if (order === "be refused") await bot.send({ user: "nobody" }, "Hello");
  // The error of a database can look like a refusal.
  if (order.endsWith("fail")) throw Object.assign(new Error("deadlock"), { name: "error", code: 1213 });
});
await bot.run();

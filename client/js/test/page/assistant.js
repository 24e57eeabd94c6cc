// The bot of agents.test.js, as a process that can be killed. The test plays its model, and hears what it does.

import { on } from "node:events";
import { Bot } from "@campanile/server";
import { until } from "../node.js";

const bot = new Bot(JSON.parse(process.env.BOT_OPTIONS));

async function* model(signal) {
  for await (const [part] of on(process, "message", { signal })) yield part;
}

bot.onMessage(async (message) => {
  process.send(`handles ${message.text}`);
  if (message.text.endsWith("?")) return message.stream(model(message.signal));
  if (message.text === "Thanks") return message.reply("You are welcome");
  const buttons = [
    { id: "refund", text: "Refund" },
    { id: "keep", text: "Keep" },
  ];
  process.send(`got ${await message.ask("refund", "Refund order 17 for €40?", buttons)}`);
});
process.on("disconnect", () => process.exit());
until(() => bot.isOnline, "the bot is online", Infinity).then(() => process.send("online"));
await bot.run();

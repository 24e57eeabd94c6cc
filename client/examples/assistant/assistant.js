// A shop's assistant, for any server of the OpenAI chat API.
import { readFileSync } from "node:fs";
import { Bot } from "@campanile/server";
import OpenAI from "openai";

const { CHAT_URL, CHAT_KEY_FILE, MODEL_URL, MODEL, MODEL_KEY = "none", MODEL_TOOLS } = process.env;
if (!(CHAT_URL && CHAT_KEY_FILE && MODEL_URL && MODEL)) {
  console.error("Set CHAT_URL, CHAT_KEY_FILE, MODEL_URL and MODEL: see README.md.");
  process.exit(1);
}

const USER = "assistant";
const INSTRUCTIONS = "You are the helpful assistant of a shop.";
const HISTORY_CHARACTERS = 6_000;
const REFUND = {
  name: "refund_order",
  description: "Refunds one of the customer's orders.",
  parameters: { type: "object", properties: { order: { type: "integer" } }, required: ["order"] },
};

const model = new OpenAI({ baseURL: MODEL_URL, apiKey: MODEL_KEY });
const bot = new Bot({
  url: CHAT_URL.split(","),
  user: USER,
  key: readFileSync(CHAT_KEY_FILE),
  store: "assistant.json",
});

bot.onMessage(async (message) => {
  // In a group, the bot may read messages that the asking member may not.
  if (!message.conversation.startsWith("p:") || message.call) return;
  if (!message.text) return message.reply("Sorry, I can only read text.");
  const calls = [];
  const prompt = await promptFor(message);
  try {
    const { text, stopped } = await message.stream(generate(prompt, calls, message.signal));
    if (stopped) return;
    if (!text.trim() && !calls.length) throw new Error("the answer is empty");
  } catch (error) {
    // A handler that throws is tried again without end, and the customer's next messages wait for it.
    console.error(`No answer from ${MODEL_URL} was delivered: ${error.message}`);
    return message.reply("Sorry, I cannot answer now. Please ask again later.");
  }
  for (const order of new Set(calls.map(orderOf))) {
    await message.reply(order ? await refund(message, order) : "Which order do you mean? Please tell me its number.");
  }
});
await bot.run();

/** The conversation is the assistant's memory. */
async function promptFor({ conversation, seq, text }) {
  const { events } = await bot.client.request({ type: "history", conversation, before: seq, limit: 30 });
  const turns = [{ role: "user", content: text }];
  let characters = text.length;
  for (const { event, from, body } of events.reverse()) {
    if (event !== "message" || !body?.text) continue;
    characters += body.text.length;
    if (characters > HISTORY_CHARACTERS) break;
    // Some models require that the roles alternate, beginning with the user.
    const role = from === USER ? "assistant" : "user";
    if (turns[0].role === role) turns[0].content = `${body.text}\n\n${turns[0].content}`;
    else turns.unshift({ role, content: body.text });
  }
  if (turns[0].role === "assistant") turns.shift();
  return [{ role: "system", content: INSTRUCTIONS }, ...turns];
}

/** Yields the model's text, and collects the arguments of its tool calls in `calls`. */
async function* generate(messages, calls, signal) {
  const tools = MODEL_TOOLS === "off" ? undefined : [{ type: "function", function: REFUND }];
  const chunks = await model.chat.completions.create({ model: MODEL, messages, tools, stream: true }, { signal });
  for await (const chunk of chunks) {
    const delta = chunk.choices[0]?.delta;
    for (const { index = calls.length, function: part } of delta?.tool_calls ?? []) {
      calls[index] = (calls[index] ?? "") + (part?.arguments ?? "");
    }
    yield delta?.content;
  }
}

/** A model's arguments can be anything. */
function orderOf(json) {
  try {
    return String(JSON.parse(json).order).match(/^\d{1,12}$/)?.[0];
  } catch {
    return undefined;
  }
}

async function refund(message, order) {
  const buttons = [
    { id: "yes", text: "Refund" },
    { id: "no", text: "Keep" },
  ];
  const answer = await message.ask(`refund ${order}`, `Refund order ${order}?`, buttons);
  if (answer !== "yes") return `Order ${order} stays as it is.`;
  // A real shop checks here that the order is this user's and not yet refunded: a handler can run twice.
  console.log(`${message.from} approved the refund of order ${order}`);
  return `Order ${order} is refunded.`;
}

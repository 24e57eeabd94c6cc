// @ts-check
// Messages that are still being written, such as a language model's answer: docs/build/typing.md.

/** @import { ChatClient, Message } from "@campanile/client" */

/** Without another part in this time, the writer has given up. */
const SILENCE_MS = 60_000;
const MOST = 50;

/** @param {ChatClient} client @param {{ changed: () => void, signal: AbortSignal }} options */
export function makeStreams(client, { changed, signal }) {
  /** @type {Map<string, { message: Message, bytes: number, at: number }>} */
  const growing = new Map();

  const endParts = client.on("stream", ({ conversation, from, id, offset, text: part }) => {
    // A writer may begin again.
    const known = offset ? growing.get(id) : undefined;
    // A part was missed: the message itself brings the rest.
    if (offset !== (known?.bytes ?? 0)) return;
    const text = (known?.message.text ?? "") + part;
    const time = known?.message.time ?? Date.now();
    const rest = { edited: false, pinned: false, reactions: [] };
    /** @type {Message} */
    const message = {
      type: "message",
      id,
      conversation,
      from,
      time,
      text,
      body: { kind: "text", text },
      status: "sending",
      ...rest,
    };
    growing.set(id, { message, bytes: offset + new TextEncoder().encode(part).length, at: Date.now() });
    if (growing.size > MOST) growing.delete([...growing.keys()][0]);
    changed();
  });
  signal.addEventListener("abort", endParts);

  /** Those of a conversation whose message has not come yet. @param {string} conversation @param {{ id: string }[]} items */
  return (conversation, items) =>
    [...growing.values()]
      .filter(({ message, at }) => message.conversation === conversation && Date.now() - at < SILENCE_MS)
      .map(({ message }) => message)
      .filter(({ id }) => !items.some((item) => item.id === id));
}

// An answer that readers see while it is written: docs/build/agents.md.

/** @import { ChatClient, Connection } from "@campanile/client" */
/** @import { MessageEvent } from "./message.js" */
import { setTimeout as sleep } from "node:timers/promises";
import { isBlank, overflow, prefix, withCodeClosed, withoutControls } from "./answer-text.js";
import { isRefusedForGood } from "./handling.js";
import { findAnswer, tryChange } from "./history.js";
import { newId } from "./ids.js";

const PART_BYTES = 4_096;
/** Nodes deliver no more often than this. */
const PART_EVERY_MS = 100;
/** The service stores no parts, so late readers wait for the next repetition. */
const REPEAT_EVERY_MS = 2_000;
/** A text that fits into one part is cheap to repeat. */
const REPEAT_SHORT_EVERY_MS = 1_000;
/** After these refusals nobody can read or stop the answer. */
const SHUT_OUT = ["not_a_member", "not_accepted", "group_dissolved"];

/** @typedef {AsyncIterable<string | null | undefined> | Iterable<string | null | undefined>} Parts */
/**
 * @typedef {object} AnswerContext
 * @property {ChatClient} client
 * @property {{ user: string } | { group: string }} to
 * @property {MessageEvent} cause The message that is answered.
 * @property {AbortController} stopping
 * @property {boolean} isShown Whether all members may see the parts.
 * @property {(index: number) => string} idOf A long answer has several messages.
 * @property {Record<string, unknown>} fields Further fields of `send`.
 */

/** @param {Parts} parts @param {AnswerContext} context */
export async function streamAnswer(parts, context) {
  const { client, cause, stopping, idOf } = context;
  const ids = [idOf(0)];
  const unsubscribe = client.on("signal", ({ from, body }) => {
    if (from === cause.from && ids.includes(/** @type {any} */ (body)?.stop)) stopping.abort();
  });
  let draft = new Draft(ids[0], context);
  let text = "";
  /** @type {number | undefined} */
  let seq;
  try {
    for await (const part of untilAborted(parts, stopping.signal)) {
      if (typeof part !== "string") throw new TypeError("stream: expected strings; yield the text of each chunk");
      text += part;
      let rest = draft.text + withoutControls(part);
      for (let cut = overflow(rest); cut; cut = overflow(rest)) {
        seq = await draft.send(cut.full);
        const id = idOf(ids.length);
        ids.push(id);
        draft = new Draft(id, context);
        rest = cut.rest;
      }
      draft.text = rest;
    }
    seq = (await draft.send(stopping.signal.aborted ? withCodeClosed(draft.text) : draft.text)) ?? seq;
    if (draft.hasReplaced) await recallFrom(ids.length, context);
    // Some libraries end the stream of a failed model without an error.
    if (isBlank(text) && !stopping.signal.aborted)
      console.warn(`Campanile: the answer to message ${cause.seq} of ${cause.conversation} is empty, and is not sent`);
    return { text, seq, stopped: stopping.signal.aborted };
  } catch (error) {
    draft.withdraw();
    throw error;
  } finally {
    unsubscribe();
  }
}

/** The answer of an earlier run may have had more messages. @param {number} first @param {AnswerContext} context */
async function recallFrom(first, { client, cause, idOf }) {
  for (let index = first; ; index += 1) {
    const old = await findAnswer(client, cause, idOf(index));
    if (!old) return;
    await tryChange(client, { type: "recall", conversation: cause.conversation, seq: old.seq });
  }
}

/** Ends at once, even if the source ignores the signal and is silent. @param {Parts} parts @param {AbortSignal} signal */
async function* untilAborted(parts, signal) {
  const source = (async function* () {
    yield* parts;
  })();
  let interrupt = () => {};
  const onAbort = () => interrupt();
  signal.addEventListener("abort", onAbort);
  try {
    while (!signal.aborted) {
      const { done, value } = await new Promise((resolve, reject) => {
        interrupt = () => resolve({ done: true });
        source.next().then(resolve, reject);
      });
      if (done) return;
      yield value ?? "";
    }
  } finally {
    signal.removeEventListener("abort", onAbort);
    source.return().catch(() => {});
  }
}

/** One message of an answer. Its `text` goes to the readers in the background, so a lost connection never slows the model. */
class Draft {
  text = "";
  hasReplaced = false;
  #id;
  #context;
  #hasEnded = false;

  /** @param {string} id @param {AnswerContext} context */
  constructor(id, context) {
    this.#id = id;
    this.#context = context;
    if (context.isShown) void this.#publish();
  }

  /** @param {string} text */
  async send(text) {
    this.#hasEnded = true;
    if (!isBlank(text)) return (await this.#sendNew(text)) ?? this.#replace(text);
    this.withdraw();
    return undefined;
  }

  /** Gives no seq if the id was used. An app with filters then reports a duplicate, whatever the text. @param {string} text */
  async #sendNew(text) {
    const { client, to, fields } = this.#context;
    try {
      const ack = await client.request({
        type: "send",
        to,
        body: { kind: "text", text },
        ...fields,
        client_msg_id: this.#id,
      });
      return ack.type === "ack" && !ack.duplicate ? ack.seq : undefined;
    } catch (error) {
      if (/** @type {Error} */ (error).name === "id_conflict") return undefined;
      throw error;
    }
  }

  /** A model words each run differently, so the earlier message would not fit what follows. @param {string} text */
  async #replace(text) {
    const { client, cause } = this.#context;
    this.withdraw();
    const old = await findAnswer(client, cause, this.#id);
    if (old?.body?.kind !== "text") return undefined;
    if (old.body.text === text) return old.seq;
    const place = { conversation: cause.conversation, seq: old.seq, client_msg_id: newId() };
    this.hasReplaced = await tryChange(client, { type: "edit", ...place, body: { kind: "text", text } });
    return this.hasReplaced ? old.seq : undefined;
  }

  /** Tells the readers that no message follows. */
  withdraw() {
    const { client, to, isShown } = this.#context;
    this.#hasEnded = true;
    if (isShown) client.request({ type: "signal", to, body: { stop: this.#id } }).catch(() => {});
  }

  async #publish() {
    const { client } = this.#context;
    let sent = "";
    let repeatAt = 0;
    /** @type {Connection | undefined} */
    let connection;
    while (!this.#hasEnded && client.getConnection().status !== "closed") {
      await sleep(PART_EVERY_MS);
      // A space lets the user see and stop a model that still thinks. Half of an emoji waits for its other half.
      const text = this.text.replace(/[\ud800-\udbff]$/, "") || " ";
      if (performance.now() >= repeatAt || connection !== client.getConnection() || !text.startsWith(sent)) {
        sent = "";
        repeatAt = performance.now() + (Buffer.byteLength(text) > PART_BYTES ? REPEAT_EVERY_MS : REPEAT_SHORT_EVERY_MS);
        connection = client.getConnection();
      }
      try {
        while (sent !== text && !this.#hasEnded) sent += await this.#sendPart(sent, text);
      } catch (error) {
        const { name } = /** @type {Error} */ (error);
        if (SHUT_OUT.includes(name)) this.#context.stopping.abort();
        // The message is sent all the same, and reports a refusal that lasts.
        if (isRefusedForGood(error) && name !== "limit_reached") return;
        await sleep(REPEAT_EVERY_MS, undefined, { ref: false });
      }
    }
  }

  /** @param {string} sent @param {string} whole */
  async #sendPart(sent, whole) {
    const { client, to } = this.#context;
    const text = prefix(whole.slice(sent.length), PART_BYTES);
    await client.request({ type: "stream", to, client_msg_id: this.#id, offset: Buffer.byteLength(sent), text });
    return text;
  }
}

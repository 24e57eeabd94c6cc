// @ts-check
// Answers of the service that a dialog depends on, such as the fields that the directory owns.

/** @import { ChatClient } from "@campanile/client" */

/** Dialogs open without waiting for the service: they use its last answer until the next one is there. @type {WeakMap<ChatClient, Map<string, any>>} */
const answers = new WeakMap();

/**
 * Calls `use` with the last answer to this request if there is one, and with the new one.
 * @param {ChatClient} client @param {any} frame @param {(answer: any) => void} use
 */
export function withAnswer(client, frame, use) {
  const known = answers.get(client) ?? new Map();
  answers.set(client, known);
  const key = JSON.stringify(frame);
  if (known.has(key)) use(known.get(key));
  const keep = (/** @type {unknown} */ answer) => {
    known.set(key, answer);
    use(answer);
  };
  client.request(frame).then(keep, () => {});
}

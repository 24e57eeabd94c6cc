// @ts-check
// Keeps the draft of a restricted reply on the device, so that it outlives its tab. The service's drafts have no recipients.

import { accountName, userMemory } from "../memory.js";

/**
 * Returns what to call after each change of the open conversation's desk.
 * @param {import("@campanile/client").ChatClient} client @param {import("./writing.js").Composer} composer
 */
export function keepReplies(client, { field, desk, change }) {
  const kept = userMemory(client, "/replies");
  /** A tab writes only its own changes, so an idle one removes no draft. @type {Map<string, string | undefined>} */
  const written = new Map();

  return (/** @type {string} */ conversation) => {
    if (!accountName(client)) return;
    const { answers, edits } = desk();
    if (edits) return;
    if (!written.has(conversation)) {
      written.set(conversation, undefined);
      const left = kept.get(conversation);
      if (left && !field.value) {
        field.value = left.text;
        return change({ ...left, typed: true });
      }
    }
    const { seq, id, from, onlyTo } = answers ?? {};
    const reply = onlyTo && field.value ? { text: field.value, answers: { seq, id, from, onlyTo } } : undefined;
    const json = JSON.stringify(reply);
    if (json === written.get(conversation)) return;
    written.set(conversation, json);
    kept.set(conversation, reply);
  };
}

// @ts-check
// The up arrow edits the last message that the user wrote, and never an earlier one.

/** @import { ChatClient, Message } from "@campanile/client" */

/** Later, the user no longer expects the field to change. */
const PATIENCE_MS = 3_000;

/**
 * @param {ChatClient} client
 * @param {{ isIdle: () => boolean, canEdit: (message: Message) => boolean, edit: (message: Message) => void }} composer
 */
export function makeEditLast(client, { isIdle, canEdit, edit }) {
  /** The key was pressed before the message was acknowledged. @type {{ id: string, message: string, until: number } | undefined} */
  let waiting;

  /** Unknown while the newest messages are not loaded. @param {string} id */
  function lastOwn(id) {
    const { items, hasLater } = client.getMessages(id);
    const messages = /** @type {Message[]} */ (hasLater ? [] : items);
    return messages.findLast(({ type, from }) => type === "message" && from === client.user);
  }

  return {
    /** Returns whether the editing has begun. @param {string} id */
    press(id) {
      const last = lastOwn(id);
      waiting = last?.status === "sending" ? { id, message: last.id, until: Date.now() + PATIENCE_MS } : undefined;
      if (!last || !canEdit(last)) return false;
      edit(last);
      return true;
    },
    /** @param {string} id */
    draw(id) {
      if (!waiting) return;
      const last = lastOwn(id);
      const isWanted = id === waiting.id && last?.id === waiting.message && Date.now() < waiting.until && isIdle();
      if (isWanted && last?.status === "sending") return;
      waiting = undefined;
      if (isWanted && last && canEdit(last)) edit(last);
    },
  };
}

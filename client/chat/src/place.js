// @ts-check
/** @import { ChatClient, Target } from "@campanile/client" */

/**
 * Where the chat shows a message: in its thread, or in its conversation.
 * @param {ChatClient} client @param {{ conversation: string, thread?: number }} message @returns {Target}
 */
export const whereIs = (client, { conversation, thread }) =>
  thread && client.hasThreads() ? { conversation, thread } : conversation;

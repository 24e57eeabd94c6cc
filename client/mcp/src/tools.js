/** @import { WireEvent } from "@campanile/client" */
/** @import { Options } from "./options.js" */
/** @import { Session } from "./session.js" */
import { randomUUID } from "node:crypto";
import { z } from "zod";
import { conversationOf, peerOf } from "./conversation.js";
import { restricted } from "./restrictions.js";
import { shownMessages } from "./shown.js";

/** A node searches for a short time per request. After so many requests the model gets the cursor. */
const SEARCH_REQUESTS = 30;
/** A page of long messages would fill a model's context, and MCP clients refuse such results. */
const RESULT_BYTES = 50_000;

/** @typedef {Pick<Options, "user" | "writable"> & { session: Session, signal: AbortSignal }} Context */
/**
 * @template {z.ZodRawShape} Shape
 * @typedef {object} Tool
 * @property {string} name
 * @property {string} title For people.
 * @property {string} description
 * @property {Shape} input
 * @property {(input: z.infer<z.ZodObject<Shape>>, context: Context) => Promise<object>} run
 */

/** @template {z.ZodRawShape} Shape @param {Tool<Shape>} definition @returns {Tool<any>} */
const tool = (definition) => /** @type {Tool<any>} */ (definition);

const conversation = z.string().describe("A conversation's id (g:… or p:…), or a user's id for the private chat");
const seq = z.int().min(1);
const limit = z.int().min(1).max(50).default(20);
const cursor = z.string().optional().describe("The cursor of the previous result, for the next page");
const time = z
  .string()
  .refine((text) => /^\d{4}-\d\d-\d\d/.test(text) && Date.parse(text) >= 0, "Expected a time in ISO 8601")
  .optional()
  .describe("ISO 8601, such as 2026-03-01 or 2026-03-01T09:00:00+01:00");

const listConversations = tool({
  name: "list_conversations",
  title: "List conversations",
  description: "Lists the user's private chats and groups with their unread counts, the most recently active first.",
  input: { archived: z.boolean().optional().describe("List the archive instead"), limit, cursor },
  async run({ archived, ...place }, context) {
    const { session, signal, user, writable } = context;
    const type = "recent_conversations";
    const page = await session.request({ type, shelf: archived ? "archive" : "main", ...place }, type, signal);
    const conversations = page.items.map((item) => ({
      conversation: item.conversation,
      name: item.name || undefined,
      with: peerOf(item.conversation, user),
      members: item.members,
      active: new Date(item.active_ms).toISOString(),
      unread: item.unread,
      mentions: item.mentions,
      last_read_seq: item.read,
      may_send: writable.includes(item.conversation),
    }));
    const peers = conversations.flatMap((item) => item.with ?? []);
    return { conversations, names: await namesOf(peers, context), cursor: page.cursor ?? undefined };
  },
});

const readMessages = tool({
  name: "read_messages",
  title: "Read messages",
  description:
    "Reads the latest messages of a conversation or a thread, oldest first, and marks nothing as read. " +
    "If the result has `next`, there is more, even after an empty page: repeat the call with these arguments.",
  input: {
    conversation,
    thread: seq.optional().describe("Read only the thread that begins at this seq"),
    before: seq.optional().describe("Read backwards from this seq"),
    after: z.int().min(0).optional().describe("Read forwards from this seq"),
    limit,
  },
  async run({ conversation: id, thread, before, after, limit }, context) {
    const { session, signal, user } = context;
    if (after === undefined) before ??= Number.MAX_SAFE_INTEGER;
    const range = { conversation: conversationOf(id, user), before, after, limit };
    const page = thread
      ? await session.request({ type: "thread", thread, ...range }, "thread", signal)
      : await session.request({ type: "history", ...range }, "history", signal);
    const first = "item" in page && page.item.first ? [page.item.first] : [];
    const next = before ? { before: page.events[0]?.seq } : { after: page.events.at(-1)?.seq };
    return { ...(await withNames([...first, ...page.events], context)), next: page.more ? next : undefined };
  },
});

const searchMessages = tool({
  name: "search_messages",
  title: "Search messages",
  description: "Finds messages in the user's conversations, newest first. A result with a cursor is not complete.",
  input: {
    text: z.string().optional().describe('Words or their beginnings, which must all occur, or an "exact phrase"'),
    conversation: conversation.optional(),
    from: z.string().optional().describe("The author's user id"),
    since: time,
    before: time,
    files: z.boolean().optional().describe("Only messages with files"),
    limit,
    cursor,
  },
  async run({ conversation: id, since, before, limit, cursor, ...filters }, context) {
    const { session, signal, user } = context;
    const query = {
      ...filters,
      conversation: id ? conversationOf(id, user) : undefined,
      since_ms: since ? Date.parse(since) : undefined,
      before_ms: before ? Date.parse(before) : undefined,
    };
    /** @type {WireEvent[]} */
    const found = [];
    let partial;
    for (let requests = 0; requests < SEARCH_REQUESTS && found.length < limit; requests++) {
      const place = { cursor, limit: limit - found.length };
      const page = await session.request({ type: "search", ...query, ...place }, "search_results", signal);
      found.push(...page.hits.map((hit) => hit.message));
      partial ||= page.partial;
      cursor = page.cursor ?? undefined;
      if (!cursor) break;
    }
    // The search comes first, because it also finds authors whose accounts are deactivated.
    const note = filters.from && found.length === 0 ? await doubtAboutUser(filters.from, context) : undefined;
    // An error would lose the cursor of an unfinished search.
    if (note && !cursor) throw new Error(`Nothing was found: ${note}`);
    return { ...(await withNames(found, context)), cursor, partial, note };
  },
});

const findPeople = tool({
  name: "find_people",
  title: "Find people",
  description: "Finds people by the beginning of their name, and returns their user ids.",
  input: { text: z.string().min(1) },
  async run({ text }, { session, signal }) {
    const { people } = await session.request({ type: "find_people", text }, "people", signal);
    return { people: people.map(({ user, profile }) => ({ user, name: profile.name })) };
  },
});

/** A smaller page is requested, because only the service can make its cursor. @param {Tool<any>} paged @returns {Tool<any>} */
const bounded = (paged) => ({
  ...paged,
  async run(input, context) {
    for (let limit = Number(input.limit); ; ) {
      const result = await paged.run({ ...input, limit }, context);
      const excess = Buffer.byteLength(JSON.stringify(result)) / RESULT_BYTES;
      if (excess <= 1 || limit === 1) return result;
      limit = Math.max(1, Math.floor(limit / Math.max(2, excess)));
    }
  },
});

export const READING_TOOLS = [listConversations, bounded(readMessages), bounded(searchMessages), findPeople];

export const SENDING_TOOL = tool({
  name: "send_message",
  title: "Send a message",
  description:
    "Sends a text in the user's name. Use it only at the user's request. " +
    "An answer inherits the readers and the expiry of the message that it answers, unless you set others.",
  input: {
    conversation,
    text: z.string().min(1),
    reply_to: seq.optional().describe("The seq of the message to quote"),
    thread: seq.optional().describe("Answer in the thread that begins at this seq"),
    mentions: z
      .array(z.string())
      .max(50)
      .optional()
      .describe("The ids of the users to notify. Also write @id in the text, which alone notifies nobody"),
    only_to: z
      .array(z.string())
      .optional()
      .describe("In a group, the ids of the only other users who can read it. Omit it to write to everybody"),
    expires_in_ms: z.int().min(0).optional().describe("It ends after this time, from a second to a year"),
    burn: z.boolean().optional().describe("In a private chat, it ends once it is read"),
    lift_restrictions: z.boolean().optional().describe("Inherit neither readers nor expiry. Only if the user says so"),
  },
  async run({ conversation: id, text, mentions: users = [], ...chosen }, context) {
    const { session, signal, user, writable } = context;
    const conversation = conversationOf(id, user);
    if (!writable.includes(conversation)) {
      throw new Error(`Nothing was sent: the user allows sending only to ${writable.join(", ")}.`);
    }
    const named = new Set([...users, ...(chosen.only_to ?? [])]);
    for (const one of named) {
      const doubt = await doubtAboutUser(one, context);
      if (doubt) throw new Error(`Nothing was sent: ${doubt}`);
    }
    const mentions = users.length > 0 ? { users: [...new Set(users)], all: false } : undefined;
    const peer = peerOf(conversation, user);
    const to = peer ? { user: peer } : { group: conversation.slice(2) };
    const message = { to, client_msg_id: randomUUID(), mentions, ...(await restricted(conversation, chosen, context)) };
    const { seq } = await session.request({ type: "send", body: { kind: "text", text }, ...message }, "ack", signal);
    return { conversation, seq };
  },
});

/** Models give names in the place of ids. @param {string} id @param {Context} context */
async function doubtAboutUser(id, { session, signal, user }) {
  if (id === user || id === "system") return undefined;
  const { people } = await session.request({ type: "find_people", text: id }, "people", signal);
  const ids = people.map((person) => person.user);
  if (ids.includes(id)) return undefined;
  const advice = ids.length > 0 ? `Do you mean ${ids.join(" or ")}?` : "Use find_people.";
  return `no active user with the id "${id}" is known. ${advice}`;
}

/** @param {WireEvent[]} events @param {Context} context */
async function withNames(events, context) {
  const messages = shownMessages(events);
  const authors = messages.map((message) => message.from);
  return { messages, names: await namesOf(authors, context) };
}

/** @param {string[]} users @param {Context} context */
async function namesOf(users, { session, signal }) {
  if (users.length === 0) return {};
  const { profiles } = await session.request({ type: "profiles", users: [...new Set(users)] }, "profiles", signal);
  return Object.fromEntries(profiles.map(({ user, name }) => [user, name || undefined]));
}

import { stable } from "./stable.js";

/** @import { Attachment, Change, Message, Poll } from "../types.js" */
/** @typedef {any} Wire An event of the service, perhaps a newer one. */

/** Changes of the group and its members: they have a place of their own between the messages. */
const CHANGES =
  /^(group_created|joined|left|kicked|banned|unbanned|muted|unmuted|role_changed|nickname_changed|group_changed|findable_changed|dissolved)$/;

/** These events may change whether their message is unread, or whom it mentions. Only the service knows. */
export const RECOUNTED = /^(recalled|expired|edited)$/;

/**
 * What a person reads of a body. Notifications have the same words: `test/short-texts.json` lists the cases.
 * @param {any} body
 * @returns {string}
 */
function textOf(body) {
  const { kind, text, question, title, name, label, latitude, longitude, data } = body ?? {};
  if (typeof data?.text === "string") return data.text;
  return text || question || title || name || (kind === "location" ? label || `${latitude}, ${longitude}` : "");
}

/**
 * The file of a body, if it has one.
 * @param {any} body
 * @returns {Attachment | undefined}
 */
export function attachmentOf(body) {
  if (!/^(image|audio|video|file)$/.test(body?.kind)) return undefined;
  const { kind, name = "", type = "", size = 0, width, height, duration_ms: duration, preview, thumbnail } = body;
  const attachment = { kind, name, type, size, width, height, duration, preview, hasThumbnail: Boolean(thumbnail) };
  return body.text ? { ...attachment, caption: body.text } : attachment;
}

/** @param {Wire} event @returns {Pick<Message, "call"> | undefined} */
const callOf = ({ call }) =>
  call && { call: { state: call.state, video: call.video, reason: call.reason, duration: call.duration_ms } };

/**
 * The same id from the moment of `send` on. Others choose theirs, so they cannot be those of the user.
 * @param {string} user
 * @param {string} from
 * @param {string} id
 */
export const messageId = (user, from, id) => (from === user ? id : `${from}/${id}`);

/**
 * What the app sees of an event; undefined if it has no place of its own.
 * @param {Wire} event
 * @param {string} user
 * @returns {Message | Change | undefined}
 */
export function shown(event, user) {
  const { conversation, seq, time_ms: time, from, body, recalled, mentions } = event;
  if (CHANGES.test(event.event)) return { type: "change", id: String(seq), conversation, seq, time, event };
  if (event.event !== "message" || recalled?.expired) return undefined;
  const poll = body?.kind === "poll" ? body : event.poll;
  return {
    type: "message",
    id: messageId(user, from, event.client_msg_id),
    conversation,
    seq,
    from,
    time,
    text: textOf(body),
    attachment: attachmentOf(body),
    poll: poll && pollOf(poll),
    body,
    status: "sent",
    edited: Boolean(event.edited_seq),
    recalledBy: recalled && (recalled.by ?? from),
    pinned: Boolean(event.pinned),
    reactions: event.reactions ?? [],
    replyTo: event.reply_to,
    thread: event.thread,
    mentions: mentions && { users: [], all: false, ...mentions },
    forwardedFrom: event.forwarded?.from,
    ...(Array.isArray(event.only_to) && event.only_to.length > 0 && { onlyTo: event.only_to }),
    ...(body && event.metadata && { metadata: event.metadata }),
    ...callOf(event),
    ...(event.imported && { imported: true }),
  };
}

/**
 * A message after a change of it, which may end it.
 * @param {Message} message
 * @param {Wire} change
 * @param {string} user
 * @returns {Message | undefined}
 */
export function changed(message, change, user) {
  const { event, by, body } = change;
  const { thread, answers } = message;
  if (event === "message") return answered(message, change);
  if (message.recalledBy) return message;
  // A message with answers stays as the way to them.
  if (event === "expired" && !answers) return undefined;
  if (event === "edited" && body) {
    return { ...message, body, text: textOf(body), attachment: attachmentOf(body), edited: true };
  }
  if (event === "pinned" || event === "unpinned") return { ...message, pinned: event === "pinned" };
  if (event === "poll_closed") return recounted(message, { ...change, closed: true });
  if (event === "call_changed" && message.call) return { ...message, ...callOf(change) };
  if (event === "reacted") return { ...message, reactions: reacted(message.reactions, change, user) };
  if (event !== "recalled" && event !== "expired") return message;
  // Nothing of what it said stays in memory.
  const { type, id, conversation, seq, from, time, status, onlyTo } = message;
  const nothing = { text: "", edited: false, pinned: false, reactions: [], ...(onlyTo && { onlyTo }) };
  return { type, id, conversation, seq, from, time, status, thread, answers, ...nothing, recalledBy: by };
}

/** What the app sees of a poll of the service, or of the body of one that is not sent yet. @param {any} poll @returns {Poll} */
export function pollOf(poll) {
  const {
    question,
    options = [],
    multiple = false,
    secret = false,
    vote_once: voteOnce = false,
    ends_ms: endsAt,
  } = poll;
  const { counts = options.map(() => 0), voters = 0, version = 0, closed = false, mine = [] } = poll;
  return { question, options, multiple, secret, voteOnce, endsAt, counts, voters, version, closed, mine };
}

/** A message with what is new of its poll. @param {Message} message @param {Partial<Poll>} news @returns {Message} */
export function recounted(message, news) {
  const before = message.poll;
  if (!before) return message;
  const { counts, voters, version, closed, mine } = { ...before, ...news };
  if (version < before.version) return message;
  // The counts of the end are final.
  const poll = stable(before, { ...before, ...(!before.closed && { counts, voters, closed }), version, mine });
  return poll === before ? message : { ...message, poll };
}

/** A thread's first message after another answer. @param {Message} message @param {Wire} answer @returns {Message} */
function answered(message, { seq, time_ms, from }) {
  const { count = 0, lastSeq = 0 } = message.answers ?? {};
  if (seq <= lastSeq) return message;
  return { ...message, answers: { count: count + 1, lastSeq: seq, lastTime: time_ms, lastFrom: from } };
}

/**
 * @param {Message["reactions"]} reactions
 * @param {Wire} change
 * @param {string} user
 */
function reacted(reactions, { reaction, by, on }, user) {
  /** @type {Message["reactions"][0]} */
  const none = { reaction, count: 0, users: [], mine: false };
  const before = reactions.find((one) => one.reaction === reaction) ?? none;
  const known = by === user ? before.mine : before.users.includes(by);
  // The service names the first few users only: one more who takes a reaction back may be among the others.
  if (on ? known : !known && before.count <= before.users.length) return reactions;
  const users = before.users.filter((name) => name !== by);
  if (on) users.push(by);
  const after = { reaction, users, count: before.count + (on ? 1 : -1), mine: by === user ? on : before.mine };
  if (!before.count) return [...reactions, after];
  return reactions.map((one) => (one === before ? after : one)).filter((one) => one.count > 0);
}

/** Stands for the id and for the name of an erased user. */
export const DELETED_USER = "deleted-user";

/** How frames name a conversation or a thread. @param {import("./list.js").Entry} place */
export const addressOf = ({ id, view: { conversation = id, thread } }) =>
  thread ? { conversation, thread } : { conversation };

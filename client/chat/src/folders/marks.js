// @ts-check
// Pins a conversation, chooses what it notifies of, and marks it as read or unread.

import { make, tell } from "../dom.js";
import { t } from "../language.js";
import { userMemory } from "../memory.js";
import { MENTIONS_MS, NOTHING_MS } from "../notifications/levels.js";
import { dueText, durationText, HOUR_MS } from "../schedule/times.js";
import { refusal } from "../words.js";

/** @import { ChatClient } from "@campanile/client" */

/** @typedef {Pick<import("../extras.js").Chat, "open" | "opened"> & { catchUp: import("../reading/catch-up.js").CatchUp }} Opening */
/** @typedef {{ label: string, until: () => number }} Choice */

const MUTE_HOURS = [1, 8, 24, 7 * 24];

/** A private chat has no mentions. @param {boolean} isGroup @returns {Choice[]} */
const levels = (isGroup) => [
  { label: t("Not muted"), until: () => 0 },
  ...(isGroup
    ? [
        { label: t("Mentions"), until: () => MENTIONS_MS },
        { label: t("None, not even mentions"), until: () => NOTHING_MS },
      ]
    : []),
];

/** The time counts from the moment of the choice. @param {boolean} isGroup @returns {Choice[]} */
const mutes = (isGroup) => [
  ...MUTE_HOURS.map((hours) => ({ label: durationText(hours), until: () => Date.now() + hours * HOUR_MS })),
  ...(isGroup ? [] : [{ label: t("Until I unmute it"), until: () => MENTIONS_MS }]),
];

/** The value of the choice that holds now. Other clients have their own values for a mute without end. @param {number} mutedUntil @param {boolean} isGroup */
function heldUntil(mutedUntil, isGroup) {
  if (mutedUntil <= Date.now()) return 0;
  return isGroup && mutedUntil === NOTHING_MS ? NOTHING_MS : Math.min(mutedUntil, MENTIONS_MS);
}

/** For a conversation's details. @param {ChatClient} client @param {string} id */
export function muteField(client, id) {
  const { kind, mutedUntil } = client.getConversation(id);
  const isGroup = kind === "group";
  const before = heldUntil(mutedUntil, isGroup);
  const lasting = levels(isGroup);
  const passing = mutes(isGroup);
  if (before && before < MENTIONS_MS)
    passing.push({ label: t("Until {time}", { time: dueText(before, Date.now()) }), until: () => before });
  const choices = [...lasting, ...passing];
  const options = (/** @type {Choice[]} */ some) => some.map(({ label }) => make("option", {}, label));
  const field = make("select", {}, options(lasting), make("optgroup", { label: t("Mute") }, options(passing)));
  let held = choices.findLastIndex(({ until }) => until() === before);
  field.selectedIndex = held;
  field.onchange = async () => {
    const wanted = field.selectedIndex;
    try {
      await client.mark(id, { mutedUntil: choices[wanted].until() });
      held = wanted;
    } catch (error) {
      tell(refusal(error));
      field.selectedIndex = held;
    }
  };
  return make("label", {}, t("Mute: no sound, no notifications"), field);
}

/** @param {ChatClient} client @param {string} id @param {Parameters<ChatClient["mark"]>[1]} marks */
const mark = (client, id, marks) => client.mark(id, marks).catch((error) => tell(refusal(error)));

/** @param {ChatClient} client @param {string} id @param {Opening} chat */
function markUnread(client, id, { open, opened, catchUp }) {
  // An open conversation is closed first, or it would be marked as read again at once.
  if (opened.id() === id) open(undefined);
  catchUp.forget(id);
  mark(client, id, { unread: true });
}

/**
 * A read position never goes back. So the service marks the conversation, and this device keeps the message.
 * @param {ChatClient} client @param {Opening} chat
 */
export function makeUnreadPlaces(client, chat) {
  const memory = userMemory(client, "/unread");
  return {
    /** For a message's menu. @param {import("@campanile/client").Message} message */
    actions({ conversation, seq, from, thread }) {
      if (from === client.user || (thread && client.hasThreads())) return [];
      function act() {
        memory.set(conversation, seq);
        markUnread(client, conversation, chat);
      }
      return [{ drawing: "unread", label: t("Mark as unread"), act }];
    },
    /** The seq of the marked message, once. @param {string} id @returns {number | undefined} */
    take(id) {
      const seq = memory.get(id);
      if (!seq) return undefined;
      memory.set(id, null);
      const { unread, read } = client.getConversation(id);
      return unread && seq <= read ? seq : undefined;
    },
  };
}

/** For the menu at a row. @param {ChatClient} client @param {string} id @param {Opening} chat @returns {import("./row-menu.js").Item[]} */
export function markItems(client, id, chat) {
  const { kind, unread, pinned, mutedUntil } = client.getConversation(id);
  const isGroup = kind === "group";
  const held = heldUntil(mutedUntil, isGroup);
  /** @param {string} drawing @returns {(choice: Choice) => import("./row-menu.js").Item} */
  const item =
    (drawing) =>
    ({ label, until }) => ({ drawing, label, act: () => mark(client, id, { mutedUntil: until() }) });
  const chosen = levels(isGroup).map((level) => ({
    ...item(level.until() === NOTHING_MS ? "muted" : "bell")(level),
    checked: level.until() === held,
  }));
  return [
    unread || chat.catchUp.mentions.count(id)
      ? { drawing: "read", label: t("Mark as read"), act: () => chat.catchUp.markRead(id) }
      : { drawing: "unread", label: t("Mark as unread"), act: () => markUnread(client, id, chat) },
    { drawing: "pin", label: t(pinned ? "Unpin" : "Pin"), act: () => mark(client, id, { pinned: !pinned }) },
    ...(isGroup ? [{ drawing: "bell", label: t("Mute: no sound, no notifications"), items: chosen }] : []),
    held
      ? item("bell")({ label: t("Unmute"), until: () => 0 })
      : { drawing: "muted", label: t("Mute"), items: mutes(isGroup).map(item("muted")) },
  ];
}

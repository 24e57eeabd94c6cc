// @ts-check
// Pins and mutes a conversation, and marks it as read or unread.

import { make, tell } from "../dom.js";
import { t } from "../language.js";
import { dueText, durationText, HOUR_MS } from "../schedule/times.js";
import { refusal } from "../words.js";

/** @import { ChatClient } from "@campanile/client" */

/** Until the user unmutes it: the year 2100. */
const FOREVER_MS = 4_102_444_800_000;
const MUTE_HOURS = [1, 8, 24, 7 * 24];

/** The time counts from the moment of the choice. */
const muteChoices = () => [
  ...MUTE_HOURS.map((hours) => ({ label: durationText(hours), until: () => Date.now() + hours * HOUR_MS })),
  { label: t("Until I unmute it"), until: () => FOREVER_MS },
];

/** For a conversation's details. @param {ChatClient} client @param {string} id */
export function muteField(client, id) {
  const choices = [{ label: t("Not muted"), until: () => 0 }, ...muteChoices()];
  const before = client.getConversation(id).mutedUntil;
  if (before > Date.now() && before < FOREVER_MS)
    choices.push({ label: t("Until {time}", { time: dueText(before, Date.now()) }), until: () => before });
  const field = make(
    "select",
    {},
    choices.map(({ label }) => make("option", {}, label)),
  );
  let held = before > Date.now() ? choices.length - 1 : 0;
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

/**
 * For the menu at a row.
 * @param {ChatClient} client @param {string} id @param {Pick<import("../extras.js").Chat, "open" | "opened">} chat
 * @returns {import("./row-menu.js").Item[]}
 */
export function markItems(client, id, { open, opened }) {
  const { unread, pinned, mutedUntil } = client.getConversation(id);
  /** @param {Parameters<ChatClient["mark"]>[1]} marks */
  const mark = (marks) => client.mark(id, marks).catch((error) => tell(refusal(error)));
  function markUnread() {
    // What is on the screen would be read again at once.
    if (opened.id() === id) open(undefined);
    mark({ unread: true });
  }
  const times = muteChoices().map(({ label, until }) => ({
    drawing: "muted",
    label,
    act: () => mark({ mutedUntil: until() }),
  }));
  return [
    unread
      ? { drawing: "read", label: t("Mark as read"), act: () => client.markRead(id) }
      : { drawing: "unread", label: t("Mark as unread"), act: markUnread },
    { drawing: "pin", label: t(pinned ? "Unpin" : "Pin"), act: () => mark({ pinned: !pinned }) },
    mutedUntil > Date.now()
      ? { drawing: "bell", label: t("Unmute"), act: () => mark({ mutedUntil: 0 }) }
      : { drawing: "muted", label: t("Mute"), items: times },
  ];
}

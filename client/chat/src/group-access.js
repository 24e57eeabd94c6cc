// @ts-check
// Loads group access for the header, the compact list and the pickers. Conversation rows do not include it.

import { t } from "./language.js";
import { isLimited } from "./own-account.js";

/** @import { ChatClient } from "@campanile/client" */
/** @import { Facts } from "./group-facts.js" */

/** Larger groups are not reloaded when a member joins, because every member would send a request. */
export const FOLLOWED_MEMBERS_MAX = 500;

/** The events that may change who can read a group, or whether it is archived. */
export const ACCESS_EVENTS = /^(group_changed|findable_changed|dissolved)$/;

/** Undefined if the service cannot be asked. @param {ChatClient} client @param {string} id @returns {Promise<Facts | undefined>} */
export function loadFacts(client, id) {
  /** @type {any} */
  const frame = { type: "group", group: id.slice(2), outsiders: true };
  return /** @type {Promise<any>} */ (client.request(frame)).catch(() => undefined);
}

/** Besides the user. @param {ChatClient} client @param {Facts} facts */
export const hasGuests = (client, { guests = 0 }) => guests > Number(isLimited(client));

/** An open group that is not listed is no private one: everybody who learns its address can read it. @param {Facts} facts */
export function accessOf({ join, findable, dissolved }) {
  if (dissolved) return { drawing: "archive", label: t("Archived") };
  if (join !== "open") return { drawing: "lock", label: t("Private") };
  return findable ? { drawing: "hash", label: t("Public") } : { drawing: "link", label: t("Unlisted") };
}

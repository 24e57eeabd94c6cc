// @ts-check
// The message that an item is about, and what has become of the item.

import { make } from "../dom.js";
import { fileLabel, isFile } from "../files/about.js";
import { t } from "../language.js";
import { fileIcon, inShort } from "../message.js";
import { authorName, isolated, personText } from "../people.js";
import { titleOf } from "../title-of.js";
import { refusal } from "../words.js";

/** @import { ChatClient, LaterItem, Message, SavedMessage } from "@campanile/client" */
/** @typedef {LaterItem | SavedMessage} Kept */

/** A button if there is an `onclick`. @param {ChatClient} client @param {Message | undefined} message @param {() => void} [onclick] */
export function quoteOf(client, message, onclick) {
  if (!message) return make("p", { className: "hint" }, t("This message is no longer here."));
  // Of a file with a caption, `inShort` has only the caption.
  const file = isFile(message.body) &&
    /** @type {any} */ (message.body).text && [isolated(fileLabel(message.body)), " · "];
  return make(
    onclick ? "button" : "div",
    { className: "quote", type: onclick && "button", onclick },
    message.seq !== undefined && make("b", {}, authorName(client, message.from)),
    make("span", { dir: "auto" }, fileIcon(message), file, inShort(client, message)),
  );
}

/** @param {Kept} item */
export const noteOf = ({ note }) => note && make("p", { className: "own-note", dir: "auto" }, note);

/** The names that an item shows, which may come later than the item. @param {ChatClient} client @param {Kept} item */
export function namesIn(client, { conversation, message }) {
  const users = message ? [message.from, ...(message.mentions?.users ?? [])] : [];
  client.loadProfiles(users);
  return [titleOf(client, conversation), ...users.map((user) => personText(client, user))].join();
}

/** @param {LaterItem} item */
export function failureOf({ state, error }) {
  if (state !== "failed") return undefined;
  if (error?.name === "held_for_review") return make("p", { className: "hint" }, t("A moderator has to approve it."));
  const why = error?.name === "too_late" ? t("The service was off at that time.") : refusal(error);
  return make("p", { className: "problem" }, `${t("Not sent.")} ${why}`);
}

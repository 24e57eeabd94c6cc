// @ts-check
// Whom the user mentions in a text. Each @word mentions somebody, or the user is told that it does not.

import { foundIn } from "./finder.js";
import { t } from "./language.js";
import { parse } from "./markup.js";
import { ALL, AT } from "./mentions.js";
import { isDeactivated } from "./people.js";

/** @import { ChatClient } from "@campanile/client" */
/** @import { Piece } from "./markup.js" */
/** @import { Person } from "./mentions.js" */
/**
 * `notice` is for the sender. `unsure` has the words for which a search could find somebody, or somebody else.
 * @typedef {{ mentions?: { users: string[], all: boolean }, notice: string, unsure: string[] }} Mentioned
 */

/** As the service has them: docs/build/message-kinds.md. */
const USERS_MAX = 50;
const ALL_MEMBERS_MAX = 100;
const FOUND = 20;
/** More searches at once would hold up the other requests, and the message itself. */
const SEARCHES_AT_ONCE = 8;
/** The word after an @, and the next one, which may belong to the name. */
const NAMED = new RegExp(String.raw`${AT.source}([\p{L}\p{N}]+(?:[._-][\p{L}\p{N}]+)*)( [\p{L}\p{N}]+)?`, "gu");

/** @param {ChatClient} client @param {string} id */
export function mayMentionAll(client, id) {
  const { role, members } = client.getConversation(id);
  return role !== "member" || members <= ALL_MEMBERS_MAX;
}

/** Texts and mentions, without code and links. @param {Piece[]} pieces @returns {Piece[]} */
const prose = (pieces) =>
  pieces.flatMap((piece) => {
    if (typeof piece === "string" || piece.mention) return piece;
    return /^(a|code|pre)$/.test(piece.tag) ? [] : prose(piece.children);
  });

/** Nobody, if the words fit several. @param {ChatClient} client @param {Person[]} people @param {string[]} picked @returns {Person[]} */
function meant(client, people, picked) {
  const chosen = people.filter(({ user }) => picked.includes(user));
  if (chosen.length) return chosen;
  if (people.includes(ALL)) return [ALL];
  const others = people.filter(({ user }) => user !== client.user && !isDeactivated(client, user));
  const likely = others.length ? others : people;
  return new Set(likely.map(({ user }) => user)).size === 1 ? likely : [];
}

/**
 * @param {ChatClient} client @param {string} id The group's conversation.
 * @param {string} text
 * @param {{ people: Person[], picked?: string[], isWhole: boolean }} members `picked` were chosen from the suggestions.
 *   Unless `people` is the whole group, a first name may belong to somebody else, too.
 * @returns {Mentioned}
 */
export function mentionedIn(client, id, text, { people, picked = [], isWhole }) {
  /** @type {Set<string>} */
  const users = new Set();
  /** @type {Set<string>} */
  const missed = new Set();
  const unsure = [];
  let all = false;
  for (const piece of prose(parse(text, [ALL, ...people]))) {
    if (typeof piece === "string") {
      for (const [, first, second = ""] of piece.matchAll(NAMED)) {
        missed.add(`@${first}`);
        unsure.push(first, first + second);
      }
    } else if (piece.mention && piece.written) {
      const { people: fitting, isFirstName } = piece.mention;
      // The suggestions write the whole name, so a first name was chosen there only if it is all of it.
      const isChosen = fitting.some(({ user, name }) => picked.includes(user) && !name.includes(" "));
      const isApp = fitting.every(({ user }) => client.getStanding(user) === "app");
      const surname = isChosen || isApp ? "" : piece.mention.surname;
      const isGuess = surname || (isFirstName && !isWhole && !isChosen);
      const found = isGuess ? [] : meant(client, fitting, picked);
      const words = piece.written + surname;
      if (isGuess) unsure.push(words.slice(1));
      if (!found.length || (found[0] !== ALL && users.size >= USERS_MAX)) missed.add(words);
      else if (found[0] === ALL) all = true;
      else for (const { user } of found) users.add(user);
    }
  }
  const isRefused = all && !mayMentionAll(client, id);
  const notices = [
    isRefused && t("Only admins can mention everyone in a group of this size."),
    missed.size &&
      t("{words} did not mention anyone. Type @ and choose from the list.", { words: [...missed].join(t(", ")) }),
  ];
  all &&= !isRefused;
  return {
    mentions: users.size || all ? { users: [...users].slice(0, USERS_MAX), all } : undefined,
    notice: notices.filter(Boolean).join(" "),
    unsure: [...new Set(unsure)],
  };
}

/** The members of a group whose names begin with these words. @param {ChatClient} client @param {string} id @param {string[]} words @returns {Promise<Person[]>} */
export async function findNamed(client, id, words) {
  /** @param {string} text */
  async function find(text) {
    /** @type {any} */
    const frame = { type: "find_people", group: id.slice(2), text, limit: FOUND };
    return foundIn(client, /** @type {any} */ (await client.request(frame)));
  }
  const found = [];
  for (let from = 0; from < words.length; from += SEARCHES_AT_ONCE)
    found.push(...(await Promise.all(words.slice(from, from + SEARCHES_AT_ONCE).map(find))).flat());
  return found;
}

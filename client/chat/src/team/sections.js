// @ts-check
// The order of the compact list.

import { UNNAMED } from "../words.js";

/** @typedef {{ id: string, kind: string, title: string, pinned: boolean, readOnly?: { reason: string } }} Entry */

/** The service needs a name for each group, so a chat of several people has a placeholder. @param {Entry} entry */
export const isDirect = ({ kind, title }) => kind !== "group" || UNNAMED.test(title);

/** 0 is for pinned conversations, 1 for groups and 2 for direct messages. @param {Entry} entry */
export const sectionOf = (entry) => (entry.pinned ? 0 : isDirect(entry) ? 2 : 1);

/** @param {Entry} entry */
const archivedLast = ({ readOnly }) => Number(readOnly?.reason === "group_dissolved");

/**
 * By section and title, so that no message moves a row. Archived groups end their section.
 * @template {Entry} One @param {readonly One[]} entries @param {(entry: One) => string} titleOf @param {string} locale
 */
export function sorted(entries, titleOf, locale) {
  const { compare } = new Intl.Collator(locale, { numeric: true });
  return entries
    .map((entry) => ({ entry, section: sectionOf(entry), title: titleOf(entry) }))
    .sort(
      (a, b) =>
        a.section - b.section ||
        archivedLast(a.entry) - archivedLast(b.entry) ||
        compare(a.title, b.title) ||
        compare(a.entry.id, b.entry.id),
    )
    .map(({ entry }) => entry);
}

/** The first index of each section that has rows. @param {readonly Entry[]} entries in order */
export const sectionStarts = (entries) =>
  entries.flatMap((entry, index) => (index && sectionOf(entries[index - 1]) === sectionOf(entry) ? [] : [index]));

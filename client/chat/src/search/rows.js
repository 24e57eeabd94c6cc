// @ts-check
// The rows of what a search has found.

import { make } from "../dom.js";
import { plainName } from "../files/about.js";
import { accessOf } from "../group-access.js";
import { t } from "../language.js";
import { isolatedTitle, lines } from "../list.js";
import { fileIcon, inShort } from "../message.js";
import { authorName, face, isolated, marked, personName, titleIn } from "../people.js";
import { shortTime } from "../time.js";
import { titleOf } from "../title-of.js";
import { joinLabel, memberCount } from "./groups.js";
import { excerpt } from "./marks.js";

/** @import { ChatClient, SearchHit } from "@campanile/client" */

const line = (/** @type {any[]} */ ...children) => make("span", { className: "line" }, ...children);

/** @param {SearchHit["parts"]} parts */
export const partNodes = (parts) => parts.map(({ text, marked }) => (marked ? make("mark", {}, text) : text));

/** @param {Node} name @param {(string | undefined)[]} about */
const named = (name, about) =>
  lines(line(name), line(make("span", { className: "last" }, isolated(about.filter(Boolean).join(" · ")))));

/** @param {import("../person-row.js").Person} person */
export const foundPerson = ({ user, name, avatar, standing, handle }) => [
  face(user, name, avatar),
  named(marked(isolatedTitle(name), standing), [handle, t("Begin a private chat")]),
];

/** @param {import("./groups.js").Group} group */
export const foundGroup = (group) => [
  face(`g:${group.group}`, group.name, group.avatar),
  named(isolatedTitle(group.name), [
    joinLabel(group),
    accessOf({ ...group, findable: true }).label,
    memberCount(group),
  ]),
];

/** The file's name, and then the caption. @param {SearchHit} hit @param {any} said What the row would show otherwise. */
function withFileName({ message, parts }, said) {
  const { name, text } = /** @type {{ name?: string, text?: string }} */ (message.body ?? {});
  if (!name) return said;
  const isInName = parts.some(({ marked }) => marked) && parts.map((part) => part.text).join("") === name;
  const file = make("bdi", { className: "file-name" }, isInName ? said : plainName(name));
  return text && !isInName ? [file, " · ", isolated(said)] : file;
}

/** @param {ChatClient} client @param {SearchHit} hit @param {number} now @param {boolean} [isFileSearch] */
export function foundMessage(client, hit, now, isFileSearch) {
  const { message, parts } = hit;
  const conversation = client.getConversation(message.conversation);
  const { avatar, peer } = conversation;
  const title = titleOf(client, message.conversation);
  const author = (message.from === client.user || !peer) && authorName(client, message.from);
  const said = parts.some(({ marked }) => marked) ? partNodes(excerpt(parts)) : inShort(client, message);
  const text = isFileSearch ? withFileName(hit, said) : said;
  return [
    face(peer ?? message.conversation, titleIn(conversation), avatar),
    lines(
      line(
        personName(client, peer, isolatedTitle(title)),
        make("span", { className: "when" }, shortTime(message.time, now)),
      ),
      make("span", { className: "excerpt" }, author && [author, ": "], fileIcon(message), isolated(text)),
    ),
  ];
}

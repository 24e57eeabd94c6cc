// @ts-check
// Groups that are found by name: the search for them, the owner's switch, and the requests of those who want to join.

import { make, tell } from "../dom.js";
import { foundIn, searchFor } from "../finder.js";
import { choice } from "../forms.js";
import { joinRefusal } from "../joining.js";
import { counted, t } from "../language.js";
import { isLimited } from "../own-account.js";
import { personRow, toldApart } from "../person-row.js";
import { JOINS_MOST } from "../relations/joins.js";
import { previewGroup } from "../team/preview.js";
import { refusal } from "../words.js";
import { makeAccessMarks } from "./access-marks.js";

/** @import { ChatClient } from "@campanile/client" */
/** @typedef {{ group: string, name: string, members: number, join: string, avatar?: string, member?: boolean, asked?: boolean }} Found */

/** After the last key. */
const REST_MS = 150;

/** @param {ChatClient} client @param {any} frame @returns {Promise<any>} */
const ask = (client, frame) => client.request(frame);

/** Rows of the groups that have a text in their names. @param {ChatClient} client @param {string} text @param {(id: string) => void} open @returns {Promise<HTMLElement[]>} */
export async function groupRows(client, text, open) {
  if (!client.supports("findableGroups") || isLimited(client)) return [];
  // The search for people says what went wrong.
  const answer = await ask(client, { type: "find_groups", ...searchFor(text) }).catch(() => undefined);
  /** @type {Found[]} */
  const groups = answer?.groups ?? [];
  // Without a search text, the user's own groups are left out: the conversation list has them.
  return groups.filter(({ member }) => text || !member).map((group) => groupRow(client, group, open));
}

/** The groups that have the text of a field in their names, and all while it is empty. @param {ChatClient} client @param {HTMLInputElement} field @param {(id: string) => void} open */
export function foundGroups(client, field, open) {
  const list = make("ul", { "aria-label": t("Groups") });
  const node = make("div", { className: "found-groups", hidden: true }, make("h3", {}, t("Groups")), list);
  /** @type {ReturnType<typeof setTimeout> | undefined} */
  let timer;
  let isBrowsing = false;

  async function find() {
    const text = field.value.trim();
    const rows = await groupRows(client, text, open);
    if (text !== field.value.trim()) return;
    isBrowsing = !text;
    list.replaceChildren(...rows);
    node.hidden = !list.children.length;
  }

  field.addEventListener("input", () => {
    // They would look like hits.
    if (isBrowsing) node.hidden = true;
    clearTimeout(timer);
    timer = setTimeout(find, REST_MS);
  });
  find();
  return node;
}

/** @param {ChatClient} client @param {Found} found @param {(id: string) => void} open */
function groupRow(client, { group, name, members, join, avatar, member, asked }, open) {
  const id = `g:${group}`;
  const button = make("button", { className: "quiet", type: "button" });
  /** @param {string} text */
  function label(text) {
    button.textContent = text;
    button.setAttribute("aria-label", `${text}: ${name}`);
  }
  label(member ? t("Open the group") : asked ? t("Request sent") : join === "open" ? t("Join") : t("Ask to join"));
  button.onclick = async () => {
    try {
      if (member || (await ask(client, { type: "join", group })).seq) return open(id);
      label(t("Request sent"));
      tell(t("“{name}” appears in your list once an admin lets you in.", { name }));
    } catch (error) {
      if (/** @type {Error} */ (error).name === "already_member") open(id);
      else tell(joinRefusal(error));
    }
  };
  const marks = makeAccessMarks(client).marksOf(id, member ? undefined : { join, findable: true });
  const note = make("span", {}, marks, " · ", counted(members, "1 member", "{count} members"));
  const onclick = () => previewGroup(client, { group, name, members, join, avatar, member, asked });
  return make("li", { className: "found-group" }, personRow({ user: id, name, avatar }, { note, onclick }), button);
}

/** The owner's switch. What it does depends on who may join. @param {boolean} findable @param {string} join @param {(change: object) => Promise<unknown>} change */
export function findableSwitch(findable, join, change) {
  const effect = make("small");
  /** @type {{ [join: string]: string }} */
  const effects = {
    open: t("All users can then join it."),
    approval: t("All users can then ask to join it."),
    invite: t("This has no effect while the group is by invitation only."),
  };
  const explain = (/** @type {string} */ now) => effect.replaceChildren(effects[now]);
  explain(join);
  const box = choice(t("Let users find this group by its name"), findable, async (on) => {
    await change({ findable: on });
  });
  /** A group that is opened becomes public, so it is listed. @param {string} next Who may join now. */
  async function follow(next) {
    if (next === "open" && !box.firstChild.checked) {
      await change({ findable: true }).then(
        () => Object.assign(box.firstChild, { checked: true }),
        (error) => tell(refusal(error)),
      );
    }
    explain(next);
  }
  return { nodes: [box, effect], follow };
}

/** @param {ChatClient} client @param {string} group */
export async function joinRequests(client, group, heading = t("Requests to join")) {
  /** @type {{ requests: { user: string, text?: string }[] }} */
  const { requests } = await ask(client, { type: "join_requests", group, limit: JOINS_MOST });
  if (!requests.length) return [];
  const users = requests.map(({ user }) => user);
  const { profiles, ...kinds } = await ask(client, { type: "profiles", users });
  const profileOf = new Map(profiles.map((/** @type {{ user: string }} */ one) => [one.user, one]));
  const found = users.map((user) => ({ user, profile: profileOf.get(user) ?? client.getProfile(user) }));
  const list = make("ul", { tabIndex: -1, "aria-label": heading });
  const rows = toldApart(foundIn(client, { ...kinds, people: found })).map((person, place) => {
    const { user, name } = person;
    const answer = (/** @type {string} */ label, /** @type {boolean} */ accept) => {
      const done = () => {
        list.focus();
        row.remove();
        if (!list.children.length) list.append(make("li", { className: "hint" }, t("Nobody is waiting.")));
      };
      const onclick = () =>
        ask(client, { type: "answer_join", group, user, accept }).then(done, (error) => tell(refusal(error)));
      return make("button", { className: "quiet", type: "button", "aria-label": `${label}: ${name}`, onclick }, label);
    };
    const buttons = make("span", { className: "buttons" }, answer(t("Let in"), true), answer(t("Decline"), false));
    const row = personRow(person, { tag: "li", note: requests[place].text }, buttons);
    return row;
  });
  list.append(...rows);
  return [make("div", { className: "join-requests" }, make("h3", {}, heading), list)];
}

// The addresses at which tools post to a group.

import { ask, get, may, part } from "../api.js";
import { dialogButton } from "../dialog.js";
import { badge, make, section, table } from "../dom.js";
import { command, deed, field, quoted } from "../forms.js";
import { t, time } from "../words.js";

/** @param {import("./forms.js").ShownGroup} shown */
export async function incomingHooks({ app, group, redraw }) {
  if (!may("DELETE", "/apps/{app}/incoming-hooks/{id}")) return undefined;
  const at = `/apps/${part(app)}/incoming-hooks`;
  const list = make("div", null);
  /** @param {any} key */
  function row({ id, name, created_ms, made_by, is_stopped }) {
    const remove = {
      verb: t("Remove"),
      danger: true,
      run: () => ask("DELETE", `${at}/${id}`),
      command: () => `campanile hooks incoming remove ${app} ${id}`,
    };
    const maker = make("span", null, made_by, " ", is_stopped && badge(t("disabled: its creator lost access"), "bad"));
    return [name, maker, time(created_ms), dialogButton(t("Remove"), deed(remove, [], redraw))];
  }
  async function showList() {
    const { api_keys } = await get(`/apps/${part(app)}`);
    const rows = api_keys.filter((/** @type {any} */ key) => key.posts_to === group.group).map(row);
    list.replaceChildren(
      rows.length
        ? table(t("Incoming webhooks"), [t("Name"), t("Created by"), t("Created"), t("Actions")], rows)
        : make("p", { className: "faint" }, t("No incoming webhooks.")),
    );
  }
  const made = make("div", { "aria-live": "polite" });
  const add = deed(
    {
      verb: t("Create webhook"),
      run: ({ name }) => ask("POST", at, { group: group.group, name }),
      command: ({ name }) => `campanile hooks incoming add ${app} ${group.group} --name ${quoted(name || "NAME")}`,
      empties: true,
    },
    [field(t("Display name"), { name: "name", required: true }, t("Shown as the sender of its messages."))],
    (/** @type {any} */ { url }) => {
      const hint = t("Paste this wherever a tool asks for a Slack webhook URL. It is shown only once.");
      made.prepend(make("div", { className: "secret" }, make("p", null, hint), command(url, t("Copy URL"))));
      return showList();
    },
  );
  await showList();
  return section(
    t("Incoming webhooks"),
    list,
    may("POST", "/apps/{app}/incoming-hooks") && dialogButton(t("Add incoming webhook"), add, made),
  );
}

// What others learn of the user, and what the service may collect.

import { consentForm, policyLink } from "#chat/consent.js";
import { make } from "#chat/dom.js";
import { answerLine } from "#chat/forms.js";
import { t } from "#chat/language.js";
import { filled, section } from "./visit.js";

/** @typedef {import("./visit.js").Visit} Visit */

/** @type {Record<string, string>} */
const AUDIENCES = { everyone: "Everybody", contacts: "My contacts", nobody: "No one" };
/** A function, because the language is not known when this file is loaded. @returns {[string, string, string[]][]} */
const choices = () => [
  ["online", t("Who can see when I'm online?"), ["everyone", "nobody"]],
  ["last_seen", t("Who can see when I was last active?"), ["everyone", "nobody"]],
  ["read", t("Who can see my read receipts?"), ["everyone", "contacts", "nobody"]],
];

/** @param {Visit} visit */
export function privacy(visit) {
  const box = make("div", { className: "choices" }, t("Loading…"));
  filled(box, async () => {
    let now = await visit.ask({ type: "get_privacy" });
    // What the service cannot do yet is not offered.
    const rows = choices()
      .filter(([name]) => now[name])
      .map(([name, text, audiences]) => {
        const line = answerLine();
        const options = audiences.map((value) =>
          make("option", { value, selected: now[name] === value }, t(AUDIENCES[value])),
        );
        const select = make("select", { name }, options);
        select.onchange = async () => {
          line.say();
          try {
            const { last_seen, online, read } = /** @type {any} */ ({ ...now, [name]: select.value });
            now = await visit.ask({ type: "set_privacy", last_seen, online, ...(read && { read }) });
            line.say(t("Saved"));
          } catch (error) {
            select.value = now[name];
            line.refuse(error);
          }
        };
        return make("div", {}, make("label", {}, text, select), line.nodes);
      });
    box.replaceChildren(...rows);
  });
  return section(t("Privacy"), box);
}

/** @param {Visit} visit */
export function consent(visit) {
  const box = make("div", { className: "choices" }, t("Loading…"));
  filled(box, async () => {
    const state = await visit.ask({ type: "get_consent" });
    if (!state.policy) {
      box.replaceChildren(t("The app has no privacy policy yet: nothing optional is collected."));
      return;
    }
    const saved = () => t("Saved. This applies from now on.");
    box.replaceChildren(make("p", {}, policyLink(state.policy)), consentForm(visit.client, state, t("Save"), saved));
  });
  return section(
    t("What may be collected"),
    make(
      "p",
      {},
      t(
        "Your account and logins are always recorded. Everything else is optional, and the chat works the same without it.",
      ),
    ),
    box,
  );
}

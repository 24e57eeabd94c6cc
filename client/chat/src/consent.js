// Asks a user what may be collected besides the messages. Nothing is ticked before, and refusing changes nothing else.

import { make } from "./dom.js";
import { form } from "./forms.js";
import { language, t } from "./language.js";

/** What can be collected if the user agrees, by group: docs/operate/consent.md. @returns {Record<string, string>} */
const groups = () => ({
  C2: t("Device: model, system, screen"),
  C3: t("Device: fonts, storage, name"),
  C4: t("Whether risky programs run"),
  C5: t("Kind of network"),
  C6: t("Which Wi-Fi, illegible to anybody"),
  C7: t("How busy the device is"),
  C8: t("With whom I did something, in the logs"),
});

/** Of children nothing more is collected. */
const OF_CHILDREN = ["C2"];

/** Whether the user has not answered the newest policy yet. @param {any} consent the answer to `get_consent` */
export const needsAnswer = ({ policy, agreed, parked }) => Boolean(policy && (!agreed || parked));

/** @param {any} policy */
export const policyLink = ({ url }) =>
  make("a", { href: url, target: "_blank", rel: "noopener noreferrer" }, t("Read the privacy policy"));

/** Tells the service. @param {any} client @param {any} policy @param {string[]} chosen @param {boolean} [child] */
export function agree(client, { version, sha256 }, chosen, child = false) {
  const more = child ? { child } : {};
  return client.request({ type: "consent", version, sha256, groups: chosen, language, ...more });
}

/**
 * The groups to tick. `saved` is called with the answer, and may return a sentence.
 * @param {any} client @param {any} consent @param {string} button @param {(consent: any) => any} saved
 */
export function consentForm(client, { policy, collected, child }, button, saved) {
  const boxes = Object.entries(groups())
    .filter(([group]) => !child || OF_CHILDREN.includes(group))
    .map(([group, text]) => {
      const box = make("input", { type: "checkbox", name: group, checked: collected.includes(group) });
      return make("label", { className: "choice" }, box, text);
    });
  const isChild = make("input", { type: "checkbox", name: "child" });
  return form(
    async (elements) => {
      const chosen = Object.keys(groups()).filter((group) => elements[group]?.checked);
      return saved(await agree(client, policy, chosen, isChild.checked));
    },
    button,
    ...boxes,
    policy.children && !child && make("label", { className: "choice" }, isChild, t("I am a child")),
  );
}

// What others see of the user, and the password.

import { make } from "#chat/dom.js";
import { form, passwordForm, rename } from "#chat/forms.js";
import { t } from "#chat/language.js";
import { factorSettings } from "#chat/login/factor-settings.js";
import { section } from "./visit.js";

/** @typedef {import("./visit.js").Visit} Visit */

/** @param {Visit} visit @param {any} account the answer to `get_account` */
export function profile(visit, account) {
  const { client } = visit;
  const isOwned = account.directory?.owns.includes("name");
  const name = make("input", {
    name: "name",
    maxLength: 100,
    autocomplete: "name",
    placeholder: client.user,
    dir: "auto",
    readOnly: isOwned,
  });
  const element = form(
    async () => {
      await rename(client, name.value.trim());
      return t("Saved. Your name was updated.");
    },
    t("Save"),
    make("label", {}, t("Display name"), name),
  );
  /** The client learns it after it is online. What the user types meanwhile stays. */
  const fill = () => {
    const known = client.getProfile(client.user)?.name;
    if (known === undefined) return;
    if (!name.value) name.value = known;
    end();
  };
  const end = client.subscribe(fill);
  client.loadProfiles([client.user]);
  fill();
  const owned = [name.parentNode, make("small", {}, t("Your organization manages this. It cannot be changed here."))];
  return section(t("Profile"), isOwned ? owned : element, mailAddress(visit, account));
}

/** Notices about the account go there, so a new one needs the password. @param {Visit} visit @param {any} account */
function mailAddress(visit, { mail_address: now, may_change_mail_address: isOwn }) {
  if (!isOwn) return now && make("p", {}, t("Email address: {address}", { address: now }));
  const field = make("input", { name: "mail", type: "email", maxLength: 254, autocomplete: "email", value: now ?? "" });
  const save = () =>
    visit.confirmed(async (auth) => {
      const address = field.value.trim() || undefined;
      await visit.ask({ type: "set_mail_address", address, auth });
      const stored = (await visit.ask({ type: "get_account" })).mail_address;
      if (address && stored?.toLowerCase() !== address.toLowerCase()) {
        return t("Open the link that we have sent there. The address counts from then on.");
      }
      return t(address ? "Saved. Account notices will go to this address." : "Saved. You get no more mail.");
    });
  return form(save, t("Save email"), make("label", {}, t("Email address"), field));
}

/** @param {Visit} visit */
export const password = ({ client }) => section(t("Your password"), passwordForm(client));

/** @param {Visit} visit */
export const secondFactor = ({ client }) => section(t("Second factor"), factorSettings(client));

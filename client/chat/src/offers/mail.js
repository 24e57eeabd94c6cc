// @ts-check
// A customer leaves a mail address, to hear of an answer that comes after they have left.

import { show } from "../dialogs/dialogs.js";
import { iconButton, make, set } from "../dom.js";
import { form } from "../forms.js";
import { t } from "../language.js";
import { isOnline } from "../offline.js";
import { accountOf } from "../own-account.js";

/** @import { ChatClient } from "@campanile/client" */

/** @param {ChatClient} client @param {import("../extras.js").Chat} chat */
export function makeMailOffer(client, { at, account, stored, learnAccount }) {
  function canWork() {
    const { askMail, tokenUrl, getToken } = account.element;
    // A fresh token stands in for the password.
    const canConfirm = account.getToken && (tokenUrl || getToken);
    // The service does not say whether it mails those who are away, so the site has to.
    return Boolean(askMail && canConfirm && accountOf(client).may_change_mail_address);
  }

  /** Without an address it removes the one there is. @param {string | undefined} address */
  async function save(address) {
    const auth = { token: await account.getToken() };
    await client.request({ type: "set_mail_address", address, auth }).catch((error) => {
      throw error.name === "invalid_field" ? { sentence: t("This is not a mail address.") } : error;
    });
    await learnAccount();
    if (!address) return t("Saved. You get no more mail.");
    const isSet = accountOf(client).mail_address?.toLowerCase() === address.toLowerCase();
    return t(isSet ? "Saved." : "Open the link that we have sent there. The address counts from then on.");
  }

  async function ask() {
    // It may have been confirmed in another tab.
    if (isOnline(client)) await learnAccount();
    const value = accountOf(client).mail_address ?? "";
    const field = make("input", {
      name: "mail",
      type: "email",
      maxLength: 254,
      autocomplete: "email",
      dir: "ltr",
      value,
      required: !value,
    });
    show(
      at("dialog"),
      t("Leave a mail address"),
      make(
        "p",
        {},
        t("If an answer comes while you are away, you get a mail. You read the answer here, in this browser."),
      ),
      form(
        () => save(field.value.trim() || undefined),
        t("Save"),
        make("label", {}, t("Mail address"), field),
        value && make("small", {}, t("To remove the address, save an empty field.")),
      ),
    );
    field.focus();
  }

  const button = iconButton("mail", t("Leave a mail address"), {
    id: "mail",
    "aria-haspopup": "dialog",
    hidden: true,
    onclick: ask,
  });
  at("details").before(button);
  return {
    draw: () => set(button, "hidden", !canWork()),
    /** Once in a tab. The button in the head stays. @returns {import("./bar.js").Offer | undefined} */
    offer() {
      if (!canWork() || accountOf(client).mail_address || stored.get("mail offered")) return undefined;
      stored.set("mail offered", true);
      return {
        question: t("Cannot wait? We can tell you by mail when there is an answer."),
        label: t("Leave a mail address"),
        accept: ask,
      };
    },
  };
}

// The shared parts of dialogs, and the dialog with the user's own settings.

import { myDataAddress, stays } from "../account.js";
import { icon, make, tell } from "../dom.js";
import { ownFace, pictureButtons } from "../faces/buttons.js";
import { form, passwordForm, rename } from "../forms.js";
import { t } from "../language.js";
import { pauseChoices } from "../notifications/pause.js";
import { alertChoices } from "../notifications/settings.js";
import { nameOf } from "../people.js";
import { appearanceFields } from "../personal/appearance.js";
import { blockedList } from "../personal/blocked-list.js";
import { logoutButton } from "../personal/logout.js";
import { shortcutList } from "../personal/shortcut-list.js";
import { statusForm } from "../personal/status.js";
import { allContacts } from "../relations/contacts.js";
import { withAnswer } from "./answers.js";

/** Opens the dialog, or shows something else in it. */
export function show(dialog, title, ...contents) {
  const close = make(
    "button",
    { className: "icon", type: "button", "aria-label": t("Close"), onclick: () => dialog.close() },
    icon("close"),
  );
  dialog.replaceChildren(
    make("header", {}, make("h2", { id: "dialog-title" }, title), close),
    ...contents.flat().filter(Boolean),
  );
  dialog.onclick = (event) => {
    if (event.target === dialog) dialog.close();
  };
  if (!dialog.open) dialog.showModal();
  // What had the focus is gone.
  else close.focus();
}

/** A button that leads to another dialog. */
export const way = (onclick, ...words) =>
  make("button", { type: "button", onclick }, make("span", {}, words), icon("next"));

/** Properties of a link to the page for one's own data. A user whom the site has logged in has no password, so a token goes along. */
export function myDataLink(client, { app, service, getToken }) {
  const href = service + myDataAddress(app, client.user);
  async function onclick(event) {
    event.preventDefault();
    // At once: browsers open no window long after a press.
    const tab = window.open();
    if (!tab) return;
    tab.opener = null;
    try {
      tab.location = `${href}&${new URLSearchParams({ token: await getToken() })}`;
    } catch {
      tab.close();
      tell(t("Something went wrong. Try again."));
    }
  }
  return { href, onclick: getToken && onclick };
}

/** The buttons that lead to the password and to the second factor. The second one appears if the service has it. */
function loginWays(client, dialog, showFactors) {
  const changePassword = () => {
    show(dialog, t("Change the password"), passwordForm(client));
    dialog.querySelector("form input:not([hidden])").focus();
  };
  const state = make("small");
  const factor = way(() => showFactors(), t("Second factor"), state);
  factor.hidden = true;
  withAnswer(client, { type: "get_factors" }, ({ factors }) => {
    factor.hidden = !factors?.available;
    state.textContent = t(factors?.code || factors?.passkeys.length ? "Set up and in use." : "Not set up yet.");
  });
  return [way(changePassword, t("Change the password")), factor];
}

/** The user's own name, what may ring, the account, and the way out. `account`: {app, service, policy, hasPassword, provider, getToken, logout}. */
export function own(client, dialog, { alerts, pictures, account, showFactors }) {
  const name = nameOf(client, client.user);
  const field = make("input", { name: "name", maxLength: 100, value: name, dir: "auto", "aria-label": t("Your name") });
  const nameForm = form(
    async () => {
      await rename(client, field.value.trim());
      return t("Others see your new name.");
    },
    t("Save"),
    field,
  );
  nameForm.className = "row";
  const pictureChoice = pictureButtons(pictures);
  const ownedName = make("small", { hidden: true }, t("Your organization manages this. It cannot be changed here."));
  const [passwordWay, factorWay] = account.hasPassword ? loginWays(client, dialog, showFactors) : [];
  if (account.hasPassword || account.provider)
    withAnswer(client, { type: "get_account" }, ({ directory }) => {
      const owned = directory?.owns ?? [];
      nameForm.hidden = owned.includes("name");
      pictureChoice.hidden = owned.includes("picture");
      ownedName.hidden = !nameForm.hidden;
      if (passwordWay) passwordWay.hidden = owned.includes("password");
    });
  const link = (address, text, about) =>
    make(
      "a",
      { ...address, target: "_blank", rel: "noopener" },
      make("span", {}, text, about && make("small", {}, about)),
      icon("next"),
    );
  show(
    dialog,
    t("You"),
    ownFace(client, account.hasPassword),
    pictureChoice,
    make("h3", {}, t("Name")),
    nameForm,
    ownedName,
    make("h3", {}, t("Status")),
    statusForm(client),
    account.isWholePage && appearanceFields(dialog.getRootNode().host),
    make("h3", {}, t("New messages")),
    pauseChoices(client),
    alertChoices(alerts),
    make("h3", {}, t("Account")),
    make(
      "div",
      { className: "ways" },
      account.service &&
        link(myDataLink(client, account), t("My data"), t("Devices, privacy, a copy of everything, deletion")),
      passwordWay,
      factorWay,
      way(() => show(dialog, t("Contacts"), allContacts(client)), t("Contacts")),
      way(() => show(dialog, t("Blocked people"), blockedList(client)), t("Blocked people")),
      way(() => show(dialog, t("Keyboard shortcuts"), shortcutList()), t("Keyboard shortcuts")),
      account.policy && link({ href: account.policy }, t("Privacy policy")),
    ),
    (account.hasPassword || account.provider) &&
      stays({ user: client.user, app: account.app }) &&
      make("small", {}, t("You stay logged in on this device until you log out.")),
    account.logout && logoutButton(client, account.logout),
  );
}

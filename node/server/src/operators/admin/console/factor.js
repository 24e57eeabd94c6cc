// Second factors: the account's own, and the roles that require one.

import { ask, get, may, saveAs } from "./api.js";
import { dialogButton } from "./dialog.js";
import { header, make, section, table } from "./dom.js";
import { hasPasskeys, makePasskey, withProof } from "./factor/proof.js";
import { command, deed, field } from "./forms.js";
import { ago, listed, t } from "./words.js";

/** @typedef {(result: any) => Promise<void>} Changed */

export const title = () => t("Two-factor authentication");
/** @type {[string, string]} */
export const needs = ["GET", "/me/factors"];

/** @param {object | string} change */
const send = (change) => withProof((factor) => ask("POST", "/me/factors", { change, factor }));

/** @param {string} verb @param {object | string} change @param {Changed} changed */
const removal = (verb, change, changed) =>
  dialogButton(verb, deed({ verb, danger: true, run: () => send(change) }, [], changed));

/** @param {any} setup @param {Changed} changed */
function firstCode({ secret, qr }, changed) {
  async function run(/** @type {Record<string, string>} */ { code }) {
    try {
      return await send({ add_code: { secret, code } });
    } catch (error) {
      if (/** @type {any} */ (error).problem?.name !== "invalid_field") throw error;
      throw new Error(t("The code is wrong. Check your phone's clock, and try again."));
    }
  }
  const fields = [
    make("p", null, t("Scan this with an authenticator app, or type the key into it.")),
    make("img", { className: "qr", src: qr, alt: t("QR code with the key") }),
    command(secret, t("Copy")),
    field(t("Code from the app"), {
      name: "code",
      required: true,
      maxLength: 64,
      inputMode: "numeric",
      autocomplete: "one-time-code",
    }),
  ];
  return deed({ verb: t("Enable"), run }, fields, changed);
}

/** @param {boolean} hasApp @param {Changed} changed */
function authenticatorApp(hasApp, changed) {
  const begin = deed(
    {
      verb: hasApp ? t("Move to a new phone") : t("Set up authenticator app"),
      run: () => ask("POST", "/me/factors/setup", { kind: "code" }),
    },
    [make("p", null, hasApp ? t("Your app shows a new code every 30 seconds.") : t("No authenticator app is set up."))],
    (setup) => {
      const form = firstCode(/** @type {any} */ (setup).code, changed);
      begin.replaceWith(form);
      form.querySelector("input")?.focus();
    },
  );
  return section(
    t("Authenticator app"),
    begin,
    hasApp && removal(t("Remove authenticator app"), "remove_code", changed),
  );
}

/** @param {any} factors @param {Changed} changed */
function passkeys({ passkeys: all, may_add_passkey }, changed) {
  const rows = all.map((/** @type {any} */ { id, name, origin, used_ms }) => [
    name,
    origin,
    ago(used_ms),
    removal(t("Remove"), { remove_passkey: { id } }, changed),
  ]);
  async function run(/** @type {Record<string, string>} */ { name }) {
    const { passkey } = await ask("POST", "/me/factors/setup", { kind: "passkey" });
    return send({ add_passkey: await makePasskey(passkey, name) });
  }
  const hint = t("The passkey works only at this console URL.");
  const name = field(t("Device name"), { name: "name", required: true, maxLength: 32 }, hint);
  const needsName = t("Passkeys require a host name, and a certificate that the browser trusts.");
  return section(
    t("Passkeys"),
    rows.length > 0 && table(t("Passkeys"), [t("Name"), t("URL"), t("Last used"), t("Actions")], rows),
    may_add_passkey && hasPasskeys()
      ? deed({ verb: t("Add passkey"), run }, [name], changed)
      : make("p", { className: "faint" }, needsName),
  );
}

/** @param {number} left @param {Changed} changed */
const recoveryCodes = (left, changed) =>
  section(
    t("Recovery codes"),
    make("p", { className: left < 3 ? "problem" : "" }, t("Unused codes: {n}", { n: left })),
    dialogButton(
      t("Create new codes"),
      deed(
        { verb: t("Create new codes"), run: () => send("renew_recovery_codes") },
        [make("p", null, t("Your old codes will stop working."))],
        changed,
      ),
    ),
  );

/** @param {string[]} codes @param {() => Promise<void>} then */
function newCodes(codes, then) {
  const save = () => saveAs(new Blob([`${codes.join("\n")}\n`]), "campanile-recovery-codes.txt");
  return section(
    t("Recovery codes"),
    make("p", null, t("If you lose your phone, each code lets you log in once. They are shown only once.")),
    make("ul", { className: "secret codes" }, ...codes.map((code) => make("li", null, make("code", null, code)))),
    make(
      "div",
      { className: "row" },
      make("button", { className: "main", onclick: then }, t("I have saved them")),
      make("button", { className: "link", onclick: save }, t("Download")),
    ),
  );
}

/** @param {string[]} _rest @param {() => Promise<void>} redraw */
export async function draw(_rest, redraw) {
  const { factors, required } = await get("/me/factors");
  const heading = header(title());
  /** @type {Changed} */
  async function changed({ recovery_codes }) {
    if (!recovery_codes) return redraw();
    heading.parentElement?.replaceChildren(heading, newCodes(recovery_codes, redraw));
    heading.querySelector("h1")?.setAttribute("tabindex", "-1");
    heading.querySelector("h1")?.focus();
  }
  const isSet = factors.code || factors.passkeys.length > 0;
  const about =
    required && !isSet
      ? t("Your role requires two-factor authentication. Set it up to continue.")
      : t("With two-factor authentication, your token alone is not enough for the console or the command line.");
  return [
    heading,
    make("p", null, about),
    authenticatorApp(factors.code, changed),
    passkeys(factors, changed),
    ...(isSet ? [recoveryCodes(factors.recovery_codes, changed)] : []),
  ];
}

/**
 * For the page of staff: the roles that require a second factor.
 * @param {{ roles: string[], waiting: string[] }} policy @param {string[]} all @param {() => Promise<void>} redraw
 */
export function requiredRoles({ roles, waiting }, all, redraw) {
  const chosen = (/** @type {Record<string, string>} */ values) => all.filter((role) => values[role]);
  const options = (/** @type {string[]} */ roles) => roles.map((role) => `--role ${role}`).join(" ") || "--none";
  const form = deed(
    {
      verb: t("Save"),
      run: (values) => ask("PUT", "/security/factors", { roles: chosen(values) }),
      command: (values) => `campanile staff factor require ${options(chosen(values))}`,
    },
    [
      make("p", null, t("Accounts with these roles are blocked until they set it up. This also affects scripts.")),
      ...all.map((role) => field(t(role), { name: role, type: "checkbox", checked: roles.includes(role) })),
    ],
    redraw,
  );
  const required = t("Required for these roles: {roles}", { roles: listed(roles.map((role) => t(role))) });
  return section(
    t("Two-factor authentication"),
    make("p", null, roles.length ? required : t("Not required for any role.")),
    waiting.length > 0 && make("p", null, t("Still to set it up: {names}", { names: listed(waiting) })),
    may("PUT", "/security/factors") && dialogButton(t("Require for roles"), form),
  );
}

/**
 * For an account whose owner has lost all factors.
 * @param {string} path @param {string} line The command that does the same. @param {() => Promise<void>} redraw
 */
export function resetFactors(path, line, redraw) {
  const verb = t("Reset two-factor authentication");
  const warning = make("p", null, t("Verify the person's identity first."));
  return dialogButton(
    verb,
    deed({ verb, danger: true, run: () => ask("DELETE", path), command: () => line }, [warning], redraw),
  );
}

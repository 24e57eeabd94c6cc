// Deleting the account, and taking that back as long as it can be.

import { setStaying } from "#chat/account.js";
import { at, make } from "#chat/dom.js";
import { answerLine, form, idField, passwordField } from "#chat/forms.js";
import { counted, t } from "#chat/language.js";
import { providerButton } from "#chat/login/providers.js";
import { forgetUser } from "#chat/memory.js";
import { inFull } from "#chat/time.js";
import { prove } from "#client/proof.js";
import { askForFactor, freshAuth, section, service, TOO_OLD } from "./visit.js";

/** @typedef {import("./visit.js").Visit} Visit */
/** @typedef {import("./visit.js").Login} Login */

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
const DAY_MS = 24 * HOUR_MS;

/** Until when: only the answer to the request says it. @param {Login} login */
const keyOf = ({ user, app }) => `campanile/leaving/${app}/${user}`;

/** "7 days". @param {number} ms */
function lengthOf(ms) {
  if (ms >= DAY_MS) return counted(Math.floor(ms / DAY_MS), "1 day", "{count} days");
  if (ms >= HOUR_MS) return counted(Math.floor(ms / HOUR_MS), "1 hour", "{count} hours");
  return counted(Math.max(1, Math.floor(ms / MINUTE_MS)), "1 minute", "{count} minutes");
}

/** What follows, before one does it. @param {number | undefined} coolingOffMs */
function consequence(coolingOffMs) {
  if (coolingOffMs === 0) return t("This is permanent. Your account and messages can't be restored.");
  const later = t("After that, your messages can no longer be read or restored.");
  if (coolingOffMs === undefined) return `${t("You can change your mind for a limited time.")} ${later}`;
  return `${t("You can change your mind for {time}.", { time: lengthOf(coolingOffMs) })} ${later}`;
}

/** @param {Visit} visit @param {{ cooling_off_ms?: number }} notice @param {(login: Login) => void} open */
export function deletion(visit, { cooling_off_ms: coolingOffMs }, open) {
  const { user } = visit.login;
  const element = form(
    (elements) => {
      if (elements.sure.value.trim().toLowerCase() !== user.toLowerCase())
        throw { sentence: t("That isn't your username.") };
      return visit.confirmed(async (auth, login) => {
        const frame = { type: "ask_right", request: crypto.randomUUID(), right: "deletion", auth };
        const { keep_until_ms: until } = await visit.ask(frame);
        const end = until ?? (coolingOffMs === undefined ? undefined : Date.now() + coolingOffMs);
        if (end) localStorage.setItem(keyOf(login), String(end));
        setStaying(login, false);
        visit.client.close();
        // The device forgets what it has stored of the user.
        await visit.client.logout();
        forgetUser(user);
        leaving(login, open);
      });
    },
    t("Delete my account"),
    make(
      "label",
      {},
      t("Type your username to confirm: {user}", { user }),
      make("input", { name: "sure", required: true, ...idField }),
    ),
  );
  element.querySelector("button").className = "danger";
  return section(
    t("Delete my account"),
    make("p", {}, t("You'll be logged out everywhere immediately."), " ", consequence(coolingOffMs)),
    element,
  );
}

/** The account is being deleted. @param {Login} login @param {(login: Login) => void} open */
export function leaving(login, open) {
  const until = Number(localStorage.getItem(keyOf(login))) || undefined;
  const isOver = until !== undefined && until <= Date.now();
  const keep = form(
    async (elements) => {
      const proved = { ...login, password: elements.password?.value ?? login.password };
      try {
        await keepAccount(proved);
      } catch (/** @type {any} */ error) {
        if (login.provider && TOO_OLD.includes(error.name)) return leaving({ ...login, fresh: false }, open);
        if (!error.factor) throw error;
        if (!(await askForFactor(error.factor, (factor) => keepAccount({ ...proved, factor })))) return;
      }
      localStorage.removeItem(keyOf(login));
      at("gone").hidden = true;
      open({ ...proved, place: undefined });
    },
    t("Keep my account"),
    // A user who stayed logged in here has not typed it yet.
    !login.password &&
      !login.token &&
      !login.provider &&
      passwordField(t("Password"), { name: "password", autocomplete: "current-password" }),
  );
  const sentence = isOver
    ? t("Your account was permanently deleted.")
    : until
      ? t("Your account is being deleted. You can change your mind until {time}.", { time: inFull(until) })
      : t("Your account is being deleted. You can still change your mind.");
  at("state").textContent = "";
  at("all").hidden = true;
  at("enter").hidden = true;
  at("gone").replaceChildren(make("p", { role: "status" }, sentence), isOver ? "" : (loginFirst(login) ?? keep));
  at("gone").hidden = false;
  at("gone").scrollIntoView({ block: "nearest" });
}

/** A user of a provider proves there who they are, and comes back to this page. @param {Login} login */
function loginFirst(login) {
  const { app, provider } = login;
  if (!provider || freshAuth(login)) return undefined;
  const line = answerLine();
  const say = (/** @type {string} */ sentence) => line.refuse({ sentence });
  const button = providerButton({ service, app }, provider, () => ({ fresh: true }), say);
  return make(
    "div",
    { className: "ready" },
    make("p", {}, t("To keep your account, log in again.")),
    line.nodes,
    button,
  );
}

/** @param {Login} login @returns {Promise<void>} */
async function keepAccount(login) {
  const { user, app, password, token, factor } = login;
  const auth = token ? { token } : (freshAuth(login) ?? { password: { app, user, password } });
  /** @param {{ proof?: string }} more */
  const ask = async (more) => {
    const answer = await fetch("v1/account/keep", {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: JSON.stringify({ auth, factor, ...more }),
    });
    if (!answer.ok) throw await answer.json();
  };
  await ask({}).catch((refusal) => prove(ask, refusal));
}

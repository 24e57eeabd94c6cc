// @ts-check
// Makes and revokes a group's invitation links. The service keeps only hashes of their codes, so this device remembers the links.

import { select } from "../dialogs/access.js";
import { withAnswer } from "../dialogs/answers.js";
import { show } from "../dialogs/dialogs.js";
import { twoSteps } from "../dialogs/members.js";
import { make, tell } from "../dom.js";
import { form, idField } from "../forms.js";
import { number, t } from "../language.js";
import { dueText, durationText, HOUR_MS } from "../schedule/times.js";
import { refusal } from "../words.js";
import { invitationIn, invitationLink } from "./addresses.js";
import { copyLink, linkField } from "./copy-link.js";

/** @typedef {{ group: string, code: string, until: number, uses: number }} MadeLink */

const CODE_BYTES = 16;
const WEEK_HOURS = 7 * 24;
const LIFE_HOURS = [1, 24, WEEK_HOURS, 30 * 24];
/** The largest number that the service takes. */
const UNLIMITED = 2 ** 32 - 1;
const USES = [1, 10, 100, UNLIMITED];

const newCode = () =>
  Array.from(crypto.getRandomValues(new Uint8Array(CODE_BYTES)), (byte) => byte.toString(16).padStart(2, "0")).join("");

/** @param {number} uses */
const usesText = (uses) => (uses === UNLIMITED ? t("No limit") : number(uses));

/**
 * @param {import("@campanile/client").ChatClient} client @param {string} id
 * @param {{ dialog: HTMLDialogElement, base: import("./addresses.js").LinkBase, kept: import("../extras.js").Chat["stored"] }} chat
 */
export function showInvitations(client, id, { dialog, base, kept }) {
  const group = id.slice(2);
  const list = make("ul", { className: "invitations" });
  /** Of all groups. @type {MadeLink[]} */
  let links = [];

  /** Another tab may have made links, and a browser may refuse to keep any. @param {(links: MadeLink[]) => MadeLink[]} change */
  function update(change) {
    links = change(kept.get("invitations") ?? links).filter(({ until }) => until > Date.now());
    kept.set("invitations", links);
    list.replaceChildren(...links.filter((link) => link.group === group).map(row));
  }

  /** @param {string} code */
  async function revoke(code) {
    await client.request({ type: "revoke_invite", group, code });
    update((all) => all.filter((link) => link.code !== code));
    life.focus();
    tell(refusal({ name: "invite_invalid" }));
  }

  /** @param {MadeLink} made */
  function row({ code, until, uses }) {
    const link = invitationLink(base, { group, code, name: client.getConversation(id).title });
    const copy = make(
      "button",
      { className: "quiet", type: "button", onclick: () => copyLink(dialog, link) },
      t("Copy link"),
    );
    const end = twoSteps(t("Revoke"), t("Revoke for good?"), () => revoke(code).catch((error) => tell(refusal(error))));
    const limits = t("Until {time} · Uses in all: {uses}", { time: dueText(until, Date.now()), uses: usesText(uses) });
    return make("li", {}, linkField(link), make("small", {}, limits), make("div", { className: "buttons" }, copy, end));
  }

  const life = select(Object.fromEntries(LIFE_HOURS.map((hours) => [hours, durationText(hours)])), `${WEEK_HOURS}`);
  const most = select(Object.fromEntries(USES.map((uses) => [uses, usesText(uses)])), "10");
  async function add() {
    const made = { group, code: newCode(), uses: Number(most.value) };
    const lifeMs = Number(life.value) * HOUR_MS;
    await client.request({ type: "add_invite", ...made, life_ms: lifeMs }).catch((error) => {
      throw error.name === "limit_reached"
        ? { sentence: t("This group has too many links. Revoke one first.") }
        : error;
    });
    update((all) => [{ ...made, until: Date.now() + lifeMs }, ...all]);
    list.querySelector("button").focus();
  }

  const pasted = make("input", { ...idField, required: true, dir: "ltr" });
  async function revokePasted() {
    const invitation = invitationIn(pasted.value);
    if (!invitation) throw { sentence: t("This is not a complete invitation link.") };
    if (invitation.group !== group) throw { sentence: t("This link is for another group.") };
    await revoke(invitation.code);
    pasted.value = "";
  }

  update((all) => all);
  const earlier = make("p", { hidden: true }, t("New members can also read all earlier messages."));
  withAnswer(client, { type: "group", group }, ({ history }) => {
    earlier.hidden = history !== "all";
  });
  const limits = [make("label", {}, t("Valid for"), life), make("label", {}, t("Number of uses"), most)];
  show(
    dialog,
    t("Invitation links"),
    make("p", {}, t("Everybody who has the link and an account here can join.")),
    earlier,
    form(add, t("Make a link"), make("div", { className: "side-by-side" }, limits)),
    list,
    make("small", {}, t("Only this browser lists your links, while you are logged in.")),
    make(
      "details",
      { className: "other-link" },
      make("summary", {}, t("Revoke another link")),
      form(revokePasted, t("Revoke"), make("label", {}, t("Paste the link"), pasted)),
    ),
  );
  life.focus();
}

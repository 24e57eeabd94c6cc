// @ts-check
// Makes, lists and revokes a group's invitation links. The service keeps only hashes of their codes, so this device remembers those.

import { select } from "../dialogs/access.js";
import { withAnswer } from "../dialogs/answers.js";
import { show } from "../dialogs/dialogs.js";
import { twoSteps } from "../dialogs/members.js";
import { make, tell } from "../dom.js";
import { form, idField } from "../forms.js";
import { number, t } from "../language.js";
import { nameOf } from "../people.js";
import { dueText, durationText, HOUR_MS } from "../schedule/times.js";
import { refusal } from "../words.js";
import { invitationIn, invitationLink } from "./addresses.js";
import { copyLink, linkField } from "./copy-link.js";

/** @typedef {{ group: string, code: string, until: number }} MadeLink */
/** @typedef {{ invite: string, by: string, expires_ms: number, uses: number, code?: string }} ListedInvite */

const CODE_BYTES = 16;
const WEEK_HOURS = 7 * 24;
const LIFE_HOURS = [1, 24, WEEK_HOURS, 30 * 24];
/** The largest number that the service takes. */
const UNLIMITED = 2 ** 32 - 1;
const USES = [1, 10, 100, UNLIMITED];

const newCode = () =>
  Array.from(crypto.getRandomValues(new Uint8Array(CODE_BYTES)), (byte) => byte.toString(16).padStart(2, "0")).join("");

/** Each use counts down, also from the largest number. @param {number} uses */
const usesText = (uses) => (uses > UNLIMITED / 2 ? t("No limit") : number(uses));

/**
 * @param {import("@campanile/client").ChatClient} client @param {string} id
 * @param {{ dialog: HTMLDialogElement, base: import("./addresses.js").LinkBase, kept: import("../extras.js").Chat["stored"] }} chat
 */
export function showInvitations(client, id, { dialog, base, kept }) {
  const group = id.slice(2);
  const list = make("ul", { className: "invitations" });
  /** Of all groups. @type {MadeLink[]} */
  let links = [];

  /** Another tab may have made links, and a browser may refuse to keep any. @param {MadeLink[]} added */
  async function update(added = []) {
    links = [...added, ...(kept.get("invitations") ?? links)].filter(({ until }) => until > Date.now());
    kept.set("invitations", links);
    const codes = links.filter((link) => link.group === group).map(({ code }) => code);
    /** @type {{ invites: ListedInvite[] }} */
    const { invites } = /** @type {any} */ (await client.request({ type: "invites", group, codes }));
    const place = (/** @type {ListedInvite} */ { code }) => (code ? codes.indexOf(code) : codes.length);
    list.replaceChildren(...invites.sort((one, other) => place(one) - place(other)).map(row));
  }

  /** @param {{ type: "revoke_invite", code: string } | { type: "end_invite", invite: string }} request */
  async function revoke(request) {
    await client.request({ group, ...request });
    await update();
    life.focus();
    tell(refusal({ name: "invite_invalid" }));
  }

  /** @param {ListedInvite} listed */
  function row({ invite, by, expires_ms, uses, code }) {
    const link = code && invitationLink(base, { group, code, name: client.getConversation(id).title });
    const copy =
      link &&
      make("button", { className: "quiet", type: "button", onclick: () => copyLink(dialog, link) }, t("Copy link"));
    const end = twoSteps(t("Revoke"), t("Revoke for good?"), () =>
      revoke({ type: "end_invite", invite }).catch((error) => tell(refusal(error))),
    );
    const limits = t("Until {time} · Uses left: {uses}", {
      time: dueText(expires_ms, Date.now()),
      uses: usesText(uses),
    });
    const what = link ? linkField(link) : make("b", {}, t("Link of {name}", { name: nameOf(client, by) }));
    return make("li", {}, what, make("small", {}, limits), make("div", { className: "buttons" }, copy, end));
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
    await update([{ group, code: made.code, until: Date.now() + lifeMs }]);
    list.querySelector("button").focus();
  }

  const pasted = make("input", { ...idField, required: true, dir: "ltr" });
  async function revokePasted() {
    const invitation = invitationIn(pasted.value);
    if (!invitation) throw { sentence: t("This is not a complete invitation link.") };
    if (invitation.group !== group) throw { sentence: t("This link is for another group.") };
    await revoke({ type: "revoke_invite", code: invitation.code });
    pasted.value = "";
  }

  update().catch((error) => tell(refusal(error)));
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
    make("small", {}, t("A link can be copied only in the browser that made it.")),
    make(
      "details",
      { className: "other-link" },
      make("summary", {}, t("Revoke another link")),
      form(revokePasted, t("Revoke"), make("label", {}, t("Paste the link"), pasted)),
    ),
  );
  life.focus();
}

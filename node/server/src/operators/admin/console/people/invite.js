// @ts-check
// Inviting people: each address by email, or all of them with one link.

import { ask, lacksMailServer, part } from "../api.js";
import { make } from "../dom.js";
import { command, deed, field, quoted } from "../forms.js";
import { groupPicker } from "../picker.js";
import { counted, explained, listed, t, time } from "../words.js";
import { isAddress, readAddresses } from "./addresses.js";
import { historyText } from "./find.js";
import { holdersOf, needsFirstLogin, passwordOffers, sentText } from "./first-login.js";
import { nameOf, personLabel } from "./label.js";

const DAY_MS = 86_400_000;

/** A node that cannot read groups now gives only their ids. @typedef {{ group: string, name?: string, history?: string }} OpenedGroup */
/** @typedef {import("./label.js").Person} Person */
/** @typedef {{ name?: string, limited?: boolean, groups?: string[], lifetime_ms?: number }} Terms */
/** @typedef {{ link: string, expires_ms: number, leads_into: OpenedGroup[], claims?: string, mail_waits?: string }} Invitation */

/**
 * Names the groups of an invitation, and what its newcomers can read in each.
 * @param {OpenedGroup[]} groups @param {(group: OpenedGroup) => Node} named
 */
export function groupList(groups, named) {
  const item = (/** @type {OpenedGroup} */ one) =>
    make("li", null, named(one), " ", one.history && make("small", null, historyText({ history: one.history })));
  return make("ul", { "aria-label": t("Groups") }, groups.map(item));
}

/** @param {Invitation} invitation @param {Terms} terms @param {...import("../dom.js").Child} news */
const confirmation = ({ leads_into, expires_ms }, { limited }, ...news) =>
  make(
    "div",
    { className: "secret" },
    ...news,
    make(
      "p",
      null,
      t("Expires on {time}.", { time: time(expires_ms) }),
      " ",
      limited ? t("New accounts will be guests.") : t("New accounts will be full members."),
      " ",
      leads_into.length ? t("They will join these groups:") : t("They will not join any group."),
    ),
    // A link would lead away from the secret, which is not shown again.
    leads_into.length > 0 && groupList(leads_into, ({ group, name }) => make("b", null, name ?? group)),
  );

/** @param {string} app @param {Terms} terms @param {number} uses @param {string} [why] */
async function createLink(app, terms, uses, why) {
  /** @type {Invitation} */
  const invitation = await ask("POST", `/apps/${part(app)}/invitations`, { ...terms, uses });
  const advice = counted(
    uses,
    "Share this link with {n} person. It is shown only once.",
    "Share this link with up to {n} people. It is shown only once.",
  );
  const words = make("p", null, why && `${why} `, advice);
  const caution = t(
    "Without a mail server, a link always creates a new account, so do not give it to imported people.",
  );
  return confirmation(invitation, terms, words, command(invitation.link, t("Copy link")), make("p", null, caution));
}

/** @param {string} app @param {string} address @param {Invitation} invitation */
const sentLine = (app, address, { claims, mail_waits }) =>
  make(
    "p",
    null,
    sentText(address, { mail_waits }),
    claims && ` ${t("They will take over this imported account, which keeps its messages and account type:")} `,
    claims && personLabel(app, { user: claims }, { link: false, address: false }),
  );

/** Why the holder of an address gets no temporary password, if so. @param {Person} holder @param {Terms} terms */
function obstacle(holder, { limited }) {
  const name = nameOf(holder);
  if (holder.active === false) return t("{name} has a deactivated account. Reactivate it instead.", { name });
  if (!needsFirstLogin(holder)) return t("{name} already has an account. Add it to the groups instead.", { name });
  if (!limited || holder.kind === "limited") return undefined;
  return t(
    "{name} has a full account. Make it a guest first, and remove it from the groups that a guest must not read.",
    { name },
  );
}

/** The field that `inviteAll` reads. @param {string} hint */
export const addressField = (hint) =>
  field(
    t("Email addresses to invite"),
    { name: "addresses", rows: 3, spellcheck: false, placeholder: "ann@example.org, Bo Lind <bo@example.org>" },
    hint,
  );

/**
 * Invites the addresses of a form. Only those that failed stay in the field, so that the next press invites nobody twice.
 * The error names each of them.
 * @param {string} app @param {HTMLFormElement} form @param {Terms} terms
 * @param {(confirmation: HTMLElement) => void} show @param {string} [own] An address that needs no invitation.
 */
export async function inviteAll(app, form, terms, show, own = "") {
  const input = /** @type {HTMLTextAreaElement} */ (form.elements.namedItem("addresses"));
  const entries = readAddresses(input.value).filter((entry) => entry.toLowerCase() !== own.toLowerCase());
  const addresses = entries.filter(isAddress);
  const failed = new Map(entries.filter((one) => !isAddress(one)).map((one) => [one, t("Not an email address.")]));
  /** An imported account has groups of its own, so each list of groups gets its confirmation. @type {Map<string, HTMLElement>} */
  const confirmed = new Map();
  /** @type {Person[]} */
  const waiting = [];
  /** Returns whether an account has the address. @param {string} address */
  async function noteHolder(address) {
    const holders = await holdersOf(app, address);
    const holder = holders.find(({ active }) => active) ?? holders[0];
    if (!holder) return false;
    const why = obstacle(holder, terms);
    if (why) failed.set(address, why);
    else waiting.push(holder);
    return true;
  }
  /** The link's users give no address, so the node cannot tell who has an account. */
  async function inviteByLink() {
    const newcomers = [];
    for (const address of addresses) if (!(await noteHolder(address))) newcomers.push(address);
    if (!newcomers.length) return;
    const why = t("No mail server is set up, so no emails were sent.");
    const whose = t("The link is for {addresses}.", { addresses: listed(newcomers) });
    show(await createLink(app, terms, newcomers.length, `${why} ${whose}`));
  }
  /** @param {string} address */
  async function inviteByMail(address) {
    try {
      const invitation = await ask("POST", `/apps/${part(app)}/invitations`, { ...terms, mail_address: address });
      const groups = JSON.stringify(invitation.leads_into);
      const sent = confirmed.get(groups) ?? make("div", null);
      if (!confirmed.has(groups)) show(confirmation(invitation, terms, sent));
      confirmed.set(groups, sent);
      sent.append(sentLine(app, address, invitation));
    } catch (error) {
      const { problem, message } = Object(error);
      // A failed search must not end the loop, or the next press would repeat the invitations that were sent.
      const isNoted = problem?.name === "account_exists" && (await noteHolder(address).catch(() => false));
      if (!isNoted) failed.set(address, message.replace(/^mail_address: /, ""));
    }
  }
  if (lacksMailServer()) await inviteByLink();
  else for (const address of addresses) await inviteByMail(address);
  if (waiting.length) show(passwordOffers(app, waiting));
  input.value = [...failed.keys()].join("\n");
  input.dispatchEvent(new Event("input", { bubbles: true }));
  if (failed.size)
    throw new Error([t("These were not invited:"), ...[...failed].map((one) => explained(...one))].join("\n"));
}

/** @param {string} app @param {() => Promise<void>} changed */
export function inviteForm(app, changed) {
  const groups = groupPicker(app, t("Add to groups"));
  const made = make("div", { "aria-live": "polite" });
  /** @param {Record<string, string>} values @param {HTMLFormElement} form */
  async function run({ addresses, uses, days, limited, name }, form) {
    const terms = {
      name: name.trim(),
      limited: Boolean(limited),
      groups: groups.ids(),
      lifetime_ms: Number(days) * DAY_MS,
    };
    try {
      if (readAddresses(addresses).length) await inviteAll(app, form, terms, (news) => made.prepend(news));
      else made.prepend(await createLink(app, terms, Number(uses)));
    } finally {
      await changed();
    }
  }
  /** @param {Record<string, string>} values */
  function write({ addresses, uses, days, limited, name }) {
    const common = [
      `campanile invitation add --app ${app} --valid ${days}d`,
      ...(limited ? ["--limited"] : []),
      ...groups.ids().map((id) => `--group ${id}`),
      ...(name.trim() ? [`--name ${quoted(name.trim())}`] : []),
    ].join(" ");
    const all = readAddresses(addresses).map(quoted);
    if (all.length > 1) return `for address in ${all.join(" ")}; do ${common} --mail "$address"; done`;
    return all.length ? `${common} --mail ${all[0]}` : `${common} --uses ${uses}`;
  }
  const count = { type: "number", min: 1, required: true };
  const uses = field(t("How many people can use the link"), { ...count, name: "uses", max: 1000, defaultValue: 1 });
  const form = deed({ verb: t("Invite"), run, command: write, empties: true }, [
    addressField(
      t(
        "With a mail server, each address gets an email. Without one, new people share one link, and imported people need temporary passwords. Leave empty to get only a link.",
      ),
    ),
    make(
      "div",
      { className: "side" },
      uses,
      field(t("Expires after (days)"), { ...count, name: "days", max: 90, defaultValue: 7 }),
      field(t("Note"), { name: "name" }, t("Optional. The people you invite do not see it.")),
    ),
    field(
      t("Invite as guests"),
      { name: "limited", type: "checkbox" },
      t("Guests see only their groups, the members of those groups, and support accounts and bots."),
    ),
    groups.element,
  ]);
  form.addEventListener("input", () => {
    uses.hidden = readAddresses(String(new FormData(form).get("addresses"))).length > 0;
  });
  return groups.inDialog(t("Invite people"), form, made);
}

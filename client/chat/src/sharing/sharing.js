// @ts-check
// Where this chat's links lead, and what happens when the user follows one.

import { stays } from "../account.js";
import { show } from "../dialogs/dialogs.js";
import { make, tell } from "../dom.js";
import { isOn } from "../features.js";
import { form } from "../forms.js";
import { joinRefusal } from "../joining.js";
import { parts, t } from "../language.js";
import { memory, userMemory } from "../memory.js";
import { isLimited } from "../own-account.js";
import { isolated, nameOf } from "../people.js";
import { fieldsOf, invitationIn, messageIn, messageLink } from "./addresses.js";
import { copyLink } from "./copy-link.js";
import { showInvitations } from "./invitations.js";

/** @import { ChatClient, Message } from "@campanile/client" */

/** @param {ChatClient} client @param {import("../extras.js").Chat} chat */
export function makeSharing(client, { at, account, only, open, signal }) {
  const dialog = at("dialog");

  /** A site's users log in at the site, so its links lead there. The query is left out, because it may be personal. */
  function base() {
    if (account.isWholePage) return { page: account.service, app: account.app };
    const given = dialog.getRootNode().host.getAttribute("link-url");
    return { page: new URL(given || location.href.split("?")[0], location.href).href.split("#")[0] };
  }

  /** Each of these returns whether this chat has taken the link. @param {string} link */
  function followInvitation(link) {
    if (!fieldsOf(link).has("invite")) return false;
    const invitation = invitationIn(link);
    // A site may use the same word for something of its own.
    if (!invitation && !account.isWholePage) return false;
    if (only && only !== `g:${invitation?.group}`) return false;
    if (link === location.href) history.replaceState(history.state, "", link.split("#")[0]);
    if (invitation) askToJoin(client, invitation, { dialog, open, signal });
    else tell(t("This is not a complete invitation link."));
    return true;
  }

  /** @param {string} link */
  function followMessage(link) {
    const place = messageIn(link);
    if (!place || (only && only !== place.conversation)) return false;
    const { conversation, thread, seq } = place;
    open({ conversation, thread }, seq);
    return true;
  }

  const follow = (/** @type {string} */ link) => followInvitation(link) || followMessage(link);

  /** A link in a message needs no second tab. @param {any} event */
  function clicked(event) {
    if (event.defaultPrevented || event.ctrlKey || event.metaKey || event.shiftKey) return;
    const link = event.target.closest("a")?.href;
    if (link && [base().page, account.service].includes(link.split("#")[0]) && follow(link)) event.preventDefault();
  }
  for (const root of [at("conversation"), at("chat")]) root.addEventListener("click", clicked);

  return {
    /** For when the user is logged in. */
    followAddress() {
      follow(location.href);
      addEventListener("hashchange", () => follow(location.href), { signal });
    },
    /** For a message's menu. @param {Message} message */
    actions({ conversation, thread, seq = 0 }) {
      const act = () => copyLink(dialog, messageLink(base(), { conversation, thread, seq }));
      return only || !isOn(client, "links") ? [] : [{ drawing: "link", label: t("Copy link"), act }];
    },
    /** @param {string} id */
    showInvitations(id) {
      // The links are secrets, so they do not outlast a login that ends with its tab.
      const endsWithTab = (account.hasPassword || account.provider) && !stays({ ...account, user: client.user });
      showInvitations(client, id, {
        dialog,
        base: base(),
        kept: userMemory(client, "", endsWithTab ? memory : undefined),
      });
    },
  };
}

/**
 * Following a link never joins a group.
 * @param {ChatClient} client @param {import("./addresses.js").Invitation} invitation
 * @param {{ dialog: HTMLDialogElement, open: (id: string) => void, signal: AbortSignal }} chat
 */
async function askToJoin(client, { group, code, name }, { dialog, open, signal }) {
  const isMember = await client.request({ type: "members", group, limit: 1 }).then(Boolean, () => false);
  if (signal.aborted) return;
  if (isMember) return open(`g:${group}`);
  if (isLimited(client)) return tell(t("A guest cannot join by a link. Ask a member to add you."));
  async function join() {
    await client.request({ type: "join", group, invite: code }).catch((error) => {
      if (error.name === "already_member") return;
      throw { sentence: joinRefusal(error.name === "not_a_member" ? { name: "invite_invalid" } : error) };
    });
    open(`g:${group}`);
  }
  show(
    dialog,
    t("Join this group?"),
    name && make("p", { className: "description" }, parts("The link calls it “{name}”.", { name: isolated(name) })),
    make("p", {}, parts("Its members will see you as {name}.", { name: isolated(nameOf(client, client.user)) })),
    form(join, t("Join")),
    make("button", { className: "quiet", type: "button", onclick: () => dialog.close() }, t("Not now")),
  );
}

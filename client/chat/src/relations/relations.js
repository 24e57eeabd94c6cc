// @ts-check
// How the user stands with other people: contacts, requests, guests, deactivated accounts and mutes. A bar at the message field says what matters there.

import { focused, make } from "../dom.js";
import { number, parts, t } from "../language.js";
import { isDeactivated, personName } from "../people.js";
import { addStyles } from "../styles.js";
import { inFull } from "../time.js";
import { canAsk, contactButtons, contactWith } from "./contacts.js";
import { makePerson } from "./person.js";
import { refusedBy, sendWhenAccepted } from "./refused.js";
import css from "./relations.css";
import { makeRequests } from "./requests.js";

/** @import { ChatClient } from "@campanile/client" */
/** @import { Chat } from "../extras.js" */

addStyles(css);

/** @param {ChatClient} client @param {Chat} chat @param {() => boolean} hasGuests The open group has. */
export function makeRelations(client, chat, hasGuests) {
  const { opened, signal } = chat;
  const requests = makeRequests(client, chat, draw);
  const person = makePerson(client, chat);
  /** @type {(() => void)[]} */
  const bars = [];
  /** @type {string | undefined} */
  let shown;
  sendWhenAccepted(client, signal);

  function peer() {
    const id = opened.id();
    return id && client.getConversation(id).peer;
  }

  /** @param {any[]} sentence */
  const status = (...sentence) => make("p", { role: "status" }, ...sentence);

  /** @param {string} user */
  function aboutContact(user) {
    const { state, text } = contactWith(client, user) ?? {};
    const name = personName(client, user);
    const isRefused = refusedBy(client, user).length > 0;
    if (state === "asking")
      return status(parts("{name} asks to become your contact.", { name }), text && make("q", { dir: "auto" }, text));
    if (!isRefused || state === "contact" || !canAsk(client, user)) return undefined;
    return state
      ? status(parts("Your message is sent once {name} accepts your request.", { name }))
      : status(parts("{name} may accept messages from contacts only.", { name }));
  }

  function notice() {
    const id = opened.id() ?? "";
    const user = peer();
    const sentence = user && aboutContact(user);
    if (user && sentence) return [sentence, ...contactButtons(client, user)];
    if (!requests.count(id)) return [];
    const onclick = () => requests.showRequests([id]);
    const badge = make("span", { className: "badge" }, number(requests.count(id)));
    const properties = { className: "quiet", type: "button", "aria-haspopup": "dialog", onclick };
    return [make("button", properties, t("Requests to join"), " ", badge)];
  }

  /** Why the user cannot write in the open conversation, and so in its threads. */
  function whyClosed() {
    if (isDeactivated(client, peer())) return t("This account is deactivated.");
    const id = opened.id();
    const readOnly = id && client.getConversation(id).readOnly;
    if (!readOnly) return undefined;
    if (readOnly.reason === "group_dissolved") return t("This group has ended.");
    if (!readOnly.until) return t("You may not write here now.");
    return t("You may not write here until {time}.", { time: inFull(readOnly.until) });
  }

  /** @param {Pick<Chat, "at" | "compose">} parts @param {string} className @param {() => HTMLElement[]} contents */
  function addBar({ at, compose }, className, contents) {
    const bar = make("div", { className: `buttons ${className}` });
    let drawn = "";
    function drawBar() {
      const nodes = contents();
      const now = nodes.map((node) => `${opened.id()} ${node.textContent}`).join();
      if (now === drawn) return;
      drawn = now;
      const hadFocus = bar.contains(focused());
      bar.replaceChildren(...nodes);
      if (nodes.length) at("compose").prepend(bar);
      else bar.remove();
      if (hadFocus) compose.focus();
    }
    bars.push(drawBar);
    drawBar();
  }
  addBar(chat, "request-bar", notice);

  function draw() {
    if (signal.aborted) return;
    if (shown !== opened.id() && requests.count(opened.id() ?? "")) requests.recount();
    shown = opened.id();
    requests.draw();
    for (const drawBar of bars) drawBar();
  }

  return {
    draw,
    actions: person.actions,
    /** For the open conversation, and for the open thread. @param {Pick<Chat, "at" | "opened" | "compose">} parts */
    extend(parts) {
      person.listen(parts);
      addBar(parts, "guests-bar", () => (hasGuests() ? [status(t("Guests can read this group."))] : []));
      addBar(parts, "blocked-bar", () => {
        const sentence = whyClosed();
        return sentence ? [status(sentence)] : [];
      });
    },
  };
}

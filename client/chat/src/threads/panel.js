// @ts-check
// The open thread: beside its conversation, or in a narrow chat in its place. Messages and field are made as the conversation's are.

import { isPhone, makeCompose } from "../compose.js";
import { makeConversation } from "../conversation.js";
import { iconButton, make, set, tell } from "../dom.js";
import { makeIntake } from "../files/intake.js";
import { t } from "../language.js";
import { userMemory } from "../memory.js";
import { inShort } from "../message.js";
import { titleIn } from "../people.js";
import { makeViews } from "../views.js";
import { refusal } from "../words.js";

/** @import { ChatClient } from "@campanile/client" */

/** @param {ChatClient} client @param {import("./threads.js").Chat & { close: () => void }} chat */
export function makePanel(client, { at: inChat, act, account, catchUp, opened, extend, withExtras, close, signal }) {
  const { at, parts } = makeViews();
  /** @type {string | undefined} */
  let id;
  let closeThread = () => {};

  const head = makeHead(client, { close, toFirst: (seq) => conversation.jumpTo(seq) });
  const properties = { id: "thread", tabIndex: -1, "aria-label": t("Thread") };
  const node = make("section", properties, head.node, parts.conversation, parts.composer);
  const field = at("compose").elements.text;
  field.setAttribute("aria-label", t("Answer in the thread"));
  at("messages").setAttribute("aria-label", t("Thread"));

  const conversation = makeConversation(client, {
    scroller: at("scroller"),
    list: at("messages"),
    newest: at("newest"),
    act,
    signal,
  });
  const compose = makeCompose(
    tellingRefusals(client, (where) => where === id),
    {
      form: at("compose"),
      about: at("about-message"),
      // The service keeps no drafts of threads.
      memory: userMemory(client, `/${account.service}#${account.app ?? ""}`),
      wrote: conversation.wrote,
      withExtras,
      signal,
    },
  );
  const inPanel = (/** @type {string} */ name) => (name === "dialog" ? inChat(name) : at(name));
  extend({ at: inPanel, opened: { ...opened, id: () => id }, compose, conversation });
  const takes = (/** @type {Event} */ event) => event.composedPath().includes(node);
  makeIntake({ button: at("attach"), cover: at("drop"), isHere: takes, take: compose.attach, signal });
  node.addEventListener("keydown", (/** @type {KeyboardEvent} */ event) => {
    if (event.key === "Escape" && !event.defaultPrevented && !event.isComposing) close();
  });
  signal.addEventListener("abort", () => closeThread());

  return {
    node,
    compose,
    takes,
    /** @param {string | undefined} next @param {number} [seq] */
    show(next, seq) {
      compose.show(next);
      id = next;
      closeThread();
      const left = next ? catchUp.placeIn(next) : undefined;
      const options = { at: seq ?? left?.seq ?? /** @type {const} */ ("unread"), staysOffline: true };
      closeThread = next ? client.open(next, options) : () => {};
      if (!next) node.remove();
      else if (!node.isConnected) inChat("dialog").before(node);
      conversation.show(next, undefined, !seq && left);
    },
    draw() {
      if (id) head.draw(id);
      conversation.draw();
      compose.draw();
    },
    /** @param {number} [seq] */
    enter(seq) {
      if (seq) conversation.jumpTo(seq);
      // On a phone the field would bring the keyboard.
      else if (isPhone()) node.focus({ preventScroll: true });
      else compose.focus();
    },
  };
}

/** @param {ChatClient} client @param {{ close: () => void, toFirst: (seq: number) => void }} acts */
function makeHead(client, { close, toFirst }) {
  const about = make("button", { className: "plain", type: "button", title: t("Go to the first message") });
  const title = make("bdi");
  const said = make("bdi");
  about.append(make("span", { className: "names" }, make("strong", {}, t("Thread")), make("small", {}, title, said)));
  const follow = make("button", { className: "quiet", type: "button" });
  const back = iconButton("back", t("Close the thread"), { onclick: close });
  const end = iconButton("close", t("Close the thread"), { onclick: close });
  return {
    node: make("header", {}, back, about, follow, end),
    /** @param {string} id */
    draw(id) {
      const { conversation = id, first, following, thread = 0 } = client.getConversation(id);
      set(title, "textContent", titleIn(client.getConversation(conversation)));
      set(said, "textContent", first ? inShort(client, first) : "");
      set(follow, "textContent", t(following ? "Unfollow" : "Follow"));
      about.onclick = () => toFirst(thread);
      follow.onclick = () => client.followThread(id, !following).catch((error) => tell(refusal(error)));
    },
  };
}

/**
 * An answer that fails says so in its thread, which the user may have closed by then.
 * @param {ChatClient} client @param {(target: unknown) => boolean} isOpen @returns {ChatClient}
 */
const tellingRefusals = (client, isOpen) => ({
  ...client,
  async send(target, content, options) {
    const result = await client.send(target, content, options);
    if (result.status === "refused" && !isOpen(target))
      tell(`${t("Your answer in a thread was not sent.")} ${refusal(result.error)}`);
    return result;
  },
});

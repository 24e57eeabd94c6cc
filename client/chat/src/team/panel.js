// @ts-check
// The details of the open conversation: beside it, or in a narrow chat in its place. It takes turns with the thread.

import { focused, iconButton, make, set } from "../dom.js";
import { factsOf } from "../group-facts.js";
import { direction, t } from "../language.js";
import { isOnline } from "../offline.js";
import { blockedBy } from "../personal/blocked-list.js";
import { distinctTitle } from "../titles.js";
import { tabsOf } from "./tabs.js";

/** @param {import("@campanile/client").ChatClient} client @param {import("./tools.js").Chat} chat */
export function makePanel(client, chat) {
  const { at, open, opened, conversation, redraw, signal } = chat;
  const title = make("bdi");
  const bar = make("div", { role: "tablist", "aria-label": t("Details") });
  const body = make("div", { id: "tab", role: "tabpanel", tabIndex: 0 });
  const head = make("header", {}, make("h2", {}, title), iconButton("close", t("Close"), { onclick: leave }));
  const node = make("section", { id: "panel", "aria-label": t("Details") }, head, bar, body);
  const openers = [at("about"), at("details")];
  /** @type {{ id: string, state: string, facts: string, wasOnline: boolean, tab: string, end: AbortController, draw?: () => void } | undefined} */
  let shown;
  let opener = openers[0];

  /** What decides which controls there are. @param {string} id */
  function stateOf(id) {
    const { role, shelf, peer = "" } = client.getConversation(id);
    return JSON.stringify([role, shelf, blockedBy(client).includes(peer), client.getFolders()]);
  }

  /** What About and Settings say of a group. @param {string} id */
  function shownFacts(id) {
    const { announcement, join, findable, history, rights } = factsOf(client, id);
    return JSON.stringify([announcement, join, findable, history, rights]);
  }

  /** A tab loads its contents once, and the panel may stay open for hours. @param {NonNullable<typeof shown>} shown */
  function isOutdated({ id, state, facts, wasOnline, tab }) {
    if (stateOf(id) !== state || (!wasOnline && isOnline(client))) return true;
    // A form stays as it is while the user works in it.
    const followsFacts = tab === "about" || (tab === "settings" && !body.contains(focused()));
    return followsFacts && shownFacts(id) !== facts;
  }

  /** @param {boolean} isOpen */
  function setOpen(isOpen) {
    at("chat").classList.toggle("with-panel", isOpen);
    for (const button of openers) button.ariaExpanded = `${isOpen}`;
    if (!isOpen) node.remove();
    else if (!node.isConnected) at("dialog").before(node);
  }

  function close() {
    shown?.end.abort();
    shown = undefined;
    body.replaceChildren();
    setOpen(false);
    // Messages that the panel has covered are read now.
    redraw();
  }

  function leave() {
    close();
    opener.focus();
  }

  /** @param {number} seq */
  function jumpTo(seq) {
    const isCovered = getComputedStyle(at("pane")).visibility === "hidden";
    if (isCovered) close();
    conversation.jumpTo(seq);
  }

  /** @param {string} id @param {string} wanted */
  function show(id, wanted, takesFocus = true) {
    shown?.end.abort();
    const end = new AbortController();
    const tabs = tabsOf(client, id, { ...chat, jumpTo, signal: end.signal, renew: () => show(id, wanted) });
    const tab = tabs.find(({ name }) => name === wanted) ?? tabs[0];
    const { nodes, draw } = tab.make();
    shown = { id, state: stateOf(id), facts: shownFacts(id), wasOnline: isOnline(client), tab: tab.name, end, draw };
    const buttons = tabs.map(({ name, label }) => {
      const state = {
        "aria-selected": `${name === tab.name}`,
        "aria-controls": "tab",
        tabIndex: name === tab.name ? 0 : -1,
      };
      return make("button", { id: `tab-${name}`, role: "tab", ...state, onclick: () => show(id, name) }, label);
    });
    bar.replaceChildren(...buttons);
    body.setAttribute("aria-labelledby", `tab-${tab.name}`);
    body.replaceChildren(...nodes.flat().filter(Boolean));
    body.scrollTop = 0;
    setOpen(true);
    drawPanel();
    if (takesFocus) buttons[tabs.indexOf(tab)].focus();
  }

  function drawPanel() {
    if (!shown) return;
    if (shown.id !== opened.id() || opened.thread()) return close();
    if (isOutdated(shown)) return show(shown.id, shown.tab, node.contains(focused()));
    set(title, "textContent", distinctTitle(client, client.getConversation(shown.id)));
    shown.draw?.();
  }

  bar.addEventListener("keydown", (/** @type {KeyboardEvent} */ event) => {
    const all = [...bar.children];
    const from = all.indexOf(focused());
    const ahead = direction() === "rtl" ? -1 : 1;
    const next = { ArrowRight: from + ahead, ArrowLeft: from - ahead, Home: 0, End: -1 }[event.key];
    if (next === undefined) return;
    event.preventDefault();
    all.at(next % all.length).click();
  });
  node.addEventListener("keydown", (/** @type {KeyboardEvent} */ event) => {
    if (event.key === "Escape" && !event.defaultPrevented && !event.isComposing) leave();
  });
  signal.addEventListener("abort", close);
  at("about").removeAttribute("aria-haspopup");
  setOpen(false);

  return {
    draw: drawPanel,
    /** The number of members leads to them. @param {Element} [source] What was pressed. */
    toggle(source) {
      const id = opened.id();
      if (!id) return;
      opener = openers.find((button) => button.contains(source ?? null)) ?? opener;
      const wanted = source === at("state") && !client.getConversation(id).peer ? "members" : "about";
      if (shown && (shown.tab === wanted || opener === at("details"))) return close();
      if (opened.thread()) open(id);
      show(id, wanted);
    },
  };
}

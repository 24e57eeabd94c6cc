// @ts-check
// The button in the page's corner, and the box that it opens. The element's attribute `expanded` is the state.

import { icon, make, set } from "../dom.js";
import { counted, direction, language, number, t } from "../language.js";
import { memory } from "../memory.js";

/** As in site.css. */
const FULL_SCREEN = "(max-width: 30em), (max-height: 30em)";
const BADGE_MAX = 99;

/** @param {import("../index.js").ChatElement} element @param {(name: string, detail: unknown) => void} emit */
export function makeLauncher(element, emit) {
  const kept = memory(`/launcher#${element.id}`);
  const box = make("div", { id: "box", role: "dialog", tabIndex: -1 });
  const badge = make("span", { className: "badge" });
  const about = { id: "launcher", type: "button", "aria-controls": "box" };
  const button = make("button", about, icon("thread"), icon("close"), badge);
  const news = make("span", { className: "unseen", role: "status" });
  const node = make("div", { id: "corner", className: "top" }, box, button, news);
  /** @type {Record<string, string>} */
  let words = {};
  let unread = 0;
  // The box stays open from page to page, unless it would cover the page.
  if (kept.get("expanded") && !matchMedia(FULL_SCREEN).matches) element.expanded = true;
  let wasOpen = Boolean(element.expanded);

  function draw() {
    const isOpen = Boolean(element.expanded);
    const waiting = unread && !isOpen ? counted(unread, "1 new message", "{count} new messages") : "";
    const label = isOpen ? (words.close ?? t("Close the chat")) : (words.launcher ?? t("Open the chat"));
    Object.assign(node, { lang: language, dir: direction() });
    Object.assign(box, { inert: !isOpen, ariaLabel: words.title ?? t("Chat") });
    Object.assign(button, {
      title: label,
      ariaLabel: waiting ? `${label}: ${waiting}` : label,
      ariaExpanded: `${isOpen}`,
    });
    set(badge, "hidden", !waiting);
    set(badge, "textContent", unread > BADGE_MAX ? `${number(BADGE_MAX)}+` : number(unread));
    set(news, "textContent", waiting);
  }

  /** No z-index is above all layers of every site, but the browser's top layer is. @param {boolean} isOpen */
  function raise(isOpen) {
    set(element, "popover", isOpen ? "manual" : null);
    if (!isOpen || element.matches(":popover-open")) return;
    element.showPopover();
    // The latest one is on top, and a call must stay within reach.
    const call = element.shadowRoot?.querySelector("campanile-call")?.shadowRoot?.getElementById("call");
    call?.hidePopover();
    call?.showPopover();
  }

  /** The chat may not have started yet: `open` then moves the focus on to its field later. */
  function enter() {
    const { peer, group } = element;
    box.focus({ preventScroll: true });
    if (peer || group) element.open(peer ? { user: peer } : { group: `${group}` });
  }

  button.onclick = () => element.toggleAttribute("expanded");
  node.addEventListener("keydown", (/** @type {KeyboardEvent} */ event) => {
    if (event.key !== "Escape" || event.defaultPrevented || event.isComposing) return;
    const isForAnother = event
      .composedPath()
      .some((one) => one !== element && one instanceof Element && one.matches("dialog, [popover], #thread"));
    if (!isForAnother) element.expanded = false;
  });
  element.addEventListener("campanile-unread", ({ detail }) => {
    unread = detail.messages + detail.threads;
    draw();
  });

  return {
    node,
    box,
    remove() {
      node.remove();
      raise(false);
    },
    /** @param {Record<string, string>} own the site's words @param {boolean} hasTarget the site has called `open` */
    update(own, hasTarget) {
      words = own;
      if (!element.client) unread = 0;
      const expanded = Boolean(element.expanded);
      const hadFocus = box.matches(":focus-within");
      draw();
      raise(expanded);
      if (expanded === wasOpen) return;
      wasOpen = expanded;
      kept.set("expanded", expanded);
      if (expanded && !hasTarget) enter();
      for (const dialog of box.querySelectorAll("dialog[open]")) dialog.close();
      if (!expanded && hadFocus) button.focus();
      emit("toggle", { expanded });
    },
  };
}

// @ts-check
// The elements that a chat is made of, still empty. app.js fills them.

import { icon, iconButton, make } from "./dom.js";
import { direction, language, t } from "./language.js";

/** @typedef {"list" | "header" | "conversation" | "composer"} PartName */

/** A part may stand anywhere in the site, so each says its own language. */
const top = (/** @type {Record<string, any>} */ properties) => ({
  className: "top",
  lang: language,
  dir: direction(),
  ...properties,
});

function list() {
  const search = make("input", {
    id: "search",
    type: "search",
    role: "combobox",
    placeholder: t("Search"),
    "aria-label": t("Search people, groups and messages"),
    "aria-keyshortcuts": "Control+K",
    "aria-controls": "conversations",
    "aria-expanded": "true",
    "aria-autocomplete": "list",
    autocomplete: "off",
    autocapitalize: "none",
    autocorrect: false,
    spellcheck: false,
  });
  const keys = /Mac|iPhone|iPad/.test(navigator.platform) ? "⌘ K" : "Ctrl K";
  return make(
    "nav",
    top({ "aria-label": t("Conversations") }),
    make(
      "header",
      {},
      make("button", { id: "me", className: "plain", "aria-haspopup": "dialog" }),
      iconButton("plus", t("New conversation"), { id: "new" }),
    ),
    make("div", { className: "search" }, search, make("kbd", { "aria-hidden": "true" }, keys)),
    make(
      "div",
      { id: "conversations", role: "listbox", "aria-label": t("Conversations"), tabIndex: 0 },
      make("div", { role: "none" }),
    ),
    make("p", { id: "none", className: "hint", hidden: true }),
    make("section", { id: "asks", "aria-label": t("A question for you"), hidden: true }),
  );
}

const header = () =>
  make(
    "div",
    top({ id: "head" }),
    iconButton("back", t("Back to the conversations"), { id: "back" }),
    make(
      "button",
      { id: "about", className: "plain", "aria-haspopup": "dialog" },
      make("span", { className: "face" }),
      make("span", { className: "names" }, make("strong", { id: "title" }), make("span", { id: "state" })),
    ),
    iconButton("more", t("Details of the conversation"), { id: "details" }),
  );

const conversation = () =>
  make(
    "div",
    top({ id: "conversation" }),
    make(
      "div",
      { className: "log" },
      make("div", { id: "scroller" }, make("ol", { id: "messages", "aria-label": t("Messages") })),
      make("button", { id: "newest", hidden: true }),
    ),
    make("p", { id: "typing", className: "hint" }),
    make(
      "div",
      { id: "drop", "aria-hidden": "true", hidden: true },
      icon("attach"),
      make("p", {}, t("Drop files to send them")),
    ),
  );

const composer = () =>
  make(
    "form",
    top({ id: "compose" }),
    make("div", { id: "about-message", hidden: true }),
    make("p", { className: "problem", role: "alert" }),
    make("div", { id: "suggestions", role: "listbox", "aria-label": t("Suggestions"), hidden: true }),
    make("ul", { className: "tray", "aria-label": t("Files to send"), hidden: true }),
    make(
      "div",
      { className: "field" },
      iconButton("attach", t("Attach files"), { id: "attach" }),
      make("textarea", {
        name: "text",
        rows: 1,
        "aria-label": t("Message"),
        dir: "auto",
        enterKeyHint: "send",
        autocomplete: "off",
      }),
      iconButton("emoji", t("Emoji"), { "aria-haspopup": "dialog" }),
      iconButton("microphone", t("Record a voice message"), { hidden: true }),
      iconButton("send", t("Send"), { className: "send", type: "submit" }),
    ),
    make("div", { className: "recording", role: "group", "aria-label": t("Voice message"), hidden: true }),
  );

/** The usual arrangement, with a slot for each piece, and what opens above it. */
function frame() {
  const slot = (/** @type {string} */ name, /** @type {any[]} */ ...usual) => make("slot", { name }, ...usual);
  const part = (/** @type {PartName} */ name) => slot(name, make(`campanile-${name}`));
  const begin = make(
    "div",
    { id: "begin" },
    icon("bell"),
    make("h2"),
    make("p"),
    make("button", { className: "main" }, t("New conversation")),
  );
  const again = make("button", { id: "again", className: "link", hidden: true }, t("Try again"));
  return make(
    "div",
    top({ id: "chat" }),
    make("div", { id: "status" }, make("span", { id: "connection", role: "status" }), again),
    slot(
      "layout",
      make("div", { id: "side" }, part("list")),
      make("div", { id: "empty" }, slot("empty", begin)),
      make("div", { id: "pane", tabIndex: -1 }, part("header"), part("conversation"), part("composer")),
    ),
    make("dialog", { id: "dialog", "aria-labelledby": "dialog-title" }),
    make("div", { id: "toast", role: "alert", popover: "manual" }),
  );
}

export function makeViews() {
  /** @type {Record<PartName, HTMLElement>} */
  const parts = { list: list(), header: header(), conversation: conversation(), composer: composer() };
  const chat = frame();
  const all = [chat, ...Object.values(parts)].flatMap((root) => [root, ...root.querySelectorAll("[id]")]);
  const byId = new Map(all.map((element) => [element.id, element]));
  return { chat, parts, at: (/** @type {string} */ id) => byId.get(id) };
}

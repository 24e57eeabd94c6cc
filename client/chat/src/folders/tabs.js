// @ts-check
// The buttons above the list that choose a part of it. They appear with the first folder or archived conversation,
// or when the list gets long.

import { focused, iconButton, make, set } from "../dom.js";
import { number, t } from "../language.js";
import { isolated } from "../people.js";
import { manageFolders } from "./manage.js";
import { filterOf, isInPart, isShelf, unreadByPart } from "./parts.js";

/** @import { ChatClient, Conversation } from "@campanile/client" */
/** @import { CatchUp } from "../reading/catch-up.js" */

/** A longer list needs the filter for what is unread. */
const LONG = 20;
/** A chat is drawn once a minute anyway, so a later end of a mute needs no timer yet. */
const SOON_MS = 120_000;

/** Returns what draws them. @param {ChatClient} client @param {Pick<import("../extras.js").Chat, "at" | "stored" | "list" | "redraw" | "signal"> & { catchUp: CatchUp }} chat */
export function makeTabs(client, { at, stored, list, redraw, catchUp, signal }) {
  /** What the user chose. A folder may not be known yet, or be gone. @type {string} */
  let wanted = stored.get("part") ?? "main";
  let shown = "main";
  /** The part whose old conversations were asked for. */
  let loaded = "main";
  /** @type {unknown[]} */
  let seen = [];
  let drawn = "";
  /** @type {ReturnType<typeof setTimeout> | undefined} */
  let muteTimer;
  signal.addEventListener("abort", () => clearTimeout(muteTimer));

  const tabs = make("div");
  const manage = iconButton("folder", t("Edit folders"), { "aria-haspopup": "dialog" });
  manage.onclick = () => manageFolders(client, at("dialog"), { showHidden: () => choose("hidden") });
  const bar = make("div", { id: "folders", role: "group", "aria-label": t("Folders"), hidden: true }, tabs, manage);
  const hint = make("p", { id: "empty-part", className: "hint", hidden: true });
  const end = make("p", { id: "full-list", className: "hint", hidden: true });
  at("conversations").before(bar, hint);
  at("conversations").after(end);

  /** @param {string} key */
  function choose(key) {
    wanted = key;
    stored.set("part", key);
    draw();
    tabs.querySelector("[aria-pressed=true]")?.scrollIntoView({ block: "nearest", inline: "nearest" });
  }

  function draw() {
    if (signal.aborted) return;
    const { items, hasMore, loading, full } = client.getConversations();
    const folders = client.getFolders();
    const isOffered = client.supports("folders");
    const elsewhere = client.getUnreadElsewhere();
    const all = [...catchUp.mentions.listed(), ...elsewhere];
    // A mute ends without a word from the service.
    const waits = all.map(({ mutedUntil }) => mutedUntil - Date.now()).filter((wait) => wait > 0);
    const soon = waits.filter((wait) => wait < SOON_MS);
    clearTimeout(muteTimer);
    if (soon.length) muteTimer = setTimeout(redraw, Math.min(...soon));
    const now = [items, elsewhere, folders, isOffered, wanted, waits.length, list.isEmpty(), catchUp.mentions.total()];
    if (now.every((value, place) => value === seen[place])) return;
    seen = now;
    const exists = isShelf(wanted) || wanted === "unread" || folders.some(({ id }) => id === wanted);
    show(isOffered && exists ? wanted : "main", hasMore);
    const unread = unreadByPart(all, Date.now());
    const parts = [{ id: "main", name: t("All") }, { id: "unread", name: t("Unread") }, ...folders];
    // Archived conversations may be among those that are not loaded.
    if (unread.has("archive") || hasMore || shown === "archive") parts.push({ id: "archive", name: t("Archive") });
    if (shown === "hidden") parts.push({ id: "hidden", name: t("Hidden") });
    set(
      bar,
      "hidden",
      !isOffered || (parts.length === 2 && !unread.has("hidden") && items.length <= LONG && shown === "main"),
    );
    set(hint, "hidden", bar.hidden || loading || (shown === "unread" ? !list.isEmpty() : unread.has(shown)));
    set(end, "hidden", !full || (hasMore && shown === "main"));
    set(end, "textContent", t("The list is full, so quiet conversations are missing until their next message."));
    const sentence = t(
      isShelf(shown) || shown === "unread"
        ? "No conversations here."
        : "This folder is empty. Add a conversation in its details.",
    );
    set(hint, "textContent", sentence);
    drawTabs(parts.map(({ id, name }) => ({ id, name, unread: unread.get(id) ?? 0, isShown: id === shown })));
  }

  /** @param {string} key @param {boolean} hasMore */
  function show(key, hasMore) {
    if (hasMore && key !== loaded) {
      loaded = key;
      if (key !== "main") client.loadConversations(filterOf(key)).catch(() => {});
    }
    if (key === shown) return;
    shown = key;
    list.showPart(
      key === "main"
        ? undefined
        : (/** @type {Conversation} */ one, /** @type {string} */ open) => isInPart(key, one, open),
    );
  }

  /** @param {{ id: string, name: string, unread: number, isShown: boolean }[]} parts */
  function drawTabs(parts) {
    if (JSON.stringify(parts) === drawn) return;
    drawn = JSON.stringify(parts);
    const held = tabs.contains(focused()) && focused().value;
    const buttons = parts.map(({ id, name, unread, isShown }) =>
      make(
        "button",
        { type: "button", value: id, "aria-pressed": `${isShown}`, onclick: () => choose(id) },
        isolated(name),
        unread > 0 &&
          make(
            "span",
            { className: "badge" },
            number(unread),
            make("span", { className: "unseen" }, ` ${t("unread")}`),
          ),
      ),
    );
    tabs.replaceChildren(...buttons);
    if (held) (buttons.find(({ value }) => value === held) ?? buttons[0]).focus({ preventScroll: true });
  }

  return draw;
}

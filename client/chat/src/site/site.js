// @ts-check
// What only a chat in another site needs: that site's choices, the launcher, visitors, and warnings. See docs/build/support-box.md.

import { icon, make } from "../dom.js";
import { direction, language, reworded, t } from "../language.js";
import { otherOrigins } from "../people.js";
import { addStyles } from "../styles.js";
import { sendWithPage } from "./asked-from.js";
import { watchClient } from "./checks.js";
import { missingAttribute, readChoices, unknownWords, wrongAttributes } from "./choices.js";
import { drawnBySite } from "./drawn.js";
import { makeLauncher } from "./launcher.js";
import css from "./site.css";
import { claimsOf, guestProblem, tokenProblem } from "./tokens.js";
import { makeVisitor } from "./visitor.js";

/** @import { Message } from "@campanile/client" */
/** @import { ChatElement, ChatProblem } from "../index.js" */
/** @import { RoomSetup } from "../live/room.js" */
/** @typedef {(problem?: ChatProblem) => void} Warn */
/**
 * What the element keeps to itself.
 * @typedef {object} Inner
 * @property {string[]} known Its attributes.
 * @property {(create: boolean) => Promise<unknown>} ask For a token. Gives what came, also an error.
 * @property {() => unknown} token The latest one.
 * @property {(name: string, detail: unknown) => void} emit
 * @property {() => void} changed
 */

/** A site's script may still be asking who its user is. */
const SETUP_MS = 3_000;
/** Users choose their pictures' origins, so there is no end to those. */
const WARNINGS_MAX = 50;

/** The chats in the document. They share sentences and pictures, as they share a language. @type {Map<Element, ReturnType<typeof readChoices> & { warn: Warn }>} */
const chats = new Map();

addStyles(css);

/** @param {string} origin */
function allowsPicturesOf(origin) {
  const all = [...chats.values()];
  if (all.some(({ origins }) => origins.includes(origin))) return true;
  const message = `A picture of ${origin} is not shown. If you trust that host, add picture-origins="${origin}".`;
  if (origin.startsWith("http")) all[0]?.warn({ name: "picture_origin", message });
  return false;
}

function shareChoices() {
  reworded.clear();
  for (const { sentences } of chats.values())
    for (const [key, text] of Object.entries(sentences)) reworded.set(key, text);
  otherOrigins.allows = allowsPicturesOf;
  otherOrigins.asked.forEach(allowsPicturesOf);
  otherOrigins.asked.clear();
}

/** Tells of each problem once. @param {Inner["emit"]} emit @returns {Warn} */
function makeWarn(emit) {
  const told = new Set();
  return (problem) => {
    if (!problem || told.has(problem.message) || told.size >= WARNINGS_MAX) return;
    told.add(problem.message);
    console.warn(`<campanile-chat>: ${problem.message}`);
    emit("problem", { name: problem.name, message: problem.message });
  };
}

/** What the chat's parts find as `client.site`. @param {ChatElement} element @param {ReturnType<typeof readChoices>} choices @param {Warn} warn */
function forParts(element, { off, staff, greeting, words, sentences }, warn) {
  const keys = Object.keys(sentences);
  // The bundle has no list of the English sentences but the keys of a translation.
  if (keys.length)
    import("../languages/zh.js").then(
      ({ default: all }) => unknownWords(keys, Object.keys(all)).forEach(warn),
      () => {},
    );
  /** @param {Message} message @param {AbortSignal} signal */
  function draw(message, signal) {
    try {
      const drawing = element.renderCustom?.(/** @type {any} */ (message), signal);
      if (!drawing || typeof drawing === "string" || drawing instanceof Node) return drawing;
      throw new TypeError("it returned something else");
    } catch (error) {
      warn({
        name: "render_failed",
        message: `renderCustom must return a node, a text or nothing, for any data (${error}).`,
      });
    }
  }
  return {
    element,
    off: new Set(off),
    greeting,
    words,
    /** @param {import("@campanile/client").ChatClient} client */
    sendOf: (client) => sendWithPage(client, element),
    /** By the id, which the service vouches for. Users can choose any name and profile. @param {string} user */
    markOf: (user) =>
      staff.includes(user) && make("span", { className: "staff" }, icon("sent"), words.staff ?? t("Staff")),
    /** @param {Message} message @param {Node} fallback */
    draw: (message, fallback) => drawnBySite(element, (signal) => draw(message, signal), fallback),
  };
}

/** In place of a chat that has no user yet. @param {boolean} hasFailed @param {(() => void) | false} again */
const notice = (hasFailed, again) =>
  make(
    "div",
    { id: "waiting", className: "top", lang: language, dir: direction() },
    make(
      "p",
      { role: hasFailed ? "alert" : "status" },
      t(hasFailed ? "The chat is not available now." : "Connecting…"),
    ),
    again && make("button", { className: "link", type: "button", onclick: again }, t("Try again")),
  );

/** The token is a guest's if a room has no other login. @param {ChatElement} element */
const isGuest = ({ room, user, visitor, provider, client, token, tokenUrl, getToken }) =>
  Boolean(room && !(user || visitor || provider || client) && (token || tokenUrl || getToken));

/**
 * Returns what shows a live room until the setup's signal ends.
 * @param {ChatElement} element @param {Pick<Inner, "emit" | "token"> & { warn: Warn, parts: () => RoomSetup["site"] }} inner
 */
function makeShowRoom(element, { emit, token, warn, parts }) {
  /** @type {{ signal?: AbortSignal, token?: string, room?: import("@campanile/client").LiveRoom }} */
  let shown = {};
  /** @type {RoomSetup["refused"]} */
  function refused(error) {
    if (isGuest(element))
      warn(guestProblem(error, claimsOf(token()), { origin: location.origin, room: `${element.room}` }));
    emit("closed", { reason: error.message, error });
  }
  /** @param {ParentNode} stage @param {Omit<RoomSetup, "refused">} setup */
  return async (stage, setup) => {
    const { signal } = setup;
    if (shown.token !== element.token) shown.room?.retry();
    shown.token = element.token;
    if (shown.signal === signal) return;
    shown = { signal, token: element.token };
    try {
      const { startRoom } = await import("../live/room.js");
      if (!signal.aborted) shown.room = startRoom(stage, { ...setup, site: parts(), refused });
    } catch (error) {
      console.error(error);
      if (!signal.aborted) stage.replaceChildren(notice(true, false));
    }
  };
}

/** @param {ChatElement} element @param {Inner} inner */
export function joinSite(element, { known, ask, token, emit, changed }) {
  const root = /** @type {ShadowRoot} */ (element.shadowRoot);
  const warn = makeWarn(emit);
  const attributes = () => Object.fromEntries([...element.attributes].map(({ name, value }) => [name, value]));
  const isVisitor = () => Boolean(element.visitor && !element.user && (element.tokenUrl || element.getToken));
  /** @type {ReturnType<typeof makeLauncher> | undefined} */
  let launcher;
  /** A chat that began without choices need not begin again. @type {{ of: string, parts?: ReturnType<typeof forParts> }} */
  let chosen = { of: JSON.stringify([readChoices({}), false]) };
  /** @type {{ client?: unknown, peer?: string, end?: () => void }} */
  let watched = {};
  /** @type {ReturnType<typeof setTimeout> | undefined} */
  let setupTimer;

  /** The error for the client. @param {unknown} found in place of a token */
  function tokenError(found) {
    const problem = tokenProblem(found, {
      url: element.tokenUrl,
      hasFunction: Boolean(element.getToken),
      isVisitor: isVisitor(),
    });
    if (navigator.onLine) warn(problem);
    return Object.assign(new Error(), problem, { code: 0 });
  }
  /** @param {unknown} found */
  function failed(found) {
    const error = tokenError(found);
    emit("closed", { reason: error.message, error });
  }
  const visitor = makeVisitor({ ask, failed, changed });

  return {
    tokenError,
    again: visitor.forget,
    isGuest: () => isGuest(element),
    /** Whether the attribute `token` is for another app than the client. */
    hasOtherApp() {
      const [app] = [claimsOf(element.token)?.aud].flat();
      const account = element.client?.getAccount();
      return Boolean(app && account && app !== account.app);
    },
    showRoom: makeShowRoom(element, { emit, token, warn, parts: () => chosen.parts }),
    /** Before the element makes its client. @param {string | undefined} service @param {boolean} hasTarget */
    update(service, hasTarget) {
      const choices = readChoices(attributes(), element.words);
      if (element.isConnected) chats.set(element, { ...choices, warn });
      else chats.delete(element);
      shareChoices();
      if (!element.isConnected) return undefined;
      [...wrongAttributes(attributes(), known), ...choices.problems].forEach(warn);
      const of = JSON.stringify([choices, Boolean(element.renderCustom)]);
      if (of !== chosen.of) chosen = { of, parts: forParts(element, choices, warn) };
      if (element.launcher) {
        launcher ??= makeLauncher(element, emit);
        if (!launcher.node.isConnected) root.replaceChildren(launcher.node);
        launcher.update(choices.words, hasTarget);
      } else launcher?.remove();
      const user = service && isVisitor() ? visitor.user(Boolean(!element.launcher || element.expanded)) : undefined;
      return { user, parts: chosen.parts, stage: element.launcher ? launcher?.box : undefined };
    },
    /** After that. @param {string | undefined} service @param {boolean} isOwn the element has made the client, with a token */
    watch(service, isOwn) {
      const { isConnected, peer, getToken } = element;
      const client = isConnected ? element.client : undefined;
      if (client !== watched.client || peer !== watched.peer) {
        watched.end?.();
        const login = isOwn && service ? { service, app: () => `${claimsOf(token())?.aud ?? "main"}` } : undefined;
        watched = { client, peer, end: client && watchClient(client, { peer, login, warn }) };
      }
      clearTimeout(setupTimer);
      if (client || !isConnected || (service && isGuest(element))) return;
      setupTimer = setTimeout(() => warn(missingAttribute(attributes(), known, { service, getToken })), SETUP_MS);
      if (element.provider || !(element.launcher || isVisitor())) return;
      const hasFailed = !service || !isVisitor() || visitor.hasFailed();
      (element.launcher && launcher ? launcher.box : root).replaceChildren(
        notice(hasFailed, visitor.hasFailed() && visitor.forget),
      );
    },
  };
}

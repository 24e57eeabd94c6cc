// @ts-check
// The buttons that start a call, and the choice of the chat that shows it. The window is loaded with the first call.

import { createCalls } from "@campanile/client";
import { iconButton, set, tell } from "../dom.js";
import { isOn } from "../features.js";
import { t } from "../language.js";
import { later } from "../later.js";
import { deviceMemory } from "../memory.js";
import { isOnline, OFFLINE } from "../offline.js";
import { isDeactivated, SYSTEM } from "../people.js";
import { blockedBy } from "../personal/blocked-list.js";
import { DELETED_USER, refusal } from "../words.js";
import { hearOfNoCalls, turnCallersAway } from "./absent.js";

/** @import { Calls, ChatClient } from "@campanile/client" */
/** @import { Chat } from "../extras.js" */

/** A chat starts anew when it is moved or changes its language. Its call waits this long for the new one. */
const HANDOVER_MS = 2_000;

/**
 * The chats of one client share its call. Each has a copy of the client, so the key is one of its functions.
 * @type {WeakMap<object, { calls: Calls, chats: Set<{ only?: string, draw: () => void }> }>}
 */
const shared = new WeakMap();

/** @param {ChatClient} client */
function share(client) {
  const made = { calls: createCalls(client), chats: new Set() };
  const { microphone, camera } = deviceMemory("calls").get("devices") ?? {};
  made.calls.setDevices({ microphone, camera });
  shared.set(client.subscribe, made);
  return made;
}

/** @param {ChatClient} client @param {Chat} chat @param {ReturnType<typeof import("../alerts.js").makeAlerts>} alerts */
export function makeCalls(client, { at, account, only, opened, signal }, alerts) {
  if (!isOn(client, "calls")) {
    const ringsElsewhere = () => Boolean(shared.get(client.subscribe)?.chats.size);
    turnCallersAway(client, { isVisitor: account.element.visitor && !account.element.user, ringsElsewhere, signal });
    return undefined;
  }
  const { calls, chats } = shared.get(client.subscribe) ?? share(client);
  const self = { only, draw };
  /** @type {typeof import("./window.js") | undefined} */
  let code;
  /** @type {ReturnType<typeof import("./window.js").openWindow> | undefined} */
  let shown;
  /** The conversation of the call that this chat shows. @type {string | undefined} */
  let shownOf;

  /** @param {() => void} act */
  const withWindow = (act) =>
    later(import("./window.js"), (loaded) => {
      code = loaded;
      if (!signal.aborted) act();
    });

  /** The microphone must not be on without the window. @param {string} user @param {boolean} video */
  function start(user, video) {
    if (isDeactivated(client, user)) return tell(t("This account is deactivated."));
    return isOnline(client) ? withWindow(() => calls.start(user, { video })) : tell(refusal(OFFLINE));
  }

  function peer() {
    const id = opened.id();
    return (id && client.getConversation(id).peer) || "";
  }
  /** @param {string} user */
  const canCall = (user) =>
    calls.get().available &&
    !isDeactivated(client, user) &&
    !["", client.user, SYSTEM, DELETED_USER, ...blockedBy(client)].includes(user);

  const buttons = [
    iconButton("phone", t("Voice call"), { id: "call-voice", onclick: () => start(peer(), false) }),
    iconButton("film", t("Video call"), { id: "call-video", onclick: () => start(peer(), true) }),
  ];
  at("about").after(...buttons);

  function draw() {
    if (signal.aborted) return;
    const { call } = calls.get();
    const isHere = call && [...chats].find((one) => !one.only || one.only === call.conversation) === self;
    const wanted = isHere ? call.conversation : undefined;
    for (const button of buttons) {
      set(button, "hidden", !canCall(peer()));
      // A disabled button would lose the focus, which returns to it after the call.
      set(button, "ariaDisabled", `${Boolean(call && call.phase !== "ended")}`);
    }
    if (wanted !== shownOf) {
      shownOf = wanted;
      shown?.close();
      shown = undefined;
      if (wanted && !code) withWindow(draw);
    }
    if (wanted) shown ??= code?.openWindow(client, calls, { element: account.element, only, alerts });
    shown?.draw();
  }

  chats.add(self);
  hearOfNoCalls(client, calls, signal);
  // The end of the last subscription hangs up.
  const unsubscribe = calls.subscribe(draw);
  signal.addEventListener("abort", () => {
    chats.delete(self);
    shown?.close();
    for (const other of chats) other.draw();
    if (calls.get().call) setTimeout(unsubscribe, HANDOVER_MS);
    else unsubscribe();
  });
  return { draw, start };
}

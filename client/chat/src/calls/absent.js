// @ts-check
// Tells a caller at once that this chat has calls switched off, so that the call does not ring until its timeout.

import { tell } from "../dom.js";
import { t } from "../language.js";
import { nameOf } from "../people.js";

/** @import { Calls, ChatClient } from "@campanile/client" */

const NO_CALLS = "no_calls";

/**
 * Only a visitor's call is declined: other users may have a device that rings.
 * @param {ChatClient} client @param {{ isVisitor: boolean, ringsElsewhere: () => boolean, signal: AbortSignal }} chat
 */
export function turnCallersAway(client, { isVisitor, ringsElsewhere, signal }) {
  const end = client.on("message", ({ call, from, conversation, seq = 0 }) => {
    if (call?.state !== "ringing" || from === client.user || ringsElsewhere()) return;
    // If these fail, the call rings to its end.
    client.request({ type: "signal", to: { user: from }, body: { campanile: NO_CALLS } }).catch(() => {});
    if (isVisitor) client.request({ type: "decline_call", conversation, seq }).catch(() => {});
  });
  signal.addEventListener("abort", end);
}

/** The caller's side. @param {ChatClient} client @param {Calls} calls @param {AbortSignal} signal */
export function hearOfNoCalls(client, calls, signal) {
  const end = client.on("signal", (/** @type {any} */ { conversation, from, body }) => {
    const { call } = calls.get();
    if (body?.campanile !== NO_CALLS || call?.conversation !== conversation || call?.peer !== from) return;
    tell(t("{name} has a chat open that takes no calls.", { name: nameOf(client, from) }));
  });
  signal.addEventListener("abort", end);
}

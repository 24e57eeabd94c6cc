// @ts-check
// What the call's window says.

import { t } from "../language.js";
import { refusal } from "../words.js";
import { stateText } from "./card.js";

/** @import { Call } from "@campanile/client" */

/** @type {Record<string, string>} */
const PROBLEMS = {
  microphone_refused: "The microphone is blocked. Allow it in the browser's settings for this site, and try again.",
  microphone_missing: "There is no microphone that can be used.",
  microphone_busy: "The microphone does not start. Another program may be using it.",
  camera_refused: "The camera is blocked. Allow it in the browser's settings for this site.",
  camera_missing: "There is no camera that can be used.",
  camera_busy: "The camera does not start. Another program may be using it.",
  screen_refused: "The browser or the system does not let this page share the screen.",
  calls_unsupported: "Calls need a page with HTTPS, and a browser that allows them.",
  no_route: "The two devices cannot reach each other. Try another network, or ask the people who run this chat.",
  not_accepted: "This person accepts no calls from you.",
  forbidden_by_page: "This is not switched on here. Ask the people who run this chat.",
  forbidden: "This is not switched on here. Ask the people who run this chat.",
};

/** @type {Record<string, string>} */
const PHASES = {
  calling: "Ringing…",
  connecting: "Connecting…",
  connected: "In progress",
  reconnecting: "Reconnecting…",
};

/** @param {Call} call */
export function problemText({ error }) {
  if (!error) return "";
  return Object.hasOwn(PROBLEMS, error.name) ? t(PROBLEMS[error.name]) : refusal(error);
}

/** @param {Call} call */
export function phaseText({ phase, seq, video, reason, error }) {
  if (phase === "ringing") return t(video ? "Incoming video call" : "Incoming voice call");
  if (phase === "ended") return !reason || (error && reason === "lost") ? t("Call failed") : stateText(reason);
  return t(seq ? PHASES[phase] : "Starting the call…");
}

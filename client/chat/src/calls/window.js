// @ts-check
// The window of a call, from its first ring to its end. It is small, so that the user can go on chatting.

import { focused, icon, iconButton, make, set } from "../dom.js";
import { showUploaded } from "../faces/uploaded.js";
import { lengthText } from "../files/labels.js";
import { direction, language, t } from "../language.js";
import { face, isolated, personName, personText } from "../people.js";
import { personOf, withHandle } from "../person-row.js";
import { addStyles } from "../styles.js";
import { makeControls, toggle } from "./controls.js";
import { makeDevices } from "./devices.js";
import { float } from "./floating.js";
import { makeNews } from "./news.js";
import { makeStage } from "./stage.js";
import { playTone } from "./tones.js";
import css from "./window.css";
import { phaseText, problemText } from "./wording.js";

/** @import { Call, Calls, ChatClient } from "@campanile/client" */

const TICK_MS = 250;
/** The end of a call is shown this long. A failure stays until the user closes it. */
const ENDED_MS = 4_000;
/** As in window.css. */
const NARROW = "(max-width: 30em), (max-height: 30em)";

addStyles(css);

/** Who is on the other side, and how the call stands. @param {ChatClient & { site?: any }} client */
function makeHeading(client) {
  const state = make("span", { id: "call-state" });
  const muted = make(
    "span",
    { title: t("Their microphone is muted") },
    icon("no-microphone", t("Their microphone is muted")),
  );
  const identity = make("small", { id: "caller-id" });
  const names = make("div", { className: "names" }, make("span"), identity, make("small", {}, state, muted));
  // Screen readers hear each phase, but not each second.
  const spoken = make("span", { className: "unseen", role: "alert" });
  const node = make("div", { className: "person" }, make("span"), names, spoken);
  let drawn = "";
  /** @param {Call} call */
  function draw(call) {
    const { peer, phase, answeredAt, remote } = call;
    // Anybody can take the name and picture of another user, and an answer switches the camera on.
    const person = withHandle(personOf(client, peer));
    if (JSON.stringify(person) !== drawn) {
      drawn = JSON.stringify(person);
      node.firstChild.replaceWith(face(peer, person.name, person.avatar));
      names.firstChild.replaceWith(personName(client, peer, make("bdi", { className: "name" }, person.name)));
      identity.replaceChildren(client.site?.markOf(peer) || isolated(person.handle));
    }
    set(identity, "hidden", phase !== "ringing" || !identity.textContent);
    const called = personText(client, peer);
    const length = phase === "connected" && answeredAt && lengthText(Math.max(0, client.getServiceTime() - answeredAt));
    set(state, "textContent", length || phaseText(call));
    set(spoken, "textContent", `${called}${identity.hidden ? "" : ` (${identity.textContent})`}: ${phaseText(call)}`);
    set(muted, "hidden", phase !== "connected" || !remote.muted);
  }
  return { node, draw };
}

/**
 * @param {ChatClient} client @param {Calls} calls
 * @param {{ element: import("../element.js").ChatElement, only?: string, alerts: ReturnType<typeof import("../alerts.js").makeAlerts> }} chat
 */
export function openWindow(client, calls, { element, only, alerts }) {
  const end = new AbortController();
  const stage = makeStage(end.signal);
  const devices = makeDevices(calls, stage.audio, end.signal);
  const controls = makeControls(client, calls, devices);
  const heading = makeHeading(client);
  const size = toggle(t("Large window"), { off: "larger", on: "smaller" }, enlarge);
  const dismiss = iconButton("close", t("Close"), { onclick: () => calls.dismiss() });
  heading.node.append(size.node, dismiss);
  const sharing = make("p", { className: "hint" }, t("You are sharing your screen."));
  const problem = make("p", { className: "problem", role: "alert" });
  /** @param {import("@campanile/client").Target} target */
  function open(target) {
    enlarge(false);
    element.open(target);
  }
  const news = makeNews(client, { only, open, signal: end.signal });
  const about = {
    id: "call",
    className: "top",
    popover: "manual",
    role: "dialog",
    "aria-label": t("Call"),
    tabIndex: -1,
  };
  const panel = make(
    "div",
    { className: "panel" },
    heading.node,
    sharing,
    problem,
    stage.unblock,
    news.node,
    controls.nodes,
  );
  const node = make("div", { ...about, lang: language, dir: direction() }, stage.node, panel);
  const place = float(node, element, end.signal);
  showUploaded(client, [node], end.signal);
  // The sound stays outside of the window, which would pause it with each move.
  element.shadowRoot?.append(stage.audio);
  const focusBefore = focused();
  let step = { name: "", end: new AbortController() };

  /** @param {boolean} isLarge */
  function enlarge(isLarge) {
    node.classList.toggle("large", isLarge);
    size.draw(isLarge);
  }
  node.onkeydown = (/** @type {KeyboardEvent} */ event) => {
    if (event.key !== "Escape" || !node.matches(".large")) return;
    event.preventDefault();
    enlarge(false);
  };

  /** Begins what lasts for one phase. @param {Call} call @param {AbortSignal} signal */
  function enter(call, signal) {
    const { phase, seq, reason } = call;
    node.dataset.phase = phase;
    client.loadProfiles([call.peer]);
    if (phase === "ringing") {
      if (alerts.ring(call, signal)) playTone(phase, signal);
    } else if (phase !== "ended") {
      addEventListener("beforeunload", (event) => event.preventDefault(), { signal });
      if (phase === "calling" && seq) playTone(phase, signal);
      if (phase === "connected") devices.restoreSpeaker();
    } else if (reason && reason !== "lost") {
      setTimeout(() => signal.aborted || calls.dismiss(), ENDED_MS);
    }
  }

  function draw() {
    const { call } = calls.get();
    if (!call) return;
    const held = node.contains(focused()) && focused();
    const hadPicture = !stage.node.hidden;
    place();
    for (const part of [stage, heading, news, controls]) part.draw(call);
    // On a phone, the first picture fills the screen.
    if (stage.node.hidden === hadPicture) enlarge(!hadPicture && matchMedia(NARROW).matches);
    set(size.node, "hidden", stage.node.hidden);
    set(dismiss, "hidden", call.phase !== "ended");
    set(sharing, "hidden", call.phase === "ended" || !call.local.screen);
    set(problem, "textContent", problemText(call));
    if (held && !held.offsetWidth) node.focus();
    const name = `${call.phase} ${call.seq}`;
    if (name === step.name) return;
    step.end.abort();
    step = { name, end: new AbortController() };
    enter(call, step.end.signal);
  }

  const ticks = setInterval(draw, TICK_MS);
  place();
  // A user who is writing keeps the focus. No button gets it, so that a stray key answers no call.
  if (!focusBefore?.matches(":read-write, iframe")) node.focus({ preventScroll: true });

  function close() {
    if (node.contains(focused())) focusBefore?.focus({ preventScroll: true });
    clearInterval(ticks);
    step.end.abort();
    end.abort();
  }
  return { draw, close };
}

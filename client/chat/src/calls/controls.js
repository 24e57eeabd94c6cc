// @ts-check
// The buttons of the call's window.

import { icon, iconButton, make, set } from "../dom.js";
import { PATHS } from "../icons.js";
import { t } from "../language.js";

/** @import { Call, Calls, ChatClient } from "@campanile/client" */

const STRUCK = "M4 4l16 16";
Object.assign(PATHS, {
  "no-microphone": PATHS.microphone + STRUCK,
  "no-camera": PATHS.film + STRUCK,
  screen: "M3 5h18v12H3zM8 20.5h8M12 14V8.5M9.5 10.5L12 8l2.5 2.5",
  devices: "M4 8h8M17 8h3M14.5 5.5a2.5 2.5 0 1 0 .01 0M4 16h3M12 16h8M9.5 13.5a2.5 2.5 0 1 0 .01 0",
  larger: "M14 5h5v5M19 5l-5.5 5.5M10 19H5v-5M5 19l5.5-5.5",
  smaller: "M19 10h-5V5M14 10l6-6M5 14h5v5M10 14l-6 6",
});

/**
 * A button with two states.
 * @param {string} label @param {{ off: string, on?: string }} drawings @param {(on: boolean) => unknown} change
 */
export function toggle(label, { off, on = off }, change) {
  const node = iconButton(off, label, { name: off, onclick: () => change(node.ariaPressed !== "true") });
  /** @param {boolean} isOn */
  function draw(isOn) {
    if (node.ariaPressed === `${isOn}`) return;
    node.ariaPressed = `${isOn}`;
    node.replaceChildren(icon(isOn ? on : off));
  }
  draw(false);
  return { node, draw };
}

/** @param {ChatClient} client @param {Calls} calls @param {ReturnType<typeof import("./devices.js").makeDevices>} devices */
export function makeControls(client, calls, devices) {
  /** @param {string} className @param {string} label @param {() => void} act */
  function reply(className, label, act) {
    function onclick() {
      const { call } = calls.get();
      // The call is no news any more, but the messages before it are.
      if (call && client.getConversation(call.conversation).unread === 1) client.markRead(call.conversation, call.seq);
      act();
    }
    return make("button", { className, type: "button", onclick }, className !== "link" && icon("phone"), label);
  }
  const withoutVideo = reply("link", t("Accept without video"), () => calls.answer({ video: false }));
  const replies = make(
    "div",
    { className: "replies" },
    reply("hang-up", t("Decline"), () => calls.hangUp()),
    reply("accept", t("Accept"), () => calls.answer()),
    withoutVideo,
  );

  const mute = toggle(t("Mute the microphone"), { off: "microphone", on: "no-microphone" }, calls.setMuted);
  const camera = toggle(t("Camera"), { off: "no-camera", on: "film" }, calls.setCamera);
  const screen = toggle(t("Share the screen"), { off: "screen" }, calls.setScreen);
  screen.node.hidden = !navigator.mediaDevices?.getDisplayMedia;
  const choice = toggle(t("Devices"), { off: "devices" }, showDevices);
  /** @param {boolean} isShown */
  function showDevices(isShown) {
    devices.node.hidden = !isShown;
    choice.draw(isShown);
    devices.draw();
  }
  /** @param {MouseEvent} event */
  function hangUp({ detail: clicks }) {
    // This button takes the place of "Accept", so it gets the second half of a double click.
    if (clicks > 1) return;
    calls.hangUp();
    calls.dismiss();
  }
  const during = make(
    "div",
    { className: "controls" },
    [mute, camera, screen, choice].map(({ node }) => node),
    iconButton("phone", t("Hang up"), { className: "icon hang-up", onclick: hangUp }),
  );

  /** @param {Call} call */
  function draw({ phase, video, local }) {
    set(replies, "hidden", phase !== "ringing");
    set(withoutVideo, "hidden", !video);
    set(during, "hidden", phase === "ringing" || phase === "ended");
    if (during.hidden && !devices.node.hidden) showDevices(false);
    mute.draw(local.muted);
    camera.draw(local.camera);
    screen.draw(local.screen);
  }
  return { nodes: [replies, during, devices.node], draw };
}

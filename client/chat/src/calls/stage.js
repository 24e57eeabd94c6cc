// @ts-check
// The pictures and the sound of a call.

import { make, set } from "../dom.js";
import { t } from "../language.js";

/** @import { Call } from "@campanile/client" */

/** @param {HTMLVideoElement} video @param {MediaStream | false | undefined} stream */
function show(video, stream) {
  set(video, "hidden", !stream);
  set(video, "srcObject", stream || null);
}

/** @param {AbortSignal} signal */
export function makeStage(signal) {
  const picture = { autoplay: true, muted: true, playsInline: true, "aria-hidden": "true" };
  const remote = make("video", { className: "remote", ...picture });
  const own = make("video", { className: "own", ...picture });
  const node = make("div", { className: "stage" }, remote, own);
  /** @type {HTMLAudioElement} */
  const audio = make("audio");
  const unblock = make(
    "button",
    { className: "link", type: "button", hidden: true, onclick: play },
    t("Turn on the sound"),
  );

  function play() {
    unblock.hidden = true;
    audio.play().catch((error) => set(unblock, "hidden", error.name !== "NotAllowedError"));
  }

  /** @param {Call} call */
  function draw({ phase, local, remote: other, localStream, remoteStream }) {
    const runs = phase !== "ended";
    show(remote, runs && (other.camera || other.screen) && remoteStream);
    // A picture of one's own screen would contain itself without end.
    show(own, runs && local.camera && !local.screen && localStream);
    set(node, "hidden", remote.hidden && own.hidden);
    if (audio.srcObject === (remoteStream ?? null)) return;
    audio.srcObject = remoteStream ?? null;
    if (remoteStream) play();
  }

  signal.addEventListener("abort", () => {
    for (const player of [remote, own, audio]) player.srcObject = null;
    audio.remove();
  });
  return { node, audio, unblock, draw };
}

// @ts-check
// The choice of microphone, camera and speaker. The device remembers it.

import { make, tell } from "../dom.js";
import { number, t } from "../language.js";
import { deviceMemory } from "../memory.js";
import { refusal } from "../words.js";

/** @import { Calls } from "@campanile/client" */

const memory = deviceMemory("calls");

/** @param {Calls} calls @param {HTMLAudioElement} audio @param {AbortSignal} signal */
export function makeDevices(calls, audio, signal) {
  const node = make("div", { className: "devices", hidden: true });
  const fields = [
    field("microphone", "audioinput", t("Microphone")),
    field("camera", "videoinput", t("Camera")),
    ...("setSinkId" in audio ? [field("speaker", "audiooutput", t("Speaker"))] : []),
  ];

  /** Returns what draws it. @param {"microphone" | "camera" | "speaker"} name @param {MediaDeviceKind} kind @param {string} label */
  function field(name, kind, label) {
    const select = make("select", { name });
    const row = node.appendChild(make("label", { hidden: true }, label, select));
    select.onchange = async () => {
      const { value } = select;
      if (name === "speaker") await audio.setSinkId(value).catch(() => tell(refusal(undefined)));
      else await calls.setDevices({ [name]: value });
      memory.set("devices", { ...memory.get("devices"), [name]: value });
      draw();
    };
    return (/** @type {MediaDeviceInfo[]} */ all) => {
      const found = all.filter((one) => one.kind === kind && one.deviceId);
      const used =
        name === "speaker" ? audio.sinkId : (calls.get().call?.devices[name] ?? memory.get("devices")?.[name]);
      const options = found.map(({ deviceId: value, label: own }, place) =>
        make("option", { value, selected: value === used }, own || `${label} ${number(place + 1)}`),
      );
      select.replaceChildren(...options);
      row.hidden = !found.length;
    };
  }

  async function draw() {
    const all = node.hidden ? [] : await navigator.mediaDevices.enumerateDevices();
    for (const drawField of fields) drawField(all);
  }

  navigator.mediaDevices?.addEventListener("devicechange", draw, { signal });
  return {
    node,
    draw,
    /** Browsers allow this only while the microphone is on. If that speaker is gone, the usual one plays. */
    restoreSpeaker: () => audio.setSinkId?.(memory.get("devices")?.speaker ?? "").catch(() => {}),
  };
}

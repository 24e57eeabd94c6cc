// Records a voice message: one press begins, the next one sends. What is recorded when the user goes to another conversation waits in
// the tray of the first.

import { icon, make, set, tell } from "../dom.js";
import { t } from "../language.js";
import { lengthText } from "./labels.js";

/** Those that most devices play come first. */
const TYPES = ["audio/mp4;codecs=mp4a.40.2", "audio/webm;codecs=opus", "audio/ogg;codecs=opus", "audio/mp4"];
const ENDINGS = { mp4: "m4a", webm: "webm", ogg: "ogg" };
/** Clear speech. */
const BITS_PER_SECOND = 48_000;
const BARS = 48;
/** Twice as fine as the box in extras.css, for fine screens. */
const BAR_PX = 8;
const BAR_MS = 80;
/** A shorter recording has no words: it was a slip. */
const LEAST_MS = 500;

/** `box` is what stands in the field's place meanwhile. `done(where, file, duration, send)` gets the recording. */
export function makeRecorder({ box, done, changed }) {
  const time = make("time", { role: "timer" });
  const level = make("canvas", { width: BARS * BAR_PX, height: 56, "aria-hidden": "true" });
  const cancel = make("button", { className: "icon", type: "button", "aria-label": t("Delete the recording") });
  const send = make("button", { className: "send", type: "button", "aria-label": t("Send the voice message") });
  cancel.append(icon("delete"));
  send.append(icon("send"));
  box.append(cancel, make("span", { className: "live", "aria-hidden": "true" }), time, level, send);
  let recording;

  /** `where` is the conversation that it is for. */
  async function start(where) {
    if (recording) return;
    const own = { where };
    recording = own;
    try {
      const stream = await navigator.mediaDevices.getUserMedia({
        audio: { echoCancellation: true, autoGainControl: true },
      });
      if (recording !== own) return stop(stream);
      const mimeType = TYPES.find((type) => MediaRecorder.isTypeSupported(type));
      const recorder = new MediaRecorder(stream, { mimeType, audioBitsPerSecond: BITS_PER_SECOND });
      const pieces = [];
      recorder.ondataavailable = ({ data }) => pieces.push(data);
      recorder.start();
      Object.assign(own, { stream, recorder, pieces, begun: performance.now() });
      own.end = watch(own);
      show(true);
    } catch (error) {
      recording = undefined;
      const denied = error.name === "NotAllowedError";
      tell(
        t(
          denied
            ? "The browser does not let this page use the microphone."
            : "There is no microphone that can be used.",
        ),
      );
    }
  }

  const stop = (stream) => {
    for (const track of stream.getTracks()) track.stop();
  };

  /** `how`: "send", "keep" in the tray, or "drop". */
  function finish(how) {
    const own = recording;
    recording = undefined;
    if (!own?.recorder) return;
    const duration = Math.round(performance.now() - own.begun);
    own.end();
    show(false);
    own.recorder.onstop = () => {
      stop(own.stream);
      if (how === "drop" || duration < LEAST_MS) return;
      const type = own.recorder.mimeType.split(";")[0];
      const name = `Voice message.${ENDINGS[type.split("/")[1]] ?? "audio"}`;
      done(own.where, new File(own.pieces, name, { type }), duration, how === "send");
    };
    own.recorder.stop();
  }

  /** Shows how long it is and how loud. */
  function watch({ stream, begun }) {
    const audio = new AudioContext();
    const analyser = audio.createAnalyser();
    audio.createMediaStreamSource(stream).connect(analyser);
    const samples = new Float32Array(analyser.fftSize);
    const bars = [];
    const draw = () => {
      analyser.getFloatTimeDomainData(samples);
      const loud = Math.sqrt(samples.reduce((sum, sample) => sum + sample * sample, 0) / samples.length);
      bars.push(Math.min(1, loud * 5));
      if (bars.length > BARS) bars.shift();
      drawBars(level, bars);
      set(time, "textContent", lengthText(performance.now() - begun));
    };
    draw();
    const timer = setInterval(draw, BAR_MS);
    return () => {
      clearInterval(timer);
      audio.close();
    };
  }

  function show(on) {
    set(box, "hidden", !on);
    changed(on);
    if (on) send.focus();
  }

  cancel.onclick = () => finish("drop");
  send.onclick = () => finish("send");
  box.addEventListener("keydown", (event) => {
    if (event.key !== "Escape") return;
    event.preventDefault();
    finish("drop");
  });

  return { start, finish, isOn: () => Boolean(recording) };
}

function drawBars(canvas, bars) {
  const pen = canvas.getContext("2d");
  const { width, height } = canvas;
  pen.clearRect(0, 0, width, height);
  pen.fillStyle = getComputedStyle(canvas).color;
  for (const [place, value] of bars.entries()) {
    const high = Math.max(BAR_PX / 2, value * height);
    pen.fillRect(width - (bars.length - place) * BAR_PX, (height - high) / 2, BAR_PX / 2, high);
  }
}

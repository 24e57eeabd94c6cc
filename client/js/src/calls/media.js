// Microphone, camera and screen during one call. This code is loaded with the first call.
import { callError } from "./errors.js";
import { Peer } from "./peer.js";

/** @import { CallDevices } from "../types.js" */
/** @import { MediaNews } from "./core.js" */
/** @typedef {"microphone" | "camera" | "screen"} Source */

/** @param {Source} source @param {any} cause */
export function deviceError(source, cause) {
  // A user who closes the picker needs no message. Only the text tells that from a refusal by the system or the embedding page.
  const isRefused = /^(NotAllowed|Security)Error$/.test(cause.name);
  if (source === "screen") {
    return isRefused && !/system|policy/i.test(cause.message) ? undefined : callError("screen_refused", cause);
  }
  // No setting of the user helps against the embedding page. Only Chromium reveals its policy.
  const policy = /** @type {any} */ (globalThis.document)?.featurePolicy;
  if (isRefused && policy?.allowsFeature(source) === false) return callError("forbidden_by_page", cause);
  if (isRefused) return callError(`${source}_refused`, cause);
  return callError(`${source}_${/^(NotFound|Overconstrained)Error$/.test(cause.name) ? "missing" : "busy"}`, cause);
}

export class Media {
  #tell;
  #chosen;
  /** @type {Partial<Record<Source, MediaStreamTrack>>} */
  #tracks = {};
  /** Counts the wishes. The browser may grant one after the user has taken it back. */
  #wishes = { microphone: 0, camera: 0, screen: 0 };
  #muted = false;
  #isClosed = false;
  /** @type {MediaStream | undefined} */
  #picture;

  /** @param {(news: MediaNews) => void} tell @param {CallDevices} chosen The shell keeps it up to date. */
  constructor(tell, chosen) {
    this.#tell = tell;
    this.#chosen = chosen;
    this.peer = new Peer(tell);
  }

  /** @param {boolean} video */
  async capture(video) {
    // The user is asked once for both. If that fails, the call can still go on by voice.
    const cause = await this.#open(video ? ["microphone", "camera"] : ["microphone"]);
    const fatal = cause && video ? await this.#open(["microphone"]) : cause;
    if (fatal) return this.#tell({ failed: /** @type {Error} */ (deviceError("microphone", fatal)) });
    this.#show(cause && deviceError("camera", cause));
    this.#tell({ captured: true });
  }

  /** @param {boolean} muted */
  setMuted(muted) {
    this.#muted = muted;
    this.#show();
  }

  /** @param {Source} source @param {boolean} on */
  async set(source, on) {
    // Phones open only one camera at a time. A microphone stays until its successor works.
    if (source !== "microphone") this.#stop(source);
    const cause = on ? await this.#open([source]) : undefined;
    this.#show(cause && deviceError(source, cause));
  }

  /** @param {CallDevices} changed */
  async switchTo(changed) {
    for (const source of /** @type {const} */ (["microphone", "camera"])) {
      const track = this.#tracks[source];
      const isInUse = track?.readyState === "live" && track.getSettings().deviceId === changed[source];
      if (source in changed && track && !isInUse) await this.set(source, true);
    }
  }

  close() {
    this.#isClosed = true;
    for (const track of Object.values(this.#tracks)) track.stop();
    this.peer.close();
  }

  /** @param {Source} source */
  #stop(source) {
    this.#wishes[source] += 1;
    this.#tracks[source]?.stop();
    delete this.#tracks[source];
  }

  /** @param {Source[]} sources @returns {Promise<any>} The browser's error, if it fails. */
  async #open(sources) {
    if (this.#isClosed) return;
    for (const source of sources) this.#wishes[source] += 1;
    const wishes = { ...this.#wishes };
    try {
      for (const track of (await this.#request(sources, this.#chosen)).getTracks()) {
        const source = track.kind === "audio" ? "microphone" : sources[sources.length - 1];
        if (this.#isClosed || wishes[source] !== this.#wishes[source]) track.stop();
        else this.#keep(source, track);
      }
    } catch (cause) {
      return cause;
    }
  }

  /** @param {Source[]} sources @param {CallDevices} [chosen] @returns {Promise<MediaStream>} */
  #request(sources, chosen) {
    if (sources.includes("screen")) return navigator.mediaDevices.getDisplayMedia({ video: true });
    /** @param {keyof CallDevices} source @param {MediaTrackConstraints} usual */
    const wanted = (source, usual) =>
      sources.includes(source) && (chosen?.[source] ? { deviceId: { exact: chosen[source] } } : usual);
    const constraints = { audio: wanted("microphone", {}), video: wanted("camera", { facingMode: "user" }) };
    return navigator.mediaDevices.getUserMedia(constraints).catch((cause) => {
      // The chosen device has been unplugged.
      if (chosen && cause.name === "OverconstrainedError") return this.#request(sources);
      throw cause;
    });
  }

  /** @param {Source} source @param {MediaStreamTrack} track */
  #keep(source, track) {
    this.#stop(source);
    this.#tracks[source] = track;
    // When a headset is unplugged, the call goes on with another microphone. No other camera is switched on unasked.
    track.onended = () => this.set(source, source === "microphone");
  }

  /** @param {Error} [error] */
  #show(error) {
    const { microphone, camera, screen } = this.#tracks;
    const video = screen ?? camera;
    if (microphone) microphone.enabled = !this.#muted;
    if (video !== this.#picture?.getTracks()[0]) this.#picture = video && new MediaStream([video]);
    this.peer.send({ audio: microphone, video });
    const local = { muted: this.#muted, camera: Boolean(camera), screen: Boolean(screen) };
    const devices = { microphone: microphone?.getSettings().deviceId, camera: camera?.getSettings().deviceId };
    this.#tell({ shown: { local, devices, localStream: this.#picture, error } });
  }
}

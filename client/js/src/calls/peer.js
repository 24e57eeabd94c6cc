// The peer connection of one call. It always has a sender of each kind, so another track needs no new offer.
import { callError } from "./errors.js";

/** @import { MediaNews } from "./core.js" */
/** @import { SignalItem } from "./signals.js" */

export class Peer {
  #tell;
  /** @type {RTCPeerConnection | undefined} */
  #connection;
  /** By kind. @type {Record<string, MediaStreamTrack | undefined>} */
  #tracks = {};
  /** Tracks of one stream are played in step. */
  #stream = new MediaStream();
  #queue = Promise.resolve();
  #isClosed = false;

  /** @param {(news: MediaNews) => void} tell */
  constructor(tell) {
    this.#tell = tell;
  }

  /** @param {Record<string, MediaStreamTrack | undefined>} tracks */
  send(tracks) {
    this.#tracks = tracks;
    this.#inTurn(() => this.#attach());
  }

  /** @param {SignalItem} step @param {RTCConfiguration} configuration */
  step(step, configuration) {
    this.#inTurn(() => this.#carryOut(step, configuration));
  }

  close() {
    this.#isClosed = true;
    this.#connection?.close();
  }

  /** @param {() => Promise<void>} action */
  #inTurn(action) {
    this.#queue = this.#queue
      .then(() => (this.#isClosed ? undefined : action()))
      .catch((cause) => this.#tell({ failed: callError("call_failed", cause) }));
  }

  /** @param {SignalItem} step @param {RTCConfiguration} configuration */
  async #carryOut({ type, sdp, candidate, sdpMid, sdpMLineIndex, fresh }, configuration) {
    if (fresh && type.endsWith("offer")) {
      this.#connection?.close();
      this.#connection = undefined;
      this.#tell({ state: "closed" });
    }
    this.#connection ??= this.#open(configuration);
    const connection = this.#connection;
    // One that is useless, or older than a restart, does no harm.
    if (type === "candidate") return connection.addIceCandidate({ candidate, sdpMid, sdpMLineIndex }).catch(() => {});
    if (type === "answer") return connection.setRemoteDescription({ type, sdp });
    const iceRestart = Boolean(connection.localDescription);
    try {
      if (iceRestart) connection.setConfiguration(configuration);
    } catch {
      // A browser that takes no new password for the relay tries the old one.
    }
    if (type === "offer") await connection.setRemoteDescription({ type, sdp });
    else if (!iceRestart) for (const kind of ["audio", "video"]) connection.addTransceiver(kind);
    for (const transceiver of iceRestart ? [] : connection.getTransceivers()) {
      transceiver.direction = "sendrecv";
      transceiver.sender.setStreams?.(this.#stream);
    }
    await this.#attach();
    const description = await (type === "offer" ? connection.createAnswer() : connection.createOffer({ iceRestart }));
    // It leaves before the gathering begins, so no candidate overtakes it.
    this.#tell({ signal: { type: description.type, sdp: description.sdp, ...(type !== "offer" && { fresh }) } });
    await connection.setLocalDescription(description);
  }

  /** @param {RTCConfiguration} configuration */
  #open(configuration) {
    const connection = new RTCPeerConnection(configuration);
    connection.onconnectionstatechange = () => this.#tell({ state: connection.connectionState });
    connection.onicecandidate = (event) => {
      const { candidate, sdpMid, sdpMLineIndex } = event.candidate ?? {};
      if (candidate) this.#tell({ signal: { type: "candidate", candidate, sdpMid, sdpMLineIndex } });
    };
    connection.ontrack = () => {
      // All receivers exist by the first of these events.
      connection.ontrack = null;
      this.#tell({ shown: { remoteStream: new MediaStream(connection.getReceivers().map(({ track }) => track)) } });
    };
    return connection;
  }

  async #attach() {
    for (const { sender, receiver } of this.#connection?.getTransceivers() ?? []) {
      const track = this.#tracks[receiver.track.kind] ?? null;
      if (sender.track !== track) await sender.replaceTrack(track);
    }
  }
}

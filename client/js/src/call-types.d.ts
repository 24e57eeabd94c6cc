import type { Watched } from "./search-types.js";

/** The callee has missed a call that is `missed`, `cancelled` or `busy`. */
export type CallEnd = "completed" | "lost" | "missed" | "cancelled" | "declined" | "busy";

/** A call as the history has it. The message's author is the caller. */
export interface CallRecord {
  state: "ringing" | "active" | "ended";
  video: boolean;
  reason?: CallEnd;
  /** In milliseconds, once an answered call has ended. */
  duration?: number;
}

/** What one side sends. A shared screen takes the camera's place. */
export interface CallSending {
  muted: boolean;
  camera: boolean;
  screen: boolean;
}

/** Ids of `navigator.mediaDevices.enumerateDevices()`. */
export interface CallDevices {
  microphone?: string;
  camera?: string;
}

/** The call of this tab. */
export interface Call {
  phase: "calling" | "ringing" | "connecting" | "connected" | "reconnecting" | "ended";
  conversation: string;
  /** Of its message, once that is stored. */
  seq?: number;
  peer: string;
  /** It began as a video call. The camera can be switched on in any call. */
  video: boolean;
  /** By `getServiceTime()`. */
  answeredAt?: number;
  /** Once it has ended. It is missing if the call could not be made: `error` says why. */
  reason?: CallEnd;
  /** What failed last. It may go on nevertheless, without a camera for example. docs/build/calls.md has the names. */
  error?: Error;
  local: CallSending;
  remote: CallSending;
  /** The picture that is being sent, without sound. */
  localStream?: MediaStream;
  /** Sound and picture. Play the sound in an `<audio>`: a `<video>` waits for a first picture. */
  remoteStream?: MediaStream;
  /** Those in use. */
  devices: CallDevices;
}

export interface CallsState {
  /** The service has calls. Known once the client has been online. */
  available: boolean;
  call: Call | undefined;
}

/** No action rejects: what fails is in the call's `error`. */
export interface Calls extends Watched<CallsState> {
  /** If that user is calling at this moment, it answers. During another call it does nothing. */
  start(user: string | number, options?: { video?: boolean }): void;
  /** Without `video`, the camera is on in a video call. */
  answer(options?: { video?: boolean }): void;
  /** Declines a call that rings, on all devices. Ends any other. */
  hangUp(): void;
  /** Removes a call that has ended. */
  dismiss(): void;
  setMuted(muted: boolean): void;
  setCamera(on: boolean): Promise<void>;
  /** Browsers allow it only in the handler of a click. */
  setScreen(on: boolean): Promise<void>;
  /** For this call and later ones. Choose the speaker with `setSinkId` of your `<audio>`. */
  setDevices(devices: CallDevices): Promise<void>;
}

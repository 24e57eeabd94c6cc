import type { Credentials as Auth, Challenge, Device, Limits, TellFrame } from "../protocol.js";
import type { Connection, FactorOffer, FactorProof } from "../types.js";

export type { Challenge, Device, Limits };
/** The `auth` of a login, and its `factor`. */
export type Credentials = Auth & { factor?: FactorProof };
/** What the service says of a session that began. */
export type Hello = Extract<TellFrame, { type: "hello" }>;
/** Where each conversation goes on. */
export type Resumed = Extract<TellFrame, { type: "resumed" }>;
export type Refusal = Extract<TellFrame, { type: "error" }>;

/** What a `ServiceError` is made of: it goes from tab to tab, which errors do not whole. */
export interface Refused {
  name: string;
  code?: number;
  message?: string;
  retry_after_ms?: number | null;
  trace_id?: string;
  challenge?: Challenge | null;
  factor?: FactorOffer | null;
  /** With `wrong_user`: whose login it is. */
  user?: string;
  secret?: string;
}

/** A `Connection`, before its error is made. */
export type State = Exclude<Connection, { status: "closed" }> | { status: "closed"; reason: string; refusal?: Refused };

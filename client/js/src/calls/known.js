// The newest call of each conversation. Events, answers and lists overtake each other, so a call only moves forward. Pure.

/**
 * @typedef {object} KnownCall
 * @property {string} conversation
 * @property {number} seq
 * @property {any} record Its `call`, as the service has it.
 * @property {Record<string, number>} askAt By type, when a request about it may be sent again.
 * @property {string} [from]
 * @property {string} [callerSeat]
 * @property {boolean} [isUnlisted] The service no longer lists it.
 * @property {{ busy: boolean }} [declined] By this tab.
 * @property {Error} [error] Why this tab could not answer it.
 */

const STATES = ["ringing", "active", "ended"];

/** @param {KnownCall} call @param {any} record */
export function moveOn(call, record) {
  if (STATES.indexOf(record.state) >= STATES.indexOf(call.record.state)) call.record = { ...call.record, ...record };
}

export class KnownCalls {
  /** @type {Map<string, KnownCall>} */
  #newest = new Map();

  /** @param {any} event A message with a call, or `call_changed`. */
  learn({ conversation, seq: own, target: seq = own, from, client_msg_id, call: record }) {
    const newest = this.#newest.get(conversation);
    /** @type {KnownCall} */
    const call = newest && newest.seq === seq ? newest : { conversation, seq, record, askAt: {} };
    if (from) Object.assign(call, { from, callerSeat: client_msg_id, isUnlisted: false });
    moveOn(call, record);
    // A conversation has one call at a time.
    if (newest && newest !== call) moveOn(newest.seq < seq ? newest : call, { state: "ended" });
    if (!newest || newest.seq < seq) this.#newest.set(conversation, call);
    return call;
  }

  open() {
    return [...this.#newest.values()].filter(({ record }) => record.state !== "ended");
  }
}

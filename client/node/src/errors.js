/**
 * A refusal of the service, or a request that it did not answer. Decide by `name`: docs/reference/errors.md has them all.
 * `connection_failed`, `connection_lost`, `file_changed` and `file_refused` are this package's own.
 */
export class ServiceError extends Error {
  /**
   * @param {object} refusal As the service tells it.
   * @param {string} refusal.name
   * @param {string} refusal.message
   * @param {number} [refusal.code]
   * @param {string} [refusal.effect]
   * @param {boolean} [refusal.retryable]
   * @param {number | null} [refusal.retry_after_ms]
   * @param {string} [refusal.trace_id]
   * @param {number} [status]
   * @param {unknown} [cause]
   */
  constructor(refusal, status, cause) {
    super(refusal.message, { cause });
    this.name = refusal.name;
    this.code = refusal.code ?? 0;
    /** What the request did: `none`, `unknown` or `applied`. */
    this.effect = refusal.effect ?? "unknown";
    /** The same request can succeed later, after `retryAfter` milliseconds if there are any. */
    this.retryable = refusal.retryable ?? false;
    this.retryAfter = refusal.retry_after_ms ?? undefined;
    /** Finds the request in the node's log, which has refusals only at `debug`. */
    this.traceId = refusal.trace_id;
    /** Of HTTP, if there was an answer. */
    this.status = status;
  }
}

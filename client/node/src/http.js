import * as http from "node:http";
import * as https from "node:https";
import { ServiceError } from "./errors.js";

/** Nodes close a connection that was idle for 75 s: it is not used any more before that. */
const IDLE_MS_MAX = 60_000;
/** Further requests wait for a connection. Thousands of TLS handshakes at once would all time out. */
const CONNECTIONS_MAX = 64;

/**
 * @typedef {object} Ask
 * @property {string} method
 * @property {string} path Behind the address, with the query.
 * @property {unknown} [body] Sent as JSON.
 * @property {number} timeoutMs Counts from when the request has a connection.
 * @property {number} [quietMs] For so long the node is meant to say nothing.
 * @property {AbortSignal} [signal]
 * @property {() => void} [onConnection] Called when the request has a connection.
 */

/**
 * Begins an HTTP request, over connections that stay open.
 * @typedef {(url: string, options: http.RequestOptions, onAnswer: (answer: http.IncomingMessage) => void) => http.ClientRequest} Request
 */

/** @param {Buffer} [ca] @returns {Request} */
export function createRequest(ca) {
  const settings = { keepAlive: true, timeout: IDLE_MS_MAX, maxSockets: CONNECTIONS_MAX };
  const agents = { "http:": new http.Agent(settings), "https:": new https.Agent({ ...settings, ca }) };
  return (url, options, onAnswer) =>
    new URL(url).protocol === "https:"
      ? https.request(url, { ...options, agent: agents["https:"] }, onAnswer)
      : http.request(url, { ...options, agent: agents["http:"] }, onAnswer);
}

/**
 * One HTTP exchange with one node: resolves to the JSON of the answer, rejects with a `ServiceError`.
 *
 * @param {{ apiKey: string, nodes: import("./nodes.js").Nodes }} options
 * @returns {(url: string, ask: Ask) => Promise<any>}
 */
export function createExchange({ apiKey, nodes }) {
  return (url, { method, path, body, timeoutMs, quietMs, signal, onConnection }) => {
    const content = body === undefined ? undefined : Buffer.from(JSON.stringify(body, wellFormed));
    const headers = {
      authorization: `Bearer ${apiKey}`,
      ...(content && { "content-type": "application/json", "content-length": content.length }),
    };
    return new Promise((resolve, reject) => {
      const sent = nodes.request(url, { path, method, headers, signal, quietMs }, (answer) => {
        reportWarnings(answer.headers.warning);
        /** @type {Buffer[]} */
        const parts = [];
        answer.on("data", (part) => parts.push(part));
        answer.on("error", (error) => settle(() => reject(unanswered(error))));
        answer.on("end", () => settle(() => resolve(readAnswer(answer.statusCode ?? 0, Buffer.concat(parts)))));
      });
      /** @type {NodeJS.Timeout | undefined} */
      let timer;
      sent.once("socket", () => {
        timer = setTimeout(() => sent.destroy(new Error(`no answer within ${timeoutMs} ms`)), timeoutMs);
        onConnection?.();
      });
      const settle = (/** @type {() => void} */ end) => {
        clearTimeout(timer);
        try {
          end();
        } catch (error) {
          reject(error);
        }
      };
      sent.on("error", (error) => settle(() => reject(unanswered(error))));
      sent.end(content);
    });
  };
}

/** @type {Set<string>} */
const reported = new Set();

/** A node names the fields and parameters that it has ignored. Each text is reported once. @param {string} [header] */
function reportWarnings(header = "") {
  for (const [, text] of header.matchAll(/299 - "([^"]*)"/g)) {
    if (!reported.has(text)) process.emitWarning(text, "CampanileWarning");
    reported.add(text);
  }
}

/** Half of a surrogate pair becomes U+FFFD, as the service has it. @param {string} _ @param {unknown} value */
function wellFormed(_, value) {
  return typeof value === "string" ? Buffer.from(value).toString() : value;
}

/** @param {number} status @param {Buffer} bytes */
export function readAnswer(status, bytes) {
  /** @type {any} */
  let answer;
  try {
    answer = JSON.parse(bytes.toString());
  } catch {
    throw notTheService(status, "no JSON");
  }
  if (status >= 200 && status < 300) return answer;
  if (typeof answer?.name !== "string") throw notTheService(status, "not of a node");
  throw new ServiceError(answer, status);
}

/** A proxy in front of the nodes says what it likes. While nodes restart, that is a 502 or the like. @param {number} status @param {string} what */
function notTheService(status, what) {
  const isTemporary = status >= 500;
  const message = isTemporary
    ? `a proxy answered with HTTP ${status}: it reaches no node now`
    : `the answer (HTTP ${status}) is ${what}: is this the address of a node?`;
  const effect = isTemporary ? "unknown" : "none";
  return new ServiceError({ name: "not_the_service", message, effect, retryable: isTemporary }, status);
}

/** What never reached a node did nothing. @param {NodeJS.ErrnoException} error */
export function unanswered(error) {
  const isUnsent = ["connect", "getaddrinfo"].includes(error.syscall ?? "");
  const isCertificate = /CERT|TLS|SSL|SIGNED|SIGNATURE|ISSUER/.test(error.code ?? "");
  const why = error.message || error.code;
  if (isCertificate) {
    const message = `the node's certificate is not trusted (${why}): set caFile to the cluster's ca.pem`;
    return new ServiceError({ name: "connection_failed", message, effect: "none" }, undefined, error);
  }
  if (!isUnsent) {
    const refusal = { name: "connection_lost", message: `no answer came: ${why}`, retryable: true };
    return new ServiceError(refusal, undefined, error);
  }
  const refusal = { name: "connection_failed", message: `no node could be reached: ${why}`, effect: "none" };
  return new ServiceError({ ...refusal, retryable: error.code !== "ENOTFOUND" }, undefined, error);
}

/** @import { ServiceError } from "./errors.js" */

const FIRST_WAIT_MS = 200;
const WAIT_MS_MAX = 5_000;

/** POST requests that have one effect however often they come. All other methods are so by themselves. */
const SAFE_POSTS = new Set([
  "/messages",
  "/messages/search",
  "/uploads",
  "/users/import",
  "/users/{user}/activate",
  "/users/{user}/deactivate",
  "/users/{user}/consent/withdraw",
  "/users/{user}/requests",
  "/conversations/{conversation}/messages/{seq}/edit",
  "/conversations/{conversation}/messages/{seq}/recall",
  "/conversations/{conversation}/messages/{seq}/react",
  "/conversations/{conversation}/messages/{seq}/pin",
  "/conversations/{conversation}/messages/{seq}/read",
  "/conversations/{conversation}/messages/{seq}/poll/close",
  "/conversations/{conversation}/messages/{seq}/call/end",
  "/conversations/{conversation}/typing",
  "/conversations/{conversation}/stream",
  "/broadcasts",
  "/broadcasts/{broadcast}/stop",
  "/groups/{group}/members",
  "/reviews/{review}/approve",
  "/privacy/policies",
]);

/**
 * Whether a request may be sent again though it may have been done.
 *
 * @param {string} name Such as `POST /messages`.
 * @param {any} body
 */
export function isRepeatable(name, body) {
  const [method, path] = name.split(" ");
  if (method !== "POST") return true;
  return path === "/groups" ? Boolean(body?.group) : SAFE_POSTS.has(path);
}

/**
 * How long to wait before the same request is sent again, or `undefined` if it is not to be.
 *
 * @param {ServiceError} error
 * @param {{ attempt: number, mayRepeat: boolean, random: number }} circumstances `attempt` counts from 1.
 * @returns {number | undefined}
 */
export function waitMs(error, { attempt, mayRepeat, random }) {
  if (!error.retryable || (error.effect !== "none" && !mayRepeat)) return undefined;
  // Requests that are too many together get through one after the other. Longer waits would only leave some of them behind.
  return pauseMs(error, error.name === "rate_limited" ? 1 : attempt, random);
}

/** Longer after each attempt, and half of it is left to chance. @param {ServiceError} error @param {number} attempt @param {number} random */
export function pauseMs(error, attempt, random) {
  const growing = Math.min(FIRST_WAIT_MS * 2 ** (attempt - 1), WAIT_MS_MAX);
  return (error.retryAfter ?? 0) + growing * (0.5 + random / 2);
}

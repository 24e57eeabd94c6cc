/** @import { ServiceError } from "../types.js" */
/** @import { Refused } from "./link-types.js" */

/**
 * What people read, where the service's own words are for developers. Apps that speak another language decide by `name`.
 * @type {Record<string, string>}
 */
const SENTENCES = {
  already_voted: "Your vote cannot be changed.",
  bad_credentials: "The login was refused.",
  event_not_found: "This message no longer exists.",
  file_not_found: "This file is no longer there.",
  file_too_large: "This file is too large.",
  file_unreadable: "This file can no longer be read. Please choose it again.",
  files_full: "There is no room for more files.",
  forbidden: "You may not do this here.",
  frame_too_large: "This is too long.",
  held_for_review: "Others see this message once it was looked at.",
  internal: "Something went wrong. Please try again.",
  message_recalled: "This message was taken back.",
  muted: "You may not write here now.",
  not_a_member: "You are not in this conversation.",
  not_accepted: "This person does not accept your messages.",
  outcome_unknown: "No answer came. Please try again.",
  overloaded: "The service is busy. Please try again.",
  poll_closed: "This poll is closed.",
  rate_limited: "That was too fast. Please wait a moment.",
  reload_needed: "Please reload the page to send this file.",
  slow_mode: "Please wait before your next message here.",
  too_late: "This message is too old to be changed.",
  unavailable: "The service cannot be reached now.",
  user_not_found: "There is nobody of this name.",
};

/**
 * The error of an `error` frame, or one of the client's own.
 * @param {Refused} refusal
 * @returns {ServiceError}
 */
export function serviceError({
  name,
  code = 0,
  message = "",
  retry_after_ms,
  trace_id,
  challenge,
  user,
  factor,
  secret,
}) {
  // Which of several it is. Also from the sentence below, which is stored with a failed message.
  const unknown = name === "user_not_found" && message.match(/no user "?([^\s",]+)/)?.[1];
  const sentence = unknown ? `There is no user "${unknown}".` : SENTENCES[name];
  const error = /** @type {ServiceError} */ (new Error(sentence ?? message));
  error.name = name;
  error.code = code;
  if (message && message !== error.message) error.cause = message;
  if (retry_after_ms) error.retryAfter = retry_after_ms;
  if (trace_id) error.traceId = trace_id;
  if (challenge) error.challenge = challenge;
  if (factor) error.factor = factor;
  // Not among the fields that logs print.
  if (secret) Object.defineProperty(error, "secret", { value: secret });
  if (user || unknown) error.user = unknown || user;
  return error;
}

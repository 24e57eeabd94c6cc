// @ts-check
// The sentences for most refusals. The first paint goes without them: what shows a refusal is drawn again when they are here.

import { t } from "./language.js";
import { addRefusals, refusal } from "./words.js";

/** @type {Record<string, string>} */
const REFUSALS = {
  discarded: "It was taken back.",
  user_not_found: "There is no such user. Check the name.",
  not_accepted: "This person accepts no messages from you.",
  app_unknown: "This may have been written in another app. Please check it.",
  forbidden: "Your role does not allow this.",
  limit_reached: "That is more than the service allows.",
  muted: "You may not write here now.",
  banned: "This person is banned from the group.",
  slow_mode: "This group is in slow mode. Wait a little before the next message.",
  group_dissolved: "This group has ended.",
  too_late: "This message is too old for that.",
  message_recalled: "This message was deleted.",
  event_not_found: "This message is no longer kept.",
  rate_limited: "That was too much at once. Wait a little.",
  overloaded: "The service is busy. Try again.",
  unavailable: "The service cannot do this now. Try again.",
  outcome_unknown: "No answer came in time. Try again.",
  too_many_in_flight: "That was too much at once. Wait a little.",
  invalid_field: "This cannot be used. Check what you entered.",
  frame_too_large: "That is more than the service allows.",
  not_logged_in: "Please log in again.",
  predecessor_missing: "The message before this one was not sent.",
  message_refused: "This text is not allowed here.",
  held_for_review: "A moderator has to approve it.",
  storage_full: "The service has no room for anything new now. Try again later.",
  erasure_begun: "This account is deleted.",
  user_erased: "This account is deleted.",
  account_muted: "You cannot write for a while, because of what was sent in your name.",
  account_read_only: "Nothing can be changed now, because of a security incident. You can still read everything.",
  app_read_only: "Nothing can be changed now, because of a security incident. You can still read everything.",
  group_quarantined: "Nobody can write in this group now, because of a security incident.",
  link_blocked: "Messages with this link are not sent, because it leads to a harmful page.",
  already_member: "They are members already.",
  owner_must_stay: "Make another member the owner before you leave.",
  bad_credentials: "The user or the password is wrong.",
  weak_password: "This password is too short, or too easy to guess. Take at least 8 characters, best several words.",
  password_change_required: "This password is good for one login alone. Choose a new one.",
  device_logged_out:
    "This device was logged out. Let it in again under “My data” on another device, or ask the people who run this chat.",
  token_expired: "This login has ended. Open the chat from your app again.",
  password_needed: "Your login has expired. Please log in again.",
  factor_required: "Please log in again.",
  factor_setup_required: "This chat requires a second factor. Log in to the chat with your password to set one up.",
  managed_by_directory: "Your organization manages this. It cannot be changed here.",
  session_ended: "You were logged out from another device, or by the people who run this chat.",
  logged_in_elsewhere: "You logged in on another device.",
  connected_again: "The chat is open in another window.",
  challenge_required: "The service is careful now. Try again in a moment.",
  too_many_sessions: "You are logged in too often. Log out somewhere else first.",
  account_exists: "There is an account that may be yours. Ask the people who run this chat to let you in.",
  user_deactivated: "This account is deactivated.",
  account_erasing: "This account is about to be deleted. Under “My data” you can still keep it.",
  client_not_registered: "This app allows only its own clients.",
  login_timeout: "No answer came in time. Try again.",
  invite_invalid: "This invitation is no longer valid.",
  not_switched_on: "This is not switched on here. Ask the people who run this chat.",
  policy_outdated: "The privacy policy has changed. Reload the page to read it.",
  wrong_factor: "This code is wrong, or it was used already.",
  factor_locked: "That was too much at once. Wait a little.",
  account_locked:
    "Your account is locked for a while, because somebody else may have used it. Ask whoever runs this service.",
  address_blocked:
    "Many wrong passwords came from your network. For a while it only lets in devices that were used before. Use such a device or another network, such as that of your phone, or ask whoever runs this service.",
  app_frozen: "Nobody can log in now. Please try again later.",
  client_denied:
    "This version of the app is not let in any more, because it is not safe. Please install the newest one.",
  exports_paused:
    "Copies of your data wait, because somebody else may have used your account. You get yours when that is settled.",
  login_revoked: "You were logged out here. Please log in again.",
  password_reset_required:
    "Your password is no longer valid, because somebody else may know it. Ask whoever runs this service for a new one.",
  poll_closed: "This poll is closed.",
  already_voted: "Your vote cannot be changed.",
  call_in_progress: "This conversation has a call already.",
  call_taken: "The call was answered on another device.",
  call_ended: "Call ended",
  relay_required: "This call needs a relay server, and there is none. Ask the people who run this chat.",
  not_live: "This room is not live now.",
  live_needs_open_group: "A live room must be open to everybody.",
  file_not_found: "The file is no longer there. Choose it again.",
  file_too_large: "The file is larger than the service allows.",
  file_unreadable: "The file cannot be read any more. Choose it again.",
  files_full: "There is no room for more files.",
};

addRefusals(REFUSALS);

/** The service has no error of its own for a page at an address that it does not know. @param {any} error */
export const isUnknownOrigin = (error) => error?.name === "forbidden" && /\borigin\b/.test(error.cause);

/**
 * A name that can be neither an id nor a mail address is as wrong as an unknown one. Before the login, a user has no role.
 * @param {any} error of a login with a password
 */
export function loginRefusal(error) {
  const facts = isUnknownOrigin(error) && { origin: location.origin, setting: "[client] url" };
  if (facts)
    return t(
      "The service does not know the address {origin}. Open the chat at its usual address. Whoever runs it can set this one as {setting}.",
      facts,
    );
  if (error?.name === "forbidden") return t("The chat is not available now.");
  return refusal(error?.name === "invalid_field" ? { name: "bad_credentials" } : error);
}

/**
 * A password that was copied from a mail or a table often has a blank beside it. Blanks may also belong to a password, so it is
 * tried as it was entered first.
 * @param {string | undefined} password @param {any} error @returns {string | undefined} the password for a second attempt
 */
export function withoutBlanks(password, error) {
  const trimmed = password?.trim();
  return error?.name === "bad_credentials" && trimmed !== password ? trimmed : undefined;
}

import { MessageApi } from "./api-messages.js";
import { newId } from "./ids.js";

/** @import * as Api from "../types/api.js" */

/** Users in one request. */
const IMPORTED_MAX = 100;

/**
 * The server API: docs/build/backend-api.md. Fields of bodies and answers are as the service writes them.
 *
 * Every method rejects with a `ServiceError`. Before that it waits and repeats what can succeed later, with the same ids.
 */
export class Server extends MessageApi {
  /** Messages that a filter held, and messages that users reported: the oldest first. @param {{ after?: string, limit?: number }} [page] */
  listReviews(page) {
    return this.request("GET /reviews", page ?? {});
  }

  /** Sends a held message after all. @param {string} review Its `id`. */
  approve(review) {
    return this.request("POST /reviews/{review}/approve", { review });
  }

  /** Drops a held message, or ends a report. @param {string} review Its `id`. */
  dismiss(review) {
    return this.request("DELETE /reviews/{review}", { review });
  }

  /**
   * Any number. Check each entry of `results`.
   * @param {Api.ImportedUser[]} users
   * @param {{ update?: boolean }} [options] `update` also gives existing accounts the names, pictures and fields.
   */
  async importUsers(users, { update } = {}) {
    /** @type {Api.Api["POST /users/import"]["answer"][]} */
    const answers = [];
    for (let at = 0; at === 0 || at < users.length; at += IMPORTED_MAX) {
      const part = users.slice(at, at + IMPORTED_MAX);
      answers.push(await this.request("POST /users/import", { body: { users: part, update } }));
    }
    return { ...answers[0], results: answers.flatMap(({ results }) => results) };
  }

  /** Makes a `link` with which people create accounts. Each call makes another. @param {Api.NewInvitation} [invitation] */
  createInvitation(invitation = {}) {
    return this.request("POST /invitations", { body: invitation });
  }

  /** Those that can still be used, without their links. */
  listInvitations() {
    return this.request("GET /invitations");
  }

  /** Accounts that it has made stay. @param {string} invitation */
  revokeInvitation(invitation) {
    return this.request("DELETE /invitations/{invitation}", { invitation });
  }

  /**
   * With `search`, those whose name, id or mail address fits, the best match first.
   * @param {{ search?: string, after?: string, limit?: number }} [page]
   */
  listUsers(page) {
    return this.request("GET /users", page ?? {});
  }

  /** @param {string | number} user */
  getUser(user) {
    return this.request("GET /users/{user}", { user });
  }

  /** Ends the user's sessions, too. @param {string | number} user */
  deactivateUser(user) {
    return this.request("POST /users/{user}/deactivate", { user });
  }

  /** @param {string | number} user */
  activateUser(user) {
    return this.request("POST /users/{user}/activate", { user });
  }

  /** Without a password the user logs in with tokens only. @param {string | number} user @param {string} [password] */
  setPassword(user, password) {
    return this.request("PUT /users/{user}/password", { user, body: { password } });
  }

  /**
   * Sets a random password that the user has to replace, and ends the user's sessions.
   * @param {string | number} user
   * @param {{ mail?: boolean }} [options] `mail` sends the link to the user's mail address.
   */
  resetPassword(user, { mail = false } = {}) {
    return this.request("POST /users/{user}/password/reset", { user, body: { mail } });
  }

  /** The user's authenticator app, passkeys and recovery codes, without their secrets. @param {string | number} user */
  listFactors(user) {
    return this.request("GET /users/{user}/factors", { user });
  }

  /** Removes all second factors of a user who has lost them, and ends the user's sessions. @param {string | number} user */
  resetFactors(user) {
    return this.request("DELETE /users/{user}/factors", { user });
  }

  /** What others see of a user. @param {string | number} user */
  getProfile(user) {
    return this.request("GET /users/{user}/profile", { user });
  }

  /** In the place of the profile of before. @param {string | number} user @param {Partial<Api.NewProfile>} profile */
  setProfile(user, profile) {
    return this.request("PUT /users/{user}/profile", { user, body: profile });
  }

  /** Changes only the parts that it names. `null` removes a field. @param {string | number} user @param {Api.ProfileUpdate} parts */
  changeProfile(user, parts) {
    return this.request("PATCH /users/{user}/profile", { user, body: parts });
  }

  /** @param {string | number} user @param {{ after?: string, limit?: number }} [page] */
  listContacts(user, page) {
    return this.request("GET /users/{user}/contacts", { user, ...page });
  }

  /** Makes the two contacts of each other. @param {string | number} user @param {string | number} other */
  addContact(user, other) {
    return this.request("PUT /users/{user}/contacts/{other}", { user, other });
  }

  /** For both of them. @param {string | number} user @param {string | number} other */
  removeContact(user, other) {
    return this.request("DELETE /users/{user}/contacts/{other}", { user, other });
  }

  /** Those whom the user has blocked. @param {string | number} user @param {{ after?: string, limit?: number }} [page] */
  listBlocks(user, page) {
    return this.request("GET /users/{user}/blocks", { user, ...page });
  }

  /** No further private message of `other` reaches `user`. @param {string | number} user @param {string | number} other */
  block(user, other) {
    return this.request("PUT /users/{user}/blocks/{other}", { user, other });
  }

  /** @param {string | number} user @param {string | number} other */
  unblock(user, other) {
    return this.request("DELETE /users/{user}/blocks/{other}", { user, other });
  }

  /** @param {string | number} user @param {"person" | "staff" | "bot" | "limited"} kind */
  setKind(user, kind) {
    return this.request("PUT /users/{user}/kind", { user, body: { kind } });
  }

  /** @param {string | number} user */
  listDevices(user) {
    return this.request("GET /users/{user}/devices", { user });
  }

  /** Its entries have the user's `role`. @param {string | number} user @param {{ after?: string, limit?: number }} [page] */
  listUserGroups(user, page) {
    return this.request("GET /users/{user}/groups", { user, ...page });
  }

  /** Those of the app itself, if the user is `system`. @param {string | number} user @param {{ after?: string, limit?: number }} [page] */
  listUserConversations(user, page) {
    return this.request("GET /users/{user}/conversations", { user, ...page });
  }

  /**
   * Archives or hides a conversation in the user's list, or brings it back.
   * @param {string | number} user
   * @param {string} conversation
   * @param {"main" | "archive" | "hidden"} shelf
   * @param {{ returnsAfter?: number }} [options] A message with a higher seq than `returnsAfter` brings it back, too.
   */
  setShelf(user, conversation, shelf, { returnsAfter } = {}) {
    const body = { shelf, returns_after: returnsAfter };
    return this.request("PUT /users/{user}/conversations/{conversation}/shelf", { user, conversation, body });
  }

  /**
   * Ends the user's sessions on all devices, or on one.
   * @param {string | number} user
   * @param {{ device?: string, keepOut?: boolean, keep_out?: boolean }} [options] `keepOut` is for a lost device: it cannot log in until `allowDevice`.
   */
  async revokeLogins(user, { device, keep_out, keepOut = keep_out } = {}) {
    const body = keepOut ? { device, keep_out: true } : { device };
    return this.request("POST /users/{user}/revoke-logins", { user, body });
  }

  /** Lets a lost device log in again. @param {string | number} user @param {string} device */
  allowDevice(user, device) {
    return this.request("POST /users/{user}/allow-device", { user, body: { device } });
  }

  /**
   * Without an `owner`, only the backend manages the group. With one, and without a `kind` such as `work`, every user who knows the
   * group's id can join and read it.
   * Give `group`, a UUID, if you may repeat the call: the group is made once.
   * @param {Api.NewGroup} group
   */
  createGroup(group) {
    return this.request("POST /groups", { body: { ...group, group: group.group ?? newId() } });
  }

  /**
   * All groups of the app, or those whose `attribute` has exactly this `value`.
   * @param {{ attribute?: string, value?: string, after?: string, limit?: number }} [page]
   */
  listGroups(page) {
    return this.request("GET /groups", page ?? {});
  }

  /** @param {string} group */
  getGroup(group) {
    return this.request("GET /groups/{group}", { group });
  }

  /** One thing, such as `{ name: "New" }`. @param {string} group @param {Api.Change} change */
  changeGroup(group, change) {
    return this.request("PATCH /groups/{group}", { group, body: { change } });
  }

  /** Makes an open group a live room, or changes its rate. @param {string} group @param {{ rate?: number }} [settings] */
  setLive(group, settings = {}) {
    return this.request("PUT /groups/{group}/live", { group, body: settings });
  }

  /** @param {string} group */
  endLive(group) {
    return this.request("DELETE /groups/{group}/live", { group });
  }

  /** @param {string} group */
  dissolveGroup(group) {
    return this.request("DELETE /groups/{group}", { group });
  }

  /** @param {string} group @param {{ after?: string, limit?: number }} [page] */
  listMembers(group, page) {
    return this.request("GET /groups/{group}/members", { group, ...page });
  }

  /** @param {string} group @param {(string | number)[]} users */
  addMembers(group, users) {
    return this.request("POST /groups/{group}/members", { group, body: { users } });
  }

  /** @param {string} group @param {string | number} user */
  removeMember(group, user) {
    return this.request("DELETE /groups/{group}/members/{user}", { group, user });
  }

  /** @param {string} group @param {string | number} user @param {Api.Rank} role */
  setRole(group, user, role) {
    return this.request("PUT /groups/{group}/members/{user}/role", { group, user, body: { role } });
  }

  /** @param {string} group @param {{ after?: string, limit?: number }} [page] */
  listBans(group, page) {
    return this.request("GET /groups/{group}/bans", { group, ...page });
  }

  /** Requests of all users about their data that wait for an answer. */
  listDueRequests() {
    return this.request("GET /privacy/requests");
  }

  /** @param {string | number} user */
  listRequests(user) {
    return this.request("GET /users/{user}/requests", { user });
  }

  /** `request` is a UUID of yours: the same again asks for nothing new. @param {string | number} user @param {Api.Filed} filed */
  fileRequest(user, filed) {
    return this.request("POST /users/{user}/requests", { user, body: filed });
  }

  /** @param {string | number} user @param {string} request @param {Api.Next} next */
  moveRequest(user, request, next) {
    return this.request("PUT /users/{user}/requests/{request}", { user, request, body: next });
  }
}

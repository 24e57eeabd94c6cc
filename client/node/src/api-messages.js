import { isDate } from "node:util/types";
import { ApiBase } from "./api-base.js";
import { withFile } from "./content.js";
import { newId } from "./ids.js";
import {
  hasEmptyRecipients,
  idSpelled,
  refuseIgnored,
  replySpelled,
  takeRestrictions,
  withEmptyRecipients,
} from "./options.js";
import { allHits, fullPage } from "./search.js";
import { streamMessage } from "./streamed.js";

/** @import * as Api from "../types/api.js" */
/** @import { Parts } from "./answer.js" */
/** @import { FileSource } from "./file-source.js" */
/** @import { UploadOptions } from "./files.js" */

/** @typedef {Api.NewMessage["mentions"]} Mentions */
/** @typedef {{ after?: number, before?: number, limit?: number }} Range */
/**
 * A moment, or what the clocks of a time zone show: `{ local: "2027-03-28T09:00", zone: "Europe/Berlin" }`.
 * @typedef {Date | { at_ms: number } | { local: string, zone: string }} When
 */

/** The part of `Server` for messages: sending and reading, search, threads, polls, scheduled messages and broadcasts. */
export class MessageApi extends ApiBase {
  /**
   * Resolves once the message is on the disks of a majority: it will not be lost.
   *
   * @param {{ user: string | number } | { group: string }} to
   * @param {string | Partial<Api.Content>} content A text, or another body, such as a poll.
   * @param {object} [options]
   * @param {string | number} [options.from] A user. The app itself, `system`, if it is missing.
   * @param {string} [options.clientMsgId] A UUID. Give your own if you may repeat the call: the message is sent once.
   * @param {number} [options.replyTo] The seq of the message that this one answers.
   * @param {number} [options.thread] The seq of a thread's first message: this one is an answer in that thread.
   * @param {Api.Mentioned | Mentions} [options.mentions]
   * @param {(string | number)[]} [options.onlyTo] In a group, only these users and the author can read it.
   * @param {number} [options.expiresInMs] It ends after this time.
   * @param {boolean} [options.burn] In a private chat, it ends once it is read.
   * @param {object} [options.metadata] Your own data, up to 2,048 bytes as JSON. All readers get it, and edits keep it.
   * @param {FileSource} [options.file] A path, bytes or a stream. `content` is its caption then, or more fields of its body.
   * @param {UploadOptions["name"]} [options.name] What the file is called. That of the path, if it is missing.
   * @param {UploadOptions["thumbnail"]} [options.thumbnail] Your own small picture, or `false`. If it is missing, `sharp` makes one.
   * @param {UploadOptions["onProgress"]} [options.onProgress] Of the file.
   */
  async send(to, content, { from = "system", clientMsgId, replyTo, thread, mentions, metadata, file, ...rest } = {}) {
    clientMsgId ??= idSpelled(rest, "client_msg_id") ?? newId();
    replyTo ??= replySpelled(rest);
    const { restrictions, upload } = takeRestrictions(rest);
    const body = await this.#bodyOf(content, file, upload);
    const message = { from, to, client_msg_id: clientMsgId, body, reply_to: replyTo, thread, mentions, metadata };
    return this.request("POST /messages", { body: withEmptyRecipients({ ...message, ...restrictions }, upload) });
  }

  /** @param {string | Partial<Api.Content>} content @param {FileSource | undefined} file @param {UploadOptions} upload */
  async #bodyOf(content, file, upload) {
    refuseIgnored(upload);
    return withFile(content, file === undefined ? undefined : await this.upload(file, upload));
  }

  /**
   * Shows a text while it is written, and then sends it. A long one becomes several messages, and an empty one none.
   * All members see the parts, so use `send` for restricted messages and threads. The first message of a private
   * conversation shows none.
   *
   * @param {{ user: string | number } | { group: string }} to
   * @param {Parts} parts The pieces of the text, such as those of a language model.
   * @param {object} [options] As in `send`.
   * @param {string | number} [options.from]
   * @param {string} [options.clientMsgId]
   * @param {number} [options.replyTo] A reply to a restricted message shows no parts.
   * @param {Api.Mentioned | Mentions} [options.mentions]
   * @param {object} [options.metadata]
   * @returns {Promise<{ conversation: string, text: string, seq: number | undefined }>} `seq` is that of the last message.
   */
  async stream(to, parts, { from = "system", clientMsgId = newId(), replyTo, mentions, metadata, ...rest } = {}) {
    refuseIgnored(rest, /^(only_?to|expires_?in_?ms|burn|thread|reply_?to|client_msg_id)$/i);
    const conversation =
      "group" in to ? `g:${to.group.replace(/^g:/, "")}` : `p:${[`${from}`, `${to.user}`].sort().join(":")}`;
    const isShown = !replyTo || !("group" in to) || (await this.#isForAll(conversation, replyTo));
    const sent = await streamMessage(parts, clientMsgId, {
      show: async (id, text) => isShown && this.showText(conversation, id, text, { from }),
      send: (id, text) => this.send(to, text, { from, clientMsgId: id, replyTo, mentions, metadata }),
      withdraw: async (id) => isShown && this.signal(conversation, { stop: id }, { from }),
    });
    return { conversation, ...sent };
  }

  /** A message without a body has lost its `only_to`. @param {string} conversation @param {number} seq */
  async #isForAll(conversation, seq) {
    const [event] = (await this.history(conversation, { after: seq - 1, limit: 1 })).events;
    return event?.seq === seq && Boolean(event.body) && !event.only_to;
  }

  /**
   * One step of `stream`: shows the whole text so far. Send the complete message with the same id afterwards.
   * @param {string} conversation
   * @param {string} clientMsgId
   * @param {string} text
   * @param {{ from?: string | number }} [options] `from` is a member: the app itself, if it is missing.
   */
  showText(conversation, clientMsgId, text, { from = "system" } = {}) {
    const body = { from, client_msg_id: clientMsgId, text };
    return this.request("POST /conversations/{conversation}/stream", { conversation, body });
  }

  /** Shows `from` as typing. Repeat it every three seconds. @param {string} conversation @param {{ from?: string | number }} [options] */
  typing(conversation, { from = "system" } = {}) {
    return this.request("POST /conversations/{conversation}/typing", { conversation, body: { from } });
  }

  /**
   * Sends your own data to the members who are online. It is not stored.
   * @param {string} conversation
   * @param {string | object} body Up to 4,096 bytes as JSON.
   * @param {{ from?: string | number }} [options] `from` is a member: the app itself, if it is missing.
   */
  signal(conversation, body, { from = "system" } = {}) {
    const signal = /** @type {Api.NewSignal} */ ({ from, body });
    return this.request("POST /conversations/{conversation}/signal", { conversation, body: signal });
  }

  /**
   * The numbers of unread messages that the user's clients show.
   * @param {string | number} user
   * @param {{ threads?: boolean }} [options] `threads` counts as the chat kit does: without answers in threads.
   */
  getUnread(user, { threads } = {}) {
    return this.request("GET /users/{user}/unread", { user, threads });
  }

  /** @param {string} conversation @param {Range} [range] */
  history(conversation, range) {
    return this.request("GET /conversations/{conversation}/messages", { conversation, ...range });
  }

  /** As `history`, without the answers in threads. @param {string} conversation @param {Range} [range] */
  mainHistory(conversation, range) {
    return this.request("GET /conversations/{conversation}/main-messages", { conversation, ...range });
  }

  /**
   * Gives a message another content, within the app's time for edits.
   *
   * @param {string} conversation
   * @param {number} seq
   * @param {string | Partial<Api.Content>} content A text, or another body. The kind stays as it is.
   * @param {object} [options]
   * @param {string | number} [options.by] The user who wrote the message. The app itself, if it is missing.
   * @param {string} [options.clientMsgId] A UUID, another one for each edit. Give your own if you may repeat the call.
   * @param {FileSource} [options.file] In the place of the message's file.
   * @param {UploadOptions["name"]} [options.name]
   * @param {UploadOptions["thumbnail"]} [options.thumbnail]
   * @param {UploadOptions["onProgress"]} [options.onProgress]
   */
  async edit(conversation, seq, content, { by, clientMsgId = newId(), file, ...upload } = {}) {
    const body = await this.#bodyOf(content, file, upload);
    return this.request("POST /conversations/{conversation}/messages/{seq}/edit", {
      conversation,
      seq,
      body: { by, client_msg_id: clientMsgId, body },
    });
  }

  /** As the app itself, or with the rights of the user `by`. @param {string} conversation @param {number} seq @param {{ by?: string | number }} [options] */
  recall(conversation, seq, { by } = {}) {
    return this.request("POST /conversations/{conversation}/messages/{seq}/recall", {
      conversation,
      seq,
      body: { by },
    });
  }

  /**
   * Sets the reaction of the member `by`, or removes it with `on: false`.
   * @param {string} conversation
   * @param {number} seq
   * @param {string} reaction
   * @param {{ by: string | number, on?: boolean }} options
   */
  react(conversation, seq, reaction, { by, on }) {
    const name = "POST /conversations/{conversation}/messages/{seq}/react";
    return this.request(name, { conversation, seq, body: { by, reaction, on } });
  }

  /**
   * As the app itself, or with the rights of the user `by`. `on: false` removes the pin.
   * @param {string} conversation
   * @param {number} seq
   * @param {{ by?: string | number, on?: boolean }} [options]
   */
  pin(conversation, seq, { by, on } = {}) {
    const name = "POST /conversations/{conversation}/messages/{seq}/pin";
    return this.request(name, { conversation, seq, body: { by, on } });
  }

  /** The member `by` has read all up to this message. @param {string} conversation @param {number} seq @param {{ by: string | number }} options */
  markRead(conversation, seq, { by }) {
    return this.request("POST /conversations/{conversation}/messages/{seq}/read", { conversation, seq, body: { by } });
  }

  /**
   * Finds messages that `user` can read, or those of a `conversation`, the newest first.
   *
   * The result has `limit` hits, 20 if that is missing, unless there are no more. If it has a `cursor`, add that to the
   * query to get the next ones.
   *
   * @param {Api.SearchRequest} query
   * @param {{ signal?: AbortSignal }} [options] `signal` ends a search that takes long.
   */
  search(query, { signal } = {}) {
    return fullPage((body) => this.request("POST /messages/search", { body }), query, signal);
  }

  /**
   * All hits of a search, however many there are. `limit` is the size of one request.
   *
   * ```js
   * for await (const { message } of server.searchAll({ user: "desk", text: "4711" })) …
   * ```
   *
   * @param {Api.SearchRequest} query
   * @param {{ signal?: AbortSignal }} [options] `signal` ends a search that takes long.
   */
  searchAll(query, { signal } = {}) {
    return allHits((body) => this.request("POST /messages/search", { body }), query, signal);
  }

  /**
   * A thread's first message, and a page of its answers.
   * @param {string} conversation
   * @param {number} thread The seq of the first message.
   * @param {Range} [range]
   */
  getThread(conversation, thread, range) {
    return this.request("GET /conversations/{conversation}/threads/{thread}", { conversation, thread, ...range });
  }

  /** The user is notified of the thread's answers from now on. @param {string} conversation @param {number} thread @param {string | number} user */
  followThread(conversation, thread, user) {
    const name = "PUT /conversations/{conversation}/threads/{thread}/followers/{user}";
    return this.request(name, { conversation, thread, user });
  }

  /** @param {string} conversation @param {number} thread @param {string | number} user */
  leaveThread(conversation, thread, user) {
    const name = "DELETE /conversations/{conversation}/threads/{thread}/followers/{user}";
    return this.request(name, { conversation, thread, user });
  }

  /**
   * A poll with its counts, and a page of its votes. A secret poll shows no votes.
   * @param {string} conversation
   * @param {number} seq
   * @param {{ after?: string, limit?: number }} [page]
   */
  getPoll(conversation, seq, page) {
    return this.request("GET /conversations/{conversation}/messages/{seq}/poll", { conversation, seq, ...page });
  }

  /** As the app itself, or with the rights of the user `by`. @param {string} conversation @param {number} seq @param {{ by?: string | number }} [options] */
  closePoll(conversation, seq, { by } = {}) {
    const name = "POST /conversations/{conversation}/messages/{seq}/poll/close";
    return this.request(name, { conversation, seq, body: { by } });
  }

  /** Ends a call between two users that rings or runs. @param {string} conversation @param {number} seq */
  endCall(conversation, seq) {
    return this.request("POST /conversations/{conversation}/messages/{seq}/call/end", { conversation, seq });
  }

  /**
   * Has the service send a message later. The result's `later_id` names it, and becomes the message's `client_msg_id`.
   *
   * @param {{ user: string | number } | { group: string }} to
   * @param {string | Partial<Api.Content>} content A text, or another body.
   * @param {object} options
   * @param {When} options.when
   * @param {string | number} [options.from] A user. The app itself, `system`, if it is missing.
   * @param {string} [options.laterId] A UUID. Give your own if you may repeat the call: the message is scheduled once.
   * @param {boolean} [options.replace] Changes the waiting message `laterId`. Give all its fields again.
   * @param {number} [options.replyTo]
   * @param {number} [options.thread]
   * @param {Api.Mentioned | Mentions} [options.mentions]
   * @param {object} [options.metadata] As in `send`.
   * @param {FileSource} [options.file] As in `send`.
   * @param {UploadOptions["name"]} [options.name]
   * @param {UploadOptions["thumbnail"]} [options.thumbnail]
   * @param {UploadOptions["onProgress"]} [options.onProgress]
   */
  async schedule(to, content, options) {
    const { when, from = "system", laterId, replace, replyTo, thread, mentions, metadata, file, ...upload } = options;
    const time = timeOf(when);
    // The node has no recipients for these messages, so it cannot refuse an empty list.
    if ("group" in to && hasEmptyRecipients(upload, content)) throw new TypeError("onlyTo: there is no such option");
    const body = await this.#bodyOf(content, file, upload);
    return this.request("PUT /users/{user}/scheduled/{later_id}", {
      user: from,
      later_id: laterId ?? idSpelled(upload, "later_id") ?? newId(),
      body: { to, body, reply_to: replyTo ?? replySpelled(upload), thread, mentions, metadata, when: time, replace },
    });
  }

  /**
   * Messages that a backend scheduled, and that wait or failed.
   * @param {{ from?: string | number, after?: string, limit?: number }} [options] `from` is their sender: the app itself, if it is missing.
   */
  listScheduled({ from = "system", ...page } = {}) {
    return this.request("GET /users/{user}/scheduled", { user: from, ...page });
  }

  /**
   * Removes a scheduled message. Rejects with `too_late` if it is sent, or was withdrawn before.
   * @param {string} laterId
   * @param {{ from?: string | number }} [options] `from` is its sender: the app itself, if it is missing.
   */
  withdrawScheduled(laterId, { from = "system" } = {}) {
    return this.request("DELETE /users/{user}/scheduled/{later_id}", { user: from, later_id: laterId });
  }

  /**
   * Begins to send a message of the app to all its users, or to those that `filter` selects. `getBroadcast` tells the progress.
   *
   * @param {string | Partial<Api.Content>} content A text, or another body.
   * @param {object} [options]
   * @param {string} [options.id] A UUID. Give your own if you may repeat the call, however much later: no user gets the message twice.
   * @param {Api.BroadcastFilter} [options.filter]
   * @param {number} [options.perSecond] How many messages are sent in a second at most.
   * @param {object} [options.metadata] As in `send`.
   * @param {FileSource} [options.file] As in `send`.
   * @param {UploadOptions["name"]} [options.name]
   * @param {UploadOptions["thumbnail"]} [options.thumbnail]
   * @param {UploadOptions["onProgress"]} [options.onProgress]
   */
  async broadcast(content, { id, filter, perSecond, metadata, file, ...upload } = {}) {
    id ??= idSpelled(upload, "clientMsgId") ?? idSpelled(upload, "client_msg_id") ?? newId();
    // Outside of `filter`, these would let the message reach all users.
    refuseIgnored(upload, /^(kinds|group|fields|(created|seen)_?(after|before)_?ms)$/i);
    const body = await this.#bodyOf(content, file, upload);
    return this.request("POST /broadcasts", { body: { id, body, filter, per_second: perSecond, metadata } });
  }

  /** @param {string} id */
  getBroadcast(id) {
    return this.request("GET /broadcasts/{broadcast}", { broadcast: id });
  }

  /** @param {{ after?: string, limit?: number }} [page] */
  listBroadcasts(page) {
    return this.request("GET /broadcasts", page ?? {});
  }

  /** It cannot be continued. Messages that are sent stay. @param {string} id */
  stopBroadcast(id) {
    return this.request("POST /broadcasts/{broadcast}/stop", { broadcast: id });
  }
}

/** @param {When} when */
function timeOf(when) {
  const isValid = isDate(when) ? !Number.isNaN(when.getTime()) : typeof when === "object" && when !== null;
  if (!isValid) throw new TypeError(`when: expected a Date or { local, zone }, not ${when}`);
  return isDate(when) ? { at_ms: when.getTime() } : when;
}

/** @import { Body, ChatClient } from "@campanile/client" */
/** @import { Target } from "./download.js" */
/** @import { FileSource } from "./file-source.js" */
/** @import { DownloadOptions, Files, UploadOptions } from "./files.js" */
/** @import { MessageEvent } from "./message.js" */
import { withFile } from "./content.js";
import { newId } from "./ids.js";
import { Lifetimes } from "./lifetimes.js";
import { idSpelled, refuseCamelCase, withEmptyRecipients } from "./options.js";

/**
 * A file to send: a path, bytes or a stream. The text is its caption then. Everything else are further fields of `send`, such as `mentions`.
 * @typedef {{ file?: FileSource } & UploadOptions & Record<string, unknown>} More
 */

/** What a bot's messages are sent and its files fetched with. */
export class Sender {
  /** The ids of the questions that an `ask` waits for, each with the message whose handler asked. @type {Map<string, MessageEvent>} */
  awaited = new Map();
  lifetimes = new Lifetimes();
  #client;
  #files;

  /** @param {ChatClient} client @param {Files} files */
  constructor(client, files) {
    this.#client = client;
    this.#files = files;
  }

  get client() {
    return this.#client;
  }

  /**
   * Resolves to the message's seq.
   *
   * @param {{ user: string | number } | { group: string }} to
   * @param {string | Partial<Body>} content
   * @param {More} [more]
   */
  async send(to, content, { file, name, thumbnail, onProgress, ...more } = {}) {
    refuseCamelCase(more);
    const uploaded = file === undefined ? undefined : await this.#upload(file, { name, thumbnail, onProgress });
    const body = withFile(content, uploaded);
    const client_msg_id = idSpelled(more, "clientMsgId") ?? newId();
    const frame = withEmptyRecipients({ type: "send", to, client_msg_id, body, ...more });
    const sent = await this.#client.request(/** @type {any} */ (frame));
    return /** @type {{ seq: number }} */ (sent).seq;
  }

  /** @param {FileSource} file @param {UploadOptions} options */
  #upload(file, options) {
    return this.#files.upload(file, options, (size) => this.#addressOf({ type: "upload", size }));
  }

  /** @template {Target} To @param {MessageEvent} event @param {To} to @param {DownloadOptions} [options] */
  download({ conversation, seq, body }, to, options = {}) {
    return this.#files.download(body, to, options, (file) =>
      this.#addressOf({ type: "download", conversation, seq, file }),
    );
  }

  /** @param {import("@campanile/client").RequestFrame} frame */
  async #addressOf(frame) {
    return /** @type {{ url: string }} */ (await this.#client.request(frame)).url;
  }
}

/** @import { ChatClient, RequestFrame, TellFrame } from "@campanile/client" */
/** @import { Options } from "./options.js" */
import { connect, online } from "./connect.js";

/** MCP clients commonly give up after a minute. */
const REQUEST_MS = 30_000;

/** The user's connection. It begins with the first request, so that a refused login reaches the user as a tool's error. */
export class Session {
  #options;
  /** @type {ChatClient | undefined} */
  #client;
  #hasEnded = false;

  /** @param {Options} options */
  constructor(options) {
    this.#options = options;
  }

  /**
   * @template {TellFrame["type"]} Type
   * @param {RequestFrame} frame
   * @param {Type} _answer The type of the answer.
   * @param {AbortSignal} signal A request that is cancelled before it leaves is not sent.
   */
  async request(frame, _answer, signal) {
    if (this.#hasEnded) throw new Error("The MCP client has gone.");
    if (!this.#client || this.#client.getConnection().status === "closed") this.#client = connect(this.#options);
    const client = this.#client;
    // Closing drops all that waits, so no message leaves after its failure was reported.
    const timer = setTimeout(() => client.close(), REQUEST_MS);
    try {
      await online(client, this.#options).catch((error) => {
        client.close();
        throw error;
      });
      signal.throwIfAborted();
      return /** @type {Extract<TellFrame, { type: Type }>} */ (await client.request(frame));
    } catch (error) {
      throw new Error(explained(/** @type {Error} */ (error), frame), { cause: error });
    } finally {
      clearTimeout(timer);
    }
  }

  end() {
    this.#hasEnded = true;
    this.#client?.close();
  }
}

/** @param {Error} error @param {RequestFrame} frame */
function explained({ name, message, cause }, frame) {
  if (name === "password_needed" || name === "bad_credentials") {
    return "The user is not logged in, and has to run `campanile-mcp login` in a terminal or correct --token-command.";
  }
  if (name === "closed" || name === "outcome_unknown") {
    const advice = frame.type === "send" ? " The message may be sent: read the conversation before you repeat it." : "";
    return `The service did not answer.${advice}`;
  }
  // The cause has the service's own words, which say more.
  return name === "Error" ? message : `${cause ?? message} (${name})`;
}

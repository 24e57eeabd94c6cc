/** @import { ChatClient, ClientOptions } from "@campanile/client" */
/** @import { Options } from "./options.js" */
import { exec } from "node:child_process";
import { createClient } from "@campanile/client";
// @ts-expect-error It has no types of its own.
import { WebSocket } from "ws";
import { VERSION } from "./options.js";
import { storageIn, withoutDeleting } from "./storage.js";

const TOKEN_COMMAND_MS = 20_000;
/** Each address gets this many attempts before a failure is reported. */
const ATTEMPTS = 3;

/** The client reports only a close code. This says why, such as an unknown certificate. */
let socketFailure = "";

class ReportingSocket extends WebSocket {
  /** @param {string} url @param {string} protocol */
  constructor(url, protocol) {
    super(url, protocol);
    socketFailure = "";
    super.on("error", (/** @type {NodeJS.ErrnoException} */ error) => {
      socketFailure = error.message || (error.code ?? "");
    });
  }
}

/** @param {Options} options @param {Pick<ClientOptions, "password" | "factor" | "secret">} [typed] */
export function connect({ urls, user, app, tokenCommand, directory }, typed) {
  const client = createClient({
    url: urls,
    user,
    app,
    ...(tokenCommand ? { getToken: () => tokenFrom(tokenCommand) } : { stay: true, ...typed }),
    platform: "mcp",
    deviceName: `campanile-mcp ${VERSION}`,
    storage: typed ? withoutDeleting(storageIn(directory)) : storageIn(directory),
    WebSocket: ReportingSocket,
  });
  onConnection(client, ({ status }) => {
    // A running assistant does not mean that its user is there.
    if (status === "online") client.request({ type: "set_presence", state: "invisible" }).catch(() => {});
  });
  client.connect();
  return client;
}

/** Waits for the login. @param {ChatClient} client @param {Options} options @returns {Promise<void>} */
export async function online(client, { urls }) {
  if (client.getConnection().status === "online") return;
  let failures = 0;
  return new Promise((resolve, reject) => {
    const end = onConnection(client, (connection) => {
      if (connection.status === "connecting") return;
      if (connection.status === "online") resolve();
      else if (connection.status === "closed") reject(connection.error ?? new Error("The service did not answer."));
      else if (!connection.retryAt || ++failures < ATTEMPTS * urls.length) return;
      else reject(new Error(`No connection to ${urls.join(" or ")}: ${socketFailure || connection.reason}`));
      end();
    });
  });
}

/** @param {ChatClient} client @param {(connection: import("@campanile/client").Connection) => void} listener */
function onConnection(client, listener) {
  let known = client.getConnection();
  return client.subscribe(() => {
    if (known === client.getConnection()) return;
    known = client.getConnection();
    listener(known);
  });
}

/** @param {string} command @returns {Promise<string>} */
function tokenFrom(command) {
  return new Promise((resolve, reject) => {
    const child = exec(command, { timeout: TOKEN_COMMAND_MS }, (error, output, complaint) => {
      if (!error && /^[\w-]+\.[\w-]+\.[\w-]+$/.test(output.trim())) return resolve(output);
      // The model reads this error, and the command or its output may contain a secret.
      process.stderr.write(complaint);
      const cause = error ? `ended with ${error.signal ?? error.code}` : "printed no token";
      reject(Object.assign(new Error(`--token-command ${cause}.`), { isFinal: true }));
    });
    child.stdin?.end();
  });
}

/** @import { ClientOptions } from "./types.js" */

/** Of the options that any value of a type is good for. @type {Record<string, string>} */
const TYPES = {
  user: "string",
  getToken: "function",
  password: "string",
  newPassword: "string",
  factor: "object",
  secret: "string",
  ticket: "string",
  verifier: "string",
  stay: "boolean",
  offline: "boolean",
  app: "string",
  deviceName: "string",
  deviceFeatures: "object",
  platform: "string",
  shareTabs: "boolean",
  threads: "boolean",
  WebSocket: "function",
  longPolling: "boolean",
  positions: "object",
  since: "number",
  epoch: "number",
};

/** @param {unknown} isRight @param {string} rule */
function demand(isRight, rule) {
  if (!isRight) throw new TypeError(rule);
}

/** Throws if something is wrong with them. @param {ClientOptions} options */
export function checkOptions({ url, storage, ...options }) {
  const urls = [url].flat();
  demand(urls[0] && urls.every((address) => /^wss?:\/\/[^/]/.test(address)), "url must begin with ws:// or wss://");
  const methods = ["get", "set", "delete", "keys"];
  demand(!storage || methods.every((name) => name in storage), `storage must have ${methods}`);
  for (const [name, value] of Object.entries(options)) {
    demand(TYPES[name], `there is no option ${name}`);
    demand(value === undefined || typeof value === TYPES[name], `${name} must be of type ${TYPES[name]}`);
  }
  demand(options.user, "user is missing");
  const ways = [options.getToken, options.password, options.ticket].filter(Boolean).length;
  demand(ways === 1 || (!ways && options.stay), "either getToken or password is needed");
  demand(!options.offline || options.getToken || options.stay, "offline needs getToken or stay");
  demand(!options.ticket || options.verifier, "verifier is missing");
}

/**
 * With `only_to` outside of `more`, a message would reach the whole group. Unknown names that do no harm pass.
 * Returns the options, with an empty list of recipients where the node sees it.
 * @param {import("./types.js").SendOptions | undefined} options @param {unknown} content
 */
export function checkSendOptions(options, content) {
  for (const [name, value] of Object.entries(options ?? {})) {
    const restricts = /^(only_?to|expires_?in_?ms|burn)$/i.test(name) && value && value.length !== 0;
    // A program may keep its own reference under this name, but bytes would be lost.
    const isFile = name === "file" && (value?.arrayBuffer ?? value?.byteLength) !== undefined;
    demand(!restricts && !isFile, `there is no option ${name}`);
  }
  let { only_to, ...more } = options?.more ?? {};
  for (const part of [options, more, more.body, typeof content === "object" && content]) {
    for (const [name, value] of Object.entries(part ?? {})) {
      if (!/^only_?to$/i.test(name) || !value) continue;
      demand(value.length === 0, `${name} belongs in more.only_to`);
      only_to ??= [];
    }
  }
  if (Object(only_to).length !== 0) return options;
  console.warn("Campanile: only_to is empty, which the service refuses");
  return { ...options, more: { ...more, only_to } };
}

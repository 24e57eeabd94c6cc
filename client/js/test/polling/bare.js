// Long polling as the manual describes it, without the client.
import http from "node:http";
import https from "node:https";
import { text } from "node:stream/consumers";
import { setTimeout } from "node:timers/promises";

export const addressOf = (url, step) => new URL(`/polling/v1/${step}`, url.replace(/^ws/, "http")).href;

/** `options` are those of `http.request`. */
export async function post(url, options, body) {
  const response = await new Promise((resolve, reject) => {
    const { request } = url.startsWith("https") ? https : http;
    request(url, { method: "POST", ...options }, resolve)
      .on("error", reject)
      .end(body);
  });
  return { status: response.statusCode, headers: response.headers, text: await text(response) };
}

/** Each response has its `status`, its `headers` and the fields of its body. */
export async function openBare(url, options = {}) {
  const call = async (step, headers, body) => {
    const all = { ...options, headers: { ...options.headers, ...headers } };
    const response = await post(addressOf(url, step), all, body);
    return { ...response, ...JSON.parse(response.text || "{}") };
  };
  let sent = 0;
  const bare = {
    ...(await call("open")),
    frames: [],
    call: (step, first, body) =>
      call(step, { "campanile-connection": bare.connection, "campanile-first": first }, body),
    async receive() {
      const response = await bare.call("receive", bare.frames.length);
      bare.frames.push(...(response.frames ?? []));
      return response;
    },
    /** Returns the close code, or else the status that ended it. */
    async end() {
      for (;;) {
        const { status, close } = await bare.receive();
        if (close || status !== 200) return close ?? status;
      }
    },
    send: (frame) => bare.call("send", sent++, JSON.stringify({ id: sent, ...frame })),
    async ask(frame) {
      await bare.send(frame);
      return (await bare.receive()).frames?.[0];
    },
    logIn: (token) => bare.ask({ type: "login", auth: { token }, device: { id: "desk", platform: "web" } }),
  };
  return bare;
}

/**
 * A user who logs in, resumes and listens, and comes back with the client's pauses. Real clients would do the same, but one
 * thread cannot run hundreds of them within the time that a login may take.
 */
export function stayConnected(url, token, options) {
  let state = { status: "connecting" };
  let failures = 0;
  let isClosed = false;
  async function session() {
    const bare = await openBare(url, options);
    if (!bare.connection || (await bare.logIn(token))?.type !== "hello") return;
    if (!(await bare.ask({ type: "resume", have: [] }))) return;
    state = { status: "online" };
    failures = 0;
    while ((await bare.end()) === 502 && !isClosed);
  }
  (async () => {
    while (!isClosed) {
      await session().catch(() => {});
      state = { status: "recovering" };
      await setTimeout(Math.random() * Math.min(500 * 2 ** failures++, 30_000), undefined, { ref: false });
    }
  })();
  return {
    getConnection: () => state,
    close() {
      isClosed = true;
    },
  };
}

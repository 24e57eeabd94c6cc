// The two ways to a live room: a user's client, or a connection of a guest's own, which stores nothing.
import { Connector } from "../connector.js";
import { serviceError } from "../core/link-error.js";
import { tokenOf } from "../credentials.js";
import { makeId } from "../uuid.js";
import { onChange } from "../watched.js";

/** @import { ChatClient, GuestOptions } from "../types.js" */
/** @import { RoomCore } from "./core.js" */
/** @typedef {{ start: () => void, ask: (frame: any) => Promise<any>, close: () => void }} RoomLine */
/** @typedef {(input: () => void) => void} RoomAct */

export const unavailable = () => Promise.reject(serviceError({ name: "unavailable", code: 1502 }));

/** @param {ChatClient} client @param {RoomCore} core @param {RoomAct} act @returns {RoomLine} */
export function userLine(client, core, act) {
  const { group } = core;
  const ask = (/** @type {any} */ frame) => client.request(frame, { repeat: false });
  const start = () => act(() => core.connection(client.getConnection()));
  function take(/** @type {unknown} */ frame) {
    core.clockOffsetMs = client.getServiceTime() - Date.now();
    act(() => core.frame(frame));
  }
  const ends = [client.on("room", take), onChange(client, client.getConnection, start)];
  const hasTabs = globalThis.document && globalThis.BroadcastChannel;
  const tabs = hasTabs ? new BroadcastChannel(`campanile/live/${group}/${client.user}`) : undefined;
  const account = () => JSON.stringify(client.getAccount());
  tabs?.addEventListener("message", ({ data }) => {
    if (data === account()) act(() => core.unwatchedElsewhere());
  });
  return {
    start,
    ask,
    close() {
      for (const end of ends) end();
      ask({ type: "unwatch_room", group }).catch(() => {});
      tabs?.postMessage(account());
      tabs?.close();
    },
  };
}

/** @param {GuestOptions} options @param {RoomCore} core @returns {Connector["options"]} */
function guestLink(options, core) {
  const WebSocket = /** @type {typeof globalThis.WebSocket} */ (options.WebSocket ?? globalThis.WebSocket);
  if (!WebSocket) throw new TypeError("WebSocket is missing: pass that of the package ws");
  return {
    urls: [options.url].flat(),
    user: "a guest",
    guest: { spreadMs: () => core.spreadMs() },
    device: { id: makeId(), platform: "web", name: "" },
    WebSocket,
    longPolling: options.longPolling ?? WebSocket === globalThis.WebSocket,
    random: Math.random,
    positions: () => ({}),
    since: () => undefined,
    getCredentials: async () => ({ token: await tokenOf(options.getToken) }),
    answered() {},
  };
}

/** @param {GuestOptions} options @param {RoomCore} core @param {RoomAct} act @returns {RoomLine} */
export function guestLine(options, core, act) {
  /** By the request's id. @type {Map<number, (answer: any) => void>} */
  const waiting = new Map();
  let lastId = 0;
  function lost() {
    for (const settle of waiting.values()) settle({ type: "error", name: "outcome_unknown", code: 1503 });
  }
  const connector = new Connector(guestLink(options, core), (/** @type {any} */ news) => {
    const { frame, answer, state } = news;
    if (frame) act(() => core.frame(frame));
    else if (answer) waiting.get(answer.re)?.(answer);
    else if (state) act(() => core.connection({ ...state, error: state.refusal && serviceError(state.refusal) }));
    else if (news.up) core.clockOffsetMs = news.clockOffsetMs;
    else if ("down" in news) lost();
  });
  const wake = () => globalThis.document?.hidden || connector.wake();
  const waking = ["online", "visibilitychange"];
  for (const name of waking) globalThis.addEventListener?.(name, wake);
  return {
    start: () => connector.start(),
    async ask(frame) {
      if (connector.state.status !== "online") return unavailable();
      const id = ++lastId;
      const answer = await new Promise((resolve) => {
        waiting.set(id, resolve);
        connector.ask("", { ...frame, id });
      });
      waiting.delete(id);
      if (answer.type === "error") throw serviceError(answer);
      return answer;
    },
    close() {
      for (const name of waking) globalThis.removeEventListener?.(name, wake);
      connector.drop();
      lost();
    },
  };
}

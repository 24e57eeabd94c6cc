// A service in this process that agrees to everything, for tests of what a client sends and when.
import { createClient } from "../src/index.js";
import { memoryStorage } from "../src/storage.js";
import { BOB, line, message } from "./core/talk.js";
import { until } from "./node.js";

const LIMITS = { in_flight: 64, frame_bytes: 65_536, heartbeat_ms: 20_000, followed_threads: 100 };
/** Each empty answer of a read is a part of this. */
const EMPTY = {
  items: [],
  readers: [],
  profiles: [],
  users: [],
  events: [],
  votes: [],
  poll: {},
  item: { thread: 5, read: 0 },
};

export const tokenFor = (aud) => `alice.${Buffer.from(JSON.stringify({ aud })).toString("base64url")}.${aud}`;
export const appOf = ({ token, password, stay }) =>
  token?.split(".")[2].replace("token", "main") ?? (password ?? stay).app;

/** `heard` has the requests of all connections, each with the `login` of its own. */
export function pretendService(t) {
  const sockets = new Set();
  const storage = { ...memoryStorage(), encrypted: true };
  const service = {
    storage,
    heard: [],
    profiles: [],
    counts: { read: 2, unread: 7 },
    epoch: 1,
    isReachable: true,
    refusal: undefined,
    ignored: undefined,
  };

  function answer({ type, users, auth, before, after }) {
    const { epoch, refusal } = service;
    if (type === "login" && refusal) return { type: "error", name: refusal, message: refusal, retryable: false };
    if (type === "login") {
      const user = auth.token?.split(".")[0] ?? (auth.password ?? auth.stay).user;
      const stay = auth.password && `secret of ${user}`;
      return { type: "hello", user, app: appOf(auth), epoch, time_ms: Date.now(), limits: LIMITS, stay };
    }
    if (type === "resume") return { type: "resumed", conversations: [line(BOB, 9, service.counts)] };
    // An empty file needs no request by HTTP.
    if (type === "upload") return { type, url: "/v1/files/empty" };
    if (type === "profiles") return { type, profiles: service.profiles.filter(({ user }) => users.includes(user)) };
    if (type === "send") return { type: "ack", seq: 10 };
    if (!type.endsWith("history")) return { type: "done", ...EMPTY };
    const isNewest = after === undefined && !(before <= 9);
    return { type, events: isNewest ? [message(9, "Lunch at one?")] : [], more: isNewest, head: 9, as_of_seq: 9 };
  }

  class Socket {
    constructor() {
      sockets.add(this);
      setImmediate(() => (service.isReachable ? this.onopen() : this.onclose({ code: 1006 })));
    }
    send(text) {
      const frame = JSON.parse(text);
      this.login ??= frame;
      service.heard.push({ ...frame, login: this.login });
      if (frame.type === service.ignored) return;
      const data = JSON.stringify({ re: frame.id, ...answer(frame) });
      setImmediate(() => sockets.has(this) && this.onmessage({ data }));
    }
    close() {
      sockets.delete(this);
    }
  }

  const reaches = (chat, status) => until(() => chat.getConnection().status === status, status);
  return Object.assign(service, {
    reaches,
    /** One that is online, on the same device as the others. */
    async client(options) {
      const chat = service.unconnected(options);
      chat.connect();
      await reaches(chat, "online");
      return chat;
    },
    unconnected({ user = "alice", ...options } = {}) {
      const login = options.password || options.stay ? {} : { getToken: () => `${user}.a.token` };
      const chat = createClient({ url: "wss://chat.example", user, WebSocket: Socket, storage, ...login, ...options });
      t.after(() => chat.close());
      return chat;
    },
    end(code) {
      for (const socket of [...sockets]) socket.onclose({ code });
    },
    async cut(chat) {
      service.isReachable = false;
      service.end(1006);
      await reaches(chat, "recovering");
    },
  });
}

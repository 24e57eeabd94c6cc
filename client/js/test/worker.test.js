import assert from "node:assert/strict";
import { test } from "node:test";
import { showNotifications } from "../src/worker.js";

/** The address that a click on the notification of this push opens. */
async function opened(options, content) {
  const listeners = {};
  let notification;
  let address;
  Object.assign(globalThis, {
    addEventListener: (name, listener) => Object.assign(listeners, { [name]: listener }),
    registration: {
      scope: "https://app.example/",
      showNotification(_, { data }) {
        notification = { data, close() {} };
      },
    },
    clients: {
      matchAll: async () => [],
      openWindow(url) {
        address = url;
      },
    },
  });
  showNotifications(options);
  await new Promise((waitUntil) => listeners.push({ data: { json: () => content }, waitUntil }));
  await new Promise((waitUntil) => listeners.notificationclick({ notification, waitUntil }));
  return address;
}

test("the notification of an answer opens its thread, if the app has an address for that", async () => {
  const url = (conversation) => `/chat/${conversation}`;
  const threadUrl = ({ conversation, thread, seq }) => `/chat/${conversation}/${thread}#${seq}`;
  const message = { type: "message", conversation: "g:1", seq: 57 };
  assert.equal(await opened({ url, threadUrl }, { ...message, thread: 41 }), "https://app.example/chat/g:1/41#57");
  assert.equal(await opened({ url, threadUrl }, message), "https://app.example/chat/g:1");
  assert.equal(await opened({ url }, { ...message, thread: 41 }), "https://app.example/chat/g:1");
});

test("a call rings beside the messages of its conversation, until a push tells its end", async () => {
  const listeners = {};
  const shown = new Map();
  Object.assign(globalThis, {
    addEventListener: (name, listener) => Object.assign(listeners, { [name]: listener }),
    registration: {
      showNotification: (_, options) => shown.set(options.tag, { ...options, close: () => shown.delete(options.tag) }),
      getNotifications: async () => [...shown.values()],
    },
  });
  showNotifications();
  async function push(more) {
    const content = { type: "message", conversation: "p:a:b", ...more };
    await new Promise((waitUntil) => listeners.push({ data: { json: () => content }, waitUntil }));
    return [...shown.values()].map(({ body, requireInteraction }) => (requireInteraction ? `${body} rings` : body));
  }
  const ring = { text: "Call", call: { state: "ringing" } };
  await push(ring);
  assert.deepEqual(await push({ text: "Hello" }), ["Call rings", "Hello"]);
  assert.deepEqual(await push({ text: "Call", call: { state: "active" }, quiet: true }), ["Hello"]);
  await push(ring);
  assert.deepEqual(await push({ text: "Missed", call: { state: "ended", reason: "missed" } }), ["Missed"]);
});

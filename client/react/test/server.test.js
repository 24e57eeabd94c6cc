import assert from "node:assert/strict";
import { test } from "node:test";
import { createClient } from "@campanile/client";
import { createElement as h } from "react";
import { renderToString } from "react-dom/server";
import * as chat from "../src/index.js";
import * as initial from "../src/initial.js";
import { fakeClient } from "./page/fake-client.js";

const { ChatProvider } = chat;

const BOB = { user: "bob" };

const PICTURE = /** @type {any} */ ({ id: "1", status: "sent", attachment: { kind: "image", preview: "HwgKnZo=" } });

/** What the hooks gave at the last drawing. */
let shown = {};

function Everything() {
  shown = {
    connection: chat.useConnection(),
    conversations: chat.useConversations().items,
    title: chat.useConversation(BOB).title,
    group: chat.useConversation("g:1").kind,
    messages: chat.useMessages(BOB).loading,
    send: typeof chat.useSend(BOB),
    typing: chat.useTyping(BOB)[0],
    unread: chat.useUnread().messages,
    presence: chat.usePresence("bob"),
    profile: chat.useProfile("bob"),
    file: chat.useFileUrl(PICTURE),
    upload: chat.useUpload(PICTURE),
    found: chat.useSearch({ text: "price" }).hits,
    calls: chat.useCalls().available,
    room: chat.useLiveRoom("01936f3e-7c00-7000-8000-00000000000a").status,
    later: chat.useLater().items,
    streams: chat.useStreams(BOB).items,
    saved: chat.useSaved().items,
  };
  return null;
}

test("every hook draws on a server, where nothing connects", () => {
  const client = fakeClient("alice");
  renderToString(h(ChatProvider, { client: /** @type {any} */ (client) }, h(Everything)));
  assert.deepEqual(shown, {
    connection: { status: "connecting" },
    conversations: [],
    title: "bob",
    group: "group",
    messages: true,
    send: "function",
    typing: [],
    unread: 0,
    presence: undefined,
    profile: undefined,
    file: undefined,
    upload: undefined,
    found: [],
    calls: false,
    room: "connecting",
    later: [],
    streams: [],
    saved: [],
  });
  assert.deepEqual(client.asked, []);
});

test("a client that has just begun gives what a server drew", () => {
  const client = createClient({ url: "ws://127.0.0.1:7400/v1/connect", user: "alice", getToken: () => "" });
  assert.deepEqual(client.getConnection(), initial.CONNECTING);
  assert.deepEqual(client.getConversations(), initial.NO_CONVERSATIONS);
  assert.deepEqual(client.getMessages(BOB), initial.NO_MESSAGES);
  assert.deepEqual(client.getUnread(), initial.NOTHING_UNREAD);
  assert.deepEqual(client.getConversation(BOB), initial.emptyConversation("p:alice:bob", "alice"));
});

test("a hook without a provider says what is missing", () => {
  assert.throws(() => renderToString(h(Everything)), /put <ChatProvider client=\{client\}> around/);
});

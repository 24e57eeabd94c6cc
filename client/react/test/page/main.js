// Runs in a browser, bundled with one version of React. Each scenario gives what happened, for hooks.test.js to judge.
import { createElement as h, memo, StrictMode, useState, version } from "react";
import { flushSync } from "react-dom";
import { createRoot, hydrateRoot } from "react-dom/client";
import { renderToString } from "react-dom/server.browser";
import {
  ChatProvider,
  MessageImage,
  useConnection,
  useConversation,
  useConversationsIn,
  useFolders,
  useLater,
  useMessages,
  usePoll,
  usePresence,
  useSearch,
  useSend,
  useStreams,
  useTyping,
  useUnread,
  useUpload,
} from "../../src/index.js";
import { fakeClient } from "./fake-client.js";

/** Until everything is over that was put off for a moment. */
const aMoment = () => new Promise((resolve) => setTimeout(() => setTimeout(resolve)));

/** @param {any} client @param {any[]} children */
const inChat = (client, ...children) => h(StrictMode, null, h(ChatProvider, { client }, ...children));

/** @param {any} tree */
function draw(tree) {
  const place = document.createElement("div");
  document.body.append(place);
  const root = createRoot(place);
  flushSync(() => root.render(tree));
  return { place, root, text: () => place.textContent };
}

const PREVIEW = "HwgKnZp3hHmAd3eIiHiIh4B1B/iI";
const BOB = "p:alice:bob";

function Messages() {
  const { items } = useMessages({ user: "bob" });
  return items.map((/** @type {any} */ message) => h("p", { key: message.id }, message.text));
}

const scenarios = {
  async strictMode() {
    const client = fakeClient("alice");
    const Presence = () => usePresence("bob")?.state ?? "unknown";
    const { root, text } = draw(inChat(client, h(Messages), h(Presence), h(Presence)));
    await aMoment();
    const begun = [...client.asked];
    flushSync(() =>
      client.put({
        [`messages ${BOB}`]: { items: [{ id: "1", text: "hello" }], hasEarlier: false, loading: false },
        "presence bob": { state: "online" },
      }),
    );
    const shown = text();
    root.unmount();
    await aMoment();
    return { version, begun, shown, ended: client.asked.slice(begun.length).sort(), listeners: client.listeners.size };
  },

  async streams() {
    const handlers = new Map();
    const client = Object.assign(fakeClient("alice"), {
      on: (/** @type {string} */ name, /** @type {unknown} */ handler) => {
        handlers.set(name, handler);
        return () => handlers.delete(name);
      },
    });
    const Answers = () => useStreams(BOB).items.map(({ text }) => text);
    const { text } = draw(inChat(client, h(Answers)));
    const after = (/** @type {string} */ name, /** @type {object} */ value) => {
      flushSync(() => handlers.get(name)({ conversation: BOB, from: "bob", id: "bob/1", offset: 0, ...value }));
      return text();
    };
    return [after("stream", { text: "Noon" }), after("message", {}), after("stream", { text: "Late" })];
  },

  async anotherConversation() {
    const client = fakeClient("alice");
    /** @type {(user: string) => void} */
    let choose = () => {};
    const Chosen = () => {
      const [user, setUser] = useState("bob");
      choose = setUser;
      return useMessages({ user }).items.length;
    };
    draw(inChat(client, h(Chosen)));
    flushSync(() => choose("carol"));
    await aMoment();
    return client.asked;
  },

  async drawnWhenItChanged() {
    const client = fakeClient("alice");
    /** @type {Record<string, number>} */
    const drawn = { connection: 0, typing: 0, unread: 0, send: 0 };
    const sends = new Set();
    const parts = {
      connection: () => useConnection().status,
      typing: () => useTyping({ user: "bob" })[0].join(),
      unread: () => useUnread().messages,
      send: () => sends.add(useSend({ user: "bob" })).size,
    };
    const components = Object.entries(parts).map(([name, use]) =>
      h(
        memo(() => {
          drawn[name] += 1;
          return use();
        }),
        { key: name },
      ),
    );
    const { text } = draw(h(ChatProvider, { client: /** @type {any} */ (client) }, components));
    const first = { ...drawn };
    const change = (/** @type {object} */ values) => flushSync(() => client.put({ [BOB]: values }));
    change({ typing: ["bob"], head: 1 });
    change({ typing: ["bob"], head: 2 });
    flushSync(() => client.put({ connection: { status: "online", node: 1 } }));
    return { first, drawn, text: text() };
  },

  async readWhatIsSeen() {
    const client = fakeClient("alice");
    draw(inChat(client, h(Messages)));
    await aMoment();
    const before = client.asked.length;
    client.put({ [BOB]: { unread: 1, head: 5, typing: [] } });
    client.put({ [`messages ${BOB}`]: { items: [], hasEarlier: false, loading: false } });
    client.put({ [BOB]: { unread: 1, head: 5, typing: ["bob"] } });
    client.put({ [BOB]: { unread: 0, head: 5, typing: [] } });
    client.put({ [BOB]: { unread: 1, head: 6, typing: [] } });
    return client.asked.slice(before);
  },

  async picture() {
    const client = fakeClient("alice");
    const attachment = { name: "cat.jpg", width: 80, height: 60, preview: PREVIEW, hasThumbnail: true };
    const put = (/** @type {object} */ message) =>
      flushSync(() =>
        client.put({ [`messages ${BOB}`]: { items: [{ id: "m", ...message }], hasEarlier: false, loading: false } }),
      );
    const Pictures = () =>
      useMessages({ user: "bob" }).items.map((/** @type {any} */ message) =>
        h(MessageImage, { key: message.id, message, className: "cat" }),
      );
    put({ status: "sending", attachment });
    const { place } = draw(h(ChatProvider, { client: /** @type {any} */ (client) }, h(Pictures)));
    const source = () => place.querySelector("img")?.getAttribute("src");
    const { alt, width, height, className } = place.querySelector("img") ?? {};
    const drawn = [alt, width, height, className];
    const sources = [source()?.slice(0, 15)];
    const answer = async (/** @type {string | undefined} */ url) => {
      client.answer(url);
      await aMoment();
      sources.push(source()?.slice(0, 15));
    };
    await answer(undefined);
    flushSync(() => client.put({ connection: { status: "online" } }));
    await answer("data:,here");
    put({ status: "sent", seq: 1, attachment });
    sources.push(source());
    await answer("/there");
    put({ status: "sent", seq: 1, attachment, reactions: ["❤️"] });
    return { drawn, sources, asked: client.asked.filter((one) => one.startsWith("file")) };
  },

  async upload() {
    const client = fakeClient("alice");
    const Upload = (/** @type {any} */ { message }) => {
      const upload = useUpload(message);
      if (!upload) return "no upload";
      const { progress, paused, pause, resume, cancel } = upload;
      return [pause, resume, cancel].map((act) =>
        h("button", { key: act.name, type: "button", onClick: act }, `${progress} ${paused}`),
      );
    };
    const show = (/** @type {string} */ status, /** @type {object} */ attachment) =>
      draw(
        h(
          ChatProvider,
          { client: /** @type {any} */ (client) },
          h(Upload, { message: { id: "m", status, attachment } }),
        ),
      );
    const { place } = show("sending", { progress: 0.5 });
    for (const button of place.querySelectorAll("button")) button.click();
    const asked = client.asked.filter((one) => one.endsWith(" m"));
    return { text: place.querySelector("button")?.textContent, asked, sent: show("sent", {}).text() };
  },

  async poll() {
    const client = fakeClient("alice");
    const message = { conversation: BOB, seq: 4, poll: { closed: false, endsAt: 1_000 } };
    const Poll = () => {
      const { isOver, vote } = usePoll(message);
      return h("button", { type: "button", onClick: () => vote([1]) }, `${isOver}`);
    };
    const { place, text } = draw(h(ChatProvider, { client }, h(Poll)));
    for (const status of ["online", "recovering", "online"]) flushSync(() => client.put({ connection: { status } }));
    place.querySelector("button").click();
    while (text() !== "true") await aMoment();
    return client.asked;
  },

  async parts() {
    const client = fakeClient("alice");
    const items = ["main", "archive", "hidden"].map((shelf) => ({ shelf, folders: ["work"] }));
    client.put({ conversations: { items, hasMore: true }, folders: [{ id: "work" }] });
    const shelves = (list) => `${list.items.map(({ shelf }) => shelf)} ${list.hasMore};`;
    const Parts = () => [
      shelves(useConversationsIn({ shelf: "main" })),
      shelves(useConversationsIn({ folder: useFolders()[0].id })),
    ];
    const { text } = draw(h(ChatProvider, { client }, h(Parts)));
    return { text: text(), asked: client.asked };
  },

  async search() {
    const client = fakeClient("alice");
    const message = { event: "message", conversation: BOB, seq: 1, body: { kind: "text", text: "price list" } };
    client.put({ connection: { status: "online" }, search: { hits: [{ message, marks: { text: [[0, 3]] } }] } });
    const Found = ({ text }) => useSearch({ text }).hits[0]?.parts[0].text;
    const { root, text } = draw(inChat(client, h(Found, { text: "p" })));
    flushSync(() => root.render(inChat(client, h(Found, { text: "pri" }))));
    while (!text()) await aMoment();
    const shown = text();
    flushSync(() => root.unmount());
    return { shown, asked: client.asked, listeners: client.listeners.size };
  },

  async later() {
    const client = fakeClient("alice");
    const item = { later_id: "a", when: { at_ms: 1 }, reminder: { conversation: BOB, seq: 1, note: "pay " } };
    client.put({ connection: { status: "online" }, later: { items: [item] } });
    const Note = () => useLater().items[0]?.note;
    const { text } = draw(inChat(client, h(Note), h(Note)));
    while (!text()) await aMoment();
    const asked = client.asked.length;
    const third = draw(inChat(client, h(Note))).text();
    await aMoment();
    return { shown: text() + third, askedAgain: client.asked.slice(asked) };
  },

  /** The server knew nothing; the browser's client has everything before the page is taken over. */
  async hydration() {
    const Title = () => h("h1", null, useConversation({ user: "bob" }).title, " ", useConnection().status);
    const place = document.createElement("div");
    document.body.append(place);
    place.innerHTML = renderToString(inChat(fakeClient("alice"), h(Title), h(Messages)));
    const served = place.textContent;
    const client = fakeClient("alice");
    client.put({
      connection: { status: "online", node: 1 },
      [BOB]: { title: "Bob", unread: 0, typing: [] },
      [`messages ${BOB}`]: { items: [{ id: "1", text: "hello" }], hasEarlier: false, loading: false },
    });
    /** @type {string[]} */
    const complaints = [];
    const onRecoverableError = (/** @type {unknown} */ error) => complaints.push(String(error));
    flushSync(() => hydrateRoot(place, inChat(client, h(Title), h(Messages)), { onRecoverableError }));
    await aMoment();
    return { served, shown: place.textContent, complaints };
  },
};

Object.assign(window, { scenarios });

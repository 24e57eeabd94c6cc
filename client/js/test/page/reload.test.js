// After a random history, a page that was open all the time shows what a newly loaded one shows. `SEED=N` plays another history.

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { test } from "node:test";
import { isDeepStrictEqual } from "node:util";
import { isFullSize, until } from "../node.js";
import { PATIENCE_MS } from "./browser.js";
import { startTeam } from "./team.js";

const NAMES = { nina: "Nina Berg", omar: "Omar Said", pia: "Pia Roth", quin: "Quin Adler", rui: "Rui Costa" };
const USERS = Object.keys(NAMES);
const SEEDS = process.env.SEED?.split(" ") ?? (isFullSize ? [1, 2, 3, 4, 5, 6] : [6]);
const STEPS = 45;
/** Nina sees, and so reads, all that comes. */
const TALL = { viewport: { width: 1400, height: 2400 } };

/** Nina's client is her other device. The service refuses many steps, which is part of the history. */
function makeHistory(seed, clients, places) {
  let draws = 0;
  const below = (end) => createHash("sha256").update(`${seed} ${++draws}`).digest().readUInt32BE() % end;
  const pick = (values) => values[below(values.length)];
  const sent = [];
  function words() {
    const users = below(2) ? [pick(["nina", ...USERS])] : [];
    return { text: `Bell ${draws} ${users.map((user) => `@${user}`)}`, mentions: { users } };
  }
  async function send(client, conversation, more) {
    const { text, mentions } = words();
    const { seq } = await client.send({ conversation, thread: more.thread }, text, { mentions, replyTo: more.replyTo });
    if (seq) sent.push({ conversation, seq, author: client, ...more });
  }

  return async function step(open) {
    const id = below(3) ? open.conversation : pick(places);
    const group = id.slice(2);
    const client = clients[pick(id.startsWith("p:") ? id.split(":").slice(1) : USERS)];
    const admin = clients[pick(["omar", "omar", "nina"])];
    const user = pick(USERS.slice(2));
    const { seq, author, thread } = pick(sent.filter((one) => one.conversation === id).slice(-5)) ?? {};
    const on = below(3) > 0;
    const { text, mentions } = words();
    const [one, other] = below(2) ? ["nina", user] : [user, "nina"];
    const ofMessage = [
      () => send(client, id, { replyTo: thread ? undefined : seq }),
      () => send(client, id, { thread: (id === open.conversation && open.thread) || thread || seq }),
      () => author.edit(id, seq, text, { mentions }),
      () => author.edit(id, seq, text, { mentions }),
      () => author.recall(id, seq),
      () => client.react(id, seq, pick(["👍", "🎉"]), on),
      () => admin.pin(id, seq, on),
    ];
    const ofGroup = [
      () => admin.invite(id, [user]),
      () => (on ? clients[user].leave(id) : admin.request({ type: "kick", group, user })),
      () => clients.omar.request({ type: "set_role", group, user: one, role: on ? "admin" : "member" }),
      () => admin.request({ type: "change_group", group, change: { name: `Tower ${draws}` } }),
      () => clients[user].request({ type: "join", group }),
      () => clients[user].request({ type: "join", group }),
      () => admin.request({ type: "answer_join", group, user, accept: on }),
    ];
    const ofPeople = [
      () => clients[one].request({ type: "ask_contact", user: other }),
      () => clients[one].request({ type: "answer_contact", user: other, accept: on }),
      () => clients[one].request({ type: "remove_contact", user: other }),
      () => clients[one].request({ type: on ? "unblock" : "block", user: other }),
      () => clients.nina.arrange(id, { shelf: on ? "main" : "archive" }),
      () => clients.nina.setProfile({ name: `Nina ${draws}` }),
    ];
    const plain = [() => send(client, id, {})];
    const kinds = [plain, seq ? ofMessage : plain, seq ? ofMessage : plain, id[0] === "g" ? ofGroup : plain, ofPeople];
    await pick(pick(kinds))().catch((error) => assert.ok(error.code, error));
  };
}

/** Runs in the page. It leaves out what tells of this visit: the line above new messages, with the gap that it makes, and the time. */
function shown(nodes) {
  const words = (node) => {
    const copy = node.cloneNode(true);
    for (const one of copy.querySelectorAll("time, .when, .face, .from, .said > .unseen")) one.remove();
    for (const one of copy.querySelectorAll("[data-icon]")) one.replaceWith(`[${one.dataset.icon}]`);
    for (const one of copy.querySelectorAll(".mention, [aria-pressed=true]")) one.prepend("*");
    return `${node.matches(".named") ? "*" : ""}${copy.textContent}`;
  };
  const visible = nodes.filter((node) => node.checkVisibility());
  const rows = visible.filter((node) => node.matches("[role=option]"));
  const lines = (list) => visible.filter((node) => node.parentNode === list).slice(-15);
  return {
    list: rows.sort((a, b) => a.ariaPosInSet - b.ariaPosInSet).map(words),
    messages: visible.filter((node) => node.id === "messages").map((list) => lines(list).map(words)),
    others: visible.filter((node) => !node.matches("#messages, li, [role=option]")).map(words),
  };
}
const PARTS = `#conversations [role=option], #messages, #messages > [data-id], #me, #threads, #requests, #folders, #title, #state,
  #pins b, .request-bar, .blocked-bar, #thread > header`;

async function assertSame(open, loaded, what) {
  let views;
  async function areSame() {
    views = await Promise.all([open, loaded].map((page) => page.locator(PARTS).evaluateAll(shown)));
    // The bar stays with the pin that it shows.
    for (const view of views) view.others = view.others.map((text) => text.replace(/message \d+ of/, "message of"));
    return isDeepStrictEqual(...views);
  }
  await until(areSame, what, PATIENCE_MS).catch(() => assert.deepEqual(...views, what));
}

for (const seed of SEEDS)
  test(`an open page shows what a reloaded one shows, seed ${seed}`, async (t) => {
    const { clients, pageOf } = await startTeam(t, NAMES);
    const { omar } = clients;
    const groups = [];
    for (const name of ["Tower", "Choir"]) {
      const id = await omar.createGroup(name, ["nina", "pia"], { kind: "public" });
      await omar.request({ type: "change_group", group: id.slice(2), change: { join: "approval" } });
      await omar.request({ type: "set_role", group: id.slice(2), user: "nina", role: "admin" });
      groups.push(id);
    }
    const { seq } = await omar.send(groups[1], "What shall we sing?");
    const opened = [
      { conversation: groups[0] },
      { conversation: "p:nina:pia" },
      { conversation: groups[1], thread: seq },
      { conversation: groups[0] },
    ];
    const step = makeHistory(seed, clients, [...groups, "p:nina:pia", "p:nina:quin"]);
    const [open, other] = await Promise.all([pageOf("nina", TALL), pageOf("nina", TALL)]);
    const show = (page, place) => page.locator("campanile-chat").evaluate((chat, target) => chat.open(target), place);
    for (const [round, place] of opened.entries()) {
      for (const { page } of [open, other]) await show(page, place);
      for (let count = 0; count < STEPS; count++) await step(place);
      // Nothing tells that another admin has declined a request, so the page asks when the user comes back to it.
      await open.page.evaluate(() => dispatchEvent(new Event("focus")));
      await other.page.reload();
      await other.page.locator("#menu").waitFor({ state: "attached" });
      await assertSame(open.page, other.page, `seed ${seed}, round ${round}`);
    }
    assert.deepEqual([...open.problems, ...other.problems], []);
  });

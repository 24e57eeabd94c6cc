// The story of journeys.test.js about a poll, the archive, a folder, and a group that is found by its name.

import assert from "node:assert/strict";
import { WebSocket } from "ws";
import { createClient } from "../../src/index.js";
import { until } from "../node.js";

const CHOSEN = ".option[aria-pressed=true][aria-disabled=false]";
const OTHER = ".option[aria-pressed=false][aria-disabled=false]";

/** `support` is the client of another user. */
export async function pollsAndTidies(she, { dev, backend, support, user, token }) {
  const group = crypto.randomUUID();
  const id = `g:${group}`;
  const name = `Canteen ${user.replace("-", "")}`;
  await backend.createGroup({ group, name, owner: user, members: ["support"] });
  const laptop = createClient({ url: dev.client, user, getToken: () => token, WebSocket });
  laptop.connect();
  const leave = support.open(id);
  try {
    await she.open(`${dev.page}#${new URLSearchParams({ user, token, chat: id })}`);
    await asks(she, support, id);
    await tidies(she, { support, laptop, id, name });
    await findsAGroup(she, { backend, support, user });
  } finally {
    leave();
    laptop.close();
  }
}

async function fill(she, selector, text) {
  await she.focus(selector);
  await she.type(text);
}

/** Its buttons move until all of it is loaded. */
async function openDetails(she) {
  await she.press("#details");
  await she.see("dialog:has(.members li) .access");
}

async function asks(she, support, id) {
  await she.press("#new-poll");
  await fill(she, "[name=question]", "Lunch?");
  await fill(she, '[aria-label="Option 1"]', "Pizza");
  await fill(she, '[aria-label="Option 2"]', "Sushi");
  await she.press("dialog .main", "Send poll");
  const { seq } = await until(() => support.getMessages(id).items.find(({ poll }) => poll), "the poll arrives");
  const theirs = () => support.getMessage(id, seq).poll;

  await support.vote(id, seq, [1]);
  await she.see(OTHER, "Sushi 1 vote");
  await she.press(OTHER, "Pizza 0 votes");
  await she.see(CHOSEN, "Pizza 1 vote");
  await she.press(OTHER, "Sushi 1 vote");
  await until(() => theirs().counts.join() === "0,2", "her changed vote is counted once");
  assert.deepEqual(theirs().mine, [1]);

  await she.reload();
  await she.see(CHOSEN, "Sushi 2 votes");
  await she.press(".poll .link", "View votes");
  await she.see(".votes li", "The Chair Shop");
  await she.press('dialog [aria-label="Close"]');
  await she.press(".poll .danger", "Close poll");
  await she.press(".poll .sure");
  await she.see(".poll", "Final results");
  await until(() => theirs().closed, "the other user sees the end");
  await assert.rejects(support.vote(id, seq, [0]), { name: "poll_closed" });
}

async function tidies(she, { support, laptop, id, name }) {
  await openDetails(she);
  await she.press("dialog button", "Archive for me");
  await she.see("#empty-part", "No conversations here.");
  await until(() => laptop.getConversation(id).shelf === "archive", "the laptop has it in the archive");
  await she.press("#folders button", "Archive");
  await she.see("[role=option]", name);
  await she.press("#folders button", "All");
  await she.see("#empty-part");

  await support.send(id, "The sushi is here.");
  await she.see("[role=option]", "The sushi is here.");
  await until(() => laptop.getConversation(id).shelf === "main", "it is back on the laptop");

  if (she.isPhone) await she.press("[role=option]", name);
  else await she.see("[role=option]", name, (node) => node.click());
  await openDetails(she);
  await she.press("dialog button", "New folder");
  await fill(she, ".new-folder input", "Work");
  await she.press("dialog .main");
  const [folder] = await until(
    () => laptop.getConversation(id).folders[0] && laptop.getFolders(),
    "the laptop's folder",
  );
  assert.equal(folder.name, "Work");
  await laptop.setFolder({ id: folder.id, name: "Office" });
  // The laptop may know of the folder first, and a tap on an open dialog's backdrop would only close it.
  const isClosed = (node) => !node.getRootNode().querySelector("dialog[open]");
  await until(() => she.see("#scroller", "", isClosed), "the dialog has closed");
  if (she.isPhone) await she.press("#back");
  await she.press("#folders button", "Office");
  await she.reload();
  await she.see("#folders [aria-pressed=true]", "Office");
  await she.see("[role=option]", name);
}

async function findsAGroup(she, { backend, support, user }) {
  const group = crypto.randomUUID();
  const word = `choir${user.replace("-", "")}x`;
  await backend.createGroup({ group, name: `The ${word}`, owner: "support" });
  await support.request({ type: "change_group", group, change: { findable: true } });
  await she.press("#new");
  await fill(she, "[name=people]", word);
  await she.press("dialog:has(.choose[hidden]) .found-groups button", "Join");
  await she.see(".note", "The Chair Shop listed the group in search");

  // As its owner she takes it out of the search.
  await support.request({ type: "set_role", group, user, role: "owner" });
  await she.see(".note", "the owner");
  await openDetails(she);
  await she.see(".access input:checked", "", (box) => box.click());
  await she.see(".note", "You unlisted the group");
}

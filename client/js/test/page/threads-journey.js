// A release is discussed in a thread while the group talks on. Its people use the chat page, the React example of the README, and a
// client that does not know threads. journeys.test.js runs it.

import assert from "node:assert/strict";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";
import { blockWith, codeBlocks } from "../../../react/test/guide/page.js";
import { until } from "../node.js";
import { newPage } from "./browser.js";

const README = new URL("../../../react/README.md", import.meta.url);

/** The README's threads in a page of the shop. */
async function reactApp({ dev, browser, shop, shopFiles }, { user, token }) {
  const contents = `
    import { createClient } from "@campanile/client";
    import { ChatProvider } from "@campanile/react";
    import { createRoot } from "react-dom/client";
    ${blockWith(codeBlocks(README), "jsx", "function Threads")}
    const client = createClient({ ...${JSON.stringify({ url: dev.client, user })}, getToken: () => "${token}", threads: true });
    createRoot(document.body).render(<ChatProvider client={client}><Threads /></ChatProvider>);`;
  const { outputFiles } = await build({
    stdin: { contents, loader: "jsx", resolveDir: fileURLToPath(new URL(".", README)) },
    bundle: true,
    write: false,
    format: "esm",
    jsx: "automatic",
    define: { "process.env.NODE_ENV": '"production"' },
  });
  shopFiles.set("threads.html", '<!doctype html><title>Threads</title><link rel="icon" href="data:,">');
  const page = await newPage(browser, { bypassCSP: true });
  await page.goto(`${shop.url}/threads.html`);
  await page.addScriptTag({ type: "module", content: outputFiles[0].text });
  return page;
}

export async function releaseInThread(she, world) {
  const { dev, backend, support, newUser } = world;
  const [her, author] = [await newUser(), await newUser()];
  const group = crypto.randomUUID();
  await backend.createGroup({ group, name: "Makers", owner: author.user, members: [her.user, "support"] });
  const { conversation, seq: thread } = await backend.send({ group }, "Shall we release on Friday?", {
    from: author.user,
  });
  await backend.send({ user: her.user }, "Lunch?", { from: "bob" });
  const answer = (text) => support.send({ conversation, thread }, text);
  const closeOld = support.open(conversation);
  const app = await reactApp(world, author);

  // She begins the thread.
  await she.open(`${dev.page}#${new URLSearchParams({ ...her, chat: conversation })}`);
  // The author's name draws the message again, and a tap at that moment would miss its button.
  await she.see(".message", "Customer");
  // It comes with the part that has the keys for messages.
  await she.see("#access");
  await she.press(she.isPhone ? ".message .more" : ".message", she.isPhone ? "" : "Shall we release");
  await she.press("[role=menuitem]", "Reply in thread");
  await she.see("#thread .note", "No replies yet");
  await she.write("The tests are green.");
  await she.send();
  await she.see('#thread .own:has([aria-label="sent"])', "The tests are green.");

  // The author follows without asking, and answers. To the third it is a plain reply.
  await app.getByRole("button", { name: "Shall we release on Friday? (1 unread)" }).click();
  await app.getByRole("button", { name: "(0 unread)" }).waitFor();
  await app.getByRole("button", { name: "Agree" }).click();
  await she.see("#thread .message", "Agreed");
  const plain = await until(
    () => support.getMessages(conversation).items.find(({ text }) => text === "Agreed"),
    "a reply",
  );
  assert.equal(plain.replyTo, thread);
  await app.getByRole("button", { name: "Leave" }).click();
  await app.getByRole("button", { name: "Shall we release" }).waitFor({ state: "detached" });
  await app.context().close();

  // The group talks on. A reload keeps the thread, and what she has begun to write.
  await support.send(conversation, "Who has the key?");
  await she.write("One more thing");
  await she.reload();
  await she.see("#thread .note", "2 replies");
  assert.equal(await she.draft(), "One more thing");
  // A message is read a frame after it was drawn.
  const read = `document.querySelector("campanile-chat").client.getConversation(${JSON.stringify({ conversation, thread })}).read`;
  await until(async () => (await she.run(read)) >= plain.seq, "the answer is read");
  await she.press('#thread [aria-label="Close thread"]');
  await she.see(".to-thread", "2 replies");
  const stream = await she.see(".message", "Who has the key?", (node) => node.parentNode.textContent);
  assert.doesNotMatch(stream, /Agreed|tests are green/);

  // More than a page of answers moves nothing in her list, but counts as one unread thread.
  await backend.send({ user: her.user }, "Lunch at one?", { from: "bob" });
  const { seq: early } = await answer("The changelog is missing.");
  const check = (number) => {
    const said = { body: { kind: "text", text: `Check ${number} is done.` }, client_msg_id: crypto.randomUUID() };
    return support.request({ type: "send", to: { group }, thread, ...said });
  };
  // Past the outbox, which sends one after the other.
  await Promise.all(Array.from({ length: 54 }, (_, place) => check(place + 1)));
  await check(55);
  await she.see(".to-thread", "58 replies");
  await she.see(".to-thread .badge", "56");
  if (she.isPhone) await she.press("#back");
  await she.see('[role=option][aria-posinset="1"]', "Lunch at one?");
  const line = await she.see("[role=option]", "Makers", (node) => [node.textContent, node.matches(".unread")]);
  assert.match(line[0], /Who has the key\?/);
  assert.equal(line[1], false);

  // Her list of threads leads to the first unread answer.
  await she.reload();
  await she.press('#threads[aria-label="Threads: 1 unread"]');
  await she.press(".threads button", "Check 55 is done.");
  await she.assertOnScreen("#thread .message", "The changelog is missing.");
  await she.press("#thread #newest", "new messages");
  await she.see("#thread .message:focus", "Check 55 is done.");

  // An answer has an address.
  await she.open("about:blank");
  await she.open(`${dev.page}#${new URLSearchParams({ ...her, chat: conversation, thread, at: early })}`);
  await she.assertOnScreen("#thread .message:focus", "The changelog is missing.");
  closeOld();
}

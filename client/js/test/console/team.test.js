// A team moves in: from an empty cluster with a mail server, with the console and the chat page alone.

import assert from "node:assert/strict";
import { FALSE_DEVICES, launch } from "../chromium.js";
import { journeyTest, until } from "../node.js";
import { inspect, newPage, PHONE, row } from "../page/browser.js";
import { startMailbox } from "../page/mailbox.js";
import { startCluster } from "./cluster.js";
import { DESKS } from "./officer.js";

const COLLEAGUES = ["Ann Berg", "Bo Lind", "Cy Tan", "Di Roy", "Eli Novak"];
const { go, look, submit, openDialog, flaws } = DESKS[0];

const press = (place, name) => place.getByRole("button", { name, exact: true }).click();

async function invite(desk, fields, boxes = []) {
  await go(desk, "People");
  const form = await openDialog(desk, "Invite people");
  for (const name of boxes) await form.getByRole("checkbox", { name }).check();
  await submit(form, fields, "Invite");
  return form.locator(".secret code").innerText();
}

async function signUp({ browser, mails }, link, name, context) {
  const address = `${name.split(" ")[0].toLowerCase()}@bell.example`;
  const page = await newPage(browser, { ignoreHTTPSErrors: true, permissions: ["microphone"], ...context });
  await page.goto(link);
  await page.locator("input[autocomplete=email]:visible").fill(address);
  await page.keyboard.press("Enter");
  await page.getByLabel("Your name").fill(name);
  await page.getByLabel("Code").fill(/^\w{4}-\w{4}$/m.exec(mails.findLast(({ to }) => to === address).text)[0]);
  await page.getByLabel("New password").fill("seven bells at noon");
  await page.keyboard.press("Enter");
  await page.locator("#me", { hasText: name }).waitFor();
  return page;
}

async function makeGroup(desk, name, members) {
  await go(desk, "Groups");
  const form = await openDialog(desk, "New group");
  for (const member of members) await form.getByRole("checkbox", { name: member }).check();
  await submit(form, { "Group name": name }, "Create group");
  await desk.getByRole("heading", { name }).waitFor();
}

journeyTest("invited colleagues can call and get alerts, and an invited client sees no other users", async (t) => {
  const { mails, address, close } = await startMailbox();
  t.after(close);
  const settings = `[notify.mail]\nserver = "${address}"\nfrom = "chat@bell.example"\ntls = false`;
  const cluster = await startCluster(process.env.CAMPANILE_BIN, 1, settings);
  t.after(cluster.stop);
  const browser = await launch(FALSE_DEVICES);
  t.after(() => browser.close());
  const desk = await newPage(browser, { ignoreHTTPSErrors: true });
  await desk.goto(`${cluster.console(1)}/#token=${cluster.token}`);
  const team = { "Team name": "Bell & Partners", "Your name": "Ada Roth", "Your email": "ada@bell.example" };
  await submit(desk, team, "Set up team");
  await desk.getByRole("heading", { name: "Your team is ready" }).waitFor();

  const link = await invite(desk, { "How many people can use the link": "5" });
  await inspect(desk, "an invitation");
  const pages = [];
  for (const name of COLLEAGUES) pages.push(await signUp({ browser, mails }, link, name));
  const [ann, bo, cy, di, eli] = pages;
  await Promise.all([cy.close(), di.close()]);
  assert.equal(await eli.title(), "Bell & Partners");

  await press(eli.locator("#around"), "Bo Lind");
  await eli.locator("#call-voice").click();
  await press(bo.locator("#call"), "Accept");
  for (const page of [bo, eli]) await page.locator("#call[data-phase=connected]").waitFor();
  await press(eli.locator("#call"), "Hang up");

  await makeGroup(desk, "Operations", ["Ann Berg", "Bo Lind"]);
  const tool = await openDialog(desk, "Add incoming webhook");
  await submit(tool, { "Display name": "Alerts" }, "Create webhook");
  const data = { attachments: [{ title: "Disk full", title_link: "https://alerts.example/1" }] };
  assert.equal(await (await desk.request.post(await tool.locator(".secret code").innerText(), { data })).text(), "ok");
  await look(desk, "an incoming webhook");
  await inspect(desk, "an incoming webhook");
  await row(ann, "Operations").click();
  await ann.locator("#around").getByRole("button", { name: "Eli Novak" }).waitFor();
  await look(ann, "a newcomer with a group");
  await ann.locator('#messages a[href="https://alerts.example/1"]', { hasText: "Disk full" }).waitFor();

  await makeGroup(desk, "Case 17", ["Ann Berg"]);
  const forClient = await invite(desk, {}, ["Invite as guests", "Case 17"]);
  const client = await signUp({ browser, mails }, forClient, "Carol Client", PHONE);
  await row(client, "Case 17").click();
  await client.getByRole("textbox", { name: "Message" }).fill("Good morning");
  await client.locator(".field .send").click();
  await row(ann, "Case 17").click();
  await ann.locator("#messages").getByText("Good morning").waitFor();
  await client.locator("#back").click();
  await client.locator("#new").click();
  const dialog = client.locator("#dialog");
  await until(async () => (await dialog.innerText()).includes("Ann Berg"), "the member of her group");
  const shown = await dialog.innerText();
  assert.deepEqual([COLLEAGUES.filter((name) => shown.includes(name)), flaws], [["Ann Berg"], []]);
});

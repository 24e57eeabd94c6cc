// Pictures of people and groups, on a real node.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { after, before, test } from "node:test";
import sharp from "sharp";
import { WebSocket } from "ws";
import { Server, signToken } from "../../../node/src/index.js";
import { createClient, createPictures } from "../../src/index.js";
import { launch } from "../chromium.js";
import { startNode, until } from "../node.js";
import { enter, inspect, PATIENCE_MS, row } from "./browser.js";

let dev;
let backend;

before(async () => {
  dev = await startNode();
  backend = new Server({ url: new URL(dev.api).origin, apiKey: dev.api_key });
});
after(() => dev?.stop());

async function newUser(t, user) {
  await backend.importUsers([{ user }]);
  const token = signToken({ key: readFileSync(dev.token_key_file, "utf8"), app: "main", user });
  const client = createClient({ url: dev.client, user, getToken: () => token, WebSocket });
  const pictures = createPictures(client);
  client.connect();
  t.after(() => {
    pictures.close();
    return client.close();
  });
  const sees = async (of) => (await client.request({ type: "get_picture", of })).picture;
  return { user, token, client, pictures, sees };
}

const plain = (background, width, height = width) => sharp({ create: { width, height, background, channels: 3 } });
const urlOf = async (image, type = "png") =>
  `data:image/${type};base64,${(await image.toFormat(type).toBuffer()).toString("base64")}`;

test("a photo becomes a small upright square without metadata, and others see each change", async (t) => {
  const nina = await newUser(t, "nina");
  const omar = await newUser(t, "omar");
  await nina.client.createGroup("Tower", ["omar"]);
  await omar.client.send({ user: "nina" }, "Hello");
  const browser = await launch();
  t.after(() => browser.close());
  const { page, problems } = await enter(browser, { url: dev.page, user: "nina", token: nina.token });
  const press = (name) => page.getByRole("button", { name, exact: true }).click();
  async function choose(buffer) {
    const [chooser] = await Promise.all([page.waitForEvent("filechooser"), press("Upload photo")]);
    await chooser.setFiles({ name: "me.jpg", mimeType: "image/jpeg", buffer });
  }
  // The camera lay on its side: the red half is the upper one. The green ends are outside the square.
  const half = async (colour, left) => ({ input: await plain(colour, 300, 600).png().toBuffer(), left, top: 0 });
  const photo = await plain("lime", 1000, 600)
    .composite([await half("red", 200), await half("blue", 500)])
    .withMetadata({ orientation: 6, exif: { IFD0: { Artist: "Nina at home" } } })
    .jpeg()
    .toBuffer();

  await page.locator("#me").click();
  await choose(Buffer.from("no picture"));
  await page.getByText("This file isn't a supported image.").waitFor();
  await choose(photo);
  await page.locator("#dialog .face img").waitFor();
  await inspect(page, "the own picture");
  const known = () => omar.client.getProfile("nina")?.avatar;
  const url = await omar.pictures.load("nina", await until(known, "Omar learns of it", PATIENCE_MS));
  const stored = sharp(Buffer.from(url.split(",")[1], "base64"));
  const { width, height, exif } = await stored.metadata();
  assert.deepEqual([width, height, exif], [256, 256, undefined]);
  const pixels = await stored.raw().toBuffer();
  const colourOf = (line) => [0, 1, 2].map((part) => Math.round(pixels[(line * 256 + 20) * 3 + part] / 255)).join("");
  assert.deepEqual([colourOf(20), colourOf(236)], ["100", "001"]);
  await press("Remove photo");
  await until(() => !known(), "Omar learns of its removal", PATIENCE_MS);
  assert.equal(await omar.sees({ user: "nina" }), undefined);
  await page.keyboard.press("Escape");

  await row(page, "omar").click();
  for (const type of ["png", "webp"]) {
    const his = await urlOf(plain("teal", 64), type);
    await omar.pictures.set(his);
    for (const place of [row(page, "omar"), page.locator("#about")]) await place.locator(`img[src="${his}"]`).waitFor();
  }

  await row(page, "Tower").click();
  await press("Conversation details");
  await choose(photo);
  await page.locator("#dialog .large img").waitFor();
  await page.reload();
  await row(page, "Tower").locator("img").waitFor();
  assert.deepEqual(problems, []);
});

test("pictures have limits and readers, and end with what refers to them", async (t) => {
  const [owner, member, stranger] = await Promise.all(["pia", "rolf", "sven"].map((user) => newUser(t, user)));
  const picture = await urlOf(plain("teal", 512));
  for (const wrong of [await urlOf(plain("teal", 513)), `data:image/svg+xml;base64,${btoa("<svg/>")}`, ""])
    await assert.rejects(owner.pictures.set(wrong), { name: "invalid_field" });

  // The node keeps only chunks with pixels, so one of those fills the picture up.
  const small = (await plain("teal", 8).png().toBuffer()).subarray(0, -12);
  const largest = Buffer.concat([small, Buffer.from("\0\0\x60\0IDAT")], 24 * 1024).toString("base64");
  await owner.pictures.set(`data:image/png;base64,${largest}`);
  await owner.client.setProfile({ name: "Pia" });
  assert.ok((await stranger.sees({ user: "pia" })).endsWith(largest));
  await backend.setProfile("pia", { name: "Pia" });
  assert.equal(await stranger.sees({ user: "pia" }), undefined);

  const group = crypto.randomUUID();
  const seen = () => Promise.all([member.sees({ group }), stranger.sees({ group })]);
  await owner.client.request({ type: "create_group", group, name: "Choir", members: ["rolf"] });
  await assert.rejects(member.pictures.set(picture, { group }), { name: "forbidden" });
  await owner.pictures.set(picture, { group });
  assert.deepEqual(await seen(), [picture, undefined]);
  await owner.client.request({ type: "change_group", group, change: { findable: true } });
  assert.deepEqual(await seen(), [picture, picture]);
  await owner.pictures.remove({ group });
  assert.deepEqual(await seen(), [undefined, undefined]);
  await owner.pictures.set(picture, { group });
  await owner.client.request({ type: "dissolve", group });
  assert.deepEqual(await seen(), [undefined, undefined]);
});

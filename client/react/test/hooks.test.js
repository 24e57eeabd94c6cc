import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";
import { launch } from "../../js/test/chromium.js";

/** @type {import("playwright-core").Browser} */
let browser;
before(async () => {
  browser = await launch();
});
after(() => browser?.close());

const FOLDER = fileURLToPath(new URL(".", import.meta.url));
const REACTS = {
  18: { react: "react-18", "react-dom": "react-dom-18" },
  19: {},
};

for (const [version, alias] of Object.entries(REACTS)) {
  test(`the hooks with React ${version}`, async (t) => {
    const page = await browser.newPage();
    /** @type {string[]} */
    const complaints = [];
    page.on("console", (message) => message.type() === "error" && complaints.push(message.text()));
    page.on("pageerror", (error) => complaints.push(String(error)));
    const bundle = await build({
      entryPoints: ["./page/main.js"],
      absWorkingDir: FOLDER,
      bundle: true,
      write: false,
      alias,
      define: { "process.env.NODE_ENV": '"development"' },
    });
    await page.addScriptTag({ content: bundle.outputFiles[0].text });
    /** @param {string} name */
    const run = (name) => page.evaluate((name) => /** @type {any} */ (window).scenarios[name](), name);

    await t.test("StrictMode connects, opens and watches once, and leaves nothing", async () => {
      const { version: running, begun, shown, ended, listeners } = await run("strictMode");
      assert.equal(running.split(".")[0], version);
      assert.deepEqual(begun, ["open p:alice:bob", "watch bob", "connect"]);
      assert.equal(shown, "helloonlineonline");
      assert.deepEqual(ended, ["close", "end open p:alice:bob", "end watch bob"]);
      assert.equal(listeners, 0);
    });

    await t.test("a stream is shown until its message comes", async () => {
      assert.deepEqual(await run("streams"), ["Noon", "", ""]);
    });

    await t.test("another conversation closes the one before", async () => {
      const asked = await run("anotherConversation");
      assert.deepEqual(asked, ["open p:alice:bob", "connect", "open p:alice:carol", "end open p:alice:bob"]);
    });

    await t.test("a component is drawn again only when what it shows changed", async () => {
      const { first, drawn, text } = await run("drawnWhenItChanged");
      assert.deepEqual(drawn, { ...first, connection: first.connection + 1, typing: first.typing + 1 });
      assert.equal(text, "onlinebob01");
    });

    await t.test("what is seen is read, once", async () => {
      assert.deepEqual(await run("readWhatIsSeen"), ["read p:alice:bob", "read p:alice:bob"]);
    });

    await t.test("a picture is blurred, then the one on this device, then the one of the service", async () => {
      const { drawn, sources, asked } = await run("picture");
      assert.deepEqual(drawn, ["cat.jpg", 80, 60, "cat"]);
      const blurred = "data:image/png;";
      assert.deepEqual(sources, [blurred, blurred, "data:,here", "data:,here", "/there"]);
      const [here, there] = ["file m  thumbnail", "file m 1 thumbnail"];
      assert.deepEqual(asked, [here, here, there], "asked again when online, and when it was sent");
    });

    await t.test("a file on its way says how far it is, and can be stopped", async () => {
      const { text, asked, sent } = await run("upload");
      assert.deepEqual({ text, sent }, { text: "0.5 false", sent: "no upload" });
      assert.deepEqual(asked, ["pause m", "continue m", "discard m"]);
    });

    await t.test("a poll is loaded anew after a lost connection, and is over at its end", async () => {
      assert.deepEqual(await run("poll"), [
        "connect",
        "poll p:alice:bob 4",
        "poll p:alice:bob 4",
        "vote p:alice:bob 4 1",
      ]);
    });

    await t.test("a folder is loaded whole, and the main list in pages", async () => {
      assert.deepEqual(await run("parts"), { text: "main true;main,archive false;", asked: ["load work", "connect"] });
    });

    await t.test("a search asks once for the newest text, and leaves nothing", async () => {
      assert.deepEqual(await run("search"), { shown: "pri", asked: ["connect", "search pri"], listeners: 0 });
    });

    await t.test("all components share one list of later items", async () => {
      assert.deepEqual(await run("later"), { shown: "pay pay pay ", askedAgain: [] });
    });

    await t.test("a page of the server is taken over without a complaint", async () => {
      const { served, shown, complaints } = await run("hydration");
      assert.deepEqual(
        { served, shown, complaints },
        { served: "bob connecting", shown: "Bob onlinehello", complaints: [] },
      );
    });

    assert.deepEqual(complaints, []);
  });
}

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { brotliCompressSync } from "node:zlib";
import { build } from "esbuild";
import { installPacked, TYPESCRIPT } from "../../node/test/packed.js";

const package_ = fileURLToPath(new URL("../", import.meta.url));

test("a page needs at most 24 kB of it to draw, 14 kB more to connect, and the rest on demand", async () => {
  const { outputFiles } = await build({
    stdin: { contents: 'export { createClient } from "./src/index.js";', resolveDir: package_ },
    bundle: true,
    minify: true,
    splitting: true,
    format: "esm",
    target: "es2022",
    outdir: "out",
    write: false,
  });
  const start = outputFiles.find(({ path }) => path.endsWith("stdin.js"));
  // What it shares with code that is loaded later is in files of their own.
  const needed = outputFiles.filter((file) => file === start || start.text.includes(`from"./${basename(file.path)}"`));
  const bytes = needed.reduce((sum, { contents }) => sum + brotliCompressSync(contents).length, 0);
  assert.ok(bytes <= 24_000, `${bytes} bytes`);
  const dial = outputFiles.find(({ path }) => basename(path).startsWith("dial-"));
  const connecting = brotliCompressSync(dial.contents).length;
  assert.ok(connecting <= 14_000, `${connecting} bytes`);
  assert.ok(!start.text.includes("AES-GCM"));
  assert.ok(!start.text.includes("image/webp"));
});

const app = `
import { createClient, type ChatClient, type Message } from "@campanile/client";

const chat: ChatClient = createClient({ url: "wss://chat.example.org/v1/connect", user: "alice", getToken: async () => "t" });
chat.on("message", (message: Message) => console.log(message.text.length));
chat.on("event", (event) => { if (event.event === "group_created") console.log(event.members.length); });
const answer = await chat.request({ type: "history", conversation: "p:alice:bob", after: 0 });
if (answer.type === "history") console.log(answer.events[0]?.seq);
const sent = await chat.send({ user: "bob" }, { file: new Blob(["a note"]), name: "note.txt" });
for (const item of chat.getMessages({ user: "bob" }).items) {
  if (item.type === "message" && item.attachment) console.log(sent.status, await chat.getFileUrl(item, { thumbnail: true }));
  if (item.type === "message" && item.body?.kind === "image") console.log(item.body.size, item.body.preview);
}
// @ts-expect-error There is no such request.
chat.request({ type: "histories" });
// @ts-expect-error A user is needed.
createClient({ url: "wss://chat.example.org/v1/connect", getToken: () => "t" });
`;

test("the package has types that a strict project accepts", (t) => {
  const directory = installPacked(t);
  writeFileSync(join(directory, "package.json"), '{"type": "module"}');
  writeFileSync(join(directory, "app.ts"), app);
  const strict = [
    "--strict",
    "--noEmit",
    "--exactOptionalPropertyTypes",
    "--noUncheckedIndexedAccess",
    "--target",
    "es2022",
  ];
  execFileSync(process.execPath, [TYPESCRIPT, ...strict, "--module", "nodenext", "--types", "", "app.ts"], {
    cwd: directory,
    stdio: "inherit",
  });
});

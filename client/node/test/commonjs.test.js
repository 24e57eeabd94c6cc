import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { installPacked, TYPESCRIPT } from "./packed.js";

const app = `
import { Server, type Message } from "@campanile/server";
import { createClient } from "@campanile/client";

const server = new Server({ url: "https://chat.example.org", apiKey: "cak_1" });
export async function follow(): Promise<void> {
  const { seq } = await server.send({ user: "bob" }, "hello");
  for await (const event of server.events({ store: "events.json" })) console.log(event.id, seq.toFixed(), createClient.name);
  for await (const { marks } of server.searchAll({ user: "bob", text: "hello" })) console.log(marks.text[0][0].toFixed());
  const { id } = await server.broadcast("Sale!", { filter: { kinds: ["person"] } });
  for await (const one of server.all("GET /users/{user}/scheduled", { user: "bob" })) console.log(id, one.later_id.length);
}
export const length = (message: Message) => message.text.length;
// @ts-expect-error There is no such method.
server.nothing();
`;

test("Jest, require and TypeScript without modules load the packages", (t) => {
  const directory = installPacked(t);
  writeFileSync(join(directory, "package.json"), "{}");
  writeFileSync(join(directory, "app.ts"), app);
  const program =
    'const { Server } = require("@campanile/server"); console.log(typeof Server, typeof require("@campanile/client").createClient)';
  // Jest has the same conditions, and no `import` of modules either.
  const said = execFileSync(process.execPath, ["-e", program], { cwd: directory, encoding: "utf8" });
  assert.equal(said, "function function\n");
  const strict = ["--strict", "--noEmit", "--target", "es2022", "--types", "node", "--module", "node16"];
  execFileSync(process.execPath, [TYPESCRIPT, ...strict, "app.ts"], { cwd: directory, stdio: "inherit" });
  // Before `exports`, TypeScript read these.
  for (const name of ["client", "server"]) {
    const installed = join(directory, "node_modules/@campanile", name);
    const { main, types } = JSON.parse(readFileSync(join(installed, "package.json"), "utf8"));
    for (const file of [main, types, "LICENSE"]) assert.ok(existsSync(join(installed, file)), file);
  }
});

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";

const client = fileURLToPath(new URL("../../", import.meta.url));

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
  const directory = mkdtempSync(join(tmpdir(), "campanile-commonjs-"));
  t.after(() => rmSync(directory, { recursive: true }));
  for (const [name, folder] of Object.entries({ client: "js", server: "node" })) {
    const installed = join(directory, "node_modules/@campanile", name);
    mkdirSync(installed, { recursive: true });
    const pack = ["pack", "--json", "--pack-destination", directory];
    const packed = execFileSync("npm", pack, { cwd: join(client, folder), encoding: "utf8", stdio: "pipe" });
    // Scripts of the package print before it.
    const [{ filename }] = JSON.parse(packed.slice(packed.indexOf("[\n")));
    execFileSync("tar", ["-xzf", join(directory, filename), "-C", installed, "--strip-components", "1"]);
  }
  symlinkSync(join(client, "node_modules/@types"), join(directory, "node_modules/@types"));
  writeFileSync(join(directory, "package.json"), "{}");
  writeFileSync(join(directory, "app.ts"), app);
  const program =
    'const { Server } = require("@campanile/server"); console.log(typeof Server, typeof require("@campanile/client").createClient)';
  // Jest has the same conditions, and no `import` of modules either.
  const said = execFileSync(process.execPath, ["-e", program], { cwd: directory, encoding: "utf8" });
  assert.equal(said, "function function\n");
  const typescript = join(client, "node_modules/typescript/bin/tsc");
  const strict = ["--strict", "--noEmit", "--target", "es2022", "--types", "node", "--module", "node16"];
  execFileSync(process.execPath, [typescript, ...strict, "app.ts"], { cwd: directory, stdio: "inherit" });
  // Before `exports`, TypeScript read these.
  for (const name of ["client", "server"]) {
    const installed = join(directory, "node_modules/@campanile", name);
    const { main, types } = JSON.parse(readFileSync(join(installed, "package.json"), "utf8"));
    for (const file of [main, types, "LICENSE"]) assert.ok(existsSync(join(installed, file)), file);
  }
});

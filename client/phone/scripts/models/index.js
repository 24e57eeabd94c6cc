// Writes the typed models of the SDKs for phones: `node index.js [--check] [kotlin] [dart] [swift]`.
// With `--check` it writes nothing, and fails if a file is out of date.
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { parseArgs } from "node:util";
import { readModels } from "./read.js";

const client = new URL("../../../", import.meta.url);
const read = (path) => JSON.parse(readFileSync(new URL(path, client), "utf8"));
const { values, positionals } = parseArgs({ options: { check: { type: "boolean" } }, allowPositionals: true });

for (const name of positionals.length ? positionals : ["kotlin", "dart", "swift"]) {
  const language = await import(`./${name}.js`);
  const models = readModels(read("phone/interface.json"), read("../docs/asyncapi.json"), language);
  for (const [path, text] of Object.entries(language.print(models))) {
    const file = new URL(path, client);
    if (existsSync(file) && readFileSync(file, "utf8") === text) continue;
    if (values.check) {
      console.error(`client/${path} is out of date: run node client/phone/scripts/models/index.js ${name}`);
      process.exitCode = 1;
    } else {
      mkdirSync(new URL(".", file), { recursive: true });
      writeFileSync(file, text);
    }
  }
}

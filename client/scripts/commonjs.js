// Writes dist/: a package once more as CommonJS, for Jest, `require` and older TypeScript. Runs in the folder of the package:
// `node ../scripts/commonjs.js TYPES ENTRY…`. TYPES is the folder of its declarations.
import { readdirSync, readFileSync } from "node:fs";
import { join, relative } from "node:path";
import { build } from "esbuild";
import { writeFolder } from "./write.js";

const [types, ...entryPoints] = process.argv.slice(2);

const { outputFiles } = await build({
  entryPoints,
  outdir: "dist",
  write: false,
  bundle: true,
  packages: "external",
  format: "cjs",
  platform: "neutral",
  target: "es2022",
  external: ["node:*"],
  // Jest runs no `import()`.
  supported: { "dynamic-import": false },
});
const files = new Map(outputFiles.map(({ path, text }) => [relative("dist", path), text]));
files.set("package.json", '{ "type": "commonjs" }\n');
// To TypeScript a declaration is of the kind that its nearest package.json names.
for (const name of readdirSync(types).filter((name) => name.endsWith(".d.ts"))) {
  files.set(join("types", name), readFileSync(join(types, name), "utf8"));
}
writeFolder("dist", files);

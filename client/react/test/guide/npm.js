// npm for the guide, on a machine without a registry. The real npm installs our packed files. Vite's template, React and Vite itself come
// from the packages that are installed here.
import { execFileSync } from "node:child_process";
import { existsSync, lstatSync, readdirSync, renameSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

const INSTALLED = fileURLToPath(new URL("../../../node_modules", import.meta.url));

const [command, ...words] = process.argv.slice(2);
if (command === "create" && words[0] === "vite@latest") {
  const options = words.slice(1).filter((word) => word !== "--");
  execFileSync(process.execPath, [join(INSTALLED, "create-vite/index.js"), ...options]);
} else if (command === "install") {
  install(words);
  linkAllOthers();
} else {
  throw new Error(`the guide asks npm for something new: ${process.argv.slice(2).join(" ")}`);
}

/** Fails if npm would have to ask a registry for one of these, or for what they depend on. @param {string[]} files */
function install(files) {
  const hasManifest = existsSync("package.json");
  if (hasManifest) renameSync("package.json", "package.json.own");
  writeFileSync("package.json", '{ "private": true }\n');
  const offline = ["--offline", "--cache", "npm-cache", "--legacy-peer-deps", "--no-audit", "--no-fund"];
  execFileSync("npm", ["install", "--prefix", ".", ...offline, ...files]);
  if (hasManifest) renameSync("package.json.own", "package.json");
}

function linkAllOthers() {
  for (const name of readdirSync(INSTALLED)) {
    const isThere = lstatSync(join("node_modules", name), { throwIfNoEntry: false });
    if (!name.startsWith(".") && !isThere) symlinkSync(join(INSTALLED, name), join("node_modules", name));
  }
}

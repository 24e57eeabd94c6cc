// @ts-check
// `npm run build` writes the files that a node serves. With `package` it writes those of the npm package.

import { mkdir, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { dirname, extname, join } from "node:path";
import { stamp } from "../../scripts/stamp.js";
import { buildNodeFiles, buildPackage, HERE, NODE_PAGE, rustModule } from "./bundle.js";

/** Leaves alone what is right already: cargo does not compile again, and two packs can run at once. @param {string} folder @param {Map<string, string>} files */
async function write(folder, files) {
  for (const [name, text] of files) {
    const path = join(folder, name);
    await mkdir(dirname(path), { recursive: true });
    if (text !== (await readFile(path, "utf8").catch(() => undefined))) await writeFile(path, text);
  }
  const stale = (await readdir(folder, { recursive: true })).filter((name) => extname(name) && !files.has(name));
  for (const name of stale) await rm(join(folder, name), { force: true });
}

if (process.argv[2] === "package") await write(join(HERE, "dist"), await buildPackage());
else {
  const files = await buildNodeFiles();
  await write(join(NODE_PAGE, "built"), files.set("mod.rs", rustModule(files.keys())));
  stamp(join(HERE, "../scripts/bundle.stamp"));
}

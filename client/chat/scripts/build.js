// @ts-check
// `npm run build` writes the files that a node serves. With `package` it writes those of the npm package.

import { mkdir, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { buildNodeFiles, buildPackage, HERE, NODE_PAGE, rustModule } from "./bundle.js";

if (process.argv[2] === "package") {
  await rm(join(HERE, "dist"), { recursive: true, force: true });
  await buildPackage();
} else {
  const files = await buildNodeFiles();
  const built = join(NODE_PAGE, "built");
  await rm(built, { recursive: true, force: true });
  await mkdir(join(built, "page"), { recursive: true });
  for (const [path, text] of files) await writeFile(join(built, path), text);
  await writeFile(join(built, "mod.rs"), rustModule(files.keys()));
}

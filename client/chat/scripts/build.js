// @ts-check
// `npm run build` writes the files that a node serves. With `package` it writes those of the npm package.

import { join } from "node:path";
import { stamp } from "../../scripts/stamp.js";
import { writeFolder } from "../../scripts/write.js";
import { buildNodeFiles, buildPackage, HERE, NODE_PAGE, rustModule } from "./bundle.js";

if (process.argv[2] === "package") writeFolder(join(HERE, "dist"), await buildPackage());
else {
  const files = await buildNodeFiles();
  writeFolder(join(NODE_PAGE, "built"), files.set("mod.rs", rustModule(files.keys())));
  stamp(join(HERE, "../scripts/bundle.stamp"));
}

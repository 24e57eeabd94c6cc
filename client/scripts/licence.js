// Copies the licence into the package that is being packed, because npm leaves symbolic links out.

import { copyFileSync, existsSync } from "node:fs";

// An earlier copy stays, because another process may be packing it.
if (!existsSync("LICENSE")) copyFileSync(new URL("../../LICENSE", import.meta.url), "LICENSE");

// @ts-check
// Importing this defines the elements.

import { ChatElement } from "./element.js";
import { PART_NAMES, Part } from "./parts.js";

// A page may load the package and kit.js, or two versions: the first one counts.
if (globalThis.customElements && !customElements.get("campanile-chat")) {
  for (const name of PART_NAMES) customElements.define(`campanile-${name}`, class extends Part {});
  customElements.define("campanile-chat", ChatElement);
}

export { ChatElement };

export { describeChange } from "./changes.js";
export { createClient } from "./client.js";
export { previewPixels } from "./preview.js";
export { createSearch } from "./search.js";

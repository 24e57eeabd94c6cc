export { describeChange } from "./changes.js";
export { createClient } from "./client.js";
export { createLater } from "./later.js";
export { previewPixels } from "./preview.js";
export { createSaved } from "./saved.js";
export { createSearch } from "./search.js";

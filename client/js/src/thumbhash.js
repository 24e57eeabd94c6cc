export { previewOf } from "./upload/preview.js";

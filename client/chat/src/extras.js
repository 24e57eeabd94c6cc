// @ts-check
// What the first paint does not need, but most visits do. It is loaded as one file once the client is online.

import css from "./extras.css";
import { addStyles } from "./styles.js";

export { ask } from "./dialogs/asks.js";
export { details } from "./dialogs/details.js";
export { newConversation, own } from "./dialogs/dialogs.js";
export { makeRecorder } from "./files/recorder.js";
export { makeMenu } from "./menu.js";

addStyles(css);

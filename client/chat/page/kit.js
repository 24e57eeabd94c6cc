// @ts-check
// /kit.js: the elements, for the service that serves them.

import { ChatElement } from "../src/element.js";
import "../src/index.js";

// The bundle lies in page/. Elements look at this only after the script has run.
ChatElement.usualService = new URL("..", import.meta.url).href;

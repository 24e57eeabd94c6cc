// Before the page is drawn: it has the chosen theme, and who stays logged in on this device sees no form that they do not need.
// This is no module, because those run later.

import "../../../node/server/src/assets/loading.js";
import { appearance, applyTheme } from "../src/personal/theme.js";

applyTheme();
addEventListener("storage", ({ key }) => key?.endsWith("/theme") && applyTheme());
// The HTML is in English.
document.documentElement.classList.toggle("untranslated", (appearance.get("language") || "en") !== "en");

try {
  const hasStaying = localStorage.getItem("campanile/staying")?.startsWith("[{");
  document.documentElement.classList.toggle("stays", Boolean(hasStaying) || location.hash.startsWith("#campanile_"));
} catch {
  // Some private windows have no storage: there no login is kept.
}

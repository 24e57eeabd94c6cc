// Before the page is drawn: who stays logged in on this device sees no form that they do not need. This is no module, because those run later.

import "../../../node/server/src/assets/loading.js";

try {
  const hasStaying = localStorage.getItem("campanile/staying")?.startsWith("[{");
  document.documentElement.classList.toggle("stays", Boolean(hasStaying) || location.hash.startsWith("#campanile_"));
} catch {
  // Some private windows have no storage: there no login is kept.
}

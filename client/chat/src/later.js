// @ts-check
// Code that is loaded when the user first needs it.

import { tell } from "./dom.js";
import { t } from "./language.js";

/**
 * Calls `use` with the module. The network may be away, or the service may have been upgraded since this page was loaded.
 * @template Module @param {Promise<Module>} loading @param {(module: Module) => unknown} use
 */
export const later = (loading, use) =>
  loading.then(use, () => tell(t("This did not load. Check the connection, or reload the page.")));

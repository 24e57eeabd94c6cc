// A table that grows by a page with each press of "Show more".

import { make } from "./dom.js";
import { deed } from "./forms.js";
import { t } from "./words.js";

/**
 * @template T
 * @param {(before: T[]) => Promise<{ items: T[], more: boolean }>} read The page that follows the items so far.
 * @param {(items: T[]) => HTMLElement} draw
 */
export async function paged(read, draw) {
  const shown = make("div", { className: "stack" });
  /** @type {T[]} */
  const all = [];
  async function run() {
    const before = all.length;
    const { items, more } = await read(all);
    all.push(...items);
    shown.replaceChildren(draw(all), more ? deed({ verb: t("Show more"), plain: true, run }, []) : "");
    if (before) shown.querySelectorAll("tbody tr")[before]?.querySelector("a")?.focus();
  }
  await run();
  return shown;
}

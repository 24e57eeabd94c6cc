// @ts-check
// The links to all pages, and the account. On a phone they are in a drawer.

import { isPerson, who } from "./api.js";
import { at, icon, make } from "./dom.js";
import * as factor from "./factor.js";
import { waitingReviews } from "./reports/count.js";
import { choose, language, number, t } from "./words.js";

/** Headings, with the paths of their pages. @type {[string, string[]][]} */
const AREAS = [
  ["", [""]],
  [t("Team"), ["people", "groups", "reports", "settings"]],
  [t("Security"), ["incidents", "blocks", "logs", "privacy", "promises", "staff", "access"]],
  [t("Server"), ["apps", "cluster"]],
];

/** @param {Map<string, string>} titles Of the pages that this account may open, by path. @param {() => void} signOut */
export function drawSidebar(titles, signOut) {
  const link = (/** @type {string} */ path) =>
    make("li", null, make("a", { href: `#/${path}` }, icon(path || "overview"), titles.get(path)));
  const areas = AREAS.flatMap(([heading, paths]) => {
    const links = paths.filter((path) => titles.has(path)).map(link);
    if (!links.length) return [];
    const list = make("ul", { "aria-label": heading || undefined }, links);
    return heading ? [make("p", { "aria-hidden": "true" }, heading), list] : [list];
  });
  at("pages").replaceChildren(...areas);
  at("pages").setAttribute("aria-label", t("Pages"));
  at("menu").replaceChildren(icon("menu"));
  at("menu").setAttribute("aria-label", t("Menu"));
  const other = language === "zh" ? "en" : "zh";
  at("account").replaceChildren(
    isPerson() ? make("a", { href: "#/factor" }, icon("access"), factor.title()) : "",
    make(
      "button",
      { lang: other, onclick: () => choose(other) },
      icon("language"),
      other === "en" ? "English" : "中文",
    ),
    make("button", { onclick: signOut }, icon("leave"), t("Log out {name}", { name: who().name })),
  );
  at("bar").hidden = false;
}

/** Marks the open page, and renews the count of reports. A timer for that would keep an idle session alive. @param {string} path */
export async function updateSidebar(path) {
  for (const link of at("pages").querySelectorAll("a")) {
    if (link.getAttribute("href") === `#/${path}`) link.setAttribute("aria-current", "page");
    else link.removeAttribute("aria-current");
  }
  const count = (await waitingReviews()).reduce((sum, { held, reported }) => sum + held + reported, 0);
  const reports = at("pages").querySelector("a[href='#/reports']");
  reports?.querySelector(".count")?.remove();
  if (count) reports?.append(make("span", { className: "count" }, " ", number(count)));
}

// @ts-check
// A node lets the sites of all its apps frame its pages. Each site may show only the users of its own app.

import { t } from "./language.js";

export const isFramed = () => window.top !== window;

/** Why this page must not show a user of `app` here; empty if it may. @param {string} app */
export async function frameRefusal(app) {
  if (!isFramed()) return "";
  const from = new URLSearchParams(location.search).get("from") ?? "";
  try {
    const answer = await fetch(`my-data/app?${new URLSearchParams({ app, from })}`);
    if (!answer.ok) return t("There is no connection.");
    return (await answer.json()).may_frame ? "" : t("This site may not show accounts of this app.");
  } catch {
    return t("There is no connection.");
  }
}

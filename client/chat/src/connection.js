// A quiet line while the connection is away.

import { set } from "./dom.js";
import { t } from "./language.js";
import { directoryOutage, refusal } from "./words.js";

/** With a site's token, its user can do nothing about these. */
const MISTAKES_OF_A_SITE = /^(no_token|bad_credentials|wrong_user|wrong_app|forbidden|client_not_registered)$/;

/** Why it ended for good. */
export function ending({ error }, hasToken = false) {
  if (hasToken ? MISTAKES_OF_A_SITE.test(error?.name) : error?.name === "forbidden")
    return t("The chat is not available now.");
  return error ? refusal(error) : t("There is no connection.");
}

/** Keeps `line` right. Returns what to call after each change. */
export function makeConnectionLine(client, line) {
  let countdown;
  return function draw() {
    clearTimeout(countdown);
    const { status, reason, retryAt = 0 } = client.getConnection();
    if (status === "online" || !line.isConnected) return set(line, "textContent", "");
    if (status === "closed") return;
    const seconds = Math.ceil((retryAt - Date.now()) / 1_000);
    const trying = seconds > 0 ? t("Next try in {seconds} s.", { seconds }) : t("Connecting…");
    const lost =
      status === "recovering" &&
      (directoryOutage(reason) ?? t(navigator.onLine ? "There is no connection." : "You are offline."));
    set(line, "textContent", [lost, trying].filter(Boolean).join(" "));
    if (seconds > 0) countdown = setTimeout(draw, 1_000);
  };
}

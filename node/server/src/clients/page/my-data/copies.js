// A copy of everything: asked for once, it appears by itself, and can be fetched until it runs out.

import { make } from "#chat/dom.js";
import { answerLine, run } from "#chat/forms.js";
import { t } from "#chat/language.js";
import { inFull } from "#chat/time.js";
import { filled, section } from "./visit.js";

/** @typedef {import("./visit.js").Visit} Visit */

/** Between looks at whether it is ready. Mostly that takes a second, during an incident some days. */
const FIRST_LOOK_MS = 1_000;
const LONGEST_PAUSE_MS = 30_000;

/** @param {any} request */
const isMade = ({ right, state }) => right === "access" && ["received", "verified", "running"].includes(state);

/** @param {Visit} visit */
export function copies(visit) {
  const button = make("button", { className: "main", type: "button" }, t("Request export"));
  const ready = make("div", { className: "ready", role: "status" });
  const line = answerLine();
  /** @type {ReturnType<typeof setTimeout> | undefined} */
  let timer;
  /** Of the answer to this page's own request, should the list have none. @type {any} */
  let asked;

  /** @param {number} pauseMs */
  async function look(pauseMs) {
    clearTimeout(timer);
    const { rights } = await visit.ask({ type: "rights" });
    const newest = rights.filter(isMade).at(-1);
    const copy = newest?.archive
      ? newest
      : newest && newest.request === asked?.request && asked.archive
        ? asked
        : undefined;
    draw(newest, copy);
    if (!newest || copy || !button.isConnected) return;
    const next = Math.min(pauseMs * 2, LONGEST_PAUSE_MS);
    // Without a connection the next look comes all the same.
    timer = setTimeout(() => look(next).catch(() => look(next)), pauseMs);
  }

  /** @param {any} request @param {any} copy */
  function draw(request, copy) {
    button.textContent = t(copy ? "Request new export" : "Request export");
    button.className = copy ? "quiet" : "main";
    button.hidden = Boolean(request && !copy);
    if (ready.dataset.shown === `${request?.request} ${copy?.archive}`) return;
    ready.dataset.shown = `${request?.request} ${copy?.archive}`;
    if (copy) {
      const link = make(
        "a",
        { className: "main", href: `.${copy.archive}?format=zip`, download: "" },
        t("Download export"),
      );
      const until =
        copy.archive_until_ms && t("You can download it until {time}.", { time: inFull(copy.archive_until_ms) });
      ready.replaceChildren(make("p", {}, t("Your export is ready."), " ", until || ""), link);
    } else if (request) {
      const due = t("It will be ready by {time} at the latest.", { time: inFull(request.due_ms) });
      ready.replaceChildren(make("p", {}, t("Your export is being prepared. It will appear here."), " ", due));
    } else ready.replaceChildren();
  }

  button.onclick = () =>
    run(button, line, () =>
      visit.confirmed(async (auth) => {
        asked = await visit.ask({ type: "ask_right", request: crypto.randomUUID(), right: "access", auth });
        await look(FIRST_LOOK_MS);
        ready.querySelector("a")?.focus();
      }),
    );
  filled(ready, () => look(FIRST_LOOK_MS));
  return section(
    t("Export your data"),
    make("p", {}, t("Download your messages, contacts, groups, devices and logins, to read or to move elsewhere.")),
    ready,
    line.nodes,
    make("p", {}, button),
  );
}

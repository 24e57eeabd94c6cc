// @ts-check
// Messages that people have reported or that a filter holds, and a moderator's decisions.

import { ask, bytes, get, may, part } from "./api.js";
import { dialogButton } from "./dialog.js";
import { badge, header, make } from "./dom.js";
import { deed } from "./forms.js";
import { appChoice, apps, groupLink } from "./people/find.js";
import { personLabel } from "./people/label.js";
import { content } from "./reports/content.js";
import { forgetReviewCounts, waitingReviews } from "./reports/count.js";
import { updateSidebar } from "./sidebar.js";
import { ago, explained, number, t, time } from "./words.js";

export const title = () => t("Reports");
/** @type {[string, string]} */
export const needs = ["GET", "/apps/{app}/reviews"];

/** @typedef {() => Promise<void>} Redraw */

/** @param {string} app @param {any} review */
function place(app, { conversation, group_name }) {
  const [kind, ...ids] = conversation.split(":");
  if (kind === "g") return make("span", null, explained(t("Group"), " "), groupLink(app, ids[0], group_name));
  if (kind !== "p") return make("code", null, conversation);
  const [one, other] = ids.map((/** @type {string} */ user) => personLabel(app, { user }, { address: false }));
  return make("span", null, explained(t("Direct message"), " "), one, " · ", other);
}

/** What the reporter saw comes first, because the author may have changed it since. @param {string} app @param {string} at @param {any} review */
function message(app, at, { kind, author, body, reported_body, edited, recalled }) {
  const mayRead = kind === "reported" && may("GET", "/apps/{app}/reviews/{review}/file");
  const read = mayRead ? (/** @type {string} */ file) => bytes(`${at}/file?file=${part(file)}`) : undefined;
  const seen = make(
    "blockquote",
    null,
    author && make("div", { className: "author" }, personLabel(app, { user: author })),
    content(app, reported_body ?? body, read),
  );
  if (recalled) return [seen, make("p", null, badge(t("Deleted after the report"), "warn"))];
  if (!edited) return [seen];
  if (!reported_body) return [seen, make("p", null, badge(t("Edited")))];
  return [
    seen,
    make("p", null, badge(t("Edited after the report"), "warn")),
    make("blockquote", null, content(app, body)),
  ];
}

/** @param {string} app @param {any} review */
function cause(app, { kind, filter, by, text }) {
  if (kind === "held") return make("p", null, t("Held by filter {filter}", { filter }));
  return make(
    "p",
    null,
    t("Reported by"),
    " ",
    by && personLabel(app, { user: by }, { address: false }),
    explained(" ", " ").trimStart(),
    text ? make("q", null, text) : make("span", { className: "faint" }, t("no reason given")),
  );
}

/** @param {string} app @param {any} review */
const pathOf = (app, review) => `/apps/${part(app)}/reviews/${part(review.id)}`;

/**
 * Sends a decision for each review of a message. Fails if all of them had ended, because the earlier decision stands.
 * @param {string[]} paths @param {string} method @param {string} [step]
 */
async function decide(paths, method, step = "") {
  let isDecided = false;
  for (const path of paths) {
    try {
      const { duplicate } = await ask(method, path + step);
      // The repetition of an approval whose answer was lost is a duplicate too, and has delivered the message.
      isDecided ||= !duplicate || method === "POST";
    } catch (error) {
      if (Object(error).problem?.name !== "no_such_resource") throw error;
    }
  }
  if (!isDecided) throw new Error(t("This was already decided, so nothing changed. Reload the page."));
}

/** @param {string[]} paths @param {any} review @param {Redraw} then */
function decisions(paths, { kind, recalled }, then) {
  const end = () => decide(paths, "DELETE");
  /** @param {string} verb @param {string} effect @param {() => Promise<unknown>} run @param {string} done */
  const destructive = (verb, effect, run, done) =>
    dialogButton(verb, deed({ verb, danger: true, run, done }, [make("p", null, effect)], then));
  if (kind === "held")
    return [
      deed({ verb: t("Approve"), run: () => decide(paths, "POST", "/approve"), done: t("Approved") }, [], then),
      destructive(t("Reject"), t("The message is never delivered. This cannot be undone."), end, t("Rejected")),
    ];
  const effect = t("The message is deleted for everyone, and the report is closed. This cannot be undone.");
  return [
    !recalled &&
      may("POST", "/apps/{app}/reviews/{review}/remove") &&
      destructive(t("Delete message"), effect, () => decide(paths, "POST", "/remove"), t("Message deleted")),
    deed({ verb: t("Dismiss"), plain: true, run: end, done: t("Report dismissed") }, [], then),
    !recalled && make("small", null, t("Dismissing leaves the message in the chat.")),
  ];
}

/** The other cards stay as they are, with their pictures and the reader's place. @param {HTMLElement} card @param {Redraw} redraw */
async function removeCard(card, redraw) {
  const next = [card.nextElementSibling, card.previousElementSibling].find((one) => one?.matches("article"));
  if (!(next instanceof HTMLElement)) return redraw();
  card.remove();
  next.focus({ preventScroll: true });
  forgetReviewCounts();
  await updateSidebar("reports");
}

/** @param {string} app @param {any[]} reviews Of the same message. @param {Redraw} redraw */
function card(app, reviews, redraw) {
  const [review] = reviews;
  const paths = reviews.map((one) => pathOf(app, one));
  const buttons = decisions(paths, review, () => removeCard(shown, redraw));
  /** @type {HTMLElement} */
  const shown = make(
    "article",
    { className: "card review", tabIndex: -1 },
    make(
      "div",
      { className: "row" },
      review.kind === "held" ? badge(t("Held"), "warn") : badge(t("Reported"), "bad"),
      place(app, review),
      make("small", { title: time(review.time_ms) }, ago(review.time_ms)),
    ),
    message(app, paths[0], review),
    reviews.map((one) => cause(app, one)),
    make("div", { className: "row" }, buttons),
  );
  return shown;
}

/** Reporters who saw the same version of a message share a card. @param {any} review */
const versionOf = ({ id, kind, conversation, seq, reported_body }) =>
  kind === "held" ? id : JSON.stringify([conversation, seq, reported_body]);

/** @param {string} app @param {Redraw} redraw @param {string} [after] @returns {Promise<HTMLElement[]>} */
async function cards(app, redraw, after) {
  const { reviews, more } = await get(`/apps/${part(app)}/reviews${after ? `?after=${part(after)}` : ""}`);
  /** @type {Map<string, any[]>} */
  const versions = new Map();
  for (const review of reviews) versions.set(versionOf(review), [...(versions.get(versionOf(review)) ?? []), review]);
  const shown = [...versions.values()].map((same) => card(app, same, redraw));
  if (!more) return shown;
  const run = async () => next.replaceWith(...(await cards(app, redraw, reviews.at(-1).cursor)));
  /** @type {HTMLElement} */
  const next = deed({ verb: t("Show more"), plain: true, run }, []);
  return [...shown, next];
}

/** @param {string[]} rest @param {Redraw} redraw */
export async function draw([chosen], redraw) {
  forgetReviewCounts();
  const [all, waiting] = await Promise.all([apps(), waitingReviews()]);
  const app = chosen || waiting[0]?.app || all[0];
  const shown = await cards(app, redraw);
  const elsewhere = waiting
    .filter((one) => one.app !== app)
    .map(({ app, held, reported }) =>
      make("a", { href: `#/reports/${part(app)}` }, explained(t("App {app}", { app }), number(held + reported))),
    );
  return [
    header(title(), { actions: [appChoice("reports", all, app)] }),
    ...(elsewhere.length ? [make("p", { className: "row" }, t("Also waiting:"), elsewhere)] : []),
    ...(shown.length ? shown : [make("p", { className: "card empty" }, t("No messages to review."))]),
  ];
}

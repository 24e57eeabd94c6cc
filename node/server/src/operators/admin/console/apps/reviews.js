// Messages that staff has to look at.

import { ask, get, part } from "../api.js";
import { badge, make, section, table } from "../dom.js";
import { deed } from "../forms.js";
import { personLabel } from "../people/label.js";
import { ago, t } from "../words.js";

/** @typedef {() => Promise<void>} Redraw */

/** @param {any} [body] */
const textOf = (body) => body?.text ?? (body ? t(body.kind) : t("The message was deleted."));

/** What the reporter saw comes first, because the author may have changed it since. @param {any} review */
function message({ body, reported_body, edited, recalled }) {
  const reported = make("p", null, textOf(reported_body ?? body));
  if (recalled) return [reported, make("p", null, badge(t("Deleted after the report"), "warn"))];
  if (!edited) return [reported];
  if (!reported_body) return [reported, make("p", null, badge(t("Edited")))];
  return [reported, make("p", null, badge(t("Edited after the report"), "warn"), ` ${textOf(body)}`)];
}

/** @param {string} app @param {Redraw} redraw @param {string} [after] @returns {Promise<HTMLElement>} */
export async function reviews(app, redraw, after) {
  const { reviews: all, more } = await get(`/apps/${part(app)}/reviews${after ? `?after=${part(after)}` : ""}`);
  const one = (/** @type {any} */ review) => {
    const at = `/apps/${part(app)}/reviews/${part(review.id)}`;
    const isHeld = review.kind === "held";
    const why = isHeld
      ? t("Held by filter {filter}", { filter: review.filter })
      : [
          t("Reported by"),
          " ",
          review.by && personLabel(app, { user: review.by }, { address: false }),
          review.text && `: ${review.text}`,
        ];
    const api = `/v1/reviews/${review.id.slice(0, 8)}…`;
    const acts = make(
      "div",
      { className: "row" },
      isHeld &&
        deed(
          { verb: t("Approve"), run: () => ask("POST", `${at}/approve`), command: () => `POST ${api}/approve` },
          [],
          redraw,
        ),
      deed(
        {
          verb: isHeld ? t("Reject") : t("Resolve"),
          run: () => ask("DELETE", at),
          command: () => `DELETE ${api}`,
        },
        [],
        redraw,
      ),
    );
    return [
      ago(review.time_ms),
      review.author ? personLabel(app, { user: review.author }) : "",
      [...message(review), make("p", { className: "faint" }, why)],
      acts,
    ];
  };
  const shown = all.length
    ? table(t("Reported and held messages"), [t("Time"), t("Author"), t("Message"), t("Actions")], all.map(one))
    : make("p", { className: "faint" }, t("No messages to review."));
  const showNext = async () => page.replaceWith(await reviews(app, redraw, all.at(-1).cursor));
  const next = more && make("button", { type: "button", className: "plain", onclick: showNext }, t("Show more"));
  /** @type {HTMLElement} */
  const page = section(t("Reported and held messages"), shown, next);
  return page;
}

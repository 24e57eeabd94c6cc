// Messages that staff has to look at.

import { ask, get, part } from "../api.js";
import { make, section, table } from "../dom.js";
import { deed } from "../forms.js";
import { personLink } from "../people/find.js";
import { ago, t } from "../words.js";

/** @typedef {() => Promise<void>} Redraw */

/** @param {string} app @param {Redraw} redraw @param {string} [after] @returns {Promise<HTMLElement>} */
export async function reviews(app, redraw, after) {
  const { reviews: all, more } = await get(`/apps/${part(app)}/reviews${after ? `?after=${part(after)}` : ""}`);
  const one = (/** @type {any} */ review) => {
    const at = `/apps/${part(app)}/reviews/${part(review.id)}`;
    const said = review.body?.text ?? (review.body ? t(review.body.kind) : t("The message is gone."));
    const isHeld = review.kind === "held";
    const why = isHeld
      ? t("Filter {filter} held it", { filter: review.filter })
      : t("{by} reported it: {text}", { by: review.by, text: review.text || "–" });
    const api = `/v1/reviews/${review.id.slice(0, 8)}…`;
    const acts = make(
      "div",
      { className: "row" },
      isHeld &&
        deed(
          { verb: t("Send it"), run: () => ask("POST", `${at}/approve`), command: () => `POST ${api}/approve` },
          [],
          redraw,
        ),
      deed(
        {
          verb: isHeld ? t("Drop it") : t("It is settled"),
          run: () => ask("DELETE", at),
          command: () => `DELETE ${api}`,
        },
        [],
        redraw,
      ),
    );
    return [
      ago(review.time_ms),
      review.author ? personLink(app, { user: review.author }) : "",
      [make("p", null, said), make("small", null, why)],
      acts,
    ];
  };
  const shown = all.length
    ? table(t("Messages to look at"), [t("Since"), t("Author"), t("Message"), ""], all.map(one))
    : make("p", { className: "faint" }, t("Nothing was held or reported."));
  const showNext = async () => page.replaceWith(await reviews(app, redraw, all.at(-1).cursor));
  const next = more && make("button", { type: "button", className: "plain", onclick: showNext }, t("More"));
  /** @type {HTMLElement} */
  const page = section(t("Messages to look at"), shown, next);
  return page;
}

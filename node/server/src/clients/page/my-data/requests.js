// What only people can do: corrections. And what became of all requests.

import { make } from "#chat/dom.js";
import { form } from "#chat/forms.js";
import { t } from "#chat/language.js";
import { dateOf } from "#chat/time.js";
import { filled, section } from "./visit.js";

/** @typedef {import("./visit.js").Visit} Visit */

/** @type {Record<string, string>} */
const RIGHTS = {
  access: "Data export",
  correction: "Correction",
  deletion: "Account deletion",
  review: "Human review",
  restriction: "Stop data collection",
  scope: "Reduce data collection",
};
/** @type {Record<string, string>} */
const STATES = {
  received: "received",
  verified: "in progress",
  running: "in progress",
  delivered: "answered",
  refused: "refused",
  closed: "closed",
};

/** @param {{ state: string }} request */
const isOpen = ({ state }) => ["received", "verified", "running"].includes(state);

/** @param {Visit} visit */
export function corrections(visit) {
  const list = make("ul", { "aria-label": t("Your requests") });

  async function draw() {
    const { rights } = await visit.ask({ type: "rights" });
    // A copy that is being made or waits stands above.
    const shown = rights.filter((/** @type {any} */ one) => one.right !== "access" || !isOpen(one));
    list.replaceChildren(...shown.map(row).reverse());
  }

  const element = form(
    (elements) =>
      visit.confirmed(async (auth) => {
        const correction = elements.text.value;
        const { due_ms: due } = await visit.ask({
          type: "ask_right",
          request: crypto.randomUUID(),
          right: { correction },
          auth,
        });
        element.reset();
        await draw();
        return t("You'll get a response by {time}.", { time: dateOf(due) });
      }),
    t("Request correction"),
    make(
      "label",
      {},
      t("What needs to be corrected?"),
      make("textarea", { name: "text", rows: 3, required: true, maxLength: 500, dir: "auto" }),
    ),
  );
  filled(list, draw);
  return section(
    t("Correct your data"),
    make("p", {}, t("An administrator can correct anything you can't change above.")),
    element,
    list,
  );
}

/** @param {any} request */
function row({ right, state, steps, due_ms: due }) {
  const kind = typeof right === "string" ? right : Object.keys(right)[0];
  const time = steps[0]?.time_ms ?? due;
  const why = steps.at(-1)?.reason;
  const words = typeof right === "object" && typeof right[kind] === "string" ? right[kind] : "";
  const until = isOpen({ state }) ? t("response by {time}", { time: dateOf(due) }) : why;
  return make(
    "li",
    {},
    make(
      "div",
      {},
      make("strong", {}, t(RIGHTS[kind] ?? kind)),
      make("small", {}, [dateOf(time), words].filter(Boolean).join(" · ")),
    ),
    make("span", {}, [t(STATES[state] ?? state), until].filter(Boolean).join(": ")),
  );
}

// An app's active users, messages and storage by day: as charts, and as a table of the same numbers.

import { get, part } from "../api.js";
import { bars } from "../charts.js";
import { make, section, table } from "../dom.js";
import { command, field, fold } from "../forms.js";
import { language, listed, number, size, span, t } from "../words.js";

const DAY_MS = 86_400_000;
const PERIODS = [7, 30, 90, 365];
const date = new Intl.DateTimeFormat(language, { dateStyle: "medium", timeZone: "UTC" }).format;

const SERIES = [
  { key: "active_users", title: t("Active users"), format: number },
  { key: "messages", title: t("Messages sent"), format: number },
  { key: "message_bytes", title: t("Storage added by messages"), format: size },
  { key: "file_bytes", title: t("Stored files"), format: size },
];

/** @param {typeof SERIES[0]} series @param {any} day */
const shownValue = ({ key, format }, day) => (day?.[key] === null || !day ? "–" : format(day[key]));

/** @param {typeof SERIES[0]} series @param {any[]} days @param {number} period */
function chart(series, days, period) {
  const { key, title, format } = series;
  const today = days.at(-1);
  const firstMs = today.day_ms - (period - 1) * DAY_MS;
  const points = Array.from({ length: period }, (_, place) => {
    const day = days.at(place - period);
    return { value: day?.[key] ?? 0, label: `${date(firstMs + place * DAY_MS)}: ${shownValue(series, day)}` };
  });
  const highest = t("peak: {value}", { value: format(Math.max(...points.map(({ value }) => value))) });
  return make(
    "figure",
    { className: "chart" },
    make("figcaption", null, title),
    make(
      "p",
      null,
      make("span", null, make("b", null, shownValue(series, today)), " ", make("small", null, t("today"))),
      make("small", null, highest),
    ),
    bars(points, listed([title, span(period * DAY_MS), highest])),
    make("p", null, make("small", null, date(firstMs)), make("small", null, date(today.day_ms))),
  );
}

/** @param {string} app @param {number} period */
async function figures(app, period) {
  /** @type {{ days: any[], silent: number[] }} */
  const { days, silent } = await get(`/apps/${part(app)}/usage?days=${period}`);
  const rows = days.map((day) => [date(day.day_ms), ...SERIES.map((series) => shownValue(series, day))]).reverse();
  return [
    ...silent.map((node) =>
      make(
        "p",
        { className: "effects" },
        t("Node {node} is not responding, so its latest counts may be missing.", { node }),
      ),
    ),
    make(
      "div",
      { className: "charts" },
      SERIES.map((series) => chart(series, days, period)),
    ),
    make(
      "p",
      { className: "faint" },
      t("A user counts as active on each day they connect. Days are in UTC. The counts are anonymous."),
    ),
    fold(
      t("Show as table"),
      table(t("Daily usage"), [t("Day"), ...SERIES.map(({ title }) => title)], rows),
      command(`campanile app usage ${app} --days ${period}`),
    ),
  ];
}

/** The period stays while pages are drawn anew. */
let wanted = 30;

/** Its figures follow, because a cluster without a majority answers late. @param {string} app @param {string} [title] */
export function usage(app, title = t("Daily usage")) {
  const body = make("div", { className: "stack" });
  /** @param {number} period */
  async function show(period) {
    wanted = period;
    const nodes = await figures(app, period).catch((error) => [
      make("p", { className: "problem", role: "alert" }, error.message),
    ]);
    if (period === wanted) body.replaceChildren(...nodes);
  }
  show(wanted);
  const options = PERIODS.map((days) => [days, span(days * DAY_MS)]);
  const onchange = (/** @type {{ target: HTMLSelectElement }} */ { target }) => show(Number(target.value));
  return section(
    title,
    make("div", { className: "choice" }, field(t("Period"), { options, value: wanted, onchange })),
    body,
  );
}

// Elements. What people and programs wrote goes in as text, never as markup.

/** @typedef {Node | string | number | false | null | undefined} Child */

/**
 * An element with properties (or attributes) and children. Children that are missing are left out.
 * @template {keyof HTMLElementTagNameMap} T
 * @param {T} tag
 * @param {Record<string, unknown> | null} [properties]
 * @param {...(Child | Child[])} children
 * @returns {HTMLElementTagNameMap[T]}
 */
export function make(tag, properties, ...children) {
  const element = document.createElement(tag);
  for (const [name, value] of Object.entries(properties ?? {})) {
    if (value === undefined || value === false) continue;
    if (name in element) Object.assign(element, { [name]: value });
    else element.setAttribute(name, String(value));
  }
  for (const child of children.flat()) {
    if (child || child === 0) element.append(child instanceof Node ? child : String(child));
  }
  return element;
}

/** @param {string} id */
export const at = (id) => /** @type {HTMLElement} */ (document.getElementById(id));

/**
 * A table, without its empty columns. Phones show each row as a card, in which the headings stand before the values.
 * @param {string} caption Read aloud alone.
 * @param {string[]} headings
 * @param {(Child | Child[])[][]} rows
 */
export function table(caption, headings, rows) {
  const isFilled = (/** @type {Child | Child[]} */ cell) => [cell].flat().some((child) => child || child === 0);
  const shown = [...headings.keys()].filter((place) => !rows.length || rows.some((cells) => isFilled(cells[place])));
  const head = make("tr", null, ...shown.map((place) => make("th", { scope: "col" }, headings[place])));
  const body = rows.map((cells) =>
    make("tr", null, ...shown.map((place) => make("td", { "data-label": headings[place] }, cells[place]))),
  );
  return make(
    "table",
    null,
    make("caption", { className: "unseen" }, caption),
    make("thead", null, head),
    make("tbody", null, ...body),
  );
}

/**
 * What happened, the newest first. The same again is said once. `shown` stands for `what`, with links in it.
 * @param {{ when: string, at: number, what: string, shown?: Child[], by?: string }[]} lines
 */
export function timeline(lines) {
  /** @type {{ line: typeof lines[0], times: number }[]} */
  const all = [];
  for (const line of lines) {
    const last = all.at(-1);
    if (last && last.line.what === line.what && last.line.by === line.by) last.times++;
    else all.push({ line, times: 1 });
  }
  const items = all.map(({ line: { when, at, what, shown, by }, times }) =>
    make(
      "li",
      null,
      make("time", { dateTime: new Date(at).toISOString() }, when),
      make(
        "span",
        null,
        by && make("b", null, `${by} `),
        shown ?? what,
        times > 1 && make("small", null, ` × ${times}`),
      ),
    ),
  );
  return make("ol", { className: "timeline" }, ...items);
}

/** Drawings, each one path on a grid of 24. Most have the name of their page. @type {Record<string, string>} */
const ICONS = {
  overview: "M4 4h7v7H4zM13 4h7v7h-7zM4 13h7v7H4zM13 13h7v7h-7z",
  people: "M9 4.5a3.5 3.5 0 1 0 .01 0M3 20a6 5.5 0 0 1 12 0M16 4.8a3.5 3.5 0 0 1 0 6.4M18 15a6 5.5 0 0 1 3 5",
  groups: "M10 4L8 20M16 4l-2 16M5 9h15M4 15h15",
  reports: "M5 21V4h13l-2.5 4.5L18 13H5",
  settings: "M4 7h9M19 7h1M16 4.5a2.5 2.5 0 1 0 .01 0M4 17h1M11 17h9M8 14.5a2.5 2.5 0 1 0 .01 0",
  incidents: "M12 4l9 16H3zM12 10v4.5M12 17.2v.01",
  blocks: "M12 3.5a8.5 8.5 0 1 0 .01 0M6 6l12 12",
  logs: "M6 3h12v18H6zM9 8h6M9 12h6M9 16h3",
  privacy: "M6 11h12v9H6zM8.5 11V7.5a3.5 3.5 0 0 1 7 0V11",
  promises: "M12 3l7.5 3v6c0 4.5-3 7.5-7.5 9-4.5-1.5-7.5-4.5-7.5-9V6zM9 12l2.2 2.2L15 10",
  staff: "M4 5h16v14H4zM12 8a2.2 2.2 0 1 0 .01 0M8 19a4 4 0 0 1 8 0",
  access: "M8 11a4.5 4.5 0 1 0 .01 0M11.3 12.3L20 4M16.5 7.5l3 3",
  apps: "M12 3l8 4.5v9L12 21l-8-4.5v-9zM4 7.5l8 4.5 8-4.5M12 12v9",
  cluster: "M4 4h16v7H4zM4 13h16v7H4zM7.5 7.5h.01M7.5 16.5h.01",
  language: "M12 3.5a8.5 8.5 0 1 0 .01 0M3.5 12h17M12 3.5c-4.5 5-4.5 12 0 17 4.5-5 4.5-12 0-17",
  leave: "M10 4H5v16h5M10 12h10M16 8l4 4-4 4",
  menu: "M4 6h16M4 12h16M4 18h16",
  back: "M15 5l-7 7 7 7",
  close: "M6 6l12 12M18 6L6 18",
};

/** It only decorates. @param {string} name */
export function icon(name) {
  const [drawing, path] = ["svg", "path"].map((tag) => document.createElementNS("http://www.w3.org/2000/svg", tag));
  drawing.setAttribute("viewBox", "0 0 24 24");
  drawing.setAttribute("class", "drawing");
  drawing.setAttribute("aria-hidden", "true");
  path.setAttribute("d", ICONS[name]);
  drawing.append(path);
  return drawing;
}

/** Buttons side by side, or nothing if there are none. @param {Child[]} actions */
export const buttonRow = (actions) => actions.some(Boolean) && make("div", { className: "row" }, actions);

/**
 * The top of a page, with its main actions.
 * @param {Child} title
 * @param {{ back?: [string, string], badges?: Child[], about?: string, actions?: Child[] }} [parts] `back` is a link's address and text.
 */
export const header = (title, { back, badges, about, actions = [] } = {}) =>
  make(
    "div",
    { className: "header" },
    make(
      "div",
      null,
      back && make("a", { className: "back", href: back[0] }, icon("back"), back[1]),
      make("div", { className: "title" }, make("h1", null, title), badges),
      make("p", { className: "faint about" }, about),
    ),
    buttonRow(actions),
  );

/**
 * A part of a page. Children that open a dialog, or that are a choice, stand beside its heading.
 * @param {string} title
 * @param {...(Child | Child[])} children
 */
export function section(title, ...children) {
  const isAction = (/** @type {Child} */ child) => child instanceof Element && child.matches(".action, .choice");
  const all = children.flat();
  const heading = make("div", { className: "heading" }, make("h2", null, title), buttonRow(all.filter(isAction)));
  return make(
    "section",
    null,
    heading,
    all.filter((child) => !isAction(child)),
  );
}

/**
 * A line of a section: what it is about, how that is now, and the button that changes it.
 * @param {string} name @param {Child | Child[]} value @param {Child} [action]
 */
export const setting = (name, value, action) =>
  make("div", { className: "setting" }, make("span", null, name), make("span", null, value), action);

/**
 * What something is, at a glance: `good`, `warn`, `bad` or nothing.
 * @param {string} text
 * @param {string} [kind]
 */
export const badge = (text, kind = "") => make("span", { className: `badge ${kind}` }, text);

/** A sentence about one page is not shown on the next. */
export function hideToast() {
  at("toast").togglePopover(false);
}

let timer = 0;
/** A sentence at the edge of the screen, for a while. @param {string} sentence */
export function tell(sentence) {
  const toast = at("toast");
  // Shown anew, it lies above a dialog that has opened since.
  hideToast();
  toast.showPopover();
  toast.textContent = sentence;
  clearTimeout(timer);
  timer = window.setTimeout(hideToast, 8_000);
}

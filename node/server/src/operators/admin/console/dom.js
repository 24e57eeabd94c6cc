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

/**
 * A part of a page, with its heading.
 * @param {string} title
 * @param {...(Child | Child[])} children
 */
export const section = (title, ...children) => make("section", null, make("h2", null, title), ...children);

/**
 * What something is, at a glance: `good`, `warn`, `bad` or nothing.
 * @param {string} text
 * @param {string} [kind]
 */
export const badge = (text, kind = "") => make("span", { className: `badge ${kind}` }, text);

/** A sentence about one page is not shown on the next. */
export function hideToast() {
  at("toast").hidden = true;
}

let timer = 0;
/** A sentence at the edge of the screen, for a while. @param {string} sentence */
export function tell(sentence) {
  const toast = at("toast");
  toast.textContent = sentence;
  toast.hidden = false;
  clearTimeout(timer);
  timer = window.setTimeout(hideToast, 8_000);
}

// Things to do: a form, what it does first, and the command that does the same.

import { make, tell } from "./dom.js";
import { t } from "./words.js";

/** @typedef {import("./dom.js").Child} Child */

/** A word of a command line, whatever is in it. @param {string} text */
export const quoted = (text) => (/^[\w@%+=:,./-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`);

/**
 * The command that does the same, to copy.
 * @param {string} text @param {string} [label] Of the button, if the text is no command.
 */
export function command(text, label) {
  const title = label ?? t("Copy command");
  const copy = async () => {
    await navigator.clipboard.writeText(text);
    tell(t("Copied"));
  };
  const button = make(
    "button",
    { type: "button", className: "copy", title, "aria-label": title, onclick: copy },
    t("Copy"),
  );
  // Browsers would break a line after the dashes of an option.
  const parts = text.split(/(--[a-z-]+)/).map((part, at) => (at % 2 ? make("span", null, part) : part));
  return make("p", { className: "command" }, make("code", null, parts), button);
}

/**
 * @param {Child} label
 * @param {Record<string, unknown>} [properties] Of the input; with `options`, it is a choice; with `rows`, it has several lines.
 * @param {string} [hint]
 */
export function field(label, properties = {}, hint) {
  const { options, ...others } = properties;
  /** @type {HTMLInputElement | HTMLSelectElement | HTMLTextAreaElement} */
  let input;
  if (Array.isArray(options)) {
    const choices = options.map(([value, text]) => make("option", { value }, text));
    input = make("select", others, ...choices);
    if (others.value !== undefined) input.value = String(others.value);
  } else
    input =
      "rows" in others
        ? make("textarea", others)
        : make("input", { autocomplete: "off", spellcheck: false, ...others });
  const isBox = others.type === "checkbox" || others.type === "radio";
  const small = hint && make("small", null, hint);
  return isBox
    ? make("label", { className: "box" }, input, make("span", null, label, small))
    : make("label", null, make("span", null, label), input, small);
}

/**
 * For a request that has one effect, however often it is sent: it keeps its id until an answer has come. If an answer is
 * lost, the next press repeats the same request.
 */
export function oneEffect() {
  let id = crypto.randomUUID();
  return async (/** @type {(id: string) => Promise<unknown>} */ send) => {
    const answer = await send(id);
    id = crypto.randomUUID();
    return answer;
  };
}

/** Why something is done: it is on record. */
export const reason = () => field(t("Reason"), { name: "reason", required: true, maxLength: 500 });

/** For what cannot be undone: the reader types its name. @param {string} name */
export const confirmation = (name) => field(t("Type “{name}” to confirm", { name }), { name: "sure", required: true });

/** @param {string} name @param {Record<string, string>} values Of a form with a `confirmation`. */
export function checkConfirmation(name, { sure }) {
  if (sure.trim() !== name.trim()) throw new Error(t("What you typed does not match."));
}

/**
 * @typedef {object} Deed
 * @property {string} verb On the button.
 * @property {(values: Record<string, string>, form: HTMLFormElement) => Promise<unknown>} run
 * @property {(values: Record<string, string>) => string} [command]
 * @property {string} [done] Said afterwards. The form's dialog then closes.
 * @property {boolean} [danger]
 * @property {boolean} [plain] For a button that is not the main one of its place.
 * @property {boolean} [empties] For a form that stays on the screen, so that the next use inherits no choice. Its fields
 *   return to their `defaultValue` once it is done.
 */

/**
 * A form for one thing to do. It says why something was refused, and calls `then` once it is done.
 * @param {Deed} deed
 * @param {Child[]} fields
 * @param {(result: unknown) => unknown} [then]
 */
export function deed({ verb, run, command: write, done, danger, plain, empties }, fields, then) {
  const problem = make("p", { className: "problem", role: "alert" });
  const button = make("button", { type: "submit", className: plain ? "plain" : danger ? "main danger" : "main" }, verb);
  // By the second click of a double click, the button of the next row may have moved under the pointer.
  button.addEventListener("click", (event) => event.detail > 1 && event.preventDefault());
  const summary = make("summary", null);
  const shown = make("div", null);
  const equivalent = write && make("details", { className: "equivalent" }, summary, shown);
  const form = make("form", null, ...fields, problem, make("div", { className: "row submit" }, button), equivalent);
  const values = () =>
    Object.fromEntries(
      [...new FormData(form)].map(([name, value]) => [name, typeof value === "string" ? value : value.name]),
    );
  function draw() {
    if (!write) return;
    const text = write(values());
    summary.textContent = /^[A-Z]+ \//.test(text) ? t("API request") : t("Command line");
    shown.replaceChildren(command(text));
  }
  form.addEventListener("input", draw);
  draw();
  form.addEventListener("submit", async (event) => {
    event.preventDefault();
    problem.textContent = "";
    button.disabled = true;
    try {
      const result = await run(values(), form);
      if (empties) {
        form.reset();
        form.dispatchEvent(new Event("input"));
      }
      if (done) tell(done);
      await then?.(result);
      if (done) form.closest("dialog")?.close();
      // A long form would hide its result.
      else
        form.closest("dialog")?.querySelector(".secret, [aria-live] > .notice")?.scrollIntoView({ block: "nearest" });
    } catch (error) {
      problem.textContent = error instanceof Error ? error.message : String(error);
      problem.scrollIntoView({ block: "nearest" });
    } finally {
      button.disabled = false;
    }
  });
  return form;
}

/**
 * Fills a form when its dialog or fold is opened. Until then the form takes no input, which the answer would overwrite.
 * @param {HTMLElement} part @param {() => Promise<void>} fill
 */
export function fillWhenOpened(part, fill) {
  const controls = [...part.querySelectorAll("input, textarea, [type=submit]")];
  for (const control of controls) control.toggleAttribute("disabled", true);
  let isAsked = false;
  part.addEventListener("open", async () => {
    if (isAsked) return;
    isAsked = true;
    try {
      await fill();
      for (const control of controls) control.toggleAttribute("disabled", false);
      // The command below the form follows its fields.
      part.querySelector("form")?.dispatchEvent(new Event("input"));
    } catch (error) {
      isAsked = false;
      tell(error instanceof Error ? error.message : String(error));
    }
  });
}

/**
 * Folded away until the reader opens it. It then fires `open`, as a dialog's button does.
 * @param {string} title @param {...Child} children
 */
export function fold(title, ...children) {
  const part = make("details", null, make("summary", null, title), ...children);
  part.addEventListener("toggle", () => part.open && part.dispatchEvent(new Event("open")));
  return part;
}

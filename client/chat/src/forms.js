// Forms whose answer stands where one looks: beside their own button.

import { focused, make, tell } from "./dom.js";
import { t } from "./language.js";
import { refusal } from "./words.js";

/** For a field with a user's id: no keyboard should improve it. */
export const idField = { autocapitalize: "none", autocorrect: false, spellcheck: false, autocomplete: "off" };

/** What an act says at its end, where one looks: a refusal is read aloud at once, a success when there is time. */
export function answerLine() {
  const line = make("p", { className: "answer", role: "status" });
  const problem = make("p", { className: "problem", role: "alert" });
  return {
    nodes: [line, problem],
    /** @param {string} [sentence] */
    say(sentence = "") {
      problem.textContent = "";
      line.textContent = sentence;
    },
    /** @param {any} error */
    refuse(error) {
      line.textContent = "";
      problem.textContent = error?.sentence ?? refusal(error);
    },
  };
}

/**
 * Runs `act` once at a time. What it returns, or why it was refused, stands in the `line`.
 * @param {any} button @param {ReturnType<typeof answerLine>} line @param {() => any} act
 */
export async function run(button, line, act) {
  if (button.disabled) return;
  const hadFocus = focused() === button;
  line.say();
  button.disabled = true;
  try {
    const said = await act();
    line.say(typeof said === "string" ? said : "");
  } catch (error) {
    line.refuse(error);
  }
  button.disabled = false;
  // A button that waits loses the focus, and with it the place of those who use the keyboard.
  if (hadFocus && document.activeElement === document.body && button.isConnected) button.focus();
}

/**
 * A form whose button waits for `act`. What `act` returns is said below it.
 * @param {(elements: any) => any} act @param {string} button @param {...any} fields
 */
export function form(act, button, ...fields) {
  const line = answerLine();
  const submit = make("button", { className: "main" }, button);
  const element = make("form", {}, ...fields, line.nodes, submit);
  element.addEventListener("submit", (/** @type {Event} */ event) => {
    event.preventDefault();
    run(submit, line, () => act(element.elements));
  });
  return element;
}

/** A box to tick. `act` may say by a promise what holds then. @param {string | Node} label @param {boolean} checked @param {(on: boolean) => any} act */
export function choice(label, checked, act) {
  const box = make("input", { type: "checkbox", checked });
  box.addEventListener("change", async () => {
    try {
      box.checked = (await act(box.checked)) ?? box.checked;
    } catch (error) {
      tell(refusal(error));
      box.checked = !box.checked;
    }
  });
  return make("label", { className: "choice" }, box, label);
}

/** A field for a password that one can look at, for those who type on a phone. @param {string} label @param {any} properties */
export function passwordField(label, properties) {
  const field = make("input", { type: "password", required: true, maxLength: 256, ...properties });
  const show = make("button", { className: "link", type: "button", "aria-pressed": "false" }, t("Show"));
  show.addEventListener("click", () => {
    const on = field.type === "password";
    field.type = on ? "text" : "password";
    show.textContent = t(on ? "Hide" : "Show");
    show.setAttribute("aria-pressed", `${on}`);
  });
  return make("div", { className: "secret" }, make("label", {}, label, field), show);
}

/** Changes the user's own name, where the app lets its users do so. @param {any} client @param {string} name */
export async function rename(client, name) {
  try {
    await client.setProfile({ name });
  } catch (error) {
    if (/** @type {any} */ (error).name !== "forbidden") throw error;
    throw {
      sentence: t("Names are set by the people who run this app. Under “My data” you can ask for a correction."),
    };
  }
}

/** Changes the password. `done` is called after it. @param {any} client @param {() => void} [done] */
export function passwordForm(client, done = () => {}) {
  const element = form(
    async (elements) => {
      await client.changePassword(elements.old.value, elements.new.value);
      element.reset();
      done();
      return t("Your password is changed. All other devices have to log in again.");
    },
    t("Change the password"),
    // Password managers want to know whose it is.
    make("input", { name: "user", value: client.user, autocomplete: "username", hidden: true, readOnly: true }),
    passwordField(t("Current password"), { name: "old", autocomplete: "current-password" }),
    passwordField(t("New password"), { name: "new", autocomplete: "new-password" }),
    make("small", {}, t("At least 8 characters. Several words are easy to remember and hard to guess.")),
  );
  return element;
}

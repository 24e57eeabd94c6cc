// @ts-check
// Typing goes to the message field, and never works a control. Space and Enter are for the control that the keyboard has led to.

import { isApple, shortcutOf } from "./keys.js";

const FIELD = "textarea, input:not([type=range], [type=checkbox], [type=radio], [type=file])";
const CONTROL = "button, a, input, select, summary, [role=listbox], .message";
/** What lies above the message field. The small window of a call does not. */
const COVER = "dialog, [popover]:not(#call), #call.large";
const LEADS = /^(Tab|Arrow\w+|Home|End|Page\w+|ContextMenu|F10)$/;

/** @param {KeyboardEvent} event */
function isLetter(event) {
  const isCommand = event.metaKey || event.ctrlKey || (event.altKey && !isApple());
  if (isCommand && !event.getModifierState("AltGraph")) return /^(Shift\+)?V$/.test(shortcutOf(event) ?? "");
  return /^(\S|Dead|Process)$/u.test(event.key);
}

/** @param {Event} event */
const targetOf = (event) => /** @type {HTMLElement} */ (event.composedPath()[0]);

/**
 * Moves the focus while the key is down, so that the browser itself types into the field. Where no field can have it, the key does nothing.
 * @param {{ isOurs: (event: Event) => boolean, fieldsFor: (target: HTMLElement) => (HTMLElement | null | undefined)[], signal: AbortSignal }} chat
 */
export function leadTyping({ isOurs, fieldsFor, signal }) {
  /** It was a press of the mouse or a finger that put the focus where it is, directly or by what it opened or closed. */
  let isByPointer = false;
  /** @type {WeakSet<EventTarget>} */
  const clicked = new WeakSet();
  /** Where letters have just fallen. @type {HTMLElement | undefined} */
  let typedOn;

  /** @param {HTMLElement} target */
  const isField = (target) => target.isContentEditable || target.matches(FIELD);

  /** Returns whether a field has the focus now. @param {HTMLElement} target */
  function lead(target) {
    const fields = target.closest(COVER) ? [] : fieldsFor(target);
    const field = fields.find((one) => one?.checkVisibility({ visibilityProperty: true }));
    field?.focus();
    typedOn = field ? undefined : target;
    return Boolean(field);
  }

  /** @param {PointerEvent} event */
  function pointed(event) {
    isByPointer = true;
    typedOn = undefined;
    for (const node of event.composedPath()) clicked.add(node);
  }

  /** Before the control's own listeners. @param {KeyboardEvent} event */
  function guard(event) {
    const target = targetOf(event);
    const { key } = event;
    if (LEADS.test(key) || isField(target)) {
      isByPointer = false;
      typedOn = undefined;
      return;
    }
    if (!isOurs(event) || !target.matches(CONTROL)) return;
    // A first Enter may answer what a click has opened, such as a menu.
    const isStray = key === " " ? isByPointer : key === "Enter" && isByPointer && clicked.has(target);
    if (!isStray && !(target === typedOn && /^( |Enter)$/.test(key))) return;
    event.stopPropagation();
    if (!lead(target) || key === "Enter") event.preventDefault();
  }

  /** After them, because some have their own use for a letter. @param {KeyboardEvent} event */
  function typed(event) {
    const target = targetOf(event);
    if (event.defaultPrevented || !isOurs(event) || !isLetter(event) || isField(target)) return;
    // Letters choose among its options.
    const isChoice = Boolean(target.closest("select"));
    if (isChoice && !(isByPointer && target.matches("select"))) return;
    if (!lead(target) && isChoice) event.preventDefault();
  }

  document.addEventListener("pointerdown", pointed, { capture: true, signal });
  document.addEventListener("keydown", guard, { capture: true, signal });
  document.addEventListener("keydown", typed, { signal });
}

/** @param {Pick<import("../extras.js").Chat, "at" | "account" | "isOurs" | "signal">} chat */
export function leadTypingToField({ at, account, isOurs, signal }) {
  /** The window of a call stands outside of its chat. @param {Event} event */
  const isInCall = (event) => /** @type {any} */ (targetOf(event).getRootNode()).host?.chat === account.element;
  /** @param {HTMLElement} target */
  function fieldsFor(target) {
    if (at("chat").querySelector("dialog[open]")) return [];
    const thread = at("chat").querySelector("#thread");
    const forms = thread?.contains(target) ? [thread] : [at("compose"), thread];
    return forms.map((form) => form?.querySelector("textarea[name=text]"));
  }
  leadTyping({ isOurs: (event) => isOurs(event) || isInCall(event), fieldsFor, signal });
}

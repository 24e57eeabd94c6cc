// @ts-check
// <campanile-chat> for Vue, so that its compiler need not be told of custom elements.

import { defineComponent, h, shallowReactive, Teleport } from "vue";
import "./index.js";

const EVENTS = ["open", "unread", "closed", "toggle", "problem"];

export const Chat = defineComponent(
  (/** @type {any} */ props, { emit, slots }) => {
    const listeners = Object.fromEntries(
      EVENTS.map((name) => [`onCampanile-${name}`, (/** @type {CustomEvent} */ { detail }) => emit(name, detail)]),
    );
    /** Custom messages stay in the app's tree. @type {Map<symbol, { message: unknown, node: Element }>} */
    const shown = shallowReactive(new Map());
    /** @param {unknown} message @param {AbortSignal} signal */
    function place(message, signal) {
      if (!props.renderCustom(message)) return undefined;
      const key = Symbol();
      const node = document.createElement("div");
      shown.set(key, { message, node });
      signal.addEventListener("abort", () => shown.delete(key));
      return node;
    }
    return () => {
      const drawn = [...shown].map(([key, { message, node }]) =>
        h(Teleport, { key, to: node }, [props.renderCustom?.(message)]),
      );
      // A copy, so that a change of one word reaches the element.
      const own = { renderCustom: props.renderCustom && place, words: props.words && { ...props.words } };
      const children = Object.entries(slots).map(([slot, content]) => h("div", { slot }, content?.()));
      const given = Object.entries({ ...props, ...own }).filter(([, value]) => value !== undefined);
      return h("campanile-chat", { ...Object.fromEntries(given), ...listeners }, [...children, drawn]);
    };
  },
  {
    name: "CampanileChat",
    props: [
      "service",
      "user",
      "getToken",
      "tokenUrl",
      "linkUrl",
      "pageUrl",
      "token",
      "provider",
      "app",
      "offline",
      "client",
      "peer",
      "group",
      "room",
      "conversation",
      "thread",
      "layout",
      "launcher",
      "expanded",
      "visitor",
      "askMail",
      "greeting",
      "staff",
      "words",
      "featuresOn",
      "featuresOff",
      "pictureOrigins",
      "renderCustom",
    ],
    emits: EVENTS,
  },
);

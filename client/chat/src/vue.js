// @ts-check
// <campanile-chat> for Vue, so that its compiler need not be told of custom elements.

import { defineComponent, h } from "vue";
import "./index.js";

const EVENTS = ["open", "unread", "closed"];

export const Chat = defineComponent(
  (/** @type {any} */ props, { emit, slots }) => {
    const listeners = Object.fromEntries(
      EVENTS.map((name) => [`onCampanile-${name}`, (/** @type {CustomEvent} */ { detail }) => emit(name, detail)]),
    );
    return () => {
      const children = Object.entries(slots).map(([slot, content]) => h("div", { slot }, content?.()));
      const given = Object.entries(props).filter(([, value]) => value !== undefined);
      return h("campanile-chat", { ...Object.fromEntries(given), ...listeners }, children);
    };
  },
  {
    name: "CampanileChat",
    props: [
      "service",
      "user",
      "getToken",
      "tokenUrl",
      "token",
      "provider",
      "app",
      "client",
      "peer",
      "group",
      "conversation",
      "thread",
    ],
    emits: EVENTS,
  },
);

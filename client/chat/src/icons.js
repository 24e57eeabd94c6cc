// @ts-check
// The drawings, each one path on a grid of 24.

/** @type {{ [name: string]: string }} */
export const PATHS = {
  plus: "M12 5v14M5 12h14",
  back: "M15 5l-7 7 7 7",
  more: "M5 12h.01M12 12h.01M19 12h.01",
  send: "M5 12h13M12 5l7 7-7 7",
  down: "M12 5v14M5 12l7 7 7-7",
  thread: "M4 5h16v11h-9l-4.5 4v-4H4zM8 9h8M8 12.3h5",
  pin: "M9 4h6l-1 7 3 3H7l3-3zM12 14v6",
  muted: "M7 17V11a5 5 0 0 1 9-3M17 12v5M5 17h14M11 20h2M4 4l16 16",
  close: "M6 6l12 12M18 6L6 18",
  sending: "M12 7v5l3 2M12 4a8 8 0 1 0 .01 0",
  sent: "M6 13l4 4 8-10",
  read: "M2 13l4 4 8-10M12 16l1 1 8-10",
  failed: "M12 7v6M12 16.5v.01M12 3a9 9 0 1 0 .01 0",
  attach: "M20 11l-8.5 8.5a5 5 0 0 1-7-7L13 4a3.4 3.4 0 0 1 5 5l-8.5 8.5a1.7 1.7 0 0 1-2.5-2.5L14.5 7.5",
  microphone: "M12 3.5a3 3 0 0 1 3 3V11a3 3 0 0 1-6 0V6.5a3 3 0 0 1 3-3zM5.5 11a6.5 6.5 0 0 0 13 0M12 17.5V21",
  file: "M6 3h8l4 4v14H6zM14 3v4h4",
  photo: "M4 5h16v14H4zM4 16l5-5 4 4 3-2.5 4 3.5M15.5 9v.01",
  film: "M4 6h11v12H4zM15 10.5l5-3v9l-5-3",
  lock: "M6 11h12v9H6zM8.5 11V7.5a3.5 3.5 0 0 1 7 0V11",
  emoji: "M12 3.5a8.5 8.5 0 1 0 .01 0M8.5 14a4 4 0 0 0 7 0M9.2 9.5v.8M14.8 9.5v.8",
  bell: "M12 3c-3.8 0-5.6 2.6-5.6 6.4v4.5L4.5 17.3h15l-1.9-3.4V9.4C17.6 5.6 15.8 3 12 3zM9.4 19.1a2.6 2.6 0 0 0 5.2 0z",
};

/** @param {string} tag @param {Record<string, string | number>} attributes @returns {any} */
export function shape(tag, attributes) {
  const element = document.createElementNS("http://www.w3.org/2000/svg", tag);
  for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, `${value}`);
  return element;
}

/** With a label it says something, without one it only decorates. @param {string} name @param {string} [label] */
export function icon(name, label) {
  /** @type {Record<string, string>} */
  const meaning = label ? { role: "img", "aria-label": label } : { "aria-hidden": "true" };
  const drawing = shape("svg", { viewBox: "0 0 24 24", class: "drawing", "data-icon": name, ...meaning });
  drawing.append(shape("path", { d: PATHS[name] }));
  return drawing;
}

// @ts-check
// Puts uploaded pictures into the faces of a chat, in place of the initials, when they come onto the screen.

import { createPictures } from "@campanile/client";
import { make } from "../dom.js";
import { isOnline } from "../offline.js";

const RETRY_MS = 5_000;

/** @param {import("@campanile/client").ChatClient} client @param {HTMLElement[]} roots @param {AbortSignal} signal */
export function showUploaded(client, roots, signal) {
  const pictures = createPictures(client);
  /** @param {HTMLElement} face @param {string | undefined} src */
  function fill(face, src) {
    if (!src) return;
    const initials = [...face.childNodes].filter((node) => node instanceof Text);
    // The service checks only the header of a picture.
    const image = make("img", { src, alt: "", onerror: () => image.replaceWith(...initials) });
    face.replaceChildren(image, ...face.querySelectorAll(".dot"));
  }
  /** @param {HTMLElement} face */
  async function load(face) {
    if (signal.aborted || !face.isConnected) return;
    try {
      fill(face, await pictures.load(face.dataset.owner ?? "", face.dataset.avatar));
    } catch (error) {
      if (!isOnline(client) || /** @type {any} */ (error).retryAfter) setTimeout(load, RETRY_MS, face);
    }
  }
  const onScreen = new IntersectionObserver((entries) => {
    for (const { target } of entries.filter((entry) => entry.isIntersecting)) {
      onScreen.unobserve(target);
      load(/** @type {HTMLElement} */ (target));
    }
  });
  /** Faces with an uploaded picture in and below a node. @param {any} node @returns {HTMLElement[]} */
  const facesIn = (node) =>
    [node, ...(node.querySelectorAll?.("[data-avatar]") ?? [])].filter((one) =>
      pictures.isUploaded(one.dataset?.avatar),
    );
  /** @param {HTMLElement} face */
  function watch(face) {
    const src = pictures.get(face.dataset.owner ?? "", face.dataset.avatar);
    // A row that is drawn again must not show the initials for a moment.
    if (src) fill(face, src);
    else onScreen.observe(face);
  }
  const changes = new MutationObserver((records) => {
    for (const { addedNodes, removedNodes } of records) {
      for (const face of [...removedNodes].flatMap(facesIn)) onScreen.unobserve(face);
      [...addedNodes].flatMap(facesIn).forEach(watch);
    }
  });
  for (const root of roots) changes.observe(root, { childList: true, subtree: true });
  roots.flatMap(facesIn).forEach(watch);
  signal.addEventListener("abort", () => {
    changes.disconnect();
    onScreen.disconnect();
    pictures.close();
  });
  return pictures;
}

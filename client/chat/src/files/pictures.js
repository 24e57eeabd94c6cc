// Pictures and films in the conversation: the blurred preview at once, the thumbnail when it comes near the screen.

import { previewPixels } from "@campanile/client";
import { icon, make } from "../dom.js";
import { t } from "../language.js";
import { frameOf } from "./about.js";
import { lengthText, sizeText } from "./labels.js";

/** Larger pictures without a thumbnail are loaded when the user opens them. */
const BYTES_UNASKED = 500_000;
const TRIES = 2;

/** `client`: where a file's address comes from. `scroller`: what is near its visible part is loaded. */
export function makePictures(client, scroller) {
  const loads = new WeakMap();
  const near = new IntersectionObserver(
    (entries) => {
      for (const { isIntersecting, target } of entries) {
        if (!isIntersecting) continue;
        near.unobserve(target);
        loads.get(target)();
      }
    },
    { root: scroller, rootMargin: "100% 0px" },
  );

  /** `current` gives the message as it is now. `broken` is called if this browser cannot draw its photo. */
  return function picture(current, broken) {
    const { attachment } = current();
    const film = attachment.kind === "video";
    const preview = previewCanvas(attachment.preview);
    const frame = frameOf(attachment, preview);
    const image = make("img", { alt: "", draggable: false, decoding: "async" });
    const length = film && attachment.duration && lengthText(attachment.duration);
    const label = film ? [t("Play the video"), length].filter(Boolean).join(", ") : t("Open the photo");
    const node = make(
      "button",
      { className: "open", type: "button", "data-act": "view", "aria-label": label },
      preview,
      image,
      film && make("span", { className: "round start" }, icon("play")),
      length && make("span", { className: "length" }, length),
    );
    node.style.width = `${frame.width}px`;
    node.style.aspectRatio = `${frame.width} / ${frame.height}`;
    if (!attachment.hasThumbnail && film) return node;
    if (!attachment.hasThumbnail && current().seq && attachment.size > BYTES_UNASKED) {
      const size = make("span", { className: "length" }, sizeText(attachment.size));
      node.append(make("span", { className: "round start" }, icon("photo")), size);
      return node;
    }

    let tries = 0;
    const isOnline = () => client.getConnection().status === "online";
    /** The next connection may lead to another node. */
    function loadLater() {
      tries = 0;
      const end = client.subscribe(() => {
        if (!isOnline()) return;
        end();
        if (node.isConnected) load();
      });
    }
    async function load() {
      tries++;
      try {
        image.src = await client.getFileUrl(current(), { thumbnail: current().attachment.hasThumbnail });
      } catch {
        loadLater();
      }
    }
    image.onload = () => node.classList.add("loaded");
    image.onerror = () => {
      if (!isOnline()) loadLater();
      else if (tries < TRIES) load();
      else if (!film) broken();
    };
    loads.set(node, load);
    near.observe(node);
    return node;
  };
}

/** The blurred picture that stands for one, if there is a preview. */
export function previewCanvas(preview) {
  const drawn = preview && previewPixels(preview);
  if (!drawn) return undefined;
  const { width, height, pixels } = drawn;
  const canvas = make("canvas", { width, height, "aria-hidden": "true" });
  canvas.getContext("2d").putImageData(new ImageData(pixels, width, height), 0, 0);
  return canvas;
}

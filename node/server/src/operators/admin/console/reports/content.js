// @ts-check
// A reported or held message, as its readers saw it.

import { saveAs } from "../api.js";
import { make } from "../dom.js";
import { deed } from "../forms.js";
import { personLabel } from "../people/label.js";
import { explained, size, t, time } from "../words.js";

/** @typedef {import("../dom.js").Child} Child */
/** @typedef {(file: string) => Promise<Blob>} ReadFile */

/** Files of these types are shown too, although they were not sent as pictures. */
const PICTURE_TYPES = /^image\/(png|jpeg|gif|webp|avif)$/;
const PICTURE_BYTES_MAX = 20_000_000;

/** @param {Blob} blob @returns {Promise<string>} */
const dataUrl = (blob) =>
  new Promise((resolve, reject) => {
    const reader = new FileReader();
    reader.onload = () => resolve(String(reader.result));
    reader.onerror = () => reject(reader.error);
    reader.readAsDataURL(blob);
  });

/** Each read is recorded, so a picture is read only when it comes onto the screen. @param {string} file @param {string} alt @param {ReadFile} read */
function picture(file, alt, read) {
  const place = make("div", { className: "picture" }, make("small", null, t("Loading the picture…")));
  const observer = new IntersectionObserver(async (entries) => {
    if (!entries.some(({ isIntersecting }) => isIntersecting)) return;
    observer.disconnect();
    try {
      // The sender's type may be wrong. Under this one, browsers recognize all formats of photos, but no SVG.
      const image = make("img", { alt, src: await dataUrl(new Blob([await read(file)], { type: "image/png" })) });
      await image.decode();
      place.replaceChildren(image);
    } catch (error) {
      const words = explained(t("The picture cannot be shown"), Object(error).message);
      place.replaceChildren(make("p", { className: "problem" }, words));
    }
  });
  observer.observe(place);
  return place;
}

/** The chat shows it in place of the file, and the sender may have chosen another picture for it. @param {string} file @param {ReadFile} read */
const thumbnail = (file, read) =>
  make("div", { className: "thumbnail" }, picture(file, t("Thumbnail"), read), make("small", null, t("Thumbnail")));

/** @param {any} body @param {ReadFile} [read] @returns {Child[]} */
function file(body, read) {
  const isPicture = (body.kind === "image" || PICTURE_TYPES.test(body.type)) && (body.size ?? 0) <= PICTURE_BYTES_MAX;
  const download =
    read && deed({ verb: t("Download"), plain: true, run: async () => saveAs(await read(body.file), body.name) }, []);
  return [
    read && isPicture && picture(body.file, body.name, read),
    read && body.thumbnail && thumbnail(body.thumbnail, read),
    make(
      "div",
      { className: "row" },
      make("b", null, body.name),
      body.size > 0 && make("small", null, size(body.size)),
      download || make("small", null, t("Only the files of reported messages can be opened here.")),
    ),
    body.text && make("p", null, body.text),
  ];
}

/** @param {string[]} texts */
const points = (texts) =>
  make(
    "ul",
    { className: "points" },
    texts.map((text) => make("li", null, text)),
  );

/** @param {string} app @param {any} body @param {ReadFile} [read] @returns {Child[]} */
function merged(app, { title, items }, read) {
  const quote = (/** @type {any} */ { from, time_ms, body }) =>
    make(
      "blockquote",
      null,
      make("p", null, personLabel(app, { user: from }, { address: false }), " ", make("small", null, time(time_ms))),
      content(app, body, read),
    );
  const warning = t("The sender put these quotations together. They may not be genuine.");
  return [make("b", null, title), ...items.map(quote), make("small", null, warning)];
}

/** @param {string} app @param {any} [body] @param {ReadFile} [read] Without it, files are only named. @returns {Child[]} */
export function content(app, body, read) {
  if (!body) return [make("p", { className: "faint" }, t("The message was deleted."))];
  if (body.file) return file(body, read);
  const line = (/** @type {string} */ text) => make("p", null, text);
  switch (body.kind) {
    case "merged":
      return merged(app, body, read);
    case "poll":
      return [line(body.question), points(body.options)];
    case "buttons":
      return [line(body.text), points(body.buttons.map((/** @type {any} */ { text }) => text))];
    case "location":
      return [line(explained(t("Location"), body.label, `${body.latitude}, ${body.longitude}`))];
    case "contact":
      return [line(explained(t("Contact"), `${body.name} (${body.user})`))];
    default:
      return [body.text ? line(body.text) : make("code", null, JSON.stringify(body.data ?? body))];
  }
}

// Pictures and films of a conversation, one at a time on the whole screen.

import { icon, make, set, tell } from "../dom.js";
import { direction, t } from "../language.js";
import { authorName } from "../people.js";
import { addStyles } from "../styles.js";
import { inFull } from "../time.js";
import { refusal } from "../words.js";
import { previewCanvas } from "./pictures.js";
import { save } from "./save.js";
import css from "./viewer.css";

addStyles(css);

const SWIPE_PX = 60;

const ahead = () => (direction() === "rtl" ? -1 : 1);
const isVisual = ({ attachment }) => ["image", "video"].includes(attachment?.kind);

/** Makes the browser's way back close the dialog, and nothing else. Returns what to call when it opens. */
function closedByBack(dialog, signal) {
  addEventListener("popstate", () => dialog.close(), { signal });
  dialog.addEventListener("close", () => history.state?.viewer && history.back());
  return () => history.pushState({ viewer: true }, "");
}

/** `ownsHistory`: the chat is the whole page. In a site the way back is the site's. */
export function makeViewer(client, dialog, { ownsHistory, signal }) {
  const opened = ownsHistory ? closedByBack(dialog, signal) : () => {};
  let message;
  /** The conversation or thread that it was opened in. */
  let where;
  let back;
  const stage = make("div", { className: "stage" });
  const about = make("div", { className: "names" });
  const caption = make("p", { className: "caption", dir: "auto" });
  const button = (drawing, label, onclick, className = "icon") =>
    make("button", { className, type: "button", title: label, "aria-label": label, onclick }, icon(drawing));
  const earlier = button("back", t("Previous"), () => step(-1), "icon step earlier");
  const later = button("next", t("Next"), () => step(1), "icon step later");
  dialog.append(
    make(
      "header",
      {},
      about,
      button("download", t("Download"), () => save(client, message)),
      button("close", t("Close"), () => dialog.close()),
    ),
    stage,
    earlier,
    later,
    caption,
  );

  const all = () => client.getMessages(where).items.filter(isVisual);
  const placeOf = (list) => list.findIndex((item) => item.id === message.id);

  function open(wanted, source, place = wanted.conversation) {
    where = place;
    back = source;
    show(wanted);
    if (!dialog.open) opened();
    dialog.showModal();
    stage.focus();
  }

  function show(wanted) {
    message = wanted;
    dialog.classList.remove("zoomed");
    about.replaceChildren(make("strong", {}, authorName(client, message.from)), make("span", {}, inFull(message.time)));
    set(caption, "textContent", message.body?.text ?? "");
    const film = message.attachment.kind === "video";
    stage.replaceChildren(film ? filmOf(message) : pictureOf(message));
    drawSteps();
  }

  function drawSteps() {
    const list = all();
    const place = placeOf(list);
    set(earlier, "disabled", place <= 0 && !client.getMessages(where).hasEarlier);
    set(later, "disabled", place === list.length - 1);
  }

  /** The blurred preview, the thumbnail and the picture itself, each over the one before as soon as it is there. */
  function pictureOf(wanted) {
    const { preview, hasThumbnail, width, height, name } = wanted.attachment;
    const layers = make("div", { className: "picture" }, previewCanvas(preview));
    if (width && height) {
      layers.style.setProperty("--width", width);
      layers.style.setProperty("--height", height);
    }
    const layer = async (which, alt) => {
      const image = make("img", { alt, draggable: false });
      image.src = await client.getFileUrl(wanted, which);
      await image.decode();
      if (which.thumbnail && layers.querySelector("img")) return;
      for (const known of layers.querySelectorAll("img")) known.remove();
      layers.append(image);
    };
    if (hasThumbnail) layer({ thumbnail: true }, "").catch(() => {});
    layer({}, wanted.body?.text || name).catch((error) => {
      if (message === wanted)
        tell(error.code ? refusal(error) : t("This picture cannot be shown. Download it to see it."));
    });
    return layers;
  }

  function filmOf(wanted) {
    const { width, height, hasThumbnail } = wanted.attachment;
    const film = make("video", { controls: true, autoplay: true, playsInline: true, width, height });
    const setPoster = (url) => set(film, "poster", url);
    if (hasThumbnail) client.getFileUrl(wanted, { thumbnail: true }).then(setPoster, () => {});
    /** An address ends after some minutes: then it goes on with another one from where it was. */
    let begunAt = -1;
    const load = async () => {
      const at = film.currentTime;
      if (at === begunAt) return tell(t("This video cannot be played here. Download it to see it."));
      begunAt = at;
      film.src = await client.getFileUrl(wanted);
      film.currentTime = at;
    };
    const begin = () => load().catch((error) => tell(refusal(error)));
    film.onerror = begin;
    begin();
    return film;
  }

  async function step(by) {
    const from = message;
    const list = all();
    const next = list[placeOf(list) + by];
    if (next) return show(next);
    if (by > 0) return;
    // Further back than what is loaded.
    while (message === from && dialog.open && client.getMessages(where).hasEarlier) {
      const before = client.getMessages(where).items.length;
      await client.loadEarlier(where).catch(() => {});
      const longer = all();
      const place = placeOf(longer);
      if (place > 0 && message === from) return show(longer[place - 1]);
      if (client.getMessages(where).items.length === before) break;
    }
    if (dialog.open) drawSteps();
  }

  /** To the picture's own size or twice as large, at the place that was clicked. */
  function zoom(event) {
    if (message.attachment.kind !== "image") return;
    const box = stage.getBoundingClientRect();
    const share = { x: (event.clientX - box.left) / box.width, y: (event.clientY - box.top) / box.height };
    if (!dialog.classList.toggle("zoomed")) return;
    stage.scrollLeft = share.x * (stage.scrollWidth - box.width);
    stage.scrollTop = share.y * (stage.scrollHeight - box.height);
  }

  dialog.addEventListener("keydown", (event) => {
    const by = { ArrowLeft: -1, ArrowRight: 1 }[event.key];
    if (!by || event.target.tagName === "VIDEO" || dialog.classList.contains("zoomed")) return;
    event.preventDefault();
    step(by * ahead());
  });
  // What its author takes back is gone here, too.
  const unsubscribe = client.subscribe(() => dialog.open && placeOf(all()) < 0 && dialog.close());
  signal.addEventListener("abort", unsubscribe);
  dialog.addEventListener("close", () => {
    stage.replaceChildren();
    if (back?.isConnected) back.focus({ preventScroll: true });
  });
  stage.addEventListener("dblclick", zoom);
  stage.addEventListener("click", (event) => {
    if (event.target === stage) dialog.close();
  });
  let held;
  stage.addEventListener("pointerdown", (event) => {
    held = { x: event.clientX, y: event.clientY, left: stage.scrollLeft, top: stage.scrollTop };
  });
  stage.addEventListener("pointermove", (event) => {
    if (!held || event.pointerType !== "mouse" || !event.buttons) return;
    stage.scrollLeft = held.left + held.x - event.clientX;
    stage.scrollTop = held.top + held.y - event.clientY;
  });
  stage.addEventListener("pointerup", (event) => {
    const [x, y] = [event.clientX - held?.x, event.clientY - held?.y];
    held = undefined;
    if (event.pointerType === "mouse" || dialog.classList.contains("zoomed")) return;
    if (Math.abs(x) > SWIPE_PX && Math.abs(x) > 2 * Math.abs(y)) step(x > 0 ? -ahead() : ahead());
  });

  return { open };
}

// @ts-check
// The app's own name and logo. The page is drawn without waiting for them, and a device that has seen them shows them at once.

import { at, make, set } from "../src/dom.js";
import { deviceMemory } from "../src/memory.js";

/** @typedef {{ name?: string, logo?: string, sign_up?: boolean, layout?: string }} Brand */

const USUAL_NAME = "Campanile";
const kept = deviceMemory("brand");
const heading = at("welcome").querySelector("h1");
const bell = heading.querySelector(".bell");
const icons = [...document.querySelectorAll("link[rel$=icon]")].map((link) => ({
  link,
  usual: `${link.getAttribute("href")}`,
}));

/** The heading of the chat. */
export const chatHeading = make("h1", { className: "unseen" }, USUAL_NAME);
/** It stands above the list, if the app has chosen anything. */
export const brandLine = make("p", { id: "brand", hidden: true });

/** @type {{ app: string, answer: Promise<Brand> } | undefined} */
let asked;
let drawn = JSON.stringify([USUAL_NAME, ""]);
let unread = "";

/** @param {string} count empty if all is read */
export function showUnread(count) {
  unread = count;
  document.title = `${count && `(${count}) `}${chatHeading.textContent}`;
}

/** @param {Brand} brand */
function draw({ name = USUAL_NAME, logo = "" }) {
  if (JSON.stringify([name, logo]) === drawn) return;
  drawn = JSON.stringify([name, logo]);
  // Without a network the name stands alone.
  const onerror = (/** @type {any} */ { target }) => target.remove();
  const picture = () => logo && make("img", { src: logo, alt: "", onerror });
  heading.replaceChildren(picture() || bell, make("bdi", {}, name));
  brandLine.replaceChildren(picture(), make("bdi", {}, name));
  set(brandLine, "hidden", name === USUAL_NAME && !logo);
  chatHeading.textContent = name;
  showUnread(unread);
  for (const { link, usual } of icons) link.setAttribute("href", logo || usual);
}

/** @param {string} app @returns {Promise<Brand>} */
async function load(app) {
  const answer = await fetch(`app.json?${new URLSearchParams({ app })}`).catch(() => undefined);
  /** @type {Brand | undefined} */
  const brand = answer?.ok ? await answer.json().catch(() => undefined) : undefined;
  if (!brand) {
    // The next screen asks again.
    if (asked?.app === app) asked = undefined;
    return {};
  }
  if (brand.name || brand.logo || brand.layout || kept.get(app)) kept.set(app, brand);
  if (asked?.app === app) draw(brand);
  return brand;
}

/** The layout that the app had last time. @param {string} app @returns {string | undefined} */
export const keptLayout = (app) => kept.get(app)?.layout;

/** Resolves to what the service says of the app. @param {string} app */
export function showBrand(app) {
  if (asked?.app !== app) {
    asked = { app, answer: load(app) };
    draw(kept.get(app) ?? {});
  }
  return asked.answer;
}

// @ts-check
// This page comes from the browser's cache or from its service worker, which is what makes it quick on a slow network. So it asks by
// itself whether there is a newer one.

import { make } from "../src/dom.js";
import { t } from "../src/language.js";

/** The service worker answers this, if there is one: a version counts once all of it is there. */
async function isOutdated() {
  const answer = await fetch(location.pathname + location.search, { cache: "no-cache" }).catch(() => undefined);
  const named = (answer?.ok && (await answer.text()).match(/"page\/[\w./-]+"/g)) || [];
  return named.some((name) => !document.querySelector(`[src=${name}], [href=${name}]`));
}

function offerReload() {
  const button = (/** @type {string} */ label, /** @type {() => void} */ onclick) =>
    make("button", { className: "link", type: "button", onclick }, label);
  const offer = make(
    "div",
    { id: "update", role: "status" },
    t("A new version is ready."),
    make(
      "div",
      { className: "links" },
      button(t("Reload"), () => location.reload()),
      button(t("Not now"), () => offer.remove()),
    ),
  );
  document.body.append(offer);
}

/** After an upgrade, loads the page anew. It asks first if the user has begun to use it. @param {boolean} mustAsk */
export function stayCurrent(mustAsk) {
  const [navigation] = /** @type {PerformanceNavigationTiming[]} */ (performance.getEntriesByType("navigation"));
  // Nodes of two versions must not send the page round in a circle.
  let asks = mustAsk || navigation?.type === "reload";
  for (const name of ["keydown", "pointerdown", "input"])
    addEventListener(name, () => {
      asks = true;
    });
  async function check() {
    const isOld = await isOutdated();
    document.getElementById("update")?.remove();
    if (isOld && asks) offerReload();
    else if (isOld) location.reload();
  }
  navigator.serviceWorker?.addEventListener("controllerchange", check);
  if (navigator.serviceWorker?.controller || (!asks && !navigation?.transferSize)) check();
}

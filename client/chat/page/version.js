// @ts-check
// Browsers show this page from their cache without asking, which is what makes it quick on a slow network. So it asks by itself.

/** Loads the page anew if the service has been upgraded, unless the user has begun to use it. */
export async function stayCurrent() {
  const [navigation] = /** @type {PerformanceNavigationTiming[]} */ (performance.getEntriesByType("navigation"));
  // A reload always asks the service, so nodes of two versions cannot send the page round in a circle.
  if (navigation?.transferSize || navigation?.type === "reload") return;
  let isUsed = false;
  addEventListener("keydown", () => {
    isUsed = true;
  });
  const own = document.querySelector("script[type=module]")?.getAttribute("src") ?? "";
  const answer = await fetch(location.pathname + location.search, { cache: "no-cache" }).catch(() => undefined);
  if (answer?.ok && !(await answer.text()).includes(own) && !isUsed) location.reload();
}

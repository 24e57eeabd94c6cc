// A page whose scripts do not all arrive does nothing and says nothing: a phone has changed its network, perhaps. So it is loaded again at
// once, and if that does not help it says so and goes on trying. This is no module, because those are what is missing.

const PAUSE_MS = 5_000;

addEventListener(
  "error",
  ({ target }) => {
    // Browser extensions add scripts of their own.
    if (!(target instanceof HTMLScriptElement && target.src.startsWith(`${location.origin}/`))) return;
    const [{ type }] = /** @type {PerformanceNavigationTiming[]} */ (performance.getEntriesByType("navigation"));
    if (type !== "reload") return location.reload();
    const problem = document.createElement("p");
    problem.className = "problem";
    problem.setAttribute("role", "alert");
    problem.textContent = "This page did not load completely. Trying again in a moment.";
    Object.assign(problem.style, { margin: "1rem", textAlign: "center" });
    document.body.prepend(problem);
    setTimeout(() => location.reload(), PAUSE_MS);
  },
  true,
);

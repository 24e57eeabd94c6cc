// How a value went of late: small curves beside figures, and bars by day.

const SVG = "http://www.w3.org/2000/svg";

/** @param {string} label */
function canvas(label) {
  const drawing = document.createElementNS(SVG, "svg");
  drawing.setAttribute("viewBox", "0 0 100 20");
  drawing.setAttribute("preserveAspectRatio", "none");
  drawing.setAttribute("role", "img");
  drawing.setAttribute("aria-label", label);
  return drawing;
}

/** @param {number[]} values @param {string} label */
export function curve(values, label) {
  const drawing = canvas(label);
  const most = Math.max(...values, 1e-9);
  const step = 100 / Math.max(values.length - 1, 1);
  const points = values.map((value, place) => `${(place * step).toFixed(1)} ${(19 - (18 * value) / most).toFixed(1)}`);
  const path = document.createElementNS(SVG, "path");
  path.setAttribute("d", points.length > 1 ? `M${points.join("L")}` : "M0 19L100 19");
  drawing.append(path);
  return drawing;
}

/** Bars from zero. A pointer shows the label of each. @param {{ value: number, label: string }[]} points @param {string} label */
export function bars(points, label) {
  const drawing = canvas(label);
  const most = Math.max(...points.map(({ value }) => value), 1);
  const step = 100 / points.length;
  for (const [place, point] of points.entries()) {
    // A small value must not look like none.
    const height = point.value && Math.max((20 * point.value) / most, 0.3);
    const bar = document.createElementNS(SVG, "path");
    bar.setAttribute("d", `M${(place + 0.1) * step} 20v${-height}h${0.8 * step}V20z`);
    bar.appendChild(document.createElementNS(SVG, "title")).textContent = point.label;
    drawing.append(bar);
  }
  return drawing;
}

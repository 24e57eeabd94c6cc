// Where one is in a long list.

/** This near to the end counts as there. */
const NEAR_PX = 60;

export const isAtEnd = (scroller) => scroller.scrollHeight - scroller.scrollTop - scroller.clientHeight < NEAR_PX;

/** The place of the first row that reaches below `y`. */
function placeAt(nodes, y) {
  let low = 0;
  let high = nodes.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (nodes[middle].offsetTop + nodes[middle].offsetHeight > y) high = middle;
    else low = middle + 1;
  }
  return low;
}

/** The rows of messages and changes on the screen, but for one whose end is still below it. Lines between them may move. */
export function onScreen(scroller, list) {
  const nodes = [...list.children].filter((node) => node.dataset.id);
  const first = placeAt(nodes, scroller.scrollTop);
  const end = placeAt(nodes, scroller.scrollTop + scroller.clientHeight + 1);
  return { first: nodes[first], seen: nodes.slice(first, end) };
}

/** The place of the first item from `seq` on. Those that are not sent yet have none, and stand at the end. */
export function placeOf(items, seq) {
  const place = items.findLastIndex((item) => item.seq < seq);
  return place + 1;
}

/** Whether the middle of what the list shows of a row is on top of all else, and in the window. @param {Element} row @param {Element} scroller */
export function isUncovered(row, scroller) {
  const { left, right, top, bottom } = (row.querySelector(".bubble") ?? row).getBoundingClientRect();
  const from = Math.max(top, scroller.getBoundingClientRect().top, 0);
  const hit = row.getRootNode().elementFromPoint((left + right) / 2, (from + bottom) / 2);
  // What the site draws for a message stands in a slot.
  const drawn = [...row.querySelectorAll("slot")].flatMap((slot) => slot.assignedElements({ flatten: true }));
  return [scroller.parentNode, ...drawn].some((node) => node.contains(hit));
}

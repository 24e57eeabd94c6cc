// @ts-check
// How many messages wait for a moderator. Counts have no content, so reading them is not recorded.

import { get, may, part } from "../api.js";
import { apps } from "../people/find.js";

/** @typedef {{ app: string, held: number, reported: number }} ReviewCount */

/** The sidebar and the overview ask at each drawing, and each app costs a request. */
const FRESH_MS = 10_000;

/** @type {{ at: number, counts: Promise<ReviewCount[]> } | undefined} */
let known;

async function read() {
  /** @type {ReviewCount[]} */
  const counts = [];
  for (const app of await apps()) {
    // A locked app refuses, and must not hide the others.
    const { held, reported } = await get(`/apps/${part(app)}/reviews/count`).catch(() => ({}));
    if (held || reported) counts.push({ app, held, reported });
  }
  return counts;
}

/** The apps in which messages wait. Never fails. @returns {Promise<ReviewCount[]>} */
export function waitingReviews() {
  if (!may("GET", "/apps/{app}/reviews/count")) return Promise.resolve([]);
  if (!known || Date.now() - known.at > FRESH_MS) known = { at: Date.now(), counts: read().catch(() => []) };
  return known.counts;
}

export function forgetReviewCounts() {
  known = undefined;
}

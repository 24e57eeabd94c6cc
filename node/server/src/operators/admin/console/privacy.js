// @ts-check
// Privacy: what people asked for about their data, and disclosures to staff and authorities.

import { get, may, scoped } from "./api.js";
import { header, make, section } from "./dom.js";
import { copies } from "./people/copies.js";
import { apps } from "./people/find.js";
import { requests } from "./people/requests.js";
import { t } from "./words.js";

export const title = () => t("Privacy");
/** Each role that lists users has one of the two parts. @type {[string, string]} */
export const needs = ["GET", "/apps/{app}/users"];

/** @param {string[]} _rest @param {() => Promise<void>} redraw */
export async function draw(_rest, redraw) {
  const [all, open, disclosures] = await Promise.all([
    apps(),
    may("GET", "/privacy/requests") ? get(scoped("/privacy/requests")) : undefined,
    may("GET", "/disclosures") ? get("/disclosures") : undefined,
  ]);
  return [
    header(title()),
    open && section(t("Data requests"), requests(open, redraw)),
    disclosures &&
      section(
        t("Disclosures to staff and authorities"),
        make(
          "p",
          null,
          t(
            "The console shows only reported and held messages. A disclosure is a copy of one person's data, and needs the approval of two staff members.",
          ),
        ),
        ...copies(disclosures, all, redraw),
      ),
  ].filter((one) => one instanceof Node);
}

import { z } from "zod";

/**
 * The schema of a tool's arguments. Models fill fields that they do not need with empty values, and quote numbers.
 * @param {z.ZodRawShape} shape
 */
export function inputSchema(shape) {
  const strict = z.strictObject(shape);
  const fields = /** @type {Record<string, Field>} */ (z.toJSONSchema(strict, { io: "input" }).properties);
  return z.preprocess((input) => {
    const given = Object.entries(input ?? {}).map(([name, value]) => [name, meant(value, fields[name])]);
    return Object.fromEntries(given.filter(([, value]) => value !== undefined));
  }, strict);
}

/** @typedef {{ type?: string, minimum?: number }} Field */

/** What has no clear meaning stays as it is, and is refused. @param {unknown} value @param {Field} [field] */
function meant(value, { type, minimum = 0 } = {}) {
  if (value === null || value === "") return undefined;
  if (type === "string") return Number.isSafeInteger(value) ? String(value) : value;
  const read = typeof value === "string" ? unquoted(value) : value;
  return read === null || (read === 0 && minimum > 0) ? undefined : read;
}

/** @param {string} text @returns {unknown} */
function unquoted(text) {
  try {
    return JSON.parse(text);
  } catch {
    return text;
  }
}

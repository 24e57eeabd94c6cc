import { z } from "zod";

/**
 * The schema of a tool's arguments. Models fill fields that they do not need with empty values, and quote numbers.
 * @param {z.ZodRawShape} shape
 */
export function inputSchema(shape) {
  const strict = z.strictObject(shape);
  const fields = /** @type {Record<string, Field>} */ (z.toJSONSchema(strict, { io: "input" }).properties);
  return z.preprocess((input) => {
    const given = Object.entries(input ?? {}).map(([name, value]) => [name, meant(name, value, fields[name])]);
    return Object.fromEntries(given.filter(([, value]) => value !== undefined));
  }, strict);
}

/** @typedef {{ type?: string, minimum?: number }} Field */

/**
 * What has no clear meaning stays as it is, and is refused.
 * @param {string} name @param {unknown} value @param {Field} [field]
 */
function meant(name, value, { type, minimum = 0 } = {}) {
  // A message or a search can mean its "null" or "@".
  const isProse = name === "text";
  if (value === null || value === "" || (value === "null" && !isProse)) return undefined;
  if (type === "string") return isProse && typeof value === "string" ? value : asId(value);
  const read = typeof value === "string" ? unquoted(type === "boolean" ? value.toLowerCase() : value) : value;
  if (read === null || (read === 0 && minimum > 0)) return undefined;
  return type === "array" ? (Array.isArray(read) ? read : [value]).map(asId) : read;
}

/** No id has an "@". @param {unknown} value */
function asId(value) {
  if (Number.isSafeInteger(value)) return String(value);
  return typeof value === "string" ? value.replace(/^@(?=.)/, "") : value;
}

/** @param {string} text @returns {unknown} */
function unquoted(text) {
  try {
    return JSON.parse(text);
  } catch {
    return text;
  }
}

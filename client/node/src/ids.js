import { createHash, randomBytes } from "node:crypto";

/** A UUID of version 7: its time and randomness. @param {number} [now] */
export function newId(now = Date.now()) {
  const bytes = randomBytes(16);
  bytes.writeUIntBE(now, 0, 6);
  return written(bytes, 0x70);
}

/** The same UUID for the same parts, always. @param {(string | number)[]} parts */
export function derivedId(...parts) {
  return written(createHash("sha256").update(JSON.stringify(parts)).digest().subarray(0, 16), 0x80);
}

/** Apps give their messages version 4 or 7. @param {string} id */
export const isDerivedId = (id) => id[14] === "8";

/** Readers learn from this id which message a stream answers: docs/build/typing.md. @param {string} id @param {number} seq */
export const answerId = (id, seq) => marked(id, "a000", seq);

const STEP_DIGITS = 4;

/**
 * A bot knows its questions by this id, also after a restart. An approval belongs to one content, and the service does not
 * always refuse another one under the same id.
 *
 * @param {string} stepId @param {string[]} content @param {number} seq
 */
export const questionId = (stepId, content, seq) =>
  marked(stepId.slice(0, STEP_DIGITS) + derivedId(stepId, ...content).slice(STEP_DIGITS), "b000", seq);

/** Whether two questions have the same message and step, but not the same content. @param {string} one @param {string} other */
export const isOtherVersion = (one, other) =>
  one !== other && one.startsWith(other.slice(0, STEP_DIGITS)) && one.endsWith(other.slice(18));

/** The zeros of the seq keep other derived ids from matching by chance. @param {string} id */
export const isQuestionId = (id) => /-8\w{3}-b000-0000/.test(id);

/** @param {string} id @param {string} mark @param {number} seq */
const marked = (id, mark, seq) => `${id.slice(0, 18)}-${mark}-${seq.toString(16).padStart(12, "0")}`;

/** The fields of requests that name users. client/js/test/targets.json lists where they stand. */
export const USER_FIELDS = /^(users?|members|owner|other|by|from|only_to)$/;

/** A whole number stands for its digits. One that is too large has become another one, so the service is to refuse it. @param {any} user */
export const userId = (user) => (Number.isSafeInteger(user) ? `${user}` : user);

/**
 * A request's body with its users as texts, and its groups without `g:`. An app's own data stays as it is.
 * @param {any} value @param {string} [field] @returns {any}
 */
export function withIds(value, field = "") {
  if (Array.isArray(value)) return value.map((one) => withIds(one, field));
  if (field === "group" && typeof value === "string") return value.replace(/^g:/, "");
  if (typeof value !== "object") return USER_FIELDS.test(field) ? userId(value) : value;
  if (!value || value.toJSON || !/^(|to|mentions|change|permissions|users|body)$/.test(field)) return value;
  // The `body` inside a request's body is that of a message or a signal.
  const isContent = (/** @type {string} */ name) => field === "body" && name === "body";
  return Object.fromEntries(
    Object.entries(value).map(([name, one]) => [name, isContent(name) ? one : withIds(one, name)]),
  );
}

/** @param {Buffer} bytes @param {number} version */
function written(bytes, version) {
  bytes[6] = (bytes[6] & 0x0f) | version;
  bytes[8] = (bytes[8] & 0x3f) | 0x80;
  return bytes.toString("hex").replace(/(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-");
}

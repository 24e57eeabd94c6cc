// @ts-check
// Reads what a site has set on its element, and finds the mistakes in it. Pure.

/** @import { ChatProblem } from "../index.js" */
/** @typedef {Record<string, string | undefined>} Attributes */

/** What serves a team, and is in the way of a customer with a question. */
const OFF_IN_A_BOX = "polls later threads forwarding pins reports details formatting blocking links calls".split(" ");
export const FEATURES = [
  ..."files voice emoji reactions replies editing deleting previews sound".split(" "),
  ...OFF_IN_A_BOX,
];
/** Words of one chat. All other keys are sentences of languages/en.js. */
export const WORD_KEYS = ["title", "subtitle", "placeholder", "staff", "launcher", "close"];

const USER_ID = /^[!$()*+\-.0-9;=?A-Z[\\\]^_`a-z{|}~]{1,64}$/;
const GROUP_ID = /^(g:)?[\da-f-]{36}$/;
const PROPERTIES = ["getToken", "renderCustom", "client"];

const listed = (text = "") => text.split(/[\s,]+/).filter(Boolean);

/** The number of letters to add, remove, replace or swap. @param {string} one @param {string} other */
function distance(one, other) {
  const rows = [[...Array(other.length + 1).keys()]];
  for (let y = 1; y <= one.length; y++) {
    rows[y] = [y];
    for (let x = 1; x <= other.length; x++) {
      const replaced = rows[y - 1][x - 1] + Number(one[y - 1] !== other[x - 1]);
      const isSwap = x > 1 && y > 1 && one[y - 1] === other[x - 2] && one[y - 2] === other[x - 1];
      rows[y][x] = Math.min(
        rows[y - 1][x] + 1,
        rows[y][x - 1] + 1,
        replaced,
        isSwap ? rows[y - 2][x - 2] + 1 : replaced,
      );
    }
  }
  return rows[one.length][other.length];
}

/** The known name that was probably meant. @param {string} written @param {string[]} known */
function meant(written, known) {
  const bare = (/** @type {string} */ name) => name.toLowerCase().replace(/[-_.…]|-?id$/g, "");
  const near = known.map((name) => ({ name, steps: distance(bare(written), bare(name)) }));
  return near.sort((a, b) => a.steps - b.steps).find(({ name, steps }) => steps <= (name.length > 6 ? 2 : 1))?.name;
}

/** Also of `cdn.example.org`, and of a picture's whole address. @param {string} text */
function originOf(text) {
  const address = text.includes("://") ? text : `https://${text}`;
  return /^https?:\/\/[^*/]+(\/|$)/i.test(address) && URL.canParse(address) ? new URL(address).origin : undefined;
}

/** @param {unknown} given @returns {[string, unknown][] | undefined} */
function entriesOf(given) {
  try {
    const words = typeof given === "string" ? JSON.parse(given) : given;
    return typeof words === "object" && !Array.isArray(words) ? Object.entries(words) : undefined;
  } catch {
    return undefined;
  }
}

/** @param {Attributes} attributes @param {unknown} [words] the property, which goes before the attribute */
export function readChoices(attributes, words) {
  /** @type {ChatProblem[]} */
  const problems = [];
  const [on, off] = ["features-on", "features-off"].map((name) => listed(attributes[name]?.toLowerCase()));
  for (const feature of [...on, ...off].filter((one) => !FEATURES.includes(one))) {
    const near = meant(feature, FEATURES);
    const fix = near ? `Write "${near}".` : `Choose from: ${FEATURES.join(", ")}.`;
    problems.push({ name: "unknown_feature", message: `There is no feature "${feature}". ${fix}` });
  }
  const origins = listed(attributes["picture-origins"]);
  for (const text of origins.filter((one) => !originOf(one))) {
    const message = `"${text}" in picture-origins is no origin. List each one in full, such as https://chat.example.org.`;
    problems.push({ name: "bad_attribute", message });
  }
  const entries = entriesOf(words ?? attributes.words ?? {})?.filter(([, text]) => text !== undefined);
  const texts = /** @type {[string, string][]} */ (entries?.filter(([, text]) => typeof text === "string") ?? []);
  if (texts.length !== entries?.length)
    problems.push({ name: "bad_attribute", message: `words must be an object of texts: words='{"title": "Help"}'.` });
  const usuallyOff = "launcher" in attributes ? OFF_IN_A_BOX.filter((feature) => !on.includes(feature)) : [];
  return {
    problems,
    off: [...usuallyOff, ...off],
    origins: origins.flatMap((text) => originOf(text) ?? []),
    staff: listed(attributes.staff),
    greeting: attributes.greeting,
    tellsPage: "page-url" in attributes,
    words: Object.fromEntries(texts.filter(([key]) => WORD_KEYS.includes(key))),
    sentences: Object.fromEntries(texts.filter(([key]) => !WORD_KEYS.includes(key))),
  };
}

/** @param {string[]} keys @param {string[]} sentences all that the chat says @returns {ChatProblem[]} */
export const unknownWords = (keys, sentences) =>
  keys
    .filter((key) => !sentences.includes(key))
    .map((key) => {
      const near = meant(key, [...WORD_KEYS, ...sentences]);
      const fix = near ? `Write "${near}".` : `Use ${WORD_KEYS.join(", ")}, or a key of the chat's languages/en.js.`;
      return { name: "unknown_word", message: `words has no key "${key}". ${fix}` };
    });

/**
 * Frameworks add attributes of their own, so only those that resemble a known one count as mistakes.
 * @param {Attributes} attributes @param {string[]} known
 */
const misspelled = (attributes, known) =>
  Object.keys(attributes)
    .filter((written) => !known.includes(written) && /^[a-z]/.test(written))
    .map((written) => ({ written, near: meant(written, [...known, ...PROPERTIES]) ?? "" }))
    .filter(({ near }) => near);

/** @param {Attributes} attributes @param {string[]} known @returns {ChatProblem[]} */
export function wrongAttributes(attributes, known) {
  /** @type {ChatProblem[]} */
  const problems = misspelled(attributes, known).map(({ written, near }) => {
    const fix = PROPERTIES.includes(near) ? `Set the property ${near} by script.` : `Write "${near}".`;
    return { name: "unknown_attribute", message: `There is no attribute "${written}". ${fix}` };
  });
  const { peer, group, room } = attributes;
  const bad = (/** @type {string} */ message) => problems.push({ name: "bad_attribute", message });
  if (peer && !isUserId(peer)) bad(`peer="${peer}" is no user id. Give the id, not a name or a mail address.`);
  if (group && !GROUP_ID.test(group)) bad(`group="${group}" is no group id. Give the group's UUID in lower case.`);
  if (room && !GROUP_ID.test(room)) bad(`room="${room}" is no group id. Give the group's UUID in lower case.`);
  if (attributes.layout && attributes.layout !== "team")
    bad(`layout="${attributes.layout}" is no layout. Write "team", or remove it.`);
  if (peer && group) bad("peer and group are both set. Remove one.");
  return problems;
}

/** @param {string} text */
export const isUserId = (text) => USER_ID.test(text);

/**
 * What a login lacks. A misspelled attribute has its own warning.
 * @param {Attributes} attributes @param {string[]} known @param {{ service?: string, getToken?: unknown }} more
 * @returns {ChatProblem | undefined}
 */
export function missingAttribute(attributes, known, { service, getToken }) {
  const tried = misspelled(attributes, known).map(({ near }) => near);
  const has = (/** @type {string[]} */ ...names) => names.some((name) => attributes[name] || tried.includes(name));
  const fixes = [
    !service && !has("service") && 'service="https://chat.example.org"',
    !has("user", "visitor", "provider", "room") &&
      !("visitor" in attributes) &&
      'user="ID" (or visitor, for people without an account)',
    !has("token", "token-url", "getToken", "provider") && !getToken && 'token-url="/chat-token"',
  ].filter(Boolean);
  if (!fixes.length || has("client")) return undefined;
  return { name: "missing_attribute", message: `The chat cannot log in. Add ${fixes.join(" and ")}.` };
}

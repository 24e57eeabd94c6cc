// @ts-check
// Emoji by their names: `:tada:`. The list is large, so it is loaded when it is first needed.

/** @typedef {{ sign: string, codes: string[], words: string, group: number }} Emoji */

const SHORTCODE = /(?<![\w:/]):([a-z0-9+-][\w+-]*):(?!\w)/;
/** @type {{ [face: string]: string }} */
const FACES = { ":)": "🙂", ":-)": "🙂", ":(": "🙁", ":-(": "🙁", ";)": "😉", ";-)": "😉", ":D": "😄", "<3": "❤️" };
/** Code comes first: what stands in it stays. */
const REPLACED = /```[\s\S]+?```|`[^`\n]+`|(?<![\w/]):([a-z0-9+-][\w+-]*):(?!\w)|(?<!\S)(?:[:;]-?[()D]|<3)(?!\S)/g;

/** Undefined until it is loaded. @type {Emoji[] | undefined} */
export let emoji;

/** Without a connection the list stays away, and shortcodes stay as they are typed. */
export async function loadEmoji() {
  const loaded = await import("emoji-list").catch(() => undefined);
  emoji ??= loaded?.default.flatMap((lines, group) =>
    lines.split("\n").map((line) => {
      const [sign, codes, words] = line.split("|");
      return { sign, codes: codes.split(" "), words: ` ${codes.replaceAll("_", " ")} ${words}`, group };
    }),
  );
}

/** @param {string} text */
export const mayHaveShortcode = (text) => SHORTCODE.test(text);

/** @param {string} text @param {Emoji[]} [list] */
export const withEmoji = (text, list = emoji) =>
  text.replace(
    REPLACED,
    (whole, code) => (code ? list?.find(({ codes }) => codes.includes(code))?.sign : FACES[whole]) ?? whole,
  );

// @ts-check
// A list of email addresses, as people paste it from a mail program, a spreadsheet or a chat.

const PIECES = /<[^<>\n]*>|"[^"\n]*"|[,;\n，；、]|[^\s,;<>"，；、]+/g;

/** The node has the exact rule. This one finds slips where no node sees the addresses. @param {string} text */
export const isAddress = (text) => /^[^\s@]+@[^\s@]+$/.test(text);

/**
 * Each entry once, without the name before an address. Other words are entries too, so that a slip is reported.
 * @param {string} text
 */
export function readAddresses(text) {
  /** @type {string[]} */
  const entries = [];
  /** They may turn out to be a name. @type {string[]} */
  let words = [];
  const keepWords = () => {
    if (words.length) entries.push(words.join(" "));
    words = [];
  };
  const hasDomain = () => words.some((word) => /\w\.\w\w/.test(word));
  let last = "";
  for (const [piece] of text.matchAll(PIECES)) {
    const inner = piece.replace(/^["<]\s*|\s*[">]$/g, "").replace(/^mailto:/i, "");
    // One word in small letters may be the beginning of the address, with a space typed for its dot.
    const isName = last !== "," && !hasDomain() && !/^\p{Ll}+$/u.test(words.join(" "));
    if (piece.startsWith("<") || (isAddress(inner) && isName)) words = [];
    if (piece.startsWith("<") || isAddress(inner) || /^[^"]*@/.test(piece)) {
      keepWords();
      entries.push(inner);
    } else if (!/^[,;\n，；、]$/.test(piece)) words.push(inner);
    // A comma may be part of "Berg, Ann", but not after a whole name, and no name looks like a domain.
    else if (piece !== "," || words.length > 1 || hasDomain()) keepWords();
    last = piece;
  }
  keepWords();
  const small = entries.map((entry) => entry.toLowerCase());
  return entries.filter((entry, place) => entry && small.indexOf(small[place]) === place);
}

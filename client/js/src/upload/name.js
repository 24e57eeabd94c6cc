/** What the service takes. Some systems have names of as many letters, and most letters have more than one byte. */
const NAME_BYTES = 255;

/** @param {string} text */
const lengthOf = (text) => new TextEncoder().encode(text).length;

/** One visible line. A long name loses its middle: its end says what kind of file it is. @param {string} name */
export function fittingName(name) {
  // Control characters. Hermes in React Native 0.74 has no `\p{Cc}`.
  const line = name.replace(/[^ -~\xa0-\uffff]/g, " ").trim() || "file";
  if (lengthOf(line) <= NAME_BYTES) return line;
  const [ending = ""] = line.match(/\.\w{1,10}$/) ?? [];
  const letters = [...line].slice(0, NAME_BYTES);
  const shorter = () => `${letters.join("")}…${ending}`;
  while (lengthOf(shorter()) > NAME_BYTES) letters.pop();
  return shorter();
}

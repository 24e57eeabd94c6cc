// @ts-check
// Finds comments, strings, numbers and keywords in code. Languages of one family share their rules, which keeps this small.

const SLASHES = String.raw`(?<!:)//.*|/\*[^]*?(?:\*/|$)`;
const HASH = String.raw`(?<!\S)#.*`;
const DOUBLE = String.raw`"(?:\\.|[^"\\\n])*"?`;
const QUOTES = String.raw`${DOUBLE}|(?<!\w\w)'(?:\\.|[^'\\\n])*'?`;
const NUMBER = String.raw`\b\d\w*(?:\.\d\w*)*`;
const words = (/** @type {string} */ list) => String.raw`(?<![\w.$-])(?:${list.replace(/\s+/g, "|")})\b`;
const COMMON = `as async await break case class continue do else export false finally for from function if import in nil null
  return self true try while yield`;
const BRACES =
  words(`${COMMON} bool catch const default defer enum extends final fn fun func impl int interface let loop match mod
  mut new of package private protected pub public static struct switch this throw trait type typeof use using val var void`);
const SCRIPTS = words(
  `${COMMON} and def done elif elsif end esac except False fi is lambda None not or pass raise then True with`,
);
const SQL =
  words(`alter and as by case create delete desc distinct drop else end from group having in index inner insert into is
  join key left like limit not null on or order primary select set table then union update values when where with`);

const FAMILIES = [
  { names: "js jsx javascript ts tsx typescript go php dart", rules: [SLASHES, `${QUOTES}|\`[^\`]*\``, BRACES] },
  // A single quote may begin a lifetime.
  {
    names: "c c++ cpp cs csharp java kotlin kt rs rust scala swift",
    rules: [SLASHES, String.raw`${DOUBLE}|'\\?.'`, BRACES],
  },
  { names: "py python rb ruby sh bash shell zsh", rules: [HASH, `"""[^]*?(?:"""|$)|${QUOTES}`, SCRIPTS] },
  { names: "json yaml yml toml ini", rules: [HASH, QUOTES, words("true false null")] },
  { names: "sql", rules: ["--.*", QUOTES, SQL], flags: "i" },
  { names: "css scss", rules: [SLASHES, QUOTES, String.raw`(?<![\w-])[\w-]+(?=: )`] },
  { names: "html xml svg", rules: ["<!--[^]*?(?:-->|$)", `(?<==)(?:${QUOTES})`, String.raw`(?<=</?)[\w:-]+`] },
];
/** In the order of `split`: what lies between the matches, then each group. */
const KINDS = ["", "comment", "string", "keyword", "number"];

/** Languages that get no colours. */
const OTHERS =
  `clojure cmake console csv diff docker dockerfile elixir erlang graphql haskell hcl http jsonc latex lua makefile markdown
  md nginx objc perl plain plaintext powershell proto ps1 r svelte terraform text txt vue zig`.split(/\s+/);

/** @param {string} language */
const familyOf = (language) => FAMILIES.find(({ names }) => names.split(" ").includes(language.toLowerCase()));

/** @param {string} word */
export const isLanguage = (word) => Boolean(familyOf(word)) || OTHERS.includes(word.toLowerCase());

/** The whole code in pieces. That of an unknown language is one piece without a kind. @param {string} code @param {string} language */
export function coloured(code, language) {
  const family = familyOf(language);
  const pieces = family ? code.split(new RegExp(`(${[...family.rules, NUMBER].join(")|(")})`, family.flags)) : [code];
  return pieces.map((text, place) => ({ text, kind: KINDS[place % KINDS.length] })).filter(({ text }) => text);
}

// @ts-check
// Finds links in a text. The service's link filter finds the same ones: both pass tests/link-cases.json.

/** By these a host is known without a scheme: `example.com`, but not `notes.txt`. */
const ENDINGS =
  /\.(app|biz|cn|co|com|de|dev|eu|fr|gg|info|io|link|live|ly|me|net|online|org|ru|shop|site|store|to|top|tv|uk|xyz)$/i;
const LABEL = String.raw`[\p{Script=Latin}\d-]{1,63}`;
/** A host that ends in Latin letters ends where another script begins. */
const HOST = String.raw`(?:(?:[\p{L}\p{M}\d_-]{1,63}\.){1,10}(?:${LABEL}|[\p{L}\p{M}]{2,63})|${LABEL}|\[[\da-f:.]+\])`;
/** A comma belongs to a path, unless another link follows it. */
const NEXT_LINK = String.raw`[,;|](?:https?:\/\/|www\.)`;
/** Ends at blanks, quotation marks, and the punctuation of Chinese, Japanese and Arabic. Their letters belong to it. */
const PATH = String.raw`(?::\d{1,5})?(?:[/?#](?:(?!${NEXT_LINK})[^\s<>"\x60“”‘’«»…،؛؟۔\u3001-\u3004\u3008-\u3020\uFF01-\uFF0F\uFF1A-\uFF20\uFF5B-\uFF65\u202A-\u202E\u2066-\u2069])*)?`;
const BARE = String.raw`(?:${LABEL}\.){1,10}[a-z]{2,24}(?![\p{Script=Latin}\d@])`;
const LINK = new RegExp(
  String.raw`https?:\/\/${HOST}${PATH}|(?<![\p{Script=Latin}\d.@/\\+-]|\w_)(?:(?<mail>[a-z\d][\w.+-]{0,63}@${BARE})|(?<host>${BARE})${PATH})`,
  "giu",
);
/** @type {{ [closing: string]: string }} */
const OPENING = { ")": "(", "]": "[", "}": "{" };

/** @param {string} text @returns {{ start: number, end: number, href: string }[]} */
export function findLinks(text) {
  return [...text.matchAll(LINK)].flatMap((found) => {
    const { mail, host } = found.groups ?? {};
    const address = withoutStop(found[0]);
    if (host && !/^www\..+\./i.test(host) && !ENDINGS.test(host)) return [];
    // The rest of a masked address is the address of somebody else.
    if (mail && text[found.index - 1] === "*" && text[found.index + address.length] !== "*") return [];
    const href = mail ? `mailto:${address}` : host ? `https://${address}` : address;
    return URL.canParse(href) ? { start: found.index, end: found.index + address.length, href } : [];
  });
}

/** An address without the sentence's own full stop or bracket after it. @param {string} address */
function withoutStop(address) {
  /** How many more of each bracket are closed than opened. @type {Record<string, number>} */
  const surplus = {};
  for (const [closing, opening] of Object.entries(OPENING))
    surplus[closing] = address.split(closing).length - address.split(opening).length;
  let end = address.length;
  while (".,;:!?'".includes(address[end - 1]) || surplus[address[end - 1]]-- > 0) end--;
  return address.slice(0, end);
}

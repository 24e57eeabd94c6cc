/**
 * Where the service's paths begin: before `/v1/connect`, else at the host. Without `URL`, of which React Native has only a part.
 * @param {string} url
 */
export function baseOf(url) {
  const [, secure, host, path = ""] = url.match(/^ws(s?):\/\/(?:[^/?#]*@)?([^/?#]*)(?:([^?#]*)\/v1\/connect)?/) ?? [];
  return `http${secure}://${host}${path}`;
}

/**
 * Moves what older clients stored to the account's own place. Their messages stay if another app's login may own them.
 * @param {import("./kept.js").Kept} kept @param {string[]} keys @param {string} shared @param {string} app
 */
export async function move({ storage, account }, keys, shared, app) {
  const secret = `${shared}/stay/${app}`;
  const isAlone = keys.every((key) => key === secret || !/^\/(stay\/|sealed\/|app$)/.test(key.slice(shared.length)));
  for (const key of keys.filter((key) => isAlone || key === secret)) {
    const value = await storage.get(key);
    if (value) await storage.set(account + key.slice(shared.length), value);
    await storage.delete(key);
  }
}

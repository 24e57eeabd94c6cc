// @ts-check
// The fields of the user's profile that the chat uses. The service sends the profile to all of the user's devices.

/** @import { ChatClient } from "@campanile/client" */

/** @param {ChatClient} client */
export const serviceTime = (client) => client.getServiceTime();

/** The latest change, by a function of the client, because each part of a chat has a copy of it. @type {WeakMap<object, Promise<void>>} */
const latest = new WeakMap();

/**
 * An empty value removes its field. The service replaces all fields at once, so a change waits for the one before it.
 * @param {ChatClient} client @param {Record<string, string>} changes
 */
export function changeFields(client, changes) {
  const next = () => writeFields(client, changes);
  const done = latest.get(client.subscribe)?.then(next, next) ?? next();
  latest.set(client.subscribe, done);
  return done;
}

/** @param {ChatClient} client @param {Record<string, string>} changes */
async function writeFields(client, changes) {
  // The other fields belong to the app.
  const { profiles } = /** @type {any} */ (await client.request({ type: "profiles", users: [client.user] }));
  const all = Object.entries({ ...profiles[0]?.fields, ...changes });
  const fields = Object.fromEntries(all.filter(([name, value]) => value || !(name in changes)));
  await client.setProfile({ fields }).catch((error) => {
    throw error.name === "forbidden" ? { name: "not_switched_on" } : error;
  });
}

// @ts-check
// The fields of the user's profile that the chat uses. The service sends the profile to all of the user's devices.

/** @import { ChatClient } from "@campanile/client" */

/** A site may bring a client of an earlier version. @param {ChatClient} client */
export const serviceTime = (client) => client.getServiceTime?.() ?? Date.now();

/** An empty value removes its field. @param {ChatClient} client @param {Record<string, string>} changes */
export async function changeFields(client, changes) {
  // The other fields belong to the app.
  const { profiles } = /** @type {any} */ (await client.request({ type: "profiles", users: [client.user] }));
  const all = Object.entries({ ...profiles[0]?.fields, ...changes });
  const fields = Object.fromEntries(all.filter(([name, value]) => value || !(name in changes)));
  await client.setProfile({ fields }).catch((error) => {
    throw error.name === "forbidden" ? { name: "not_switched_on" } : error;
  });
}

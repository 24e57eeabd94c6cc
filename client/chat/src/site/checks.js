// @ts-check
// The mistakes of a site that only the service can show.

import { SYSTEM } from "../people.js";
import { isUserId } from "./choices.js";
import { loginProblem } from "./tokens.js";

/** @import { ChatClient } from "@campanile/client" */
/** @import { ChatProblem } from "../index.js" */

/**
 * Returns what ends the watch. `login` is missing if the site connects the client itself.
 * @param {ChatClient} client
 * @param {{ peer?: string, login?: { service: string, app: () => string }, warn: (problem?: ChatProblem) => void }} chat
 */
export function watchClient(client, { peer, login, warn }) {
  let wasOnline = false;
  let hasProbed = false;
  function check() {
    const { status, reason, error, app } = /** @type {any} */ (client.getConnection());
    if (status === "online" && !wasOnline) {
      wasOnline = true;
      if (peer) missingPeer(client, peer, app).then(warn, () => {});
    }
    if (!login) return;
    if (error) warn(loginProblem(error, { origin: location.origin, app: login.app() }));
    if (status !== "recovering" || wasOnline || hasProbed || !navigator.onLine || /^no token/.test(reason)) return;
    hasProbed = true;
    probe(login.service).then(warn);
  }
  check();
  return client.subscribe(check);
}

/** Every user can be found by the whole id. @param {ChatClient} client @param {string} peer @param {string} app @returns {Promise<ChatProblem | undefined>} */
async function missingPeer(client, peer, app) {
  if ([SYSTEM, client.user].includes(peer) || !isUserId(peer) || client.getConversation({ user: peer }).head) return;
  const answer = await client.request({ type: "find_people", text: peer, limit: 50 });
  if (answer.type !== "people") return;
  const users = answer.people.map(({ user }) => user);
  if (users.includes(peer)) return;
  const near = users.find((user) => user.toLowerCase() === peer.toLowerCase());
  /** @type {any} */
  const { kind } = await client.request({ type: "get_account" });
  if (kind === "limited" && !near) {
    const message = `A limited account cannot reach the peer "${peer}". Create it if it is missing, and run: campanile user kind ${peer} staff --app ${app}`;
    return { name: "peer_not_found", message };
  }
  const fix = near ? `Write "${near}".` : `Create it: campanile user add ${peer} --app ${app}`;
  return { name: "peer_not_found", message: `The peer "${peer}" is no active user. ${fix}` };
}

/** A browser does not tell why a connection has failed. But all sites may read kit.js. @param {string} service @returns {Promise<ChatProblem | undefined>} */
async function probe(service) {
  const kit = await fetch(`${service}kit.js`, { cache: "no-store" }).catch(() => undefined);
  if (kit?.ok && /javascript/.test(`${kit.headers.get("content-type")}`)) return undefined;
  const message = `No service answers at ${service}. Check the attribute service, and connect-src of your Content-Security-Policy.`;
  return { name: "service_unreachable", message };
}

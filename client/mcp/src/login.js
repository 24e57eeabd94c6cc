/** @import { Options } from "./options.js" */
import { createInterface } from "node:readline";
import { connect, online } from "./connect.js";

/** Leaves a secret for this device in the storage. The password is not kept. @param {Options} options */
export async function logIn(options) {
  // Without an output, a terminal does not show the typed text.
  const reader = createInterface({ input: process.stdin, terminal: process.stdin.isTTY });
  const lines = reader[Symbol.asyncIterator]();
  const ask = async (/** @type {string} */ name) => {
    process.stderr.write(`${name}: `);
    const { value } = await lines.next();
    process.stderr.write("\n");
    if (!value) throw new Error(`${name}: nothing was entered.`);
    return value;
  };
  let { user } = options;
  const attempt = (/** @type {Parameters<typeof connect>[1]} */ typed) => {
    const client = connect({ ...options, user }, typed);
    return online(client, options).finally(client.close);
  };
  try {
    const password = await ask("Password");
    await attempt({ password })
      .catch(async (error) => {
        if (error.name !== "factor_required") throw error;
        await attempt({ password, factor: { code: await ask("One-time code or recovery code") } });
      })
      .catch((error) => {
        if (error.name !== "wrong_user") throw error;
        // The service took `Bob` for `bob`, and has replaced this device's secret. A second factor is used up.
        user = error.user;
        return attempt({ password, secret: error.secret });
      });
  } finally {
    reader.close();
  }
  return `Logged in as ${user}.${user === options.user ? "" : ` Give your MCP client --user ${user}.`}`;
}

/** @param {Options} options */
export async function logOut(options) {
  const client = connect(options);
  const failure = await online(client, options)
    .then(() => revokeDevice(client))
    .catch((/** @type {Error} */ error) => error);
  await client.logout();
  if (failure?.name === "password_needed") return `${options.user} was not logged in.`;
  return failure ? `The login is deleted on this machine. ${failure.message}` : "Logged out.";
}

/** A plain logout would leave running MCP servers connected. @param {import("@campanile/client").ChatClient} client */
async function revokeDevice(client) {
  const answer = await client.request({ type: "devices" });
  const device = answer.type === "devices" && answer.devices.find((one) => one.this)?.id;
  if (!device) throw new Error("The service does not list this device. Stop your MCP clients.");
  await client.request({ type: "revoke_logins", which: { device } }).catch((error) => {
    // The service may end this connection before it answers.
    if (client.getConnection().status !== "closed") throw error;
  });
}

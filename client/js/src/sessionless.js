// Requests of users who cannot log in: they have no account yet, the password is forgotten, or the app requires a second factor that they lack.

/** @import { AccountName, FirstFactorLogin, PasswordReset } from "./types.js" */
import { serviceError } from "./core/link-error.js";

/** With a proof of work, if the service wants one. @param {string} url @param {string} path @param {object} fields @returns {Promise<any>} */
export async function post(url, path, fields) {
  const service = url.replace(/^ws(?=s?:)/, "http").replace(/\/v1\/connect$|\/$/, "");
  const ask = async (/** @type {{ proof?: string }} */ more) => {
    const answer = await fetch(`${service}/v1/account/${path}`, {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: JSON.stringify({ ...fields, ...more }),
    }).catch(() => undefined);
    // A proxy may answer with a page of its own.
    const body = await answer?.json().catch(() => undefined);
    if (!answer?.ok || !body) throw serviceError({ name: "unavailable", ...body });
    return body;
  };
  return ask({}).catch(async (error) => {
    if (!error.challenge) throw error;
    return (await import("./proof.js")).prove(ask, error);
  });
}

/** @param {AccountName} account */
export async function requestPasswordReset({ url, app = "main", user }) {
  await post(url, "forgot-password", { app, user });
}

/** @param {PasswordReset} options */
export async function resetPassword({ url, app = "main", user, reset, newPassword, factor }) {
  const answer = await post(url, "reset-password", { app, user, reset, new: newPassword, factor });
  return { factor: answer.factor ?? undefined };
}

/** @param {FirstFactorLogin} login */
const authOf = ({ app = "main", user, password, newPassword }) =>
  newPassword ? { new_password: { app, user, password, new: newPassword } } : { password: { app, user, password } };

/** @param {FirstFactorLogin} login @param {"code" | "passkey"} kind */
export async function prepareFirstFactor(login, kind) {
  return (await post(login.url, "factor", { auth: authOf(login), kind })).setup;
}

/** @param {FirstFactorLogin} login @param {object} change */
export async function addFirstFactor(login, change) {
  const answer = await post(login.url, "factor", { auth: authOf(login), change });
  return { recoveryCodes: answer.recovery_codes, factor: answer.factor ?? undefined };
}

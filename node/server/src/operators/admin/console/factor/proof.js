// Proofs of the second factor: a dialog that asks for one, and the browser's passkeys.

import { make } from "../dom.js";
import { deed, field } from "../forms.js";
import { span, t } from "../words.js";

/** @typedef {{ challenge: string, rp_id: string, ids: string[] }} PasskeyRequest */
/** @typedef {{ code: boolean, recovery: boolean, passkey?: PasskeyRequest }} Offer */
/** @typedef {{ name?: string, factor?: Offer, retry_after_ms?: number }} Problem */

/** @param {string} text base64url */
const toBytes = (text) =>
  Uint8Array.from(atob(text.replaceAll("-", "+").replaceAll("_", "/")), (sign) => sign.charCodeAt(0));

/** @param {ArrayBuffer} bytes */
const toText = (bytes) =>
  btoa(String.fromCharCode(...new Uint8Array(bytes)))
    .replaceAll("+", "-")
    .replaceAll("/", "_")
    .replaceAll("=", "");

/** @param {string[]} ids @returns {PublicKeyCredentialDescriptor[]} */
const descriptors = (ids) => ids.map((id) => ({ type: "public-key", id: toBytes(id) }));

export const hasPasskeys = () => "PublicKeyCredential" in window;

/** Browsers do not say why they refuse. @param {Promise<Credential | null>} asked */
async function credentialOf(asked) {
  try {
    return /** @type {PublicKeyCredential} */ (await asked);
  } catch (error) {
    if (error instanceof DOMException && error.name === "InvalidStateError")
      throw new Error(t("This device already has a passkey for your account."));
    throw new Error(t("The browser did not provide a passkey. Check that it trusts this page's certificate."));
  }
}

/** @param {any} setup As the node describes it. @param {string} name */
export async function makePasskey(setup, name) {
  /** @type {PublicKeyCredentialCreationOptions} */
  const publicKey = {
    challenge: toBytes(setup.challenge),
    rp: { id: setup.rp_id, name: setup.rp_name },
    user: { id: toBytes(setup.user_id), name: setup.user_name, displayName: setup.user_name },
    pubKeyCredParams: setup.algorithms.map((/** @type {number} */ alg) => ({ type: "public-key", alg })),
    excludeCredentials: descriptors(setup.exclude),
    authenticatorSelection: { residentKey: "discouraged", userVerification: "discouraged" },
  };
  const made = await credentialOf(navigator.credentials.create({ publicKey }));
  const response = /** @type {AuthenticatorAttestationResponse} */ (made.response);
  return {
    name,
    id: toText(made.rawId),
    client_data: toText(response.clientDataJSON),
    authenticator_data: toText(response.getAuthenticatorData()),
    public_key: toText(response.getPublicKey() ?? new ArrayBuffer(0)),
    algorithm: response.getPublicKeyAlgorithm(),
  };
}

/** @param {PasskeyRequest} request */
async function signWithPasskey({ challenge, rp_id, ids }) {
  /** @type {PublicKeyCredentialRequestOptions} */
  const publicKey = {
    challenge: toBytes(challenge),
    rpId: rp_id,
    allowCredentials: descriptors(ids),
    userVerification: "discouraged",
  };
  const signed = await credentialOf(navigator.credentials.get({ publicKey }));
  const response = /** @type {AuthenticatorAssertionResponse} */ (signed.response);
  return {
    id: toText(signed.rawId),
    client_data: toText(response.clientDataJSON),
    authenticator_data: toText(response.authenticatorData),
    signature: toText(response.signature),
  };
}

/** @param {unknown} error @returns {Problem} */
const problemOf = (error) => /** @type {{ problem?: Problem }} */ (error).problem ?? {};

/** @param {unknown} error */
function explain(error) {
  const { name, retry_after_ms = 0 } = problemOf(error);
  if (name === "wrong_factor") return new Error(t("That code is wrong or already used. Try the next one."));
  if (name !== "factor_locked") return error;
  const wait = span(retry_after_ms + 999);
  return new Error(t("Too many wrong codes. Wait {span}, or use a recovery code or a passkey.", { span: wait }));
}

/**
 * Sends a request. If it needs the second factor, asks the person for it and sends the request again.
 * @param {(factor?: object) => Promise<any>} send
 * @returns {Promise<any>}
 */
export async function withProof(send) {
  try {
    return await send();
  } catch (error) {
    const { factor } = problemOf(error);
    if (!factor) throw error;
    return askForProof(factor, send);
  }
}

/** @param {Offer} first @param {(factor?: object) => Promise<any>} send */
function askForProof(first, send) {
  let { passkey } = first;
  return new Promise((resolve, reject) => {
    /** @param {object} factor */
    async function attempt(factor) {
      try {
        resolve(await send(factor));
        dialog.close();
      } catch (error) {
        passkey = problemOf(error).factor?.passkey ?? passkey;
        throw explain(error);
      }
    }
    const byPasskey = async () => passkey && attempt({ passkey: await signWithPasskey(passkey) });
    const label = first.code ? t("Authenticator or recovery code") : t("Recovery code");
    const dialog = make(
      "dialog",
      { "aria-label": t("Two-factor authentication") },
      make("h2", null, t("Two-factor authentication")),
      make(
        "div",
        { className: "stack" },
        passkey && hasPasskeys() && deed({ verb: t("Use a passkey"), run: byPasskey }, []),
        deed({ verb: t("Confirm"), run: ({ code }) => attempt({ code }) }, [
          field(label, { name: "code", required: true, maxLength: 64, autocomplete: "one-time-code" }),
        ]),
        make(
          "p",
          { className: "faint" },
          t("If you have lost access, ask security staff or the root account for a reset."),
        ),
        make("button", { className: "link", onclick: () => dialog.close() }, t("Cancel")),
      ),
    );
    const close = () => dialog.close();
    addEventListener("signed-out", close);
    dialog.addEventListener("close", () => {
      removeEventListener("signed-out", close);
      dialog.remove();
      reject(new Error(t("This requires two-factor authentication.")));
    });
    document.body.append(dialog);
    dialog.showModal();
  });
}

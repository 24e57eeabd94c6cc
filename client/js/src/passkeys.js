// Passkeys as a second factor: between the service's JSON and the browser's WebAuthn.

/** @import { FactorProof, NewPasskey, PasskeyRequest, PasskeySetup } from "./types.js" */
import { fromBase64url, toBase64url } from "./base64url.js";

/** The password is the user's knowledge already, so the passkey needs no PIN. */
const userVerification = "discouraged";

/** @param {string[]} ids @returns {PublicKeyCredentialDescriptor[]} */
const descriptors = (ids) => ids.map((id) => ({ type: "public-key", id: fromBase64url(id) }));

/** @param {PasskeySetup} setup @param {string} name @returns {Promise<NewPasskey>} */
export async function newPasskey(setup, name) {
  /** @type {PublicKeyCredentialCreationOptions} */
  const publicKey = {
    challenge: fromBase64url(setup.challenge),
    rp: { id: setup.rp_id, name: setup.rp_name },
    user: { id: fromBase64url(setup.user_id), name: setup.user_name, displayName: setup.user_name },
    pubKeyCredParams: setup.algorithms.map((alg) => ({ type: "public-key", alg })),
    excludeCredentials: descriptors(setup.exclude),
    authenticatorSelection: { residentKey: "discouraged", userVerification },
    attestation: "none",
  };
  const credential = /** @type {PublicKeyCredential} */ (await navigator.credentials.create({ publicKey }));
  const response = /** @type {AuthenticatorAttestationResponse} */ (credential.response);
  const key = response.getPublicKey();
  if (!key) throw new DOMException("The browser cannot read the key of this passkey.", "NotSupportedError");
  return {
    name,
    id: toBase64url(credential.rawId),
    client_data: toBase64url(response.clientDataJSON),
    authenticator_data: toBase64url(response.getAuthenticatorData()),
    public_key: toBase64url(key),
    algorithm: response.getPublicKeyAlgorithm(),
  };
}

/** @param {PasskeyRequest} request @returns {Promise<FactorProof>} */
export async function passkeyProof({ challenge, rp_id: rpId, ids }) {
  /** @type {PublicKeyCredentialRequestOptions} */
  const publicKey = { challenge: fromBase64url(challenge), rpId, allowCredentials: descriptors(ids), userVerification };
  const credential = /** @type {PublicKeyCredential} */ (await navigator.credentials.get({ publicKey }));
  const response = /** @type {AuthenticatorAssertionResponse} */ (credential.response);
  return {
    passkey: {
      id: toBase64url(credential.rawId),
      client_data: toBase64url(response.clientDataJSON),
      authenticator_data: toBase64url(response.authenticatorData),
      signature: toBase64url(response.signature),
    },
  };
}

// Creates and uses passkeys with WebAuthn. On success, the server sets the session's cookie.

import { login } from './api.js';

/** The COSE identifiers of ES256, EdDSA and RS256. */
const ALGORITHMS = [-7, -8, -257];
const TIMEOUT_MILLIS = 300_000;

/** @param {ArrayBuffer | null} bytes */
const toBase64 = (bytes) => (bytes ? btoa(String.fromCharCode(...new Uint8Array(bytes))) : '');

/** @param {string} text */
const fromBase64Url = (text) => Uint8Array.from(atob(text.replaceAll('-', '+').replaceAll('_', '/')), (character) => character.charCodeAt(0));

/**
 * Checks an invitation without using it up.
 * @param {string} token
 * @returns {Promise<Api.Invitation>}
 */
export const readInvitation = (token) => login('challenge', { Invitation: token });

/** @param {string} token of an invitation */
export async function createPasskey(token) {
  const { Challenge, ID, User, Role } = await readInvitation(token);
  const credential = /** @type {PublicKeyCredential} */ (await navigator.credentials.create({
    publicKey: {
      challenge: fromBase64Url(Challenge),
      rp: { name: 'Skep' },
      user: { id: new TextEncoder().encode(ID), name: `${User} (${Role})`, displayName: User },
      pubKeyCredParams: ALGORITHMS.map((alg) => ({ type: 'public-key', alg })),
      authenticatorSelection: { residentKey: 'required', requireResidentKey: true, userVerification: 'required' },
      timeout: TIMEOUT_MILLIS,
    },
  }));
  const response = /** @type {AuthenticatorAttestationResponse} */ (credential.response);
  await login('register', {
    Invitation: token,
    CredentialID: toBase64(credential.rawId),
    ClientData: toBase64(response.clientDataJSON),
    AuthenticatorData: toBase64(response.getAuthenticatorData()),
    PublicKey: toBase64(response.getPublicKey()),
    Algorithm: response.getPublicKeyAlgorithm(),
  });
}

export async function logInWithPasskey() {
  const { Challenge } = await login('challenge', {});
  const credential = /** @type {PublicKeyCredential} */ (await navigator.credentials.get({
    publicKey: { challenge: fromBase64Url(Challenge), userVerification: 'required', timeout: TIMEOUT_MILLIS },
  }));
  const response = /** @type {AuthenticatorAssertionResponse} */ (credential.response);
  await login('passkey', {
    UserHandle: toBase64(response.userHandle),
    CredentialID: toBase64(credential.rawId),
    ClientData: toBase64(response.clientDataJSON),
    AuthenticatorData: toBase64(response.authenticatorData),
    Signature: toBase64(response.signature),
  });
}

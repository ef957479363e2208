// Signing in at an identity provider, by the authorization code flow with PKCE.
import { ApiError, request, setCredentials } from './api.js';

const PENDING = 'skaidb.sign-in';

/** @typedef {{role: string, state: string, verifier: string, hash: string}} Pending */

/** @param {Uint8Array} bytes */
function base64url(bytes) {
  return btoa(String.fromCharCode(...bytes)).replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '');
}

function secret() {
  return base64url(crypto.getRandomValues(new Uint8Array(32)));
}

function ownAddress() {
  return new URL('.', location.href).href;
}

/**
 * Leaves the page for the provider of the role.
 * @param {string} role
 */
export async function visitProvider(role) {
  /** @type {{url: string}} */
  const answer = await (await request('sign-in/start', AbortSignal.timeout(30000), { role })).json();
  if (!isSecureContext) throw new ApiError(403, { error: 'Signing in at a provider needs HTTPS' });
  /** @type {Pending} */
  const pending = { role, state: secret(), verifier: secret(), hash: location.hash };
  const challenge = await crypto.subtle.digest('SHA-256', new TextEncoder().encode(pending.verifier));
  const url = new URL(answer.url);
  url.searchParams.set('redirect_uri', ownAddress());
  url.searchParams.set('state', pending.state);
  url.searchParams.set('code_challenge', base64url(new Uint8Array(challenge)));
  url.searchParams.set('code_challenge_method', 'S256');
  sessionStorage.setItem(PENDING, JSON.stringify(pending));
  location.assign(url);
}

/** If the provider has sent the browser back, stores the token. A link that this tab has not asked for does nothing. */
export async function returnFromProvider() {
  const answer = new URLSearchParams(location.search);
  /** @type {Pending | null} */
  const pending = JSON.parse(sessionStorage.getItem(PENDING) ?? 'null');
  if (!answer.has('state')) return;
  sessionStorage.removeItem(PENDING);
  history.replaceState(null, '', ownAddress() + (pending?.hash ?? ''));
  if (answer.get('state') !== pending?.state) return;
  const code = answer.get('code');
  if (code === null) {
    const detail = answer.get('error') ?? '';
    throw new ApiError(401, { error: 'The identity provider has refused the sign-in', detail });
  }
  const body = { role: pending.role, code, verifier: pending.verifier, redirect_uri: ownAddress() };
  /** @type {{token: string}} */
  const { token } = await (await request('sign-in/finish', AbortSignal.timeout(30000), body)).json();
  setCredentials(pending.role, token);
}

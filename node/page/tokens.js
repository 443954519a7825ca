// Exchanges a link for a token that only this browser has, and revokes that token again.
//
// A member of 0.1.6 knows only links. Until the group is at level 4, the browser therefore goes on using the link, and keeps
// its own token as a spare. That way it stays signed in when a sign-out on another device ends the link.

/** @import { Guest } from './identity.js' */
import { markOf } from './identity.js';
import { refusalOf } from './refusal.js';
import { parseJson } from './storage.js';

/** The longest wait for an answer, in ms. */
const PATIENCE = 10_000;

/**
 * Carries out a command with any token. Resolves to its reply, or to the `refusal` of the token, or to null without an answer.
 * @param {string} token
 * @param {{ do: string } & Record<string, unknown>} command
 * @returns {Promise<Record<string, any> | null>}
 */
export async function actAs(token, command) {
  const request = new AbortController(), timer = setTimeout(() => request.abort(), PATIENCE);
  const headers = { Authorization: `Bearer ${token}`, 'Content-Type': 'application/json' };
  try {
    const response = await fetch('do', { method: 'POST', headers, body: JSON.stringify(command), signal: request.signal });
    if (response.ok) return parseJson(await response.text()) ?? {};
    return response.status < 500 ? { refusal: await refusalOf(response) } : null;
  } catch {
    return null;
  } finally {
    clearTimeout(timer);
  }
}

/**
 * Returns a guest with this browser's own token, as far as the group allows. Without an answer, nothing changes.
 * @param {Guest} guest
 * @returns {Promise<Guest>}
 */
export async function exchange(guest) {
  /** @param {string} token */
  const withOwn = token => ({ link: guest.link, token, mark: markOf(guest), isOwn: true });
  let reply = await actAs(guest.spare ?? guest.token, { do: 'sign_in' });
  // The sign-out was meant for this browser, so it must not fall back on the link.
  if (guest.spare && reply?.refusal === 'signed_out') return withOwn(guest.spare);
  if (guest.spare && reply?.refusal === 'stranger') reply = await actAs(guest.token, { do: 'sign_in' });
  if (!reply?.token) return guest;
  return reply.link_needed ? { ...guest, spare: reply.token } : withOwn(reply.token);
}

/**
 * Tells the group of a sign-out. Resolves to null if that has failed.
 * @param {Guest} guest
 * @param {boolean} isOwnComputer
 * @returns {Promise<{ link_needed?: boolean, unreached?: string[], hadEnded?: boolean } | null>}
 */
export async function revoke({ token, spare }, isOwnComputer) {
  const command = { do: 'sign_out', own_computer: isOwnComputer };
  let reply = await actAs(spare ?? token, command);
  if (spare && reply?.refusal) reply = await actAs(token, command);
  // The member has done it already if the answer to an earlier attempt was lost.
  if (reply?.refusal === 'signed_out' || reply?.refusal === 'replaced') return { hadEnded: true };
  return reply?.event === 'reply' ? reply : null;
}

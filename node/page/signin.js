// Sign-in links. Anybody can send one, so the page names its person and asks before it signs in.

import { askAndSaveLink, requestPersistence } from './credentials.js';
import { $, ask, make } from './dom.js';
import { PERSONAL, bequeathDrafts, guestOf, markOf, storeGuest, storedGuest } from './identity.js';
import { hasEnded } from './refusal.js';
import { forgetEverywhere, notCleared } from './signout.js';
import { parseJson, sessionStorage } from './storage.js';
import { actAs, revoke } from './tokens.js';

/**
 * @typedef {{ kind?: string, name?: string, person?: string, account?: string | null }} Bearer
 *   `kind` is that of the reply, or the refusal. A proxy's answer leaves it open.
 */

/** The pause before another try, in ms. */
const RETRY = 1000;

const clearAddress = () => history.replaceState(null, '', location.pathname + location.search);

/** @param {Bearer} bearer */
const nameOf = ({ name, account }) => (account && account !== name ? `${account} (now called ${name})` : name);

/**
 * Asks whose a token is, until the member answers.
 * @param {string} [token]
 * @returns {Promise<Bearer>}
 */
async function identify(token) {
  if (!token) return {};
  for (;;) {
    const reply = await actAs(token, { do: 'whoami' });
    if (reply) return reply.refusal ? { kind: reply.refusal } : reply;
    // The banner says that the page is still loading.
    await new Promise(resolve => setTimeout(resolve, RETRY));
  }
}

/** Deals with a link that is not for the session to take: it removes such a link from the address bar and from the tab. */
export async function examineLink() {
  const given = location.hash.slice(1);
  const kept = parseJson(sessionStorage.getItem('tab')) ?? {};
  const link = given || kept.link;
  const stored = storedGuest();
  if (!link || link.startsWith('moved=') || link === stored?.link || (kept.guest && link === kept.link)) return;
  const [bearer, current, former] = await Promise.all([link, stored?.token, guestOf(link)?.token].map(identify));
  const isShared = bearer.kind === 'newcomer' || bearer.kind === 'closed';
  const isInvalid = Boolean(given) && hasEnded(bearer.kind);
  // Somebody who is signed in stays so, whichever bookmark they open.
  const staysSignedIn = current.kind === 'guest' && former.kind !== 'guest' && (isShared || isInvalid);
  // The browser has exchanged its link for a token. If that token has ended, a valid link signs the person in again.
  const isOwnLink = bearer.kind === 'guest' ? bearer.person === current.person : markOf({ token: link }) === markOf(stored);
  const isForStored = staysSignedIn || isOwnLink;
  if (bearer.kind !== 'guest' && !isForStored) return;
  clearAddress();
  if (kept.link === link || (isForStored && kept.link !== stored?.link)) sessionStorage.removeItem('tab');
  $('#loading').hidden = true;
  if (isInvalid && staysSignedIn) await ask('This link is not valid any more', [make('p', {}, `You are still signed in as ${nameOf(current)}.`)]);
  else if (!isForStored) await offer(link, bearer, current);
  $('#loading').hidden = false;
}

/**
 * @param {string} token
 * @param {Bearer} bearer its person
 * @param {Bearer} current whoever is signed in
 */
async function offer(token, bearer, current) {
  const replaced = current.kind === 'guest' ? storedGuest() : null;
  const loss = `This signs ${nameOf(current)} out of this browser. Coming back takes their own sign-in link.`;
  const agrees = await askAndSaveLink(`Sign in as ${nameOf(bearer)}?`, [
    make('p', {}, 'Go on only if this is you. Whoever else has this link can read your private messages.'),
    replaced ? make('p', { className: 'wrong' }, loss) : '',
  ], 'Sign in', { name: bearer.account ?? bearer.name ?? '', token });
  if (!agrees) return;
  // Nobody has asked the replaced person, so their link stays valid.
  const [missed] = replaced ? await Promise.all([forgetEverywhere(replaced), revoke(replaced, true)]) : [[]];
  // This tab may never have heard that its link is replaced.
  if (current.kind === 'replaced') bequeathDrafts(parseJson(sessionStorage.getItem('tab')) ?? {});
  sessionStorage.removeItem('tab');
  storeGuest({ link: PERSONAL + bearer.person, token });
  requestPersistence();
  if (missed.length) await ask(`${nameOf(current)} is not signed out everywhere`, [notCleared(missed)]);
}

// Removes a guest from this browser's storage.
//
// Below level 4, every origin that the page has visited has the guest's link, which the group cannot end yet. Only a page of
// an origin can clear its storage, and no page may be framed. So a second window visits each in turn. If this window went
// itself, a member that hangs would never send it back.

/** @import { Guest } from './identity.js' */
import { $, make } from './dom.js';
import { THIS_PAGE, forgetGuest, markOf, pagesAmong } from './identity.js';
import { sessionStorage } from './storage.js';
import { list } from './text.js';

const REQUEST = '#signout=';

/** The longest wait for one page, in ms. */
const PATIENCE = 8000;

/** Reaches the tabs that have a token which the origin does not store. */
const tabs = new BroadcastChannel('signout');

/** @param {(mark: string) => void} listener is called when another tab signs a token out */
export const onSignOut = listener => tabs.addEventListener('message', ({ data }) => listener(data));

/** @param {string} mark */
function clear(mark) {
  const trail = forgetGuest(mark);
  tabs.postMessage(mark);
  return trail;
}

/** Signs out if this window was opened for that, and returns true if so. */
export function obeySignOut() {
  if (!location.hash.startsWith(REQUEST)) return false;
  const trail = clear(location.hash.slice(REQUEST.length));
  // The trail is empty unless the opener knows the token.
  window.opener?.postMessage({ trail }, '*');
  $('body').replaceChildren(make('p', { role: 'status' }, 'You can close this window.'));
  return true;
}

/**
 * Removes a guest from this browser, and resolves to the pages that could not be cleared. It must follow a click or a key,
 * or the browser opens no window.
 * @param {Guest} guest
 * @param {(url: string) => Promise<boolean>} [isAlive] saves the wait for a dead page
 */
export async function forgetEverywhere(guest, isAlive = async () => true) {
  const mark = markOf(guest), trail = clear(mark);
  const pages = new Set(guest.isOwn ? [] : trail);
  // A new window gets a copy of this storage.
  sessionStorage.removeItem('tab');
  const visitor = pages.size ? window.open('', '_blank', 'width=420,height=240') : null;
  visitor?.document.body?.append('Signing out…');
  const missed = [];
  for (const url of pages) {
    const further = visitor && !visitor.closed && (await isAlive(url)) && (await visit(visitor, url, mark).catch(() => null));
    if (!further) missed.push(url);
    else for (const other of further) if (other !== THIS_PAGE) pages.add(other);
  }
  visitor?.close();
  return missed;
}

/**
 * @param {Window} visitor
 * @param {string} url
 * @param {string} mark
 * @returns {Promise<string[] | null>} the pages to which the token went from there, or null without an answer
 */
function visit(visitor, url, mark) {
  const listening = new AbortController();
  return new Promise(resolve => {
    addEventListener('message', ({ source, origin, data }) => {
      if (source === visitor && origin === new URL(url).origin && data?.trail) resolve(pagesAmong(data.trail));
    }, { signal: listening.signal });
    setTimeout(resolve, PATIENCE, null);
    visitor.location.replace(url + REQUEST + mark);
  }).finally(() => listening.abort());
}

/**
 * Names the pages that could not be cleared, if there are any.
 * @param {string[]} missed
 */
export const notCleared = missed =>
  (missed.length ? make('p', { className: 'wrong' }, `Could not sign out at ${list(missed)}. Clear the browser's site data for each address.`) : '');

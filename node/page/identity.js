// The guests whose tokens this origin stores, and the other pages to which each token has travelled.

import { copies, unstash } from './stash.js';
import { localStorage, parseJson } from './storage.js';

/** @typedef {{ link: string, token: string }} Guest `link` is the token of the guest URL by which they joined. */

/** Stands for the `link` of somebody who came by a sign-in link, followed by their person. A sign-out must leave no token. */
export const PERSONAL = 'person-';

/** The most pages that are remembered for one token. */
const MAX_TRAIL = 100;

export const THIS_PAGE = new URL('./', location.href).href;

/** @returns {Guest | null} the last to have joined */
export const storedGuest = () => parseJson(localStorage.getItem('guest'));

/**
 * Returns the guest who joined by a link. Several groups may take turns at one address.
 * @param {string} link
 * @returns {Guest | null}
 */
export const guestOf = link => (storedGuest()?.link === link ? storedGuest() : parseJson(localStorage.getItem(`guest:${link}`)));

/** @param {Guest} guest */
export function storeGuest(guest) {
  const last = storedGuest();
  if (last && last.link !== guest.link) localStorage.setItem(`guest:${last.link}`, JSON.stringify(last));
  localStorage.setItem('guest', JSON.stringify(guest));
  localStorage.removeItem(`guest:${guest.link}`);
}

/**
 * Returns enough of a token to sign it out, and too little to sign in.
 * @param {string} token
 */
export const markOf = token => token.slice(-8);

/**
 * @param {unknown} urls what another origin has sent
 * @returns {string[]}
 */
export const pagesAmong = urls => (Array.isArray(urls) ? urls : []).filter(url => /^https?:[^#]+$/.test(url)).slice(0, MAX_TRAIL);

/** @param {string} mark */
const trailOf = mark => pagesAmong(parseJson(localStorage.getItem(`trail:${mark}`)));

/**
 * Notes pages that store a token, and returns all that are known.
 * @param {string} token
 * @param {unknown} urls
 */
export function extendTrail(token, urls) {
  const trail = [...new Set([THIS_PAGE, ...trailOf(markOf(token)), ...pagesAmong(urls)])];
  try {
    localStorage.setItem(`trail:${markOf(token)}`, JSON.stringify(trail));
  } catch {
    // A full storage must not stop a move, which takes the trail along.
  }
  return trail;
}

/**
 * Removes a token and its unsent messages from this origin, and returns the pages that may still have it.
 * @param {string} mark
 */
export function forgetGuest(mark) {
  const trail = trailOf(mark);
  for (const key of ['guest', ...Object.keys(localStorage).filter(key => key.startsWith('guest:'))]) {
    if (markOf(parseJson(localStorage.getItem(key))?.token ?? '') === mark) localStorage.removeItem(key);
  }
  for (const copy of copies()) if (copy.mark === mark) unstash(copy.key);
  localStorage.removeItem(`trail:${mark}`);
  return trail.filter(url => url !== THIS_PAGE);
}

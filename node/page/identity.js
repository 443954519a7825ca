// The guests whose tokens this origin stores, and the other pages to which each link has travelled.

/** @import { Tab } from './session.js' */
import { copies, stash, unstash } from './stash.js';
import { localStorage, parseJson } from './storage.js';

/**
 * @typedef {{ link: string, token: string, isOwn?: boolean, spare?: string, mark?: string }} Guest
 *   `link` is the token of the guest URL by which they joined. `token` is that of their own link, unless it `isOwn`: then it
 *   was issued to this browser alone. `spare` is such a token that is not in use yet. `mark` is that of the first token.
 */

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
 * Returns enough of a guest's first token to recognise what is theirs, and too little to sign in. An exchange does not change it.
 * @param {{ token?: string, mark?: string } | null} [guest]
 */
export const markOf = guest => guest?.mark ?? guest?.token?.slice(-8) ?? '';

/**
 * @param {unknown} urls what another origin has sent
 * @returns {string[]}
 */
export const pagesAmong = urls => (Array.isArray(urls) ? urls : []).filter(url => /^https?:[^#]+$/.test(url)).slice(0, MAX_TRAIL);

/** @param {string} mark */
const trailOf = mark => pagesAmong(parseJson(localStorage.getItem(`trail:${mark}`)));

/**
 * Notes pages that store a guest's link, and returns all that are known. A browser's own token needs no trail, because the
 * group revokes it.
 * @param {Guest} guest
 * @param {unknown} urls
 */
export function extendTrail(guest, urls) {
  if (guest.isOwn) return [];
  const trail = [...new Set([THIS_PAGE, ...trailOf(markOf(guest)), ...pagesAmong(urls)])];
  try {
    localStorage.setItem(`trail:${markOf(guest)}`, JSON.stringify(trail));
  } catch {
    // A full storage must not stop a move, which takes the trail along.
  }
  return trail;
}

/**
 * Leaves a tab's drafts in the storage for its account, whose link has been replaced. They return with the new one,
 * the open one first.
 * @param {Partial<Tab>} tab
 */
export function bequeathDrafts({ link = '', draft: open, drafts = [] }) {
  const mark = markOf(guestOf(link));
  if (!mark || !open || !link.startsWith(PERSONAL)) return;
  for (const draft of [open, ...drafts].filter(({ text }) => text)) {
    const wasOpen = draft === open;
    stash({ key: `draft${Math.random()}`, mark, person: link.slice(PERSONAL.length), at: Date.now() - Number(wasOpen), draft, wasOpen });
  }
}

/**
 * Removes a token and its unsent messages from this origin, and returns the pages that may still have it.
 * @param {string} mark
 */
export function forgetGuest(mark) {
  const trail = trailOf(mark);
  for (const key of ['guest', ...Object.keys(localStorage).filter(key => key.startsWith('guest:'))]) {
    if (markOf(parseJson(localStorage.getItem(key))) === mark) localStorage.removeItem(key);
  }
  for (const copy of copies()) if (copy.mark === mark) unstash(copy.key);
  localStorage.removeItem(`trail:${mark}`);
  return trail.filter(url => url !== THIS_PAGE);
}

// What outlives a reload or a move to another member.
//
// A guest's identity is in localStorage, so tabs share it. The owner's token never leaves its tab.

/** @import { Message } from './api.js' */
/** @import { Reading } from './reading.js' */
import { localStorage, sessionStorage } from './storage.js';

/** @typedef {{ link: string, token: string }} Guest */
/** @typedef {{ key: string, line: string, command: boolean, reply_to?: string }} Outgoing */
/** @typedef {{ person: string, name: string, id?: string }} Recipient With an `id`, nobody else of that name will do. */
/** @typedef {{ text: string, command: boolean, to: Recipient | null, replyTo: string | null }} Draft */
/** @typedef {{ message: Message, own: boolean, state?: string }} Whisper */
/** @typedef {'sound' | 'notify'} Setting */
/**
 * @typedef {{ link: string, draft: Draft, outbox: Outgoing[], whispers: Whisper[], uploads?: string[], guest?: Guest,
 *   reading?: Reading, notifying?: string[], skew?: number, unsent?: string[], unanswered?: string[], unverified?: string }} Tab
 *   `unverified` is the token with which this state has moved here, until the member accepts it.
 *   `unsent` has the public messages that waited under a former link or token. They are shown once, and never sent.
 *   `unanswered` has the commands and private lines on their way. Unlike `unsent`, they never pass to the next guest.
 *   `reading` has moved here and waits to be taken up. `notifying` lists the origins at which notifications have worked.
 *   `skew` is the time in ms by which the member's clock is ahead of this device's.
 */

/** @type {Setting[]} */
const SETTINGS = ['sound', 'notify'];

/** The most characters of private lines that move along. Browsers limit the length of a URL. */
const MAX_MOVED_WHISPERS = 300_000;

/** The most characters of a draft that outlive a reload or a move. No message is that long. */
const MAX_KEPT_DRAFT = 100_000;

/** The time in ms for which a failure to send is remembered. The page may be about to move, and must report it there. */
export const MOVING_TIME = 15_000;

/**
 * @param {string | null} json
 * @returns {any} null if it is damaged
 */
export function parseJson(json) {
  try {
    return JSON.parse(json ?? 'null');
  } catch {
    return null;
  }
}

/** @returns {Guest | null} the last to have joined */
export const storedGuest = () => parseJson(localStorage.getItem('guest'));

/**
 * Returns the guest who joined by a link. Several groups may take turns at one address.
 * @param {string} link
 * @returns {Guest | null}
 */
export const guestOf = link => (storedGuest()?.link === link ? storedGuest() : parseJson(localStorage.getItem(`guest:${link}`)));

/**
 * @param {string} link
 * @returns {Tab}
 */
const blank = link => ({ link, draft: { text: '', command: false, to: null, replyTo: null }, outbox: [], whispers: [], unanswered: [] });

/** @param {Partial<Tab>} former */
export const unsentOf = former => [...(former.unsent ?? []), ...(former.outbox ?? []).map(({ line }) => line)];

/** True if this page has just moved here from another member. */
export const hasArrived = location.hash.startsWith('#moved=');

/** @returns {Tab} */
function restore() {
  const given = location.hash.slice(1), moved = parseJson(new URLSearchParams(given).get('moved'));
  // The address bar and screenshots need no token.
  history.replaceState(null, '', location.pathname);
  if (moved?.guest?.token && moved.tab) {
    if (!storedGuest() && !guestOf(moved.guest.link)) localStorage.setItem('guest', JSON.stringify(moved.guest));
    // Any guest can write such a link, so it neither replaces the guest that this browser has nor turns their alerts off.
    const isSame = guestOf(moved.guest.link)?.token === moved.guest.token;
    for (const setting of SETTINGS) {
      if (moved[setting] || (isSame && setting in moved)) localStorage.setItem(setting, moved[setting] ? 'on' : '');
    }
    return { ...blank(''), ...moved.tab, unverified: moved.guest.token, guest: isSame ? undefined : moved.guest };
  }
  const { savedBy, ...kept } = parseJson(sessionStorage.getItem('tab')) ?? {};
  // Version 0.1.0 kept the link under a key of its own.
  const link = given || kept.link || sessionStorage.getItem('link') || storedGuest()?.link || '';
  if (kept.link !== link) return { ...blank(link), unsent: unsentOf(kept) };
  // The guest may have left in another tab while this one was asleep or closed.
  return savedBy && savedBy !== (kept.guest ?? guestOf(link))?.token ? blank(link) : kept;
}

/** The state of this tab. Call `save` after changing it. */
export const tab = restore();

/** This tab's guest. The owner has none, and neither has somebody who has yet to join. */
export let guest = tab.guest ?? guestOf(tab.link);

/** True once this page is on its way to another member. */
export let hasLeft = false;

const keptState = () => ({ ...tab, draft: { ...tab.draft, text: tab.draft.text.slice(0, MAX_KEPT_DRAFT) } });

export function save() {
  if (hasLeft) return;
  // A tab has a few megabytes, and private lines give way first.
  for (const whispers of [tab.whispers, []]) {
    try {
      sessionStorage.setItem('tab', JSON.stringify({ ...keptState(), whispers, savedBy: guest?.token }));
      return;
    } catch {
      // With a full storage, the state lasts as long as the page.
    }
  }
}

/** @param {Guest | null} next */
export function setGuest(next) {
  const last = storedGuest();
  guest = next;
  if (next && last && last.link !== next.link) localStorage.setItem(`guest:${last.link}`, JSON.stringify(last));
  if (next) localStorage.setItem('guest', JSON.stringify(next));
  else if (!tab.guest && last?.link === tab.link) localStorage.removeItem('guest');
  if (next || !tab.guest) localStorage.removeItem(`guest:${next?.link ?? tab.link}`);
  delete tab.guest;
  save();
}

/**
 * Forgets the guest and all that was theirs. The link stays, so that somebody else can join.
 * @param {string[]} [unsent] what to show after the next join
 */
export function signOut(unsent) {
  setGuest(null);
  Object.assign(tab, blank(tab.link), { uploads: [], reading: undefined, unverified: undefined, unsent });
  save();
}

/**
 * Continues at another member's page. Storage does not cross origins, so the state travels in the fragment, which
 * browsers send to no server.
 * @param {string} url
 * @param {Reading} reading
 */
export function moveTo(url, reading) {
  const whispers = [...tab.whispers], settings = Object.fromEntries(SETTINGS.map(setting => [setting, localStorage.getItem(setting)]));
  while (JSON.stringify(whispers).length > MAX_MOVED_WHISPERS) whispers.shift();
  const moved = JSON.stringify({ guest, ...settings, tab: { reading, ...keptState(), whispers } });
  // A later visit to this origin must not find what has moved on.
  sessionStorage.removeItem('tab');
  hasLeft = true;
  location.replace(`${url}#${new URLSearchParams({ moved })}`);
}

// Somebody else has joined in another tab.
if (tab.unverified && tab.unverified !== guest?.token) Object.assign(tab, blank(tab.link), { unverified: undefined });
save();
// Somebody opens a new link in this tab.
addEventListener('hashchange', () => location.reload());
// Another tab has joined or left with this link.
addEventListener('storage', ({ key }) => {
  const stored = guestOf(tab.link);
  if (!key?.startsWith('guest') || tab.guest || stored?.token === guest?.token) return;
  if (!stored) signOut();
  location.reload();
});

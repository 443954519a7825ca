// What outlives a reload or a move to another member.
//
// A guest's identity is in localStorage, so tabs share it. The owner's token never leaves its tab.

/** @import { Message } from './api.js' */
/** @import { Held } from './held.js' */
/** @import { Guest } from './identity.js' */
/** @import { Reading } from './reading.js' */
import { PERSONAL, extendTrail, forgetGuest, guestOf, markOf, storeGuest, storedGuest } from './identity.js';
import { refusalOf } from './refusal.js';
import { onSignOut } from './signout.js';
import { localStorage, parseJson, sessionStorage } from './storage.js';

/**
 * @typedef {{ key: string, line: string, command: boolean, reply_to?: string, room?: string, typed?: string,
 *   writtenAt?: number }} Outgoing
 *   A message's `line` has its room's label. `typed` is the draft then.
 */
/**
 * @typedef {{ person: string, name: string, id?: string }} Recipient With an `id`, nobody else of that name will do.
 */
/**
 * @typedef {{ text: string, command: boolean, to: Recipient | null, replyTo: string | null, room?: string, hasGap?: boolean,
 *   editing?: { id: string, parked: { text: string, command: boolean } } }} Draft
 *   The main room's has no `room`. While `text` corrects a message, what was being written before is `parked`.
 *   It `hasGap` if the page may have missed some of its keys.
 */
/** @typedef {{ message: Message, own: boolean, state?: string, read?: boolean, repeats?: string[] }} Whisper `repeats` are its other ids. */
/** @typedef {'sound' | 'notify'} Setting */
/**
 * @typedef {{ link: string, draft: Draft, outbox: Outgoing[], whispers: Whisper[], uploads?: string[], guest?: Guest,
 *   reading?: Reading, notifying?: string[], skew?: number, unsent?: string[], unanswered?: string[], unverified?: string,
 *   drafts: Draft[], held: Held[], namesakes: string[], stashed?: string[] }} Tab
 *   `drafts` belong to the conversations that are not open. `namesakes` are people who took a name that was another's.
 *   `unverified` is the mark of the guest with whom this state has moved here, or who was refused, until the member accepts them.
 *   `unsent` has the public messages that waited under a former link or token. They are shown once, and never sent.
 *   `unanswered` has what a move has brought only as text. Unlike `unsent`, it never passes to the next guest.
 *   `stashed` has the keys of the messages that have had a copy in this origin's storage.
 *   `reading` has moved here and waits to be taken up. `notifying` lists the origins at which notifications have worked.
 *   `skew` is the time in ms by which the member's clock is ahead of this device's.
 */

/** @type {Setting[]} */
const SETTINGS = ['sound', 'notify'];

/** The most characters of private lines that move along. Browsers limit the length of a URL. */
const MAX_MOVED_WHISPERS = 300_000;

/** The most characters of a draft that outlive a reload or a move. No message is that long. */
const MAX_KEPT_DRAFT = 100_000;

/** How often a page that has moved asks for its key with an unknown token. A member that has just started may not know it yet. */
const MAX_KEY_REFUSALS = 5;

/** The time in ms for which a failure to send is remembered. The page may be about to move, and must report it there. */
export const MOVING_TIME = 15_000;

/** @returns {Draft} */
export const blankDraft = () => ({ text: '', command: false, to: null, replyTo: null });

/** The parts of a tab that may hold private text. */
const nothingPrivate = () => ({ draft: blankDraft(), drafts: [], held: [], whispers: [], unanswered: [] });

/**
 * @param {string} link
 * @returns {Tab}
 */
const blank = link => ({ link, outbox: [], namesakes: [], ...nothingPrivate() });

/**
 * Returns what to show a guest who joins again in the same tab. Whoever came by a sign-in link returns by one instead.
 * @param {Partial<Tab>} former
 */
export const unsentOf = ({ link, unsent = [], outbox = [] }) =>
  (link && !link.startsWith(PERSONAL) ? [...unsent, ...outbox.map(({ line }) => line)] : []);

/** True if this page has just moved here from another member. */
export const hasArrived = location.hash.startsWith('#moved=');

/**
 * Encrypts or decrypts, with a key for one text. `crypto.subtle` would need HTTPS.
 * @param {Uint8Array} bytes
 * @param {number[]} key
 */
function chacha20(bytes, key) {
  let block = key;
  return bytes.map((byte, at) => {
    if (at % 64 === 0) {
      const state = [0x61707865, 0x3320646e, 0x79622d32, 0x6b206574, ...key, at / 64, 0, 0, 0], x = [...state];
      for (let quarter = 0; quarter < 80; quarter++) {
        let [a, b, c, d] = [0, 1, 2, 3].map(row => row * 4 + (quarter + (quarter & 4 ? row : 0)) % 4);
        for (const bits of [16, 12, 8, 7]) {
          x[a] = (x[a] + x[b]) | 0;
          x[d] ^= x[a];
          x[d] = (x[d] << bits) | (x[d] >>> (32 - bits));
          [a, b, c, d] = [c, d, a, b];
        }
      }
      block = state.map((word, at) => word + x[at]);
    }
    return byte ^ (block[(at % 64) >> 2] >> (at % 4 * 8));
  });
}

const given = location.hash.slice(1), moved = parseJson(new URLSearchParams(given).get('moved'));

/** @param {string} method */
const askForKey = method => fetch(`key?${moved.ticket}`, { method, headers: { Authorization: `Bearer ${moved.guest?.spare ?? moved.guest?.token}` } });

/**
 * Resolves to the key of the move, or to null if the member has none for this token.
 * @returns {Promise<number[] | null>}
 */
async function fetchKey() {
  for (let refusals = 0; refusals < MAX_KEY_REFUSALS;) {
    try {
      const response = await askForKey('GET');
      if (response.ok) return await response.json();
      const refusal = await refusalOf(response);
      if (refusal === 'stranger') refusals++;
      else if (refusal) break;
    } catch {
      // The banner says that the page is still loading.
    }
    await new Promise(resolve => setTimeout(resolve, 1000));
  }
  return null;
}

const key = moved?.ticket && (await fetchKey());
if (key) {
  const bytes = Uint8Array.from(atob(moved.sealed), byte => byte.charCodeAt(0));
  moved.tab = { ...moved.tab, ...parseJson(new TextDecoder().decode(chacha20(bytes, key))) };
}

/** @returns {Tab} */
function restore() {
  // The address bar and screenshots need no token.
  history.replaceState(null, '', location.pathname + location.search);
  if (moved?.guest?.token && moved.tab) {
    if (!storedGuest() && !guestOf(moved.guest.link)) localStorage.setItem('guest', JSON.stringify(moved.guest));
    // Any guest can write such a link, so it neither replaces the guest that this browser has nor turns their alerts off.
    const isSame = guestOf(moved.guest.link)?.token === moved.guest.token;
    for (const setting of SETTINGS) {
      if (moved[setting] || (isSame && setting in moved)) localStorage.setItem(setting, moved[setting] ? 'on' : '');
    }
    const { carried, ...rest } = moved.tab;
    const { drafts = [], trail = [], inHand, unanswered = rest.unanswered } = carried?.mark === markOf(moved.guest) ? carried : {};
    extendTrail(moved.guest, trail);
    // A page of 0.1.6 hands over the open draft here if it is a room's or a correction.
    if (inHand) rest.draft = inHand;
    return { ...blank(''), ...rest, drafts, unanswered, unverified: markOf(moved.guest), guest: isSame ? undefined : moved.guest };
  }
  const { savedBy, ...kept } = parseJson(sessionStorage.getItem('tab')) ?? {};
  if (kept.link?.startsWith(PERSONAL) && !kept.guest && !guestOf(kept.link)) delete kept.link;
  const link = given || kept.link || storedGuest()?.link || '';
  if (kept.link !== link) return { ...blank(link), unsent: unsentOf(kept) };
  // The guest may have left in another tab while this one was asleep or closed.
  if (savedBy && markOf({ token: savedBy }) !== markOf(kept.guest ?? guestOf(link))) return blank(link);
  return { ...blank(link), ...kept };
}

/** The state of this tab. Call `save` after changing it. */
export const tab = restore();

/** This tab's guest. The owner has none, and neither has somebody who has yet to join. */
export let guest = tab.guest ?? guestOf(tab.link);

/** True once this page is on its way to another member, or has signed out. */
export let hasLeft = false;

/** @type {Partial<Tab>} What is stored in the place of private text, once the member has refused the token. */
let blanks = {};

/** @param {Draft} draft */
const shortened = draft => ({ ...draft, text: draft.text.slice(0, MAX_KEPT_DRAFT) });

const keptState = () => ({ ...tab, draft: shortened(tab.draft), drafts: tab.drafts.map(shortened) });

let onLateChange = () => {};

/** @param {() => void} listener is called in place of saving, from the start of a move */
export const afterLeaving = listener => (onLateChange = listener);

export function save() {
  if (hasLeft) return onLateChange();
  const withheld = tab.unverified ? blanks : {};
  // A tab has a few megabytes, and private lines give way first.
  for (const whispers of [tab.whispers, []]) {
    try {
      sessionStorage.setItem('tab', JSON.stringify({ ...keptState(), whispers, ...withheld, savedBy: markOf(guest) }));
      return;
    } catch {
      // With a full storage, the state lasts as long as the page.
    }
  }
}

/**
 * Takes private text out of the storage, because the token is refused. It stays in memory, since a member that has only just
 * started may not know the token yet.
 * @param {boolean} keepsDrafts
 */
export function distrust(keepsDrafts) {
  blanks = keepsDrafts ? { whispers: [] } : nothingPrivate();
  tab.unverified = markOf(guest);
  save();
}

/** @param {Guest | null} next */
export function setGuest(next) {
  if (next) storeGuest(next);
  else if (guest) forgetGuest(markOf(guest));
  guest = next;
  delete tab.guest;
  save();
}

/**
 * Takes the outcome of an exchange, unless the guest has changed or left meanwhile.
 * @param {Guest} former
 * @param {Guest} next
 */
export function replaceToken(former, next) {
  if (hasLeft || guest !== former || next === former) return;
  guest = next;
  if (tab.guest) tab.guest = next;
  else storeGuest(next);
  save();
}

/**
 * Forgets the guest and all that was theirs. The guest URL stays, so that somebody else can join after a reload.
 * @param {string[]} [unsent] what to show after the next join
 */
export function signOut(unsent) {
  setGuest(null);
  Object.assign(tab, blank(tab.link), { uploads: [], reading: undefined, unverified: undefined, unsent });
  save();
  hasLeft = true;
}

/**
 * Continues at another member's page. Storage does not cross origins, so the state travels in the fragment, which
 * browsers send to no server.
 * @param {string} url
 * @param {Reading} reading
 * @param {boolean} isRecorded whether that member has the private messages
 * @param {{ ticket: string, key: number[] }} seal keeps private text out of the browser's history
 * @param {boolean} [hasGap] whether the person is typing
 */
export function moveTo(url, reading, isRecorded, { ticket, key }, hasGap = false) {
  const whispers = isRecorded ? [] : [...tab.whispers];
  const settings = Object.fromEntries(SETTINGS.map(setting => [setting, localStorage.getItem(setting)]));
  while (JSON.stringify(whispers).length > MAX_MOVED_WHISPERS) whispers.shift();
  const { drafts, link, outbox, ...state } = keptState();
  state.draft.hasGap ||= hasGap;
  const carried = guest && { mark: markOf(guest), drafts, trail: extendTrail(guest, [url]), unanswered: tab.unanswered ?? [] };
  // A page of 0.1.6 can only show held lines as text.
  const unanswered = [...(tab.unanswered ?? []), ...tab.held.map(({ draft, outgoing }) => draft?.text ?? outgoing?.line)];
  const rest = { reading, ...state, whispers, unanswered, carried };
  const bytes = chacha20(new TextEncoder().encode(JSON.stringify(rest)), key);
  const sealed = btoa(Array.from(bytes, byte => String.fromCharCode(byte)).join(''));
  const open = { unanswered: ['Any draft from before the move'], carried: { mark: carried?.mark, trail: carried?.trail } };
  const moved = JSON.stringify({ guest, ...settings, ticket, sealed, tab: { link, outbox, ...open } });
  // A later visit to this origin must not find what has moved on.
  sessionStorage.removeItem('tab');
  hasLeft = true;
  location.replace(`${url}#${new URLSearchParams({ moved })}`);
}

// Somebody else has joined in another tab.
if (tab.unverified && markOf({ token: tab.unverified }) !== markOf(guest)) Object.assign(tab, blank(tab.link), { unverified: undefined });
save();
if (key) askForKey('DELETE').catch(() => {});
onSignOut(mark => {
  if (!guest || markOf(guest) !== mark) return;
  signOut();
  location.reload();
});
// Another tab has joined or left with this link, or has exchanged its token.
addEventListener('storage', ({ key }) => {
  const stored = guestOf(tab.link);
  if (!key?.startsWith('guest') || tab.guest || hasLeft) return;
  if (markOf(stored) === markOf(guest)) return void (guest = stored);
  if (!stored) signOut();
  location.reload();
});

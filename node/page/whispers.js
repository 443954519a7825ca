// The private messages that this tab has, each once. The member's record may be out of reach, and the owner has none, so the
// tab keeps the last ones itself.

/** @import { Recipient, Whisper } from './session.js' */
import { keyOf, readdress } from './drafts.js';
import { me, memberCalled, personOf } from './group.js';
import { withdraw } from './notifications.js';
import { closeCalls, reading, record } from './reading.js';
import { save, tab } from './session.js';

/** The most private messages on the page, which is more than a record holds, and the most that outlive a reload or a move. */
const MAX_WHISPERS = 2000, MAX_KEPT = 100;

/** @type {Whisper[]} In the order of their arrival. */
let all = [...tab.whispers];

/** @type {Map<string, string>} The last states, which may arrive before their message. */
const early = new Map();

/** @type {(() => void)[]} */
const listeners = [];

/** @type {string[]} Messages that were read here, and that the member has just sent as unread. */
const stale = [];

let isDue = false;

/** @param {() => void} listener is called once for all changes that arrive together */
export const onWhispers = listener => listeners.push(listener);

/** Returns nothing while the token is in doubt. */
export const whispers = () => (tab.unverified ? [] : all);

/** @param {Whisper} whisper */
export const isUnread = ({ own, read }) => !own && !read;

/** @param {Whisper} whisper */
const idsOf = ({ message, repeats = [] }) => [message.id, ...repeats];

/** @param {string} id */
export const whisperOf = id => all.find(({ message, repeats }) => message.id === id || repeats?.includes(id));

/**
 * Returns the other person of a message, under the name that they had then.
 * @param {Whisper} whisper
 * @returns {Recipient}
 */
export function partnerOf({ own, message: { from, from_id, to = '', to_id } }) {
  const id = own ? to_id : from_id;
  return { person: personOf(id), name: own ? to : from, id };
}

/** Returns the messages of each conversation by its key, the oldest first. */
export const threads = () => byPartner([...whispers()].sort((one, other) => Date.parse(one.message.sent_at) - Date.parse(other.message.sent_at)));

/** @param {Whisper[]} some */
function byPartner(some) {
  /** @type {Map<string, Whisper[]>} */
  const groups = new Map();
  for (const whisper of some) {
    const key = keyOf(partnerOf(whisper));
    if (!groups.get(key)?.push(whisper)) groups.set(key, [whisper]);
  }
  return groups;
}

/**
 * Returns at most so many messages. Read ones give way first, and then those of the longest conversations, so that a flood
 * displaces only itself. The last few of each conversation count as unread.
 * @param {number} most
 */
function fewer(most) {
  if (all.length <= most) return [...all];
  const ranked = [...byPartner(all).values()].flatMap(thread => thread.reverse().map((whisper, age) =>
    ({ whisper, rank: isUnread(whisper) || age < most / 10 ? age : age + all.length })));
  const kept = new Set(ranked.sort((one, other) => one.rank - other.rank).slice(0, most).map(({ whisper }) => whisper));
  return all.filter(whisper => kept.has(whisper));
}

function changed() {
  if (isDue) return;
  isDue = true;
  queueMicrotask(() => {
    isDue = false;
    if (stale.length) record({ unreported: stale.splice(0) });
    all = fewer(MAX_WHISPERS);
    tab.whispers = fewer(MAX_KEPT);
    save();
    for (const listener of listeners) listener();
  });
}

/**
 * A sender that restarts may repeat a message under an id of its next session.
 * @param {Whisper} one
 * @param {Whisper} other
 */
const isRepeat = (one, other) =>
  one.message.sent_at === other.message.sent_at && one.message.text === other.message.text && one.own === other.own &&
  partnerOf(one).person === partnerOf(other).person && one.message.id.split(':')[0] !== other.message.id.split(':')[0];

/**
 * Adds a message, or what is new about one that this tab has.
 * @param {Whisper} arrival
 */
export function addWhisper(arrival) {
  const { message, own, state, read } = arrival;
  const { id } = message;
  const known = whisperOf(id) ?? all.find(other => isRepeat(arrival, other));
  const whisper = known ?? { message, own };
  if (!known) all.push(whisper);
  if (!idsOf(whisper).includes(id)) whisper.repeats = [...(whisper.repeats ?? []), id];
  if (known && own) reconcile(known, arrival);
  if (read || reading.seenPrivate.includes(id) || reading.done.includes(id)) noteRead(whisper);
  for (const each of [state, early.get(id)]) if (each) setState(whisper, each);
  if (read === false && !isUnread(whisper)) stale.push(id);
  changed();
}

/**
 * Joins the page's own copy of a sent message and the member's, which has the exact reader and time. Either may come first.
 * @param {Whisper} known
 * @param {Whisper} arrival
 */
function reconcile(known, arrival) {
  const [guessed, exact] = (arrival.message.from_id ? [known, arrival] : [arrival, known]).map(partnerOf);
  if (arrival.message.from_id) Object.assign(known.message, arrival.message, { id: known.message.id });
  if (!guessed.id && exact.id) identify(guessed.name, exact.id);
}

/**
 * Moves what was written to a bare name into the conversation with its person.
 * @param {string} name
 * @param {string} id
 */
export function identify(name, id) {
  const bare = { person: '', name };
  for (const whisper of all) if (keyOf(partnerOf(whisper)) === keyOf(bare)) whisper.message.to_id = id;
  readdress(bare, { person: personOf(id), name, id });
  changed();
}

/**
 * @param {Whisper} whisper
 * @param {string} state
 */
function setState(whisper, state) {
  if (state === 'read') return noteRead(whisper);
  // A late reply or an old record must not undo an outcome.
  const isOutdated = whisper.state === 'delivered' || (state === 'waiting' && ['expired', 'retracted'].includes(whisper.state ?? ''));
  if (whisper.own && !isOutdated) whisper.state = state;
  const { id, name } = partnerOf(whisper);
  const holder = !id && !me.hasRecord && state === 'delivered' && !isOutdated && memberCalled(name);
  if (holder) identify(name, holder.id);
}

/**
 * Notes what has become of a message.
 * @param {{ id: string, state: string }} outcome
 */
export function settle({ id, state }) {
  const whisper = whisperOf(id);
  if (whisper) setState(whisper, state);
  else early.set(id, state);
  if (early.size > MAX_WHISPERS) early.delete([...early.keys()][0]);
  changed();
}

/**
 * Takes the states that this member knows. Without a record, nothing will tell of messages that wait at a former member.
 * @param {{ messages: { id: string, state: string }[] }} reply
 */
export function settleAll({ messages }) {
  for (const { message: { id }, state } of all) if (state === 'waiting' && !me.hasRecord) settle({ id, state: 'left at your former member' });
  messages.forEach(settle);
}

/** @param {Whisper} whisper */
function noteRead(whisper) {
  if (!whisper.read && reading.told.includes(whisper.message.id)) withdraw(whisper.message.id);
  whisper.read = true;
}

/** @param {Whisper[]} read what the person has had before their eyes */
export function markRead(read) {
  if (read.length === 0) return;
  const ids = read.flatMap(idsOf);
  read.forEach(noteRead);
  record({ seenPrivate: ids, unreported: me.isOwner ? [] : ids });
  changed();
}

/** Takes over what other tabs and devices have read. */
export function reviewWhispers() {
  const ids = new Set([...reading.seenPrivate, ...reading.done]);
  const read = all.filter(whisper => isUnread(whisper) && idsOf(whisper).some(id => ids.has(id)));
  read.forEach(noteRead);
  if (read.length) changed();
  // A record that the browser stored before 0.1.3 has private messages among its calls.
  closeCalls(reading.calls.filter(whisperOf));
}

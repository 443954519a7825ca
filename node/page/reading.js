// How far this person has read, and which calls they have had. Tabs share the record, and it moves along to another member.

/** @import { Message } from './api.js' */
import { parseJson, save, tab } from './session.js';
import { localStorage } from './storage.js';

/**
 * @typedef {object} Reading
 * @property {number} index The history is read up to here.
 * @property {number} at When it was, or 0 before the first visit.
 * @property {string[]} seen The last public messages that were read. They may not have had an index yet.
 * @property {string[]} seenPrivate The same for private ones, which never have one.
 * @property {string[]} told The last calls that have raised their alert.
 * @property {string[]} calls The calls that have not been on the screen yet.
 */

/** The most calls that wait to be read. Older ones count as plain messages. */
export const MAX_CALLS = 200;

/** The most ids in each list. They make a record of some 50 KB, which fits into a URL. */
const BOUNDS = { seen: 500, seenPrivate: 200, told: 500, calls: MAX_CALLS };

/** The most people whose records a browser keeps. An owner without a data directory is another one after each restart. */
const MAX_RECORDS = 8;

/** The difference between clocks that is put down to their being wrong, in ms. */
const SKEW = 60_000;

const PREFIX = 'reading:';

/** @returns {Reading} */
const blank = () => ({ index: 0, at: 0, seen: [], seenPrivate: [], told: [], calls: [] });

/** This person's record. Only this module changes it. */
export let reading = blank();

let key = '';

/** @param {string} name */
const stored = name => /** @type {Reading} */ ({ ...blank(), ...parseJson(localStorage.getItem(name)) });

/**
 * Takes up a person's record, with what has moved here from another member.
 * @param {string} person
 */
export function openReading(person) {
  key = PREFIX + person;
  reading = stored(key);
  const others = Object.keys(localStorage).filter(name => name.startsWith(PREFIX) && name !== key);
  for (const name of others.sort((one, other) => stored(other).at - stored(one).at).slice(MAX_RECORDS - 1)) localStorage.removeItem(name);
  if (!tab.reading) return;
  const moved = { ...blank(), ...tab.reading };
  delete tab.reading;
  save();
  // A call that both records know is open only if neither has it as read.
  reading.calls = reading.calls.filter(id => moved.told.includes(id) ? moved.calls.includes(id) : moved.at <= reading.at);
  record({ ...moved, calls: moved.calls.filter(id => !reading.told.includes(id)) });
}

/**
 * Adds to the record. The position never goes back.
 * @param {Partial<Reading>} more
 */
export function record(more) {
  reading.index = Math.max(reading.index, more.index ?? 0);
  reading.at = Math.max(reading.at, more.at ?? 0);
  for (const list of /** @type {(keyof BOUNDS)[]} */ (Object.keys(BOUNDS))) {
    if (more[list]?.length) reading[list] = [...new Set([...reading[list], ...more[list]])].slice(-BOUNDS[list]);
  }
  try {
    if (key) localStorage.setItem(key, JSON.stringify(reading));
  } catch {
    // With a full storage, the record lasts as long as the tab.
  }
}

/** @param {string[]} ids calls that are read or retracted */
export function closeCalls(ids) {
  const calls = reading.calls.filter(id => !ids.includes(id));
  if (calls.length === reading.calls.length) return;
  reading.calls = calls;
  record({});
}

/** @param {Pick<Message, 'id' | 'index' | 'sent_at'>} message */
export function isRead({ id, index, sent_at }) {
  if (reading.seen.includes(id) || reading.seenPrivate.includes(id)) return true;
  if (!index) return false;
  // A first visit may find a member that has no history yet. Then only the time tells what came before.
  if (reading.index === 0) return Date.parse(sent_at) < reading.at;
  // A merge of histories can give a later message an index that was read.
  return index <= reading.index && !(Date.parse(sent_at) > reading.at + SKEW);
}

/** @param {() => void} listener is called when another tab has changed the record */
export function onReadElsewhere(listener) {
  addEventListener('storage', event => {
    if (event.key !== key) return;
    reading = stored(key);
    listener();
  });
}

// How far this person has read, and which calls they have had. Tabs share the record, and it moves along to another member.

/** @import { Message } from './api.js' */
import { MAIN, roomOf } from './rooms.js';
import { save, tab } from './session.js';
import { localStorage, parseJson } from './storage.js';

/** @typedef {Pick<Reading, 'index' | 'at' | 'checked'>} Position */
/**
 * @typedef {object} Reading
 * @property {number} index The main room is read up to here.
 * @property {number} at When it was, or 0 before the first visit.
 * @property {string[]} seen The last public messages that were read. They may not have had an index yet.
 * @property {Record<string, number>} runs For each room and run of a member, the last message that was read while unconfirmed.
 * @property {string[]} seenPrivate The same for private ones, which never have one.
 * @property {string[]} told The last calls that have raised their alert.
 * @property {string[]} calls The calls that have not been on the screen yet.
 * @property {string[]} done The last calls that have been, on any device.
 * @property {number} checked This browser has looked for calls up to this index. Another device may have skipped later ones.
 * @property {string[]} unreported The calls and private messages that were read, until the member knows.
 * @property {string[]} muted The people whose private messages raise no alert, and the muted rooms with their `#`.
 * @property {Record<string, Position>} rooms The positions in the other rooms, by their names with `#`.
 * @property {Record<string, string>} callRooms The room of each open call.
 * @property {number} since The time of the first visit, if it was in this browser.
 */

/** The most calls that wait to be read. Older ones count as plain messages. */
export const MAX_CALLS = 200;

/** The most ids in each list. They make a record of at most some 150 KB, which fits into a URL. */
const BOUNDS = { seen: 500, seenPrivate: 1000, told: 500, calls: MAX_CALLS, done: 500, unreported: 1000 };

/** The most rooms with a position. Those that were read longest ago give way. */
const MAX_POSITIONS = 200;

/** The most entries in `runs`. Those that were read longest ago give way. */
const MAX_RUNS = 500;

/** The most people whose records a browser keeps. An owner without a data directory is another one after each restart. */
const MAX_RECORDS = 8;

/** The difference between clocks that is put down to their being wrong, in ms. */
const SKEW = 60_000;

const PREFIX = 'reading:';

/** @returns {Reading} */
const blank = () => ({
  index: 0, at: 0, seen: [], seenPrivate: [], told: [], calls: [], done: [], checked: 0, unreported: [], muted: [],
  rooms: {}, callRooms: {}, runs: {}, since: 0,
});

/**
 * Fills in what a record lacks if the browser stored it before 0.1.3.
 * @param {Partial<Reading> | null} some
 * @returns {Reading}
 */
const completed = some => ({ ...blank(), checked: some?.index ?? 0, ...some });

/** This person's record. Only this module changes it. */
export let reading = blank();

let key = '';

/** @param {string} name */
const stored = name => completed(parseJson(localStorage.getItem(name)));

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
  const moved = completed(tab.reading);
  delete tab.reading;
  save();
  // A call that both records know is open only if neither has it as read.
  reading.calls = reading.calls.filter(id => moved.told.includes(id) ? moved.calls.includes(id) : moved.at <= reading.at);
  record({ ...moved, calls: moved.calls.filter(id => !reading.told.includes(id)) });
}

/**
 * @param {string} room
 * @returns {Position}
 */
export const positionIn = room => (room === MAIN ? reading : reading.rooms[`#${room}`] ?? { index: 0, at: reading.since, checked: 0 });

/**
 * Advances the position in some rooms.
 * @param {string[]} rooms
 * @param {Partial<Position>} to
 */
export function advance(rooms, to) {
  const others = rooms.filter(room => room !== MAIN).map(room => [`#${room}`, furthest(positionIn(room), to)]);
  record({ ...(rooms.includes(MAIN) && to), rooms: Object.fromEntries(others) });
}

/**
 * @param {Position} one
 * @param {Partial<Position>} [other]
 */
const furthest = (one, { index = 0, at = 0, checked = 0 } = {}) =>
  ({ index: Math.max(one.index, index), at: Math.max(one.at, at), checked: Math.max(one.checked, checked) });

/** @param {string} id */
export const roomOfCall = id => reading.callRooms[id] ?? MAIN;

/** @param {string} room */
export const isRoomMuted = room => reading.muted.includes(`#${room}`);

/**
 * Adds to the record. The position never goes back.
 * @param {Partial<Reading>} more
 */
export function record(more) {
  Object.assign(reading, furthest(reading, more));
  reading.since ||= more.since ?? 0;
  for (const [room, position] of Object.entries(more.rooms ?? {})) reading.rooms[room] = furthest(position, reading.rooms[room]);
  reading.rooms = Object.fromEntries(Object.entries(reading.rooms).sort(([, one], [, other]) => other.at - one.at).slice(0, MAX_POSITIONS));
  for (const list of /** @type {(keyof BOUNDS)[]} */ (Object.keys(BOUNDS))) {
    if (more[list]?.length) reading[list] = [...new Set([...reading[list], ...more[list]])].slice(-BOUNDS[list]);
  }
  for (const [run, number] of Object.entries(more.runs ?? {})) {
    const known = reading.runs[run] ?? 0;
    delete reading.runs[run];
    reading.runs[run] = Math.max(known, number);
  }
  for (const run of Object.keys(reading.runs).slice(0, -MAX_RUNS)) delete reading.runs[run];
  reading.callRooms = Object.fromEntries(reading.calls.map(id => [id, more.callRooms?.[id] ?? roomOfCall(id)]));
  try {
    if (key) localStorage.setItem(key, JSON.stringify(reading));
  } catch {
    // With a full storage, the record lasts as long as the tab.
  }
}

/** @param {Pick<Message, 'id' | 'room'>} message */
function placeInRun(message) {
  const [session, number] = message.id.split(':');
  return { run: `${session}#${roomOf(message)}`, number: Number(number) };
}

/**
 * Notes that unconfirmed messages are read. Those of one run arrive in order, so the last stands for any number of them.
 * @param {Pick<Message, 'id' | 'room'>[]} messages
 */
export function readThrough(messages) {
  /** @type {Reading['runs']} */
  const runs = {};
  for (const { run, number } of messages.map(placeInRun)) runs[run] = Math.max(runs[run] ?? 0, number);
  if (messages.length) record({ runs });
}

/** @param {string[]} ids calls that are read or retracted */
export function closeCalls(ids) {
  const calls = reading.calls.filter(id => !ids.includes(id));
  if (calls.length === reading.calls.length) return;
  reading.calls = calls;
  record({});
}

/** @param {string[]} ids calls that the person has seen or dismissed */
export function readCalls(ids) {
  if (ids.length) record({ done: ids, unreported: ids });
  closeCalls(ids);
}

/** @param {string[]} ids what the member knows to be read */
export function reported(ids) {
  reading.unreported = reading.unreported.filter(id => !ids.includes(id));
  if (ids.length) record({});
}

/** @param {string[]} people */
export function setMuted(people) {
  if (people.join() === reading.muted.join()) return;
  reading.muted = people;
  record({});
}

/** @param {Pick<Message, 'id' | 'index' | 'sent_at' | 'room'>} message */
export function isRead(message) {
  const { id, index, sent_at } = message;
  const position = positionIn(roomOf(message));
  if (reading.seen.includes(id) || reading.done.includes(id)) return true;
  const { run, number } = placeInRun(message);
  if (number <= reading.runs[run]) return true;
  if (!index) return false;
  // A first visit may find a member that has no history yet. Then only the time tells what came before.
  if (position.index === 0) return Date.parse(sent_at) < position.at;
  // A merge of histories can give a later message an index that was read.
  return index <= position.index && !(Date.parse(sent_at) > position.at + SKEW);
}

/** @param {() => void} listener is called when another tab has changed the record */
export function onReadElsewhere(listener) {
  addEventListener('storage', event => {
    if (event.key !== key) return;
    reading = stored(key);
    listener();
  });
}

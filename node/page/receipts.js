// Tells the member what has arrived, which makes it delivered, and what was read, which clears other devices and stops a pager.

import { Refused, Unanswered, act } from './api.js';
import { sleep } from './clock.js';
import { holdsStream } from './connection.js';
import { me, members } from './group.js';
import { isPresent, onGesture } from './presence.js';
import { closeCalls, positionIn, reading, record, reported, setMuted } from './reading.js';
import { MAIN, rooms } from './rooms.js';
import { tab } from './session.js';
import { isUnread, whisperOf } from './whispers.js';

/** The pause between reports of ids, and before another try, in ms. */
const PAUSE = 250, RETRY = 1000;

/** The longest wait for an answer, in ms. Another try must fit into the ten seconds after which a pager starts. */
const PATIENCE = 4000;

/** The time between reports of the position alone, in ms: at least, and for each person here. Everybody reports each message. */
const INTERVAL = 1000, INTERVAL_EACH = 50;

/** The most ids in one report. */
const MAX_IDS = 200;

/** The most positions that are reported in a row, while ids may be waiting. */
const MAX_POSITIONS = 10;

/** The read calls that a record without any is told of. */
const MAX_REPEATED = 50;

/** @type {Set<string>} The private messages without a receipt, in the order of the stream. */
const unseen = new Set();

/** @typedef {{ index: number, time: number }} Shared */

/** @type {Map<string, Shared>} The position that the member has for each room. */
const shared = new Map();

/** @type {Set<string>} The unreported messages that the person has certainly had before their eyes. */
let witnessed = new Set();

/** The time after a gesture for which the person is certainly still looking, in ms. */
const ATTENTION = 3000;

/** @type {(id: string) => boolean} True if a gesture has just followed a message's arrival. It may have brought it into view. */
let isNoticed = () => false;

onGesture(() => {
  // These lists are replaced when they change, so they stay as they were at the gesture.
  const { calls, unreported } = reading, { whispers } = tab, at = Date.now();
  isNoticed = id => unreported.includes(id) ||
    (Date.now() - at < ATTENTION && (calls.includes(id) || Boolean(whispers?.some(({ message }) => message.id === id))));
});

let lastReport = -Infinity;
let isReporting = false;
let isAcknowledging = false;

/** @param {string} id a private message from the stream */
export function expectReceipt(id) {
  if (me.isOwner || holdsStream()) unseen.add(id);
  queueMicrotask(acknowledge);
}

/** Returns the messages that the next receipt covers. It names the last. */
function nextReceipt() {
  const ids = [...unseen];
  // The sender of the latest is the one who is waiting.
  if (!me.isOwner) return ids.slice(-1);
  // The member keeps the owner's messages until their receipt, which also covers all before it.
  const end = ids.map(whisperOf).findIndex(whisper => whisper && isUnread(whisper));
  return end < 0 ? ids : ids.slice(0, end);
}

export async function acknowledge() {
  if (isAcknowledging) return;
  isAcknowledging = true;
  for (let ids; (ids = nextReceipt()).length;) {
    const outcome = await act({ do: 'seen', message: ids.at(-1) }, PATIENCE).catch(error => error);
    if (outcome instanceof Unanswered) await sleep(RETRY);
    else for (const id of ids) unseen.delete(id);
  }
  isAcknowledging = false;
}

/**
 * Takes over what all of this person's devices have read and muted.
 * @param {Shared & { messages: string[], muted: string[], rooms?: Record<string, Shared> }} event
 */
export function adoptReading({ index, time, messages, muted, rooms: others = {} }) {
  // The record of a new home is empty until the former one returns.
  const unreported = time || messages.length ? [] : reading.done.slice(-MAX_REPEATED);
  if (!time) shared.clear();
  shared.set(MAIN, { index, time });
  for (const [room, position] of Object.entries(others)) shared.set(room, position);
  const positions = Object.entries(others).map(([room, position]) => [`#${room}`, { index: position.index, at: position.time, checked: 0 }]);
  record({ index, at: time, done: messages, unreported, rooms: Object.fromEntries(positions) });
  closeCalls(messages);
  setMuted(muted);
}

/** Returns the rooms in which the member's position is behind. */
const advanced = () => [MAIN, ...[...rooms.keys()].filter(room => reading.rooms[`#${room}`])].filter(room => {
  const { index = 0, time = 0 } = shared.get(room) ?? {};
  return positionIn(room).index > index || (positionIn(room).at > 0 && !time);
});

/** Reports what was read, until the member has all of it. */
export async function report() {
  if (isReporting) return;
  isReporting = true;
  while (me.hasRecord && (holdsStream() || isPresent()) && (reading.unreported.length || advanced().length)) {
    const isDue = performance.now() - lastReport >= Math.max(INTERVAL, members.size * INTERVAL_EACH);
    // A report cancels a page, and somebody who left the desk a moment ago still counts as present.
    witnessed = new Set(reading.unreported.filter(id => !me.account || witnessed.has(id) || isNoticed(id)));
    const messages = [...witnessed].slice(-MAX_IDS);
    if (messages.length) await sendReport(MAIN, messages);
    for (const room of isDue ? advanced().slice(0, MAX_POSITIONS) : []) {
      if (!(await sendReport(room, []))) break;
    }
    await sleep(PAUSE);
  }
  isReporting = false;
}

/**
 * Resolves to true if the member has taken the report.
 * @param {string} room
 * @param {string[]} messages
 */
async function sendReport(room, messages) {
  const position = { index: positionIn(room).index, time: Math.round(positionIn(room).at) };
  lastReport = performance.now();
  const outcome = await act({ do: 'read', ...(room !== MAIN && { room }), ...position, messages }, PATIENCE).catch(error => error);
  // A home that is out of reach refuses for a while.
  if (outcome instanceof Error) return sleep(outcome instanceof Refused ? 2 * RETRY : RETRY).then(() => false);
  shared.set(room, position);
  reported(messages);
  return true;
}

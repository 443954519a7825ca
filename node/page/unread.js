// What is unread: the marker, the counts, and the bar that leads to what the reader has skipped.
//
// Reaching the end of a room reads everything but calls. A call or a private message is read once it has been on
// the screen.

/** @import { Message } from './api.js' */
import { memberTime } from './api.js';
import { showConversations, unreadPrivate } from './conversations.js';
import { $, entitle } from './dom.js';
import { onSwitch } from './drafts.js';
import { onPeople } from './group.js';
import { isLoaded, isOnScreen, isWatched, jumpTo, toEnd } from './log.js';
import { isPresent, onReturn } from './presence.js';
import { readPrivate, showPrivate } from './private.js';
import { hasQuorum } from './quorum.js';
import {
  advance, closeCalls, isRead, isRoomMuted, onReadElsewhere, positionIn, readCalls, readThrough, reading, record, roomOfCall,
} from './reading.js';
import { rank } from './reactions.js';
import { acknowledge, report } from './receipts.js';
import { showRooms } from './roomlist.js';
import { MAIN, exists, onRooms, openRoom, roomOf } from './rooms.js';
import { capped } from './text.js';
import { originOf } from './timeline.js';
import { onWhispers, reviewWhispers } from './whispers.js';

/** The most unread messages that are counted in a room. */
export const MAX_UNREAD = 5000;

/** @typedef {Pick<Message, 'id' | 'index' | 'sent_at' | 'room' | 'original'>} Counted */
/**
 * @typedef {{ id: string, place: Counted, isReached: boolean, skipped: number }} Marker
 *   The first unread message. `skipped` counts those that the reader has passed without seeing it.
 */
/** @typedef {{ unread: Map<string, Counted>, marker: Marker | null }} Backlog */

/** @type {Map<string, Backlog>} By room. */
const backlogs = new Map();

/** The highest index that this tab knows. */
let latest = 0;

/** False while messages below that index may still be uncounted, so that the position must stay. */
let isComplete = false;

/** @type {Counted[]} The unconfirmed messages that were read, until all that came before them have been counted. */
let passed = [];

let isDue = false;

/** @param {string} room */
function backlogOf(room) {
  /** @type {Backlog} */
  const backlog = backlogs.get(room) ?? { unread: new Map(), marker: null };
  backlogs.set(room, backlog);
  return backlog;
}

/** @param {string} room A member that does not know a room has its messages in the main one. */
const callsIn = room => reading.calls.filter(id => (exists(roomOfCall(id)) ? roomOfCall(id) : MAIN) === room);

/**
 * Returns true if a message stands above another. A correction stands where its original stood.
 * @param {Counted} one
 * @param {Counted} other
 */
function precedes(one, other) {
  const [first, second] = [one, other].map(originOf);
  return (rank(first) - rank(second) || Date.parse(first.sent_at) - Date.parse(second.sent_at)) < 0;
}

/**
 * Moves the marker to the first unread message, or removes it.
 * @param {Backlog} backlog
 */
function markFirst(backlog) {
  let place;
  for (const message of backlog.unread.values()) if (!place || precedes(message, place)) place = message;
  backlog.marker = backlog.marker && place ? { ...backlog.marker, id: place.id, place } : null;
}

/**
 * Counts a message as unread.
 * @param {Message} message
 * @param {boolean} isLive A message that arrives before the reader's eyes needs no marker.
 */
export function count(message, isLive) {
  const { id, index, sent_at, room, replaces = [] } = message;
  const backlog = backlogOf(roomOf(message));
  const { unread, marker } = backlog;
  // The member may have learnt of the room only after the message.
  if (room) forget(backlogOf(MAIN), id);
  const earlier = replaces.map(version => unread.get(version)).find(Boolean);
  const place = { id, index, sent_at, room, original: earlier ? originOf(earlier) : message.original };
  const wasUnread = replaces.filter(version => unread.delete(version)).length > 0;
  if (marker && replaces.includes(marker.id)) marker.id = id;
  if (unread.has(id) || unread.size >= MAX_UNREAD || (replaces.length && !wasUnread && (isLive || wasRead(message)))) return;
  const isFirst = !marker || (marker.isReached && unread.size === 0) || (!isLive && precedes(place, marker.place));
  if (isFirst && !(isLive && isPresent() && isWatched(roomOf(message)))) {
    backlog.marker = { id, place, isReached: false, skipped: marker?.isReached ? 0 : marker?.skipped ?? 0 };
  }
  unread.set(id, place);
  recount();
}

/**
 * Returns true if an earlier version was read.
 * @param {Message} correction
 */
const wasRead = correction => correction.replaces?.some(id => isRead({ ...correction, ...correction.original, id }));

/**
 * Notes the index of a message.
 * @param {string} id
 * @param {number} index
 */
export function placed(id, index) {
  latest = Math.max(latest, index);
  for (const backlog of backlogs.values()) {
    const { marker } = backlog, message = backlog.unread.get(id);
    if (marker?.place.id === id) marker.place.index = index;
    if (message) dropRead(backlog, [Object.assign(message, { index })]);
    // Messages may be confirmed in another order than they arrived in.
    if (message && marker && !marker.isReached && backlog.unread.has(id) && precedes(message, marker.place)) markFirst(backlog);
  }
  recount();
}

/** @param {boolean} complete whether every message of the history has been counted */
export function setComplete(complete) {
  isComplete = complete;
  recount();
}

/** @param {string} id a retracted message */
export function discount(id) {
  for (const backlog of backlogs.values()) forget(backlog, id);
  closeCalls([id]);
  recount();
}

/**
 * @param {Backlog} backlog
 * @param {string} id
 */
function forget(backlog, id) {
  backlog.unread.delete(id);
  if (backlog.marker?.id === id) markFirst(backlog);
}

/**
 * Stops counting those messages that were read elsewhere. The marker goes on to the first that was not.
 * @param {Backlog} backlog
 * @param {Iterable<Counted>} messages
 */
function dropRead(backlog, messages) {
  const { unread, marker } = backlog;
  const before = unread.size;
  for (const message of messages) if (isRead(message)) unread.delete(message.id);
  if (marker && !marker.skipped && unread.size < before && !unread.has(marker.id)) markFirst(backlog);
}

/** Shows what another tab or device has read or muted. Reading here would answer its change with another. */
export function review() {
  for (const backlog of backlogs.values()) dropRead(backlog, backlog.unread.values());
  reviewWhispers();
  showConversations();
  showPrivate();
  display();
}

export function clearMarker() {
  backlogOf(openRoom).marker = null;
  recount();
}

/** Brings the record and the page up to date, once for all events that arrive together. */
export function recount() {
  if (isDue) return;
  isDue = true;
  queueMicrotask(() => {
    isDue = false;
    if (isPresent()) read();
    if (isComplete) readThrough(passed.splice(0));
    report();
    display();
  });
}

/** @param {string} id */
const elementOf = id => $('#log').querySelector(`[data-id="${CSS.escape(id)}"]`);

/** Records what the person has in front of them. */
function read() {
  const { unread, marker } = backlogOf(openRoom);
  readPrivate();
  if (marker) marker.isReached ||= isOnScreen(elementOf(marker.id));
  readCalls(reading.calls.filter(id => isOnScreen(elementOf(id))));
  const advances = isComplete && latest > positionIn(openRoom).index;
  if (!isWatched() || !(advances || unread.size)) return;
  record({ seen: [...unread.keys()] });
  if (!hasQuorum) passed = [...passed, ...unread.values()].filter(({ index }) => !index).slice(-MAX_UNREAD);
  if (isComplete) advance([openRoom], { index: latest, checked: latest, at: memberTime() });
  if (marker) marker.skipped += unread.size;
  unread.clear();
}

/** Shows the count of each room, and their sum. A muted room adds only its calls. */
function showCounts() {
  const tallies = new Map();
  let total = unreadPrivate;
  for (const room of [...new Set([MAIN, ...backlogs.keys(), ...reading.calls.map(roomOfCall)])].filter(exists)) {
    const counted = backlogOf(room).unread;
    const calls = callsIn(room);
    const unread = counted.size + calls.filter(id => !counted.has(id)).length;
    if (unread) tallies.set(room, { unread, calls: calls.length });
    total += isRoomMuted(room) ? calls.length : unread;
  }
  const isCalled = reading.calls.length + unreadPrivate > 0;
  showRooms(tallies);
  entitle('unread', total ? `(${capped(total)})${isCalled ? ' @' : ''}` : '');
  Object.assign($('#unread'), { hidden: !total, textContent: `${isCalled ? '@ ' : ''}${capped(total)}` });
  $('#menu').setAttribute('aria-label', total ? `Menu, ${capped(total)} unread` : 'Menu');
}

function display() {
  const { unread, marker } = backlogOf(openRoom);
  const marked = marker && elementOf(marker.id), before = $('#log').querySelector('.unread');
  if (marked !== before) before?.classList.remove('unread');
  marked?.classList.add('unread');

  showCounts();
  const above = callsIn(openRoom).filter(id => !unread.has(id)).length;
  const below = callsIn(openRoom).length - above;
  $('#latest').hidden = isWatched() || !isLoaded || document.hidden || !$('#found').hidden;
  $('#latest').textContent = unread.size ? `${capped(unread.size)} new${below ? `, ${below} for you` : ''}` : 'Go to the latest';

  const skipped = marker && !marker.isReached ? marker.skipped : 0;
  $('#missed').hidden = !skipped && !above;
  $('#missed span').textContent = [skipped && `${capped(skipped)} new`, above && `${above} for you`].filter(Boolean).join(', ');
  $('#first-unread').hidden = !skipped;
  $('#next-call').hidden = !above;
}

$('#latest').addEventListener('click', () => toEnd().then(recount));
$('#first-unread').addEventListener('click', async () => {
  const first = backlogOf(openRoom).marker;
  if (!first) return;
  await jumpTo(first.id);
  first.isReached = true;
  recount();
});
$('#next-call').addEventListener('click', async () => {
  const [id] = callsIn(openRoom);
  await jumpTo(id);
  // A call never comes into view if it was retracted meanwhile.
  readCalls([id]);
  recount();
});
$('#all-read').addEventListener('click', () => {
  readCalls(callsIn(openRoom));
  clearMarker();
});
for (const view of ['#scroll', '#whispers']) $(view).addEventListener('scroll', recount);
new MutationObserver(recount).observe($('#log'), { childList: true });
onRooms(() => {
  for (const [room, backlog] of backlogs) if (room !== openRoom && backlog.unread.size === 0) backlog.marker = null;
});
onReturn(recount);
onReadElsewhere(review);
onWhispers(acknowledge);
for (const onChange of [onWhispers, onSwitch, onPeople]) {
  onChange(() => {
    showPrivate();
    showConversations();
    recount();
  });
}

// What is unread: the marker, the counts, and the bar that leads to what the reader has skipped.
//
// Reaching the end of the conversation reads everything but calls. A call is read once it has been on the screen.

/** @import { Message } from './api.js' */
import { $, entitle } from './dom.js';
import { isOnScreen, isWatched, jumpTo, toEnd } from './log.js';
import { isPresent, onReturn } from './presence.js';
import { closeCalls, isRead, onReadElsewhere, reading, record } from './reading.js';
import { acknowledge } from './whispers.js';

/** The most unread messages that are counted. */
export const MAX_UNREAD = 5000;

/** @type {Map<string, Pick<Message, 'id' | 'index' | 'sent_at' | 'to'>>} */
const unread = new Map();

/**
 * The first unread message. `skipped` counts those that the reader has passed without seeing it.
 * @type {{ id: string, at: number, isReached: boolean, skipped: number } | null}
 */
let marker = null;

/** The highest index that this tab knows. */
let latest = 0;

/** False while messages below that index may still be uncounted, so that the position must stay. */
let isComplete = false;

let isDue = false;

/**
 * Counts a message as unread.
 * @param {Message} message
 * @param {boolean} isLive A message that arrives before the reader's eyes needs no marker.
 */
export function count({ id, index, sent_at, to }, isLive) {
  if (unread.has(id) || unread.size >= MAX_UNREAD) return;
  const at = Date.parse(sent_at), isFirst = !marker || (marker.isReached && unread.size === 0) || (!isLive && at < marker.at);
  if (isFirst && !(isLive && isPresent() && isWatched())) marker = { id, at, isReached: false, skipped: marker?.isReached ? 0 : marker?.skipped ?? 0 };
  unread.set(id, { id, index, sent_at, to });
  recount();
}

/**
 * Notes the index of a message.
 * @param {string} id
 * @param {number} index
 */
export function placed(id, index) {
  latest = Math.max(latest, index);
  Object.assign(unread.get(id) ?? {}, { index });
  recount();
}

/** @param {boolean} complete whether every message of the history has been counted */
export function setComplete(complete) {
  isComplete = complete;
  recount();
}

/** @param {string} id a retracted message */
export function discount(id) {
  unread.delete(id);
  closeCalls([id]);
  if (marker?.id === id) {
    const [next] = unread.keys();
    marker = next ? { ...marker, id: next } : null;
  }
  recount();
}

export function clearMarker() {
  marker = null;
  recount();
}

/** Brings the record and the page up to date, once for all events that arrive together. */
export function recount() {
  if (isDue) return;
  isDue = true;
  queueMicrotask(() => {
    isDue = false;
    if (isPresent()) read();
    acknowledge();
    display();
  });
}

/** @param {string} id */
const elementOf = id => $('#log').querySelector(`[data-id="${CSS.escape(id)}"]`);

/** Records what the person has in front of them. */
function read() {
  if (marker) marker.isReached ||= isOnScreen(elementOf(marker.id));
  closeCalls(reading.calls.filter(id => isOnScreen(elementOf(id))));
  const advances = isComplete && latest > reading.index;
  if (!isWatched() || !(advances || unread.size)) return;
  const ids = (/** @type {boolean} */ isPrivate) => [...unread.values()].filter(({ to }) => Boolean(to) === isPrivate).map(({ id }) => id);
  record({ seen: ids(false), seenPrivate: ids(true), ...(isComplete && { index: latest, at: Date.now() }) });
  if (marker) marker.skipped += unread.size;
  unread.clear();
}

/** @param {number} number */
const capped = number => (number > 999 ? '999+' : String(number));

function display() {
  const marked = marker && elementOf(marker.id), before = document.querySelector('.unread');
  if (marked !== before) before?.classList.remove('unread');
  marked?.classList.add('unread');

  const above = reading.calls.filter(id => !unread.has(id)).length, total = unread.size + above;
  const below = reading.calls.length - above;
  entitle('unread', total ? `(${capped(total)})${above + below ? ' @' : ''}` : '');
  Object.assign($('#unread'), { hidden: !total, textContent: capped(total) });
  $('#latest').hidden = isWatched() || document.hidden || !$('#found').hidden;
  $('#latest').textContent = unread.size ? `${capped(unread.size)} new${below ? `, ${below} for you` : ''}` : 'Go to the latest';

  const skipped = marker && !marker.isReached ? marker.skipped : 0;
  $('#missed').hidden = !skipped && !above;
  $('#missed span').textContent = [skipped && `${capped(skipped)} new`, above && `${above} for you`].filter(Boolean).join(', ');
  $('#first-unread').hidden = !skipped;
  $('#next-call').hidden = !above;
}

$('#latest').addEventListener('click', () => toEnd().then(recount));
$('#first-unread').addEventListener('click', async () => {
  const first = marker;
  if (!first) return;
  await jumpTo(first.id);
  first.isReached = true;
  recount();
});
$('#next-call').addEventListener('click', async () => {
  const [id] = reading.calls;
  await jumpTo(id);
  // A call never comes into view if it was retracted meanwhile, or is a private line that this tab lacks.
  closeCalls([id]);
  recount();
});
$('#all-read').addEventListener('click', () => {
  closeCalls(reading.calls);
  clearMarker();
});
$('#scroll').addEventListener('scroll', recount);
new MutationObserver(recount).observe($('#log'), { childList: true });
onReturn(recount);
onReadElsewhere(() => {
  for (const message of unread.values()) if (isRead(message)) unread.delete(message.id);
  if (marker && unread.size === 0 && !marker.skipped) marker.isReached = true;
  // Reading here would answer the other tab's change with another.
  display();
});

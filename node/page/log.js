// The open room: a bounded window onto its history, with news and answers in between.

/** @import { Message, Page } from './api.js' */
/** @import { Child } from './dom.js' */
/** @import { Query } from './history.js' */
/** @import { Item } from './timeline.js' */
import { act, isTemporary, memberTime, reason } from './api.js';
import { discardPictures } from './attachment.js';
import { $, hideToast, make, openDialog, setChildren, show, showToast, warn } from './dom.js';
import { CATCHING_UP, endOf, load, lookAhead, sift, startOf } from './history.js';
import { MAX_LINES, beyond, confirm, drop, insert, isSorted, lineIds, lineOf, lines, messages } from './lines.js';
import { erase, isRetracted, lookUp } from './message.js';
import { MAIN, areRoomsKnown, exists, hasRooms, onRooms, openRoom, roomOf } from './rooms.js';
import { visible } from './text.js';
import { addNote, dropAnswers, dropGaps, gapOf, group, interleave, toLine } from './timeline.js';

/** The pause before the window is loaded again, in ms. */
const PAUSE = 1000;

/** The messages that one step of scrolling loads. */
const STEP = 100;

/** The distance from an end of the window at which more is loaded, in pixels. */
const NEAR = 600;

/** The lines at the top of the view among which one is sought that has kept its place. */
const ANCHORS = 5;

/** Finds what shows a text to be a table or a QR code, which line breaks would destroy. */
const COLUMNS = /\S {2,}\S|[▀▄█]/;

/** The commands whose answers name alerts. */
const ALERT_COMMAND = /^\s*[@/](ack|alerts)(\s|$)/i;

const log = $('#log'), scroll = $('#scroll');

/** @type {(element: HTMLElement) => boolean} */
let divert = () => false;

/** @type {Item | undefined} */
let lastShown;

/** Whether the history has messages before and behind the window. */
let hasEarlier = false, hasLater = false;

/** True while the reader stays at the newest line. */
let following = true;

let lastTop = 0, paging = Promise.resolve(), isPaging = false;

/** The room of the window. Each visit has its own object, by which late replies are told apart. */
let visit = { room: openRoom };

/** False until the window has the room's messages. */
export let isLoaded = false;

let isRefreshDue = false, isSortDue = false;

/** Returns true if a new line in a room would be seen at once. */
export const isWatched = (room = openRoom) =>
  room === openRoom && isLoaded && following && !hasLater && !document.hidden && $('#found').hidden && scroll.offsetParent !== null;

/**
 * Returns true if some of a line is in the visible part of the conversation.
 * @param {Element | null} element
 */
export function isOnScreen(element) {
  if (!element || !$('#found').hidden) return false;
  const line = element.getBoundingClientRect(), view = scroll.getBoundingClientRect();
  // A new line lies below the view until the page has followed it.
  const ahead = following ? scroll.scrollHeight - scroll.scrollTop - scroll.clientHeight : 0;
  return line.height > 0 && line.bottom - ahead > view.top && line.top - ahead < view.bottom;
}

/**
 * Carries out a command, and shows its error. Returns its reply, or null.
 * @param {Parameters<typeof act>[0]} command
 */
export const attempt = command => act(command).catch(error => answer(reason(error), true) ?? null);

/** @param {Item} item */
function append(item) {
  group(lastShown, item);
  log.append((lastShown = item).element);
}

/**
 * Adds a new message at the end. A full window stays as it is under somebody who reads earlier lines.
 * @param {Message} message
 */
export function hear(message) {
  if (roomOf(message) !== openRoom) return;
  hasLater ||= !following && lines.size >= MAX_LINES;
  if (message.replaces) return amend([message]);
  if (hasLater) return;
  const line = toLine(message, lineOf);
  lines.set(message.id, line);
  append(line);
  if (lines.size <= MAX_LINES) return;
  const [first] = lines.values();
  lines.delete(first.message.id);
  // Scrolling back starts from the first line, and unconfirmed ones may have arrived out of the history's order.
  if (!first.message.index) refresh();
  $('#earlier').hidden = !(hasEarlier = true);
  if (log.querySelector('.edited')) return arrange();
  while (first.element.previousElementSibling) first.element.previousElementSibling.remove();
  first.element.remove();
  log.firstElementChild?.classList.remove('goes-on');
}

/**
 * Gives a message its index, and moves it to that place, once for all that are confirmed together.
 * @param {string} id
 * @param {number} index
 */
export function placeLine(id, index) {
  confirm(id, index);
  if (isSortDue) return;
  isSortDue = true;
  queueMicrotask(() => {
    isSortDue = false;
    if (!isSorted()) merge([], 'end');
  });
}

/**
 * Shows corrections in the place of their earlier versions.
 * @param {Message[]} corrections
 */
export function amend(corrections) {
  const focused = document.activeElement?.closest('#log .line')?.getAttribute('data-id') ?? '';
  for (const message of corrections.filter(({ id }) => !isRetracted(id))) {
    (hasLater && !lines.has(message.id) ? beyond : lines).set(message.id, toLine(message, lineOf));
  }
  merge([], 'end');
  const heir = corrections.find(({ id, replaces }) => id === focused || replaces?.includes(focused));
  if (heir) lineOf(heir.id)?.element.focus({ preventScroll: true });
}

/**
 * Shows news of the group in the open room, and keeps it for the main one.
 * @param {...Child} content
 */
export function announce(...content) {
  const item = { at: memberTime(), element: make('li', { className: 'news' }, ...content) };
  addNote(item, [MAIN, openRoom]);
  if (!hasLater) append(item);
}

/**
 * Shows the answer to a command, or a complaint.
 * @param {string} text
 * @param {boolean} [isWrong]
 * @param {string} [typed] the line that it answers
 */
export function answer(text, isWrong = false, typed = '') {
  const element = make('li', { className: isWrong ? 'answer wrong' : 'answer' }, make('pre', { tabIndex: 0 }, visible(text)));
  element.classList.toggle('columns', COLUMNS.test(text));
  element.classList.toggle('about-alerts', ALERT_COMMAND.test(typed));
  const isDiverted = divert(element);
  const isInSight = (isDiverted || following) && $('#chat').offsetParent && $('#found').hidden && !openDialog();
  if (!isInSight) showToast(visible(text), isWrong);
  if (isDiverted) return;
  addNote({ at: memberTime(), element }, [openRoom]);
  append({ at: memberTime(), element });
}

/** @param {typeof divert} taker is offered each answer, and returns true if it shows it in another conversation */
export const divertAnswers = taker => (divert = taker);

/** Removes the answers, which may quote private text. */
export function clearAnswers() {
  dropAnswers();
  hideToast();
  arrange();
}

/**
 * @param {string} id
 * @param {string} [by] the member who took down somebody else's message
 */
export function retract(id, by) {
  // An answer may name an alert of any room, even one whose message is not loaded.
  const message = lineOf(id)?.message;
  const mayBeAlert = !message || message.hook;
  if (mayBeAlert && dropAnswers('.about-alerts')) {
    hideToast();
    arrange();
  }
  drop(id);
  erase(id, by);
  const gap = gapOf(id);
  if (gap && by) gap.by = by;
  if (gap) arrange();
}

/**
 * @param {Message[]} entries
 * @param {'start' | 'end'} keep
 */
function merge(entries, keep, { comeFirst = false } = {}) {
  const overflows = insert(entries, keep, comeFirst);
  if (overflows && keep === 'start') hasLater = true;
  if (overflows && keep === 'end') hasEarlier = true;
  arrange();
}

/** Makes the page match the window, without moving what the reader looks at. */
function arrange() {
  const items = interleave([...lines.values()], [...beyond.values()], { hasEarlier, hasLater });
  /** @type {Set<Element>} */
  const wanted = new Set(items.map(({ element }) => element));
  const focused = document.activeElement;
  keepingPlace(() => {
    items.forEach((item, number) => group(items[number - 1], item));
    setChildren(log, [...wanted]);
    lastShown = items.at(-1);
    $('#earlier').hidden = !hasEarlier;
  }, child => wanted.has(child));
  // A line that has moved has lost the focus.
  if (focused instanceof HTMLElement && log.contains(focused)) focused.focus({ preventScroll: true });
  if (following) pin();
}

/**
 * Changes the lines without moving what the reader looks at. A reader at the end is kept there anyway.
 * @param {() => void} change
 * @param {(child: Element) => boolean} [stays] tells the lines that outlast the change
 */
export function keepingPlace(change, stays = () => true) {
  if (following) return change();
  /** @param {Element} element */
  const bottomOf = element => element.getBoundingClientRect().bottom;
  const { top } = scroll.getBoundingClientRect();
  const anchors = [...log.children].filter(child => stays(child) && bottomOf(child) > top).slice(0, ANCHORS), before = anchors.map(bottomOf);
  change();
  // The first line may itself have moved to its confirmed place. Then it has left the line that followed it.
  const steady = anchors.findIndex((anchor, at) => !anchors[at + 1] || bottomOf(anchor) <= bottomOf(anchors[at + 1]));
  const shift = steady < 0 ? 0 : bottomOf(anchors[steady]) - before[steady];
  // Setting the position stops a swipe, even if it is the same.
  if (shift) lastTop = scroll.scrollTop += shift;
}

function pin() {
  scroll.scrollTop = scroll.scrollHeight;
  lastTop = scroll.scrollTop;
}

/**
 * Changes the window after the changes that are under way.
 * @param {() => Promise<unknown>} change
 */
function inTurn(change) {
  const asked = visit;
  return (paging = paging.then(async () => {
    if (asked !== visit) return;
    isPaging = true;
    await change().catch(error => asked === visit && answer(reason(error), true));
    isPaging = false;
  }));
}

/** @param {Query} query */
async function fetchPage(query) {
  const asked = visit;
  const page = await load(asked.room, query);
  if (asked !== visit) throw new Error('another room is open');
  return page;
}

/** Says that the window lacks messages, and loads it again. The warning stays until a whole page replaces the window. */
function awaitMissing() {
  warn('window', CATCHING_UP);
  refresh();
}

const earlier = () => inTurn(async () => {
  const { entries, more, incomplete } = await fetchPage({ ...startOf(messages()), last: STEP });
  if (incomplete) awaitMissing();
  hasEarlier = more;
  merge(entries, 'start', { comeFirst: true });
});

const later = () => inTurn(async () => {
  if (!hasLater) return;
  const { entries, more, incomplete } = await fetchPage({ ...endOf(messages()), limit: STEP });
  if (incomplete) awaitMissing();
  merge(entries, 'end');
  if (!more) await reload();
});

/**
 * Replaces the window with a page. Messages that have come since `known` was taken stay.
 * @param {Page} page
 * @param {string[]} known
 */
function replace({ entries, more, incomplete }, known) {
  if (incomplete) awaitMissing();
  else warn('window');
  const ids = new Set(entries.map(({ id }) => id));
  for (const id of known) {
    const line = lines.get(id);
    if (!line || ids.has(id)) continue;
    discardPictures(line.element);
    lines.delete(id);
  }
  hasEarlier = more;
  beyond.clear();
  merge(entries, 'end', { comeFirst: true });
  setLoaded(exists(openRoom));
}

/** Loads the end of the history. New messages are taken from before the request, so none falls between. */
async function reload(last = MAX_LINES) {
  const known = lineIds();
  const asked = visit;
  const hadLater = hasLater;
  hasLater = false;
  try {
    replace(await fetchPage({ last }), known);
  } catch (error) {
    if (asked === visit) hasLater = hadLater;
    if (isTemporary(error)) refresh();
    throw error;
  }
}

/**
 * Loads the window around a message.
 * @param {Message} message
 */
async function around(message) {
  // It may have been confirmed since a search found it, or during a break.
  const current = message.index ? null : await act({ do: 'history', message: message.id }).catch(() => null);
  const behind = await fetchPage({ ...endOf(current?.entries ?? [message]), limit: STEP });
  // This page includes the message itself, unless that has been retracted.
  const before = await fetchPage({ ...(behind.entries.length > 0 && startOf(behind.entries)), last: STEP });
  hasLater = true;
  const incomplete = before.incomplete || behind.incomplete;
  replace({ entries: [...before.entries, ...behind.entries], more: before.more, incomplete }, lineIds());
  if (behind.more) completeFromLater().catch(error => isTemporary(error) && refresh());
  else await reload();
}

async function completeFromLater() {
  const asked = visit;
  for await (const corrections of lookAhead(asked.room, endOf(messages()))) {
    if (asked !== visit || !hasLater) return;
    amend(corrections);
  }
}

/** Loads the window again where the reader is. */
function renew() {
  const inView = messages()[Math.floor((scroll.scrollTop / scroll.scrollHeight) * lines.size) || 0];
  if (hasLater && inView) return around(inView);
  return reload(isLoaded ? MAX_LINES : STEP);
}

const renewUntilDone = () => inTurn(() => renew().catch(error => (isTemporary(error) ? refresh() : Promise.reject(error))));

/** Renews the window soon, once for all changes of the history that come together. */
export function refresh() {
  if (isRefreshDue) return;
  isRefreshDue = true;
  setTimeout(() => {
    isRefreshDue = false;
    renewUntilDone();
  }, PAUSE);
}

/** @param {boolean} loaded */
function setLoaded(loaded) {
  isLoaded = loaded;
  scroll.setAttribute('aria-busy', String(!loaded && exists(openRoom)));
  scroll.dispatchEvent(new Event('scroll'));
}

function showOpenRoom() {
  if (visit.room === openRoom) return;
  visit = { room: openRoom };
  for (const { element } of lines.values()) discardPictures(element);
  lines.clear();
  beyond.clear();
  dropGaps();
  hasEarlier = hasLater = false;
  following = true;
  paging = Promise.resolve();
  arrange();
  setLoaded(false);
  // Otherwise the stream has yet to begin, and will ask for the messages.
  if (areRoomsKnown) renewUntilDone();
}

/**
 * Takes the history with which a stream begins. During a break, messages may have come or been retracted anywhere.
 * @param {Page} latest
 * @param {string[]} [known] the window when that history was asked for
 */
export function catchUp(latest, known = lineIds()) {
  const [first] = lines.keys();
  const lacksSome = latest.entries.some(({ reaction }) => reaction) || (first && !latest.entries.some(({ id }) => id === first));
  if (hasLater || (latest.more && (hasRooms() || lacksSome))) return renewUntilDone();
  return replace({ ...latest, entries: sift(openRoom, latest) }, known);
}

/** Goes to the newest line. */
export async function toEnd() {
  following = true;
  if (hasLater) await inTurn(() => reload(STEP));
  pin();
}

/**
 * Scrolls to a message, wherever in the history it is.
 * @param {string} id
 */
export const jumpTo = id => inTurn(async () => {
  const message = await lookUp(id);
  if (!message || roomOf(message) !== openRoom) return;
  show('chat');
  following = false;
  // A correction stands where its original stood.
  if (!lineOf(message.id)?.element.isConnected) await around({ ...message, index: message.original?.index ?? message.index });
  if (message.replaces && !lineOf(message.id)) amend([message]);
  const element = lineOf(message.id)?.element;
  element?.focus({ preventScroll: true });
  centre(element);
});

/**
 * Scrolls a line, or a part of one, to the middle of the conversation.
 * @param {Element | undefined} element
 */
export function centre(element) {
  following = false;
  element?.scrollIntoView({ block: 'center' });
  lastTop = scroll.scrollTop;
  scroll.dispatchEvent(new Event('scroll'));
}

onRooms(showOpenRoom);
$('#text').addEventListener('input', hideToast);
scroll.addEventListener('scroll', () => {
  if (!scroll.offsetParent) return;
  const below = scroll.scrollHeight - scroll.scrollTop - scroll.clientHeight;
  // Only the reader scrolls up. A keyboard that opens or a picture that loads leaves the position as it is.
  following = !hasLater && (below < 40 || (following && scroll.scrollTop >= lastTop));
  lastTop = scroll.scrollTop;
  if (isPaging || following) return;
  if (hasEarlier && scroll.scrollTop < NEAR) earlier();
  else if (hasLater && below < NEAR) later();
});
log.addEventListener('unfold', () => {
  following = false;
  requestAnimationFrame(() => scroll.dispatchEvent(new Event('scroll')));
});
const resizes = new ResizeObserver(() => following && pin());
for (const element of [scroll, log, $('#pending')]) resizes.observe(element);
$('#earlier').addEventListener('click', () => {
  following = false;
  earlier();
});

// The conversation: a bounded window onto the history, with news and private lines in between.

/** @import { Message, Page } from './api.js' */
/** @import { Child } from './dom.js' */
import { act, memberTime, reason } from './api.js';
import { discardPictures } from './attachment.js';
import { $, make, show } from './dom.js';
import { erase, isRetracted, lookUp, place, render } from './message.js';
import { list, visible } from './text.js';

/** @typedef {{ at: number, element: HTMLElement, author?: string }} Item Lines of one author stand together. */
/** @typedef {Item & { message: Message }} Line */
/** @typedef {Item & { index?: number | null, from?: string, by?: string }} Gap Where a line stood, and who took it down. */

/** The most messages in the window, and the most other items. */
const MAX_LINES = 400, MAX_NOTES = 200;

/** The messages that one step of scrolling loads. */
const STEP = 100;

/** The time within which lines of one person stand together, in ms. */
const TOGETHER = 5 * 60 * 1000;

/** The distance from an end of the window at which more is loaded, in pixels. */
const NEAR = 600;

const log = $('#log'), scroll = $('#scroll');

/** @type {Map<string, Line>} The window, in the order of the history. */
let lines = new Map();

/** @type {Item[]} */
const notes = [];

/** @type {Map<string, Gap>} The last lines that were retracted from the window. A later event may still say by whom. */
const gaps = new Map();

/** @type {Item | undefined} */
let lastShown;

/** Whether the history has messages before and behind the window. */
let hasEarlier = false, hasLater = false;

/** True while the reader stays at the newest line. */
let following = true;

let lastTop = 0, paging = Promise.resolve(), isPaging = false;

/** Returns true if a new line would be seen at once. */
export const isWatched = () => following && !hasLater && !document.hidden && $('#found').hidden && scroll.offsetParent !== null;

/**
 * Returns true if some of a line is in the visible part of the conversation.
 * @param {Element | null} element
 */
export function isOnScreen(element) {
  if (!element || !$('#found').hidden) return false;
  const line = element.getBoundingClientRect(), view = scroll.getBoundingClientRect();
  // A new line lies below the view until the page has followed it.
  return line.height > 0 && line.bottom > view.top && (following || line.top < view.bottom);
}

/** @param {string} id */
export const lineOf = id => lines.get(id);

export const lineIds = () => [...lines.keys()];

/**
 * Carries out a command, and shows its error. Returns its reply, or null.
 * @param {Parameters<typeof act>[0]} command
 */
export const attempt = command => act(command).catch(error => answer(reason(error), true) ?? null);

/**
 * Each message of a hook stands alone, with its badge.
 * @param {Message} message
 */
const toLine = message => ({ message, at: Date.parse(message.sent_at), element: render(message), author: message.hook ? undefined : message.from });

/**
 * @param {Item | undefined} before
 * @param {Item} item
 */
function group(before, item) {
  item.element.classList.toggle('goes-on', Boolean(item.author && before?.author === item.author && item.at - before.at < TOGETHER));
}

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
  hasLater ||= !following && lines.size >= MAX_LINES;
  if (hasLater) return;
  const line = toLine(message);
  lines.set(message.id, line);
  append(line);
  if (lines.size <= MAX_LINES) return;
  const [first] = lines.values();
  while (first.element.previousElementSibling) first.element.previousElementSibling.remove();
  first.element.remove();
  lines.delete(first.message.id);
  log.firstElementChild?.classList.remove('goes-on');
  $('#earlier').hidden = !(hasEarlier = true);
}

/**
 * Returns the index of the first line of whoever has the most. That one gives way, so that a flood displaces only itself.
 * @param {unknown[]} authors
 */
export function surplus(authors) {
  const counts = new Map();
  for (const author of authors) counts.set(author, (counts.get(author) ?? 0) + 1);
  const most = Math.max(...counts.values());
  return authors.findIndex(author => counts.get(author) === most);
}

/**
 * Adds something that is not in the history.
 * @param {Item} item
 */
export function note(item) {
  notes.push(item);
  if (notes.length > MAX_NOTES) {
    // Comings and goings give way before private lines do.
    const authors = notes.map(({ author }) => author), at = authors.findIndex(author => !author);
    notes.splice(at < 0 ? surplus(authors) : at, 1)[0].element.remove();
  }
  if (!hasLater) append(item);
}

/** @param {...Child} content */
export const announce = (...content) => note({ at: memberTime(), element: make('li', { className: 'news' }, ...content) });

/**
 * Shows the answer to a command, or a complaint.
 * @param {string} text
 */
export function answer(text, isWrong = false) {
  const element = make('li', { className: isWrong ? 'answer wrong' : 'answer' }, make('pre', { tabIndex: 0 }, visible(text)));
  note({ at: memberTime(), element });
  if (hasLater) append({ at: memberTime(), element });
}

/**
 * @param {string} id
 * @param {number | null} index
 */
export function confirm(id, index) {
  const line = lines.get(id);
  if (line) place(line.element, (line.message.index = index));
}

/**
 * @param {string} id
 * @param {string} [by] the member who took down somebody else's message
 */
export function retract(id, by) {
  const line = lines.get(id);
  if (line) gaps.set(id, { at: line.at, index: line.message.index, from: line.message.from, element: make('li', { className: 'news' }) });
  if (gaps.size > MAX_LINES) gaps.delete(gaps.keys().next().value ?? '');
  lines.delete(id);
  erase(id, by);
  const gap = gaps.get(id);
  if (gap && by) gap.by = by;
  if (gap) arrange();
}

/**
 * Makes one note of each run of lines that the same member took down.
 * @param {Gap[]} items
 */
function collapse(items) {
  let start = 0;
  return items.filter(({ by, element }, at) => {
    if (by !== items[at - 1]?.by) start = at;
    if (!by || by === items[at + 1]?.by) return !by;
    const run = items.slice(start, at + 1), authors = [...new Set(run.map(({ from }) => from ?? ''))];
    const text = `${by} took down ${run.length > 1 ? `${run.length} messages` : 'a message'} from ${list(authors)}`;
    // A screen reader would read the same note again.
    if (element.textContent !== text) element.textContent = text;
    return true;
  });
}

/**
 * Puts messages into the window, and drops what no longer fits at the other end.
 * @param {Message[]} entries
 * @param {'start' | 'end'} keep
 */
function merge(entries, keep) {
  for (const entry of entries.filter(({ id }) => !isRetracted(id))) {
    if (!lines.has(entry.id)) lines.set(entry.id, toLine(entry));
    else if (entry.index) confirm(entry.id, entry.index);
  }
  /** @param {Line} line */
  const rank = ({ message }) => message.index ?? Number.MAX_SAFE_INTEGER;
  const all = [...lines.values()].sort((one, other) => rank(one) - rank(other));
  if (all.length > MAX_LINES && keep === 'start') hasLater = true;
  if (all.length > MAX_LINES && keep === 'end') hasEarlier = true;
  lines = new Map((keep === 'start' ? all.slice(0, MAX_LINES) : all.slice(-MAX_LINES)).map(line => [line.message.id, line]));
  arrange();
}

/** Returns the lines of the window, with the notes and the gaps that belong between them. */
function interleave() {
  /** @type {Gap[]} */
  const others = [...notes, ...[...gaps.values()].filter(({ by }) => by)], items = [];
  const [first] = lines.values(), waiting = others.sort((one, other) => one.at - other.at)
    .filter(({ at, author, by }) => !hasEarlier || !first || at >= first.at || ((author || by) && !hasLater));
  for (const line of lines.values()) {
    // Clocks differ, so places in the history count where both have one.
    const { index } = line.message;
    while (index && waiting[0]?.index ? waiting[0].index < index : waiting[0]?.at < line.at) items.push(...waiting.splice(0, 1));
    items.push(line);
  }
  return hasLater ? items : [...items, ...waiting];
}

/** Makes the page match the window, without moving what the reader looks at. */
function arrange() {
  const items = collapse(interleave());
  /** @type {Set<Element>} */
  const wanted = new Set(items.map(({ element }) => element)), top = scroll.getBoundingClientRect().top;
  const anchor = [...log.children].find(child => wanted.has(child) && child.getBoundingClientRect().bottom > top);
  const before = anchor?.getBoundingClientRect().bottom ?? 0;
  for (const child of [...log.children]) if (!wanted.has(child)) child.remove();
  let next = log.firstElementChild;
  items.forEach((item, number) => {
    group(items[number - 1], item);
    if (item.element === next) next = next.nextElementSibling;
    else log.insertBefore(item.element, next);
  });
  lastShown = items.at(-1);
  $('#earlier').hidden = !hasEarlier;
  if (following) pin();
  else if (anchor) lastTop = scroll.scrollTop += anchor.getBoundingClientRect().bottom - before;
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
  return (paging = paging.then(async () => {
    isPaging = true;
    await change().catch(error => answer(reason(error), true));
    isPaging = false;
  }));
}

const indexes = () => [...lines.values()].flatMap(({ message }) => message.index ?? []);

const earlier = () => inTurn(async () => {
  const { entries, more } = await act({ do: 'history', before: Math.min(...indexes()), last: STEP });
  hasEarlier = more;
  merge(entries, 'start');
});

const later = () => inTurn(async () => {
  if (!hasLater) return;
  const { entries, more } = await act({ do: 'history', from: Math.max(0, ...indexes()) + 1, limit: STEP });
  merge(entries, 'end');
  if (!more) await reload();
});

/**
 * Replaces the window with a page. Messages that have come since `known` was taken stay.
 * @param {Page} page
 * @param {string[]} known
 */
function replace({ entries, more }, known) {
  const ids = new Set(entries.map(({ id }) => id));
  for (const id of known) {
    const line = lines.get(id);
    if (!line || ids.has(id)) continue;
    discardPictures(line.element);
    lines.delete(id);
  }
  hasEarlier = more;
  merge(entries, 'end');
}

/** Loads the end of the history. New messages are taken from before the request, so none falls between. */
async function reload(last = MAX_LINES) {
  const known = lineIds();
  hasLater = false;
  try {
    replace(await act({ do: 'history', last }), known);
  } catch (error) {
    hasLater = true;
    throw error;
  }
}

/**
 * Loads the window around an index.
 * @param {number} index
 */
async function around(index) {
  const [before, behind] = [await act({ do: 'history', before: index, last: STEP }), await act({ do: 'history', from: index, limit: STEP })];
  hasLater = true;
  replace({ entries: [...before.entries, ...behind.entries], more: before.more }, lineIds());
  if (!behind.more) await reload();
}

/**
 * Takes the history with which a stream begins. During a break, messages may have come or been retracted anywhere.
 * @param {Page} latest
 * @param {string[]} [known] the window when that history was asked for
 */
export function catchUp(latest, known = lineIds()) {
  const [first] = lines.keys();
  if (hasLater) return inTurn(() => around(indexes()[Math.floor((scroll.scrollTop / scroll.scrollHeight) * indexes().length)] ?? 1));
  if (first && latest.more && !latest.entries.some(({ id }) => id === first)) return inTurn(reload);
  return replace(latest, known);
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
  if (!message) return;
  show('chat');
  following = false;
  if (!lines.has(id) && !message.to) await (message.index ? around(message.index) : reload());
  const element = (lines.get(id) ?? notes.find(item => item.element.dataset.id === id))?.element;
  element?.scrollIntoView({ block: 'center' });
  element?.focus({ preventScroll: true });
  lastTop = scroll.scrollTop;
  scroll.dispatchEvent(new Event('scroll'));
});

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

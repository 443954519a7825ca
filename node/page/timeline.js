// The order of what a room shows: messages, corrections in the place of their originals, notes, and the gaps of takedowns.

/** @import { Message } from './api.js' */
import { make } from './dom.js';
import { personOf } from './group.js';
import { render, requote } from './message.js';
import { rank } from './reactions.js';
import { openRoom } from './rooms.js';
import { list } from './text.js';

/** @typedef {{ at: number, element: HTMLElement, author?: string }} Item Lines of one author stand together. */
/** @typedef {Item & { message: Message }} Line */
/** @typedef {Item & { sent_at?: string, index?: number | null, from?: string, by?: string }} Gap Where a line stood, and who took it down. */

/** The most notes in all rooms together. */
const MAX_NOTES = 200;

const MAX_GAPS = 400;

/** The time within which lines of one person stand together, in ms. */
const TOGETHER = 5 * 60 * 1000;

/** @type {(Item & { rooms: string[] })[]} */
let notes = [];

/** @type {Map<string, Gap>} The last lines that were retracted from the window. A later event may still say by whom. */
const gaps = new Map();

/**
 * Returns where a message's first version stood.
 * @param {Pick<Message, 'original' | 'index' | 'sent_at'>} message
 */
export const originOf = ({ original, index, sent_at }) => original ?? { index, sent_at };

/**
 * Returns the line of a message. A correction from the stream learns its position from the version that it replaces.
 * @param {Message} message
 * @param {(id: string) => Line | undefined} lineOf
 * @returns {Line}
 */
export function toLine(message, lineOf) {
  for (const id of message.replaces ?? []) {
    const earlier = lineOf(id);
    const { index, sent_at } = (earlier ? originOf(earlier.message) : gaps.get(id)) ?? {};
    if (sent_at) message.original ??= { index, sent_at };
  }
  requote(message);
  // Each message of a hook stands alone, with its badge.
  const author = message.hook ? undefined : message.from + personOf(message.from_id);
  return { message, at: Date.parse(originOf(message).sent_at), element: render(message), author };
}

/**
 * @param {Item} item
 * @param {string[]} rooms those that show it
 */
export function addNote(item, rooms) {
  notes.push({ ...item, rooms });
  if (notes.length > MAX_NOTES) notes.shift()?.element.remove();
}

/** Forgets the answers that match a selector, and returns true if there were any. */
export function dropAnswers(selector = '.answer') {
  const countBefore = notes.length;
  notes = notes.filter(({ element }) => !element.matches(selector));
  return notes.length < countBefore;
}

/** @param {Line} line one that leaves the window for good */
export function addGap({ at, message }) {
  gaps.set(message.id, { at, ...originOf(message), from: message.from, element: make('li', { className: 'news' }) });
  if (gaps.size > MAX_GAPS) gaps.delete(gaps.keys().next().value ?? '');
}

/** @param {string} id */
export const gapOf = id => gaps.get(id);

export const dropGaps = () => gaps.clear();

/**
 * @param {Item | undefined} before
 * @param {Item} item
 */
export function group(before, item) {
  item.element.classList.toggle('goes-on', Boolean(item.author && before?.author === item.author && item.at - before.at < TOGETHER));
}

/**
 * Returns the lines of the window, with the notes and the gaps that belong between them.
 * @param {Line[]} lines in the order of the history
 * @param {Line[]} beyond later corrections
 * @param {{ hasEarlier: boolean, hasLater: boolean }} ends
 */
export function interleave(lines, beyond, { hasEarlier, hasLater }) {
  /** @type {Gap[]} */
  const others = [...notes.filter(({ rooms }) => rooms.includes(openRoom)), ...[...gaps.values()].filter(({ by }) => by)];
  const start = hasEarlier && lines.length ? Date.parse(lines[0].message.sent_at) : 0;
  const waiting = others.sort((one, other) => one.at - other.at).filter(({ at, by }) => at >= start || (by && !hasLater));
  const items = [];
  for (const line of reorder(lines, beyond, hasEarlier)) {
    // Clocks differ, so places in the history count where both have one.
    const { index } = originOf(line.message);
    while (index && waiting[0]?.index ? waiting[0].index < index : waiting[0]?.at < line.at) items.push(...waiting.splice(0, 1));
    items.push(line);
  }
  return collapse(hasLater ? items : [...items, ...waiting]);
}

/**
 * Moves each correction to where its original stood, and leaves it out if that is not within the window.
 * @param {Line[]} lines
 * @param {Line[]} beyond
 * @param {boolean} hasEarlier
 */
function reorder(lines, beyond, hasEarlier) {
  /** @type {(line: Line, correction: Line) => boolean} */
  const follows = (line, { message: { original }, at }) => (original?.index ? rank(line.message) > original.index : line.at > at);
  /** @param {Line} line */
  const isWithin = line => line.message.original && !(hasEarlier && lines.length && follows(lines[0], line));
  const moved = [...lines, ...beyond.filter(line => lines.some(other => follows(other, line)))].filter(isWithin);
  moved.sort((one, other) => (one.message.original?.index ?? NaN) - (other.message.original?.index ?? NaN) || one.at - other.at);
  const ordered = [];
  for (const line of lines.filter(({ message }) => !message.original)) {
    while (moved.length && follows(line, moved[0])) ordered.push(...moved.splice(0, 1));
    ordered.push(line);
  }
  return [...ordered, ...moved];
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

// The messages of the open room that are loaded.

/** @import { Message } from './api.js' */
/** @import { Line } from './timeline.js' */
import { isRetracted, place } from './message.js';
import { rank } from './reactions.js';
import { addGap, toLine } from './timeline.js';

/** The most messages in the window. */
export const MAX_LINES = 400;

/** @type {Map<string, Line>} The window, in the order of the history. */
export let lines = new Map();

/** @type {Map<string, Line>} Corrections behind the window, whose originals may have stood in it. */
export const beyond = new Map();

/** @param {string} id */
export const lineOf = id => lines.get(id) ?? beyond.get(id);

export const lineIds = () => [...lines.keys()];

export const messages = () => [...lines.values()].map(({ message }) => message);

/**
 * @param {string} id
 * @param {number | null} index
 */
export function confirm(id, index) {
  const line = lineOf(id);
  if (line) return place(line.element, (line.message.index = index));
  // A message can be corrected before it is confirmed.
  for (const { message: { original, replaces } } of lines.values()) if (original && replaces?.[0] === id) original.index = index;
}

export const isSorted = () => messages().every((message, at, all) => at === 0 || rank(all[at - 1]) <= rank(message));

/** @param {string} id */
export function drop(id) {
  const line = lineOf(id);
  if (line) addGap(line);
  lines.delete(id);
  beyond.delete(id);
}

/**
 * Puts messages into the window. Returns true if others have had to go at the other end.
 * @param {Message[]} entries
 * @param {'start' | 'end'} keep
 * @param {boolean} comeFirst whether they precede the other unconfirmed messages, which no index can tell
 */
export function insert(entries, keep, comeFirst) {
  for (const entry of entries.filter(({ id }) => !isRetracted(id))) {
    const known = lines.get(entry.id)?.message;
    const isSame = known && known.replaces?.length === entry.replaces?.length && known.original?.index === entry.original?.index;
    if (!isSame) lines.set(entry.id, toLine(entry, lineOf));
    else if (entry.index) confirm(entry.id, entry.index);
    beyond.delete(entry.id);
  }
  for (const { message } of [...lines.values(), ...beyond.values()]) message.replaces?.forEach(drop);
  const leading = comeFirst ? entries.flatMap(({ id }) => lines.get(id) ?? []) : [];
  const all = [...new Set([...leading, ...lines.values()])].sort((one, other) => rank(one.message) - rank(other.message));
  for (const line of keep === 'start' ? all.slice(MAX_LINES) : []) if (line.message.replaces) beyond.set(line.message.id, line);
  for (const id of [...beyond.keys()].slice(0, -MAX_LINES)) beyond.delete(id);
  lines = new Map((keep === 'start' ? all.slice(0, MAX_LINES) : all.slice(-MAX_LINES)).map(line => [line.message.id, line]));
  return all.length > MAX_LINES;
}

// Pages of a room's messages. Reactions are entries of the history too, and are taken out here.

/** @import { Message, Page } from './api.js' */
import { act } from './api.js';
import { noteReactions } from './reactions.js';
import { exists, roomOf, within } from './rooms.js';

/** The entries in one request that goes past reactions. */
const STRIDE = 1000;

/** The most such requests in a row. */
const MAX_STRIDES = 10;

/** An index behind all confirmed messages. */
const END = Number.MAX_SAFE_INTEGER;

/** The warning for a page that is `incomplete`. */
export const CATCHING_UP = 'This member is still catching up, so messages may be missing';

/** @typedef {{ before: number, before_id?: string }} Before */
/** @typedef {{ from: number, after_id?: string }} After */
/** @typedef {({ last: number } & Partial<Before>) | ({ limit: number } & After)} Query */

/** @param {Message[]} messages */
const indexesOf = messages => messages.flatMap(({ index }) => index ?? []);

/**
 * Returns the position before a stretch of the history.
 * @param {Message[]} messages
 * @returns {Before}
 */
export function startOf(messages) {
  const before = Math.min(END, ...indexesOf(messages));
  return before < END ? { before } : { before, before_id: messages[0]?.id };
}

/**
 * Returns the position behind such a stretch.
 * @param {Message[]} messages
 * @returns {After}
 */
export function endOf(messages) {
  const highest = Math.max(0, ...indexesOf(messages));
  const unconfirmed = messages.findLast(({ index }) => !index);
  return { from: unconfirmed && !highest ? END : highest + 1, after_id: unconfirmed?.id };
}

/**
 * Notes the reactions of a page, and returns its messages.
 * @param {string} room
 * @param {Page} page
 */
export function sift(room, { entries }) {
  // The history with which a stream begins has all rooms.
  const own = entries.filter(entry => roomOf(entry) === room);
  noteReactions(room, own);
  return own.filter(({ reaction }) => !reaction);
}

/**
 * Returns as many messages as a query asks for, however many reactions stand between them.
 * @param {string} room
 * @param {Query} query
 * @returns {Promise<Page>}
 */
export async function load(room, query) {
  if (!exists(room)) return { entries: [], more: false };
  const goesBack = 'last' in query;
  const wanted = 'last' in query ? query.last : query.limit;
  /** @type {Message[]} */
  let entries = [];
  let incomplete = false;
  for (let strides = 0; ; strides++) {
    /** @type {Page} */
    const page = await act({ do: 'history', ...within(room), ...query });
    const messages = sift(room, page);
    incomplete ||= Boolean(page.incomplete);
    const missing = wanted - entries.length - messages.length;
    entries = goesBack ? [...messages, ...entries] : [...entries, ...messages];
    if (missing <= 0 || !page.more || strides === MAX_STRIDES || !page.entries.some(({ reaction }) => reaction)) {
      const kept = goesBack ? entries.slice(-wanted) : entries.slice(0, wanted);
      return { entries: kept, more: page.more || missing < 0, incomplete };
    }
    const count = strides ? STRIDE : Math.min(2 * missing, STRIDE);
    query = goesBack ? { ...startOf(page.entries), last: count } : { ...endOf(page.entries), limit: count };
  }
}

/**
 * Notes the reactions behind a position and yields the corrections, since both may belong to messages long before them.
 * @param {string} room
 * @param {After} position
 */
export async function* lookAhead(room, position) {
  for (let strides = 0; strides < MAX_STRIDES; strides++) {
    /** @type {Page} */
    const page = await act({ do: 'history', ...within(room), ...position, limit: STRIDE });
    yield sift(room, page).filter(({ replaces }) => replaces);
    if (!page.more) return;
    position = endOf(page.entries);
  }
}

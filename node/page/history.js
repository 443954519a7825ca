// Pages of a room's messages. Reactions are entries of the history too, and are taken out here.

/** @import { Message, Page } from './api.js' */
import { act } from './api.js';
import { noteReactions } from './reactions.js';
import { exists, roomOf, within } from './rooms.js';

/** The entries in one request that goes past reactions. */
const STRIDE = 1000;

/** The most such requests in a row. */
const MAX_STRIDES = 10;

/** @typedef {{ last: number, before?: number } | { from: number, limit: number }} Query */

/**
 * Notes the reactions of a page, and returns its messages.
 * @param {string} room
 * @param {Page} page
 */
export function sift(room, { entries }) {
  // Behind a load balancer, an older member may have answered with all rooms.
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
  for (let strides = 0; ; strides++) {
    /** @type {Page} */
    const page = await act({ do: 'history', ...within(room), ...query });
    const messages = sift(room, page);
    const indexes = page.entries.flatMap(({ index }) => index ?? []);
    const missing = wanted - entries.length - messages.length;
    entries = goesBack ? [...messages, ...entries] : [...entries, ...messages];
    if (missing <= 0 || !page.more || strides === MAX_STRIDES || !page.entries.some(({ reaction }) => reaction)) {
      return { entries: goesBack ? entries.slice(-wanted) : entries.slice(0, wanted), more: page.more || missing < 0 };
    }
    const count = strides ? STRIDE : Math.min(2 * missing, STRIDE);
    query = goesBack ? { before: indexes[0] ?? Number.MAX_SAFE_INTEGER, last: count } : { from: Math.max(...indexes) + 1, limit: count };
  }
}

/**
 * Notes the reactions behind an index and yields the corrections, since both may belong to messages long before them.
 * @param {string} room
 * @param {number} index
 */
export async function* lookAhead(room, index) {
  for (let strides = 0; strides < MAX_STRIDES; strides++) {
    /** @type {Page} */
    const page = await act({ do: 'history', ...within(room), from: index + 1, limit: STRIDE });
    yield sift(room, page).filter(({ replaces }) => replaces);
    if (!page.more) return;
    index = Math.max(index, ...page.entries.map(entry => entry.index ?? 0));
  }
}

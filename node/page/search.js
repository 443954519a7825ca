// Searching the history, a page of results at a time.

/** @import { Page } from './api.js' */
/** @import { Before } from './history.js' */
import { $, find, show } from './dom.js';
import { chosen, open } from './drafts.js';
import { startOf } from './history.js';
import { highlight, patternOf } from './hits.js';
import { attempt, jumpTo } from './log.js';
import { isRetracted, lookUp, onAction, render } from './message.js';
import { hasRooms, openRoom, roomOf } from './rooms.js';
import { recount } from './unread.js';

const RESULTS = 100;

const found = $('#found');

/**
 * @param {string} query
 * @param {string} [room] without one, all are searched
 * @param {Before} [before] the position before which to look
 */
async function search(query, room, before) {
  /** @type {Page | null} */
  const page = await attempt({ do: 'search', query, last: RESULTS, room, ...before });
  if (!page) return close();
  const entries = page.entries.filter(({ id, reaction }) => !isRetracted(id) && !reaction), count = entries.length;
  const hasOlder = page.truncated || (page.more && page.entries.some(({ index }) => index));
  const amount = `${count}${before ? ' older' : page.more || hasOlder ? ' or more' : ''} ${count === 1 ? 'message' : 'messages'}`;
  const where = room ? ` in #${room}` : '';
  const outcome = count ? `${amount} with “${query}”${where}` : `Nothing${where} has “${query}”`;
  $('#found h2').textContent = page.incomplete ? `${outcome} so far. This member was still catching up, so search again in a moment.` : outcome;
  Object.assign($('#everywhere'), { hidden: !room, onclick: () => search(query) });
  $('#found ol').replaceChildren(...entries.reverse().map(entry => render(entry, { isResult: true })));
  Object.assign($('#older'), { hidden: !hasOlder, onclick: () => search(query, room, startOf(page.entries)) });
  show('chat');
  found.hidden = false;
  found.scrollTop = 0;
  const pattern = patternOf(query);
  if (pattern) for (const line of $('#found ol').children) highlight(line, pattern);
  $('#found button').focus();
  return recount();
}

function close() {
  found.hidden = true;
  $('#found ol').replaceChildren();
  $('#text').focus();
  recount();
}

/** @param {string} id */
export async function leaveFor(id) {
  const message = await lookUp(id);
  if (!found.hidden) close();
  if (!message) return;
  if (chosen() || roomOf(message) !== openRoom) open(null, roomOf(message));
  await jumpTo(message.id);
}

$('#search').addEventListener('submit', event => {
  event.preventDefault();
  const query = find(HTMLInputElement, '#search input').value.trim();
  if (query) search(query, hasRooms() && !chosen() ? openRoom : undefined);
});
$('#found button').addEventListener('click', close);
found.addEventListener('keydown', ({ key }) => key === 'Escape' && close());
onAction('context', ({ id }) => leaveFor(id));
onAction('jump', ({ reply_to }) => reply_to && leaveFor(reply_to));

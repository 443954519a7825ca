// Searching the history, a page of results at a time.

/** @import { Page } from './api.js' */
/** @import { Before } from './history.js' */
import { act } from './api.js';
import { $, find, show } from './dom.js';
import { chosen, open } from './drafts.js';
import { startOf } from './history.js';
import { highlight, patternOf } from './hits.js';
import { jumpTo } from './log.js';
import { isRetracted, lookUp, onAction, render } from './message.js';
import { rank } from './reactions.js';
import { hasRooms, openRoom, roomOf } from './rooms.js';
import { originOf } from './timeline.js';
import { recount } from './unread.js';

const RESULTS = 100;

const found = $('#found');

let showCount = () => {};

/**
 * @param {string} query
 * @param {string} [room] without one, all are searched
 * @param {Before} [before] the position before which to look
 */
async function search(query, room, before) {
  /** @type {Page | Error} */
  const outcome = await act({ do: 'search', query, last: RESULTS, room, ...before }).catch(error => error);
  const page = outcome instanceof Error ? { entries: [], more: false } : outcome;
  const entries = page.entries.filter(({ id, reaction }) => !isRetracted(id) && !reaction);
  const hasOlder = page.truncated || (page.more && page.entries.some(({ index }) => index));
  showCount = () => {
    const count = $('#found ol').childElementCount, where = room ? ` in #${room}` : '';
    const amount = `${count}${before ? ' older' : page.more || hasOlder ? ' or more' : ''} ${count === 1 ? 'message' : 'messages'}`;
    const summary = count ? `${amount} with “${query}”${where}` : `Nothing${where} has “${query}”`;
    const caveat = page.incomplete ? ' so far. This member was still catching up, so search again in a moment.' : '';
    $('#found h2').textContent = outcome instanceof Error ? `Nothing was searched: ${outcome.message.split(': this may')[0]}` : summary + caveat;
  };
  Object.assign($('#everywhere'), { hidden: !room || page !== outcome, onclick: () => search(query) });
  entries.sort((one, other) => rank(originOf(one)) - rank(originOf(other)));
  $('#found ol').replaceChildren(...entries.reverse().map(entry => render(entry, { isResult: true })));
  showCount();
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
// A retraction takes its message out of the results.
new MutationObserver(() => showCount()).observe($('#found ol'), { childList: true });
$('#found button').addEventListener('click', close);
found.addEventListener('keydown', ({ key }) => key === 'Escape' && close());
onAction('context', ({ id }) => leaveFor(id));
onAction('jump', ({ reply_to }) => reply_to && leaveFor(reply_to));

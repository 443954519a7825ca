// Searching the history, a page of results at a time.

/** @import { Page } from './api.js' */
import { $, find, show } from './dom.js';
import { highlight, patternOf } from './hits.js';
import { attempt, jumpTo } from './log.js';
import { isRetracted, onAction, render } from './message.js';
import { recount } from './unread.js';

const RESULTS = 100;

const found = $('#found');

/**
 * @param {string} query
 * @param {number} [before] the index below which to look
 */
async function search(query, before) {
  // Older members know only `words`.
  /** @type {Page | null} */
  const page = await attempt({ do: 'search', query, words: query, last: RESULTS, before });
  if (!page) return close();
  const entries = page.entries.filter(({ id }) => !isRetracted(id)), count = entries.length;
  const amount = `${count}${before ? ' older' : page.more ? ' or more' : ''} ${count === 1 ? 'line' : 'lines'}`;
  const oldest = entries[0]?.index;
  $('#found h2').textContent = count ? `${amount} with “${query}”` : `Nothing has “${query}”`;
  $('#found ol').replaceChildren(...entries.reverse().map(entry => render(entry, { isResult: true })));
  Object.assign($('#older'), { hidden: !(page.more && oldest), onclick: () => search(query, oldest ?? undefined) });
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
async function leaveFor(id) {
  const arrived = jumpTo(id);
  if (!found.hidden) close();
  await arrived;
}

$('#search').addEventListener('submit', event => {
  event.preventDefault();
  const query = find(HTMLInputElement, '#search input').value.trim();
  if (query) search(query);
});
$('#found button').addEventListener('click', close);
found.addEventListener('keydown', ({ key }) => key === 'Escape' && close());
onAction('context', ({ id }) => leaveFor(id));
onAction('jump', ({ reply_to }) => reply_to && leaveFor(reply_to));

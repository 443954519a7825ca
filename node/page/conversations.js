// The list of private conversations, the latest first.

/** @import { Recipient, Whisper } from './session.js' */
import { $, face, make, setChildren } from './dom.js';
import { chosen, draftFor, keyOf, open, writeTo } from './drafts.js';
import { personOf } from './group.js';
import { excerpt } from './markup.js';
import { reading } from './reading.js';
import { current, successorOf } from './recipients.js';
import { tab } from './session.js';
import { capped } from './text.js';
import { isUnread, partnerOf, threads } from './whispers.js';

/** @typedef {{ to: Recipient, last?: Whisper, unread: number }} Conversation */

/** @type {Map<string, { item: HTMLElement, opener: HTMLElement, shown?: string }>} They stay, so that the focus does. */
const rows = new Map();

/** The unread private messages, without those that are muted. */
export let unreadPrivate = 0;

/** @param {Recipient} to */
export const isMuted = to => reading.muted.some(muted => personOf(muted) === to.person);

/** @param {Recipient} to */
export const titleOf = to => (to.person && successorOf(to) ? `the former ${to.name}` : to.name);

/**
 * A phone's keyboard would cover what the person has come to read.
 * @param {Recipient | null} to
 * @param {string} [room]
 */
export const choose = (to, room) => (matchMedia('(pointer: coarse)').matches ? open(to, room) : writeTo(to, room));

/** @returns {Conversation[]} */
function conversations() {
  const known = threads();
  const begun = tab.unverified ? [] : [tab.draft, ...tab.drafts].flatMap(({ to }) => (to && !known.has(keyOf(to)) ? [to] : []));
  const written = [...known.values()].map(thread => {
    const last = thread[thread.length - 1];
    const to = partnerOf(last);
    return { to: current(draftFor(to)?.to ?? to), last, unread: thread.filter(isUnread).length };
  });
  written.sort((one, other) => Date.parse(other.last.message.sent_at) - Date.parse(one.last.message.sent_at));
  return [...begun.map(to => ({ to: current(to), unread: 0 })), ...written];
}

/** @param {Conversation} conversation */
function previewOf({ to, last, unread }) {
  const draft = draftFor(to);
  if (draft?.text && draft !== tab.draft && !unread) return `Draft: ${excerpt(draft.text)}`;
  if (!last) return 'No messages yet';
  const state = last.state && last.state !== 'delivered' ? ` (${last.state})` : '';
  return `${last.own ? `You${state}: ` : ''}${excerpt(last.message.text)}`;
}

/** @param {Conversation} conversation */
function rowOf(conversation) {
  const { to, unread } = conversation;
  let row = rows.get(keyOf(to));
  if (!row) {
    const opener = make('button', { className: 'conversation' });
    row = { item: make('li', {}, opener), opener };
    rows.set(keyOf(to), row);
  }
  const preview = previewOf(conversation);
  const shown = JSON.stringify([titleOf(to), preview, unread, isMuted(to)]);
  row.opener.onclick = () => choose(to);
  row.opener.setAttribute('aria-current', String(keyOf(to) === keyOf(chosen())));
  row.opener.classList.toggle('muted', isMuted(to));
  if (row.shown === shown) return row.item;
  row.shown = shown;
  row.opener.replaceChildren(
    face(to.name),
    make('span', {}, make('bdi', {}, titleOf(to)), isMuted(to) ? make('i', {}, ' muted') : ''),
    unread ? make('b', { className: 'tally' }, capped(unread)) : '',
    make('small', { dir: 'auto' }, preview));
  return row.item;
}

export function showConversations() {
  const all = conversations();
  const before = unreadPrivate;
  setChildren($('#partners'), all.map(rowOf));
  for (const [key, { item }] of rows) if (!item.isConnected) rows.delete(key);
  $('#conversations').classList.toggle('empty', all.length === 0);
  unreadPrivate = all.reduce((sum, { to, unread }) => sum + (isMuted(to) ? 0 : unread), 0);
  if (unreadPrivate !== before) $('#arrivals').textContent = unreadPrivate > before ? `Unread private messages: ${unreadPrivate}` : '';
}

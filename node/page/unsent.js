// What becomes of the messages that a tab has left unsent. A recent public one is sent, and any other is shown to its author.
//
// No tab can tell whether another is closed or only asleep. So several may send one message, and its key makes it count once.

/** @import { Copy } from './stash.js' */
import { reason } from './api.js';
import { dispatch, dispatched } from './compose.js';
import { $, button, make } from './dom.js';
import { showDraft } from './drafts.js';
import { me } from './group.js';
import { answer } from './log.js';
import { MAX_WAITING, flush, isOverdue, isTaken, onReview, post } from './outbox.js';
import { audienceOf, roomOf } from './rooms.js';
import { keep, keysInHand, ownCopies } from './safekeeping.js';
import { hasLeft, save, tab } from './session.js';
import { PREFIX, copyOf, unstash } from './stash.js';
import { visible, when } from './text.js';

/** @type {Map<string, HTMLElement>} */
const rows = new Map();

/** @param {Copy} copy */
const textOf = ({ draft, outgoing }) => (draft ? draft.text : outgoing.typed ?? outgoing.line);

/** @param {Copy} copy */
const readersOf = ({ draft, outgoing }) => (draft ? `Privately${draft.to ? ` to ${draft.to.name}` : ''}` : `To ${audienceOf(roomOf(outgoing))}`);

const leftOver = () => ownCopies().filter(({ key }) => !keysInHand().includes(key));

/** Lets go of what another tab has sent or discarded. */
function dropSettled() {
  /** @param {{ key?: string }} message */
  const isSettled = ({ key }) => key && tab.stashed?.includes(key) && !copyOf(key);
  tab.outbox = tab.outbox.filter(message => !isSettled(message));
  for (const draft of [tab.draft, ...tab.drafts].filter(isSettled)) {
    Object.assign(draft, { text: '', key: undefined });
    showDraft();
  }
  for (const key of rows.keys()) if (!copyOf(key)) hide(key);
  save();
}

/** Brings this tab and the storage into step. */
function review() {
  if (hasLeft || tab.unverified || !me.person) return;
  dropSettled();
  // What has moved here has no copy yet.
  for (const outgoing of tab.outbox) if (!copyOf(outgoing.key)) keep(outgoing.key, { outgoing });
  for (const draft of [tab.draft, ...tab.drafts]) if (draft.key && draft.text && !copyOf(draft.key)) keep(draft.key, { draft });
  tab.outbox = tab.outbox.filter(message => isTaken(message.key) || !isOverdue(message) || !copyOf(message.key));
  for (const copy of leftOver().filter(({ key }) => !dispatched.has(key))) {
    // A copy from before a renewal passes to the new token, so that a sign-out finds it.
    keep(copy.key, copy, copy.at);
    if (copy.outgoing && !isOverdue(copy.outgoing) && tab.outbox.length < MAX_WAITING) tab.outbox.push(copy.outgoing);
    else offer(copy);
  }
  keysInHand().forEach(hide);
  save();
}

/** @param {Copy} copy */
function offer(copy) {
  if (rows.has(copy.key)) return;
  /** @type {(label: string, action: () => void) => HTMLElement} */
  const choice = (label, action) => button(label, () => {
    hide(copy.key);
    if (copyOf(copy.key)) action();
    $('#text').focus();
  });
  const about = make('small', {}, `${readersOf(copy)}, `, when(new Date(copy.at).toISOString()));
  const row = make('li', { className: 'row' }, make('span', {}, about, make('span', { dir: 'auto' }, visible(textOf(copy)))),
    choice('Send', () => send(copy)), choice('Discard', () => unstash(copy.key)));
  rows.set(copy.key, row);
  $('#unsent b').textContent = 'This may not have been sent';
  $('#unsent ul').append(row);
  $('#unsent').hidden = false;
}

/** @param {string} key */
function hide(key) {
  rows.get(key)?.remove();
  rows.delete(key);
  $('#unsent').hidden = rows.size === 0;
}

export const hideUnsent = () => [...rows.keys()].forEach(hide);

/** @param {Copy} copy */
function send(copy) {
  if (copy.draft) return void dispatch(copy.draft);
  try {
    post(copy.outgoing);
  } catch (error) {
    answer(reason(error), true);
    offer(copy);
  }
}

/** Prepares a move. What still awaits its author's decision goes along as text, and stays here too. */
export function packUnsent() {
  if (hasLeft) return;
  review();
  (tab.unanswered ??= []).push(...leftOver().map(copy => `${readersOf(copy)}: ${textOf(copy)}`));
  keysInHand().forEach(unstash);
  delete tab.stashed;
}

onReview(review);
document.addEventListener('visibilitychange', () => {
  if (document.hidden) return;
  review();
  flush();
});
addEventListener('storage', ({ key, newValue }) => {
  if (!key?.startsWith(PREFIX) || newValue || tab.unverified) return;
  dropSettled();
  flush();
});

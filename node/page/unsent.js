// What becomes of the messages that are left unsent. A recent public one is sent, and any other is shown to its author.
//
// No tab can tell whether another is closed or only asleep. So several may send one message, and its key makes it count once.

/** @import { Held } from './held.js' */
/** @import { Copy } from './stash.js' */
import { reason } from './api.js';
import { dispatch, isPrivate } from './compose.js';
import { $, make, setChildren } from './dom.js';
import { chosen, keyOf, onSwitch, open, putBack } from './drafts.js';
import { me } from './group.js';
import { hold, onHeld, release, releaseArrived, underWay } from './held.js';
import { MAX_WAITING, flush, isOverdue, isTaken, onReview, pendingRow, post, showPending } from './outbox.js';
import { audienceOf, roomOf } from './rooms.js';
import { keep, keysInHand, ownCopies } from './safekeeping.js';
import { hasLeft, save, tab } from './session.js';
import { PREFIX, copyOf, unstash } from './stash.js';
import { visible, when } from './text.js';

/** @type {Map<string, HTMLElement>} They stay, so that the focus does. */
let rows = new Map();

/** @param {Held} line */
const textOf = ({ draft, outgoing }) => (draft ? draft.text : outgoing.typed ?? outgoing.line);

/** @param {Held} line */
function readersOf({ draft, outgoing }) {
  if (draft && isPrivate(draft)) return `Privately${draft.to ? ` to ${draft.to.name}` : ''}`;
  return `To ${audienceOf(roomOf(draft ?? outgoing))}`;
}

/** Lets go of what another tab has sent or discarded. */
function dropSettled() {
  /** @param {{ key: string }} message */
  const isOpen = ({ key }) => !tab.stashed?.includes(key) || copyOf(key);
  tab.outbox = tab.outbox.filter(isOpen);
  tab.held = tab.held.filter(isOpen);
  save();
  showUnsent();
}

/** Brings this tab and the storage into step. */
function review() {
  if (hasLeft || tab.unverified || !me.person) return;
  dropSettled();
  // What has moved here has no copy yet.
  for (const outgoing of tab.outbox) if (!copyOf(outgoing.key)) keep(outgoing.key, { outgoing });
  for (const line of tab.held) if (!copyOf(line.key)) keep(line.key, line, line.at);
  tab.outbox = tab.outbox.filter(message => isTaken(message.key) || !isOverdue(message) || !copyOf(message.key));
  for (const copy of ownCopies().filter(({ key }) => !keysInHand().includes(key))) adopt(copy);
  releaseArrived();
  save();
  showUnsent();
}

/** @param {Copy} copy one that another tab has left */
function adopt(copy) {
  const { key, draft, outgoing, wasOpen } = copy;
  if (draft && wasOpen !== undefined && putBack(draft)) {
    if (wasOpen && !tab.draft.text) open(draft.to, draft.room);
    return unstash(key);
  }
  if (outgoing && !isOverdue(outgoing) && tab.outbox.length < MAX_WAITING) tab.outbox.push(outgoing);
  else tab.held.push(copy);
  // A copy from before a renewal passes to the new token, so that a sign-out finds it.
  return keep(key, copy, copy.at);
}

/** Shows the private messages that are on their way, and the lines about which their author must decide. */
export function showUnsent() {
  const held = tab.unverified ? [] : tab.held, before = rows;
  rows = new Map();
  /** @type {(line: Held, render: () => HTMLElement) => HTMLElement} */
  const rowOf = (line, render) => {
    const name = `${line.key} ${underWay.has(line.key) || line.why}`, row = before.get(name) ?? render();
    rows.set(name, row);
    return row;
  };
  const inConversation = [];
  for (const line of held.filter(({ key, draft }) => underWay.has(key) && draft && isPrivate(draft))) {
    const row = rowOf(line, () => pendingRow(textOf(line))), to = line.draft?.to;
    if (to && keyOf(to) === keyOf(chosen())) inConversation.push(row);
    else if (!to && !row.isConnected) showPending(row, roomOf(line.draft ?? {}));
  }
  setChildren($('#whispering'), inConversation);
  const undecided = held.filter(({ key }) => !underWay.has(key));
  setChildren($('#unsent ul'), undecided.map(line => rowOf(line, () => offer(line))));
  for (const [name, row] of before) if (!rows.has(name)) row.remove();
  $('#unsent b').textContent = undecided.every(({ draft }) => draft?.hasGap) ? 'This is not sent yet' : 'This may not have been sent';
  $('#unsent').hidden = undecided.length === 0;
  if (rows.size > before.size) $('#unsent').scrollTop = $('#unsent').scrollHeight;
}

/** @param {Held} line */
function offer(line) {
  /** @type {(label: string, action: () => void) => HTMLElement} */
  const choice = (label, action) => make('button', { className: 'quiet', onclick: ({ detail }) => {
    // The second tap of a double one would hit the row that has moved up.
    if (detail <= 1) action();
    $('#text').focus();
  } }, label);
  const about = make('small', {}, `${readersOf(line)}, `, when(new Date(line.at).toISOString()), line.why ? `: ${line.why}` : '');
  return make('li', { className: 'row' }, make('span', {}, about, make('span', { dir: 'auto' }, visible(textOf(line)))),
    choice('Send', () => send(line)), choice('Discard', () => release(line.key)));
}

/** @param {Held} line */
function send({ key, draft, outgoing }) {
  if (draft) return void dispatch({ ...draft, hasGap: undefined }, key);
  try {
    post(outgoing);
    // Its copy in the storage belongs to the outbox from here on.
    tab.held = tab.held.filter(line => line.key !== key);
    dropSettled();
  } catch (error) {
    hold(key, { why: reason(error) });
  }
}

/** Prepares a move, which takes everything along. */
export function packUnsent() {
  if (hasLeft) return;
  review();
  keysInHand().forEach(unstash);
  delete tab.stashed;
}

onHeld(showUnsent);
onSwitch(showUnsent);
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

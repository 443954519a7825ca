// The entry point: it connects the parts, and lets newcomers in.

/** @import { State } from './connection.js' */
import { warnOfMove } from './alerts.js';
import { act, isRevoked, reason } from './api.js';
import { restoreDraft } from './compose.js';
import { claim, follow } from './connection.js';
import { $, ask, draw, find, make, modal, show, warn } from './dom.js';
import { handle } from './events.js';
import './files.js';
import { look, me, showRecipient } from './group.js';
import { answer, attempt } from './log.js';
import * as outbox from './outbox.js';
import { squares } from './picture.js';
import { reading } from './reading.js';
import './search.js';
import { guest, guestOf, moveTo, save, setGuest, signOut, storedGuest, tab, unsentOf } from './session.js';
import { addDates } from './text.js';
import { recount } from './unread.js';
import { restoreWhispers } from './whispers.js';

/** The time between looks at the date, in ms. A timer for midnight would be late on a device that has slept. */
const DATE_CHECK = 2000;

let isJoining = false;

/** Shows what the tab has kept. The browser's history may repeat a move after its guest has left, so that needs a valid token. */
function restore() {
  restoreDraft();
  if (tab.unverified) return;
  showRecipient();
  restoreWhispers();
  reportUnsent(tab.unanswered);
}

/** @param {string[]} [lines] a list of the tab, which is emptied */
function reportUnsent(lines) {
  if (!lines?.length) return;
  answer(`This may not have been sent:\n${lines.splice(0).join('\n')}`, true);
  save();
}

/** @param {State} state */
function onState(state) {
  if (state === 'here' && tab.unverified) {
    delete tab.unverified;
    restore();
  }
  if (state !== 'here') outbox.pause();
  // The first stream resumes the outbox itself, once its history shows what was sent before.
  else if (me.person) outbox.resume();
  if (state === 'here') warn('member');
  if (state === 'here') reportUnsent(tab.unsent);
  if (state === 'gone') warn('member', guest ? 'No connection to the chat. Trying again…' : 'Your member is gone. The others chat on, and this page looks for it…');
  if (state === 'blocked') warn('member', 'A proxy answers instead of the chat. Reload if you need to sign in there. Trying again…');
  if (state === 'nameless') join();
  if (state === 'stranger') turnAway();
}

/** A member that has only just started may not know a guest's token yet, so the page keeps it until the person gives up. */
function turnAway() {
  if (!guest) return warn('member', tab.link ? 'This link is not valid any more: open the new one' : 'Open this page by its link: @web shows one');
  const onclick = () => {
    signOut(unsentOf(tab));
    location.reload();
  };
  return warn('member', 'You were removed, or this link is not valid any more', make('button', { onclick }, 'Join again'));
}

/** Asks for a name until the group accepts one. */
async function join() {
  if (isJoining) return;
  isJoining = true;
  warn('member');
  const input = find(HTMLInputElement, '#join input');
  $('#join .wrong').textContent = guest ? 'Somebody took your name while you were away.' : '';
  while (isJoining) {
    await modal(find(HTMLDialogElement, '#join'));
    try {
      const { token } = await act({ do: 'join', name: input.value.trim() });
      if (token) setGuest({ link: tab.link, token });
      isJoining = false;
    } catch (error) {
      $('#join .wrong').textContent = reason(error);
    }
  }
  claim();
}

async function invite() {
  /** @type {{ link: string, qr: string[] } | null} */
  const reply = await attempt({ do: 'web' });
  if (!reply) return;
  const size = reply.qr.length + 4, dark = draw('path', { d: squares(reply.qr.map(row => [...row]), module => module === '1') });
  const code = draw('svg', { viewBox: `-2 -2 ${size} ${size}`, class: 'code', role: 'img', 'aria-label': 'QR code of the link' }, dark);
  const link = make('input', { readOnly: true, value: reply.link, ariaLabel: 'Link', onfocus: () => link.select() });
  const where = /\/\/(localhost|127\.|\[::1\])/.test(reply.link)
    ? 'It works on this machine only. For phones, connect to their network, then restart with --web-bind and --insecure-web.'
    : 'Scan it with a phone in the same network.';
  await ask('Others join with this link', [code, link, make('p', {}, where)]);
}

$('#invite').addEventListener('click', invite);
for (const button of $('nav').getElementsByTagName('button')) {
  button.addEventListener('click', () => {
    show(button.dataset.view ?? 'chat');
    recount();
    look();
  });
}
document.addEventListener('visibilitychange', look);
setInterval(addDates, DATE_CHECK);

$('#loading').remove();
restore();
follow({ onEvent: handle, onState, beforeMove: warnOfMove, onMove: url => moveTo(url, reading) });
look();
// A guest who has moved here takes the place of a revoked one, so that new tabs find them.
if (tab.guest && (await isRevoked((guestOf(tab.guest.link) ?? storedGuest())?.token ?? ''))) setGuest(guest);

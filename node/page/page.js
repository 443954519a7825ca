// Connects the parts of the chat, and lets newcomers in.

/** @import { State } from './connection.js' */
import { warnOfMove } from './alerts.js';
import { act, isRevoked, reason } from './api.js';
import { isPrivate } from './compose.js';
import { claim, follow, holdsStream } from './connection.js';
import { requestPersistence, signInForm } from './credentials.js';
import { $, find, make, modal, show, warn } from './dom.js';
import { showDraft } from './drafts.js';
import './drawer.js';
import { handle } from './events.js';
import './files.js';
import { look, me } from './group.js';
import { PERSONAL, bequeathDrafts, guestOf, storedGuest } from './identity.js';
import { invite } from './links.js';
import { answer, clearAnswers } from './log.js';
import { move, takeEarlyKeys } from './move.js';
import { followAddress } from './navigation.js';
import * as outbox from './outbox.js';
import './people.js';
import './picker.js';
import { hasEnded } from './refusal.js';
import './roommenu.js';
import './roster.js';
import { restoreWithheld, withholdPrivate } from './safekeeping.js';
import './search.js';
import { distrust, guest, hasArrived, replaceToken, save, setGuest, signOut, tab, unsentOf } from './session.js';
import { addDates } from './text.js';
import { exchange } from './tokens.js';
import './toolbar.js';
import { recount } from './unread.js';
import './unsent.js';

/** The time between looks at the date, in ms. A timer for midnight would be late on a device that has slept. */
const DATE_CHECK = 2000;

/** The time between attempts to exchange a link, in ms. An answer may have been lost, or the group may have risen to level 4. */
const EXCHANGE_INTERVAL = 60_000;

/** @type {Partial<Record<State, string>>} What the page says of an account's link that has ended. */
const ENDINGS = {
  lapsed: 'Your link has ended. Ask a member for a new one. If they confirm the old one instead, this page carries on by itself.',
  replaced: 'Your link has been replaced. Open the new one, or ask a member for it.',
  signed_out: 'This sign-in has ended with a sign-out. “Add a device” shows a new link where you are still signed in, or a member can give you one.',
};

let isJoining = false, isExchanging = false, hasBequeathed = false;

/** True if the member has not known this tab's link, which may yet turn out to be a sign-in link. */
let wasUnknown = false;

/** Shows what the tab has kept. The browser's history may repeat a move after its guest has left, so that needs a valid token. */
function restore() {
  if (!tab.unverified) takeEarlyKeys();
  showDraft();
  if (tab.unverified) return;
  reportUnsent(tab.unanswered);
}

/** @param {string[]} [lines] a list of the tab, which is emptied */
function reportUnsent(lines) {
  if (!lines?.length) return;
  answer(`This may not have been sent:\n${lines.splice(0).join('\n')}`, true);
  save();
}

/** Replaces the guest's link by a token of this browser. The other tabs find that in the storage. */
async function exchangeLink() {
  const former = guest;
  if (!former || former.isOwn || !holdsStream() || isExchanging) return;
  isExchanging = true;
  replaceToken(former, await exchange(former));
  isExchanging = false;
}

/** @param {State} state */
function onState(state) {
  if (state === 'here' || state === 'signed_out') exchangeLink();
  // A sign-out on another device has ended the link, and the next stream uses the spare.
  if (state === 'signed_out' && guest?.spare) return;
  if (state === 'here' && wasUnknown && !guest) return location.reload();
  if (state !== 'gone') $('#signed-out').hidden = !hasEnded(state) && state !== 'closed';
  // A link must not be pasted into the composer by mistake.
  $('#writing').hidden = !guest && !me.person && !$('#signed-out').hidden;
  if (state === 'here' && tab.unverified) {
    delete tab.unverified;
    restoreWithheld();
    restore();
  }
  if (state !== 'here') outbox.pause();
  // The first stream resumes the outbox itself, once its history shows what was sent before.
  else if (me.person) outbox.resume();
  if (!hasEnded(state) && state !== 'closed') warn('access');
  if (state === 'here') warn('member');
  if (state === 'here') reportUnsent(tab.unsent);
  if (state === 'gone') warn('member', guest ? 'No connection to the chat. Trying again…' : 'Your member is gone. The others chat on, and this page looks for it…');
  if (state === 'blocked') warn('member', 'A proxy answers instead of the chat. Reload if you need to sign in there. Trying again…');
  if (state === 'nameless') join();
  if (state === 'closed') keepOut();
  if (hasEnded(state)) turnAway(state);
}

function keepOut() {
  isJoining = false;
  find(HTMLDialogElement, '#join').close();
  warn('access', 'This link is closed to new guests. Ask somebody in the chat for a new one.');
}

/**
 * The page keeps a refused token until the person gives up. It may be confirmed, or the member may have only just started.
 * @param {State} state
 */
function turnAway(state) {
  wasUnknown = !me.person;
  if (!guest && !tab.link) return warn('access', 'You are not signed in. Open this page by its link.');
  if (!guest) return warn('access', ENDINGS[state] ?? 'This link is not valid any more: open the new one');
  if (isPrivate(tab.draft) && !tab.unverified) find(HTMLTextAreaElement, '#text').value = '';
  if (state === 'replaced' && !hasBequeathed) bequeathDrafts(tab);
  hasBequeathed ||= state === 'replaced';
  distrust(state === 'lapsed');
  if (state === 'stranger' || state === 'signed_out') withholdPrivate();
  showDraft();
  clearAnswers();
  const label = tab.link.startsWith(PERSONAL) ? 'Sign out' : 'Join again';
  const onclick = () => {
    signOut(unsentOf(tab));
    location.reload();
  };
  return warn('access', ENDINGS[state] ?? 'You were removed, or this link is not valid any more', make('button', { onclick }, label));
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
    if (!isJoining) return;
    try {
      const { token } = await act({ do: 'join', name: input.value.trim() });
      if (token) setGuest({ link: tab.link, token });
      requestPersistence();
      isJoining = false;
    } catch (error) {
      $('#join .wrong').textContent = reason(error);
    }
  }
  claim();
}

for (const place of ['#signed-out', '#join details']) $(place).append(signInForm());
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
setInterval(exchangeLink, EXCHANGE_INTERVAL);

$('#loading').remove();
if (hasArrived) requestPersistence();
restore();
followAddress();
follow({ onEvent: handle, onState, beforeMove: warnOfMove, onMove: move });
look();
// A guest who has moved here takes the place of a revoked one, so that new tabs find them.
if (tab.guest && (await isRevoked((guestOf(tab.guest.link) ?? storedGuest())?.token ?? ''))) setGuest(guest);

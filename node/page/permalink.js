// The link to a message, or to one of its alerts. It holds no credential, so it works only in a browser that is signed in.

import { openList } from './alertlist.js';
import { act, isTemporary } from './api.js';
import { currentAlerts } from './board.js';
import { pointAt } from './cards.js';
import { sleep } from './clock.js';
import { ask, button } from './dom.js';
import { me, site } from './group.js';
import { THIS_PAGE } from './identity.js';
import { copyableLink } from './links.js';
import { announce, answer } from './log.js';
import { isRetracted, lookUp, onAction } from './message.js';
import { leaveFor } from './search.js';
import { tab } from './session.js';
import { byNeed, callerAmong } from './taking.js';

/** The most characters of an id. */
const MAX_ID = 64;

/** How long a button says that it has copied the link, in ms. */
const CONFIRMING = 1500;

/** The pause before the page asks again for a message that the member is still fetching, in ms. */
const RETRY = 1000;

/** The message that the page waits for. */
let awaited = '';

/**
 * Returns the id of the message that a URL names, if any.
 * @param {{ search: string }} url
 */
export const messageIn = ({ search }) => new URLSearchParams(search).get('message')?.slice(0, MAX_ID);

/** @param {{ search: string }} url */
const alertIn = ({ search }) => new URLSearchParams(search).get('alert')?.slice(0, MAX_ID) || undefined;

/** Returns the address at which others are signed in. The owner comes by one that works only on the member's machine. */
const sharedPage = () => (me.isOwner && site.publicUrl ? site.publicUrl : THIS_PAGE);

/**
 * Goes to a message. One of a hook then waits for the list of alerts, which must not hold up the rest of the page.
 * @param {string} id
 * @param {string} [alert] the id of the alert that is meant
 */
export async function openMessage(id, alert) {
  const message = await lookUp(id);
  if (!message && (await isOnItsWay(id))) return void openOnArrival(id, alert);
  awaited = '';
  // A reload or a reconnection must not take the reader back there.
  if (messageIn(location)) history.replaceState(null, '', THIS_PAGE);
  if (!message) return void openWithoutText(id, alert);
  await leaveFor(id);
  if (message.hook) currentAlerts().then(() => pointAt(message.id, alert));
}

/**
 * Returns true if the member has a message by now, or may still get it.
 * @param {string} id
 */
const isOnItsWay = id => act({ do: 'history', message: id }).then(() => !isRetracted(id), isTemporary);

/** @type {typeof openMessage} */
async function openOnArrival(id, alert) {
  if (awaited === id) return;
  awaited = id;
  announce('The link leads to a message that this member is still fetching');
  while (awaited === id && !(await lookUp(id)) && (await isOnItsWay(id))) await sleep(RETRY);
  if (awaited !== id) return;
  awaited = '';
  // Another room must not open under somebody who is writing.
  if (!tab.draft.text && !tab.draft.to) return openMessage(id, alert);
  history.replaceState(null, '', THIS_PAGE);
  announce('The link’s message has arrived ', button('Open it', () => openMessage(id, alert)));
}

/**
 * An alert goes on paging after its message is retracted, and can then be taken only from the list.
 * @param {string} id that of a message that is not here
 * @param {string} [alertId]
 */
async function openWithoutText(id, alertId) {
  const meant = (await currentAlerts()).filter(alert => (alertId ? alert.id === alertId : alert.message === id));
  const alert = callerAmong(meant) ?? byNeed(meant).at(0);
  // The list also tells if the alert has ended, or if the member cannot say.
  if (alert || alertId) openList(alert?.id ?? alertId);
  if (!alert) answer('The link leads to a message that has been deleted, or that this member does not have.', true);
}

/** Opens the message that the address names. That waits for the history, since the person may have to sign in first. */
export async function openLinkedMessage() {
  const id = messageIn(location);
  if (id) await openMessage(id, alertIn(location));
}

onAction('link', async ({ id }, pressed) => {
  const url = `${sharedPage()}?message=${id}`;
  // Pages on plain HTTP have no clipboard object.
  const isCopied = await navigator.clipboard?.writeText(url).then(() => true, () => false);
  if (!isCopied) return ask('The link to this message', [copyableLink(url)]);
  pressed.textContent = 'Copied';
  return setTimeout(() => (pressed.textContent = 'Copy link'), CONFIRMING);
});

// A new tab would not have the owner's token.
document.addEventListener('click', event => {
  const link = event.target instanceof Element && event.target.closest('a');
  const isForThisChat = link && [THIS_PAGE, sharedPage()].some(page => link.href.startsWith(`${page}?`));
  const id = isForThisChat && !link.hash && messageIn(link);
  if (!id || event.ctrlKey || event.metaKey || event.shiftKey) return;
  event.preventDefault();
  link.closest('dialog')?.close();
  openMessage(id, alertIn(link));
});

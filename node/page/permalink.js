// The link to a message. It holds no credential, so it opens the message only in a browser that is signed in.

import { ask } from './dom.js';
import { me, site } from './group.js';
import { THIS_PAGE } from './identity.js';
import { copyableLink } from './links.js';
import { answer } from './log.js';
import { lookUp, onAction } from './message.js';
import { leaveFor } from './search.js';

/** The most characters of an id. */
const MAX_ID = 64;

/** How long a button says that it has copied the link, in ms. */
const CONFIRMING = 1500;

/**
 * Returns the id of the message that a URL names, if any.
 * @param {{ search: string }} url
 */
export const messageIn = ({ search }) => new URLSearchParams(search).get('message')?.slice(0, MAX_ID);

/** Returns the address at which others are signed in. The owner comes by one that works only on the member's machine. */
const sharedPage = () => (me.isOwner && site.publicUrl ? site.publicUrl : THIS_PAGE);

/** @param {string} id */
async function open(id) {
  if (await lookUp(id)) await leaveFor(id);
  else answer('The link leads to a message that has been deleted, or that this member does not have.', true);
}

/** Opens the message that the address names. That waits for the history, since the person may have to sign in first. */
export async function openLinkedMessage() {
  const id = messageIn(location);
  if (!id) return;
  // A reload or a reconnection must not take the reader back there.
  history.replaceState(null, '', THIS_PAGE);
  await open(id);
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
  open(id);
});

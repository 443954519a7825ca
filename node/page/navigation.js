// The ways into a room besides the list: its link, the browser's history, a notification and the keyboard.

import { $ } from './dom.js';
import { open } from './drafts.js';
import { THIS_PAGE } from './identity.js';
import { onNotificationClick } from './notifications.js';
import { messageIn, openMessage } from './permalink.js';
import { MAIN, onRooms, openRoom } from './rooms.js';

/** The most characters of a room's name. */
const MAX_NAME = 32;

/**
 * Returns the link of a room. It names the room in the query, since a fragment would be taken for a token.
 * @param {string} room
 */
export const linkTo = room => `${THIS_PAGE}?${new URLSearchParams({ room })}`;

/** @param {{ search: string }} url */
const roomIn = ({ search }) => new URLSearchParams(search).get('room')?.replace(/^#/, '').toLowerCase().slice(0, MAX_NAME);

const addressed = () => roomIn(location) || MAIN;

const address = () => (openRoom === MAIN ? THIS_PAGE : linkTo(openRoom));

/** Opens the room that the address names, and keeps the two in step from then on. */
export function followAddress() {
  const follow = () => addressed() !== openRoom && open(null, addressed());
  if (roomIn(location)) follow();
  // The link to a message stays in the address until it has been opened.
  if (!messageIn(location)) history.replaceState(null, '', address() + location.hash);
  onRooms(() => addressed() !== openRoom && !messageIn(location) && history.pushState(null, '', address()));
  addEventListener('popstate', follow);
}

onNotificationClick(({ room, message, alert }) => (message ? openMessage(message, alert) : open(null, room)));
// A new tab would not have the owner's token.
document.addEventListener('click', event => {
  const link = event.target instanceof Element && event.target.closest('a');
  const room = link && link.href.startsWith(`${THIS_PAGE}?`) && !link.hash && roomIn(link);
  if (!room || event.ctrlKey || event.metaKey || event.shiftKey) return;
  event.preventDefault();
  open(null, room);
});
document.addEventListener('keydown', event => {
  const step = { ArrowUp: -1, ArrowDown: 1 }[event.key];
  // On a Mac, these keys move the caret.
  const isWriting = event.target instanceof HTMLTextAreaElement && event.target.value;
  if (!event.altKey || !step || isWriting || document.querySelector('dialog[open]')) return;
  event.preventDefault();
  event.stopPropagation();
  const all = [...$('#conversations').querySelectorAll('button')].filter(each => each.matches('.conversation:not(#archived *)'));
  all.at((all.findIndex(each => each.matches('[aria-current=true]')) + step) % all.length)?.click();
}, { capture: true });

// Whose unsent messages outlive their tab. The owner's do not, because closing the tab is the owner's way to sign out.

/** @import { Content, Copy } from './stash.js' */
import { isMe, me } from './group.js';
import { guestOf, markOf } from './identity.js';
import { guest, hasLeft, tab } from './session.js';
import { copies, stash, unstash } from './stash.js';

/** @type {Copy[]} Private messages that are out of the storage while the token is refused. */
const withheld = [];

/** Returns this person's copies, including those from before their account was renewed. */
export const ownCopies = () => copies().filter(({ mark, person }) => guest && (mark === markOf(guest) || (person && isMe(person))));

/**
 * Stores a copy of a message, and returns true if that worked.
 * @param {string} key
 * @param {Content} content
 */
export function keep(key, content, at = content.outgoing?.writtenAt ?? Date.now()) {
  // This tab may have slept through a sign-out.
  if (!guest || hasLeft || markOf(guestOf(guest.link)) !== markOf(guest)) return false;
  if (!stash({ ...content, key, at, mark: markOf(guest), person: me.person })) return false;
  const inHand = keysInHand();
  tab.stashed = [...(tab.stashed ?? []).filter(other => other !== key && inHand.includes(other)), key];
  return true;
}

/** Returns the keys of the messages that this tab has in its outbox, or holds. */
export const keysInHand = () => [...tab.outbox, ...tab.held].map(({ key }) => key);

/** Takes private messages out of the storage until `restoreWithheld`. */
export function withholdPrivate() {
  for (const copy of ownCopies().filter(({ draft }) => draft)) {
    withheld.push(copy);
    unstash(copy.key);
  }
}

export const restoreWithheld = () => withheld.splice(0).forEach(copy => keep(copy.key, copy, copy.at));

// Copies of unsent messages in this origin's storage. Each is an item of its own, so that no tab overwrites another's.

/** @import { Draft, Outgoing } from './session.js' */
import { localStorage, parseJson } from './storage.js';

/** @typedef {{ outgoing: Outgoing, draft?: undefined } | { draft: Draft, outgoing?: undefined }} Content A private message is a draft. */
/**
 * @typedef {{ key: string, mark: string, person: string, at: number, wasOpen?: boolean } & Content} Copy
 *   `mark` is that of its author's token. A draft that was never entered says if its conversation `wasOpen`.
 */

export const PREFIX = 'unsent:';

/** The most copies, and the most characters in all of them. The storage must keep room for tokens. */
const MAX_COPIES = 100, MAX_CHARACTERS = 1_000_000;

/** The time in ms after which a copy is deleted, since its author may never return. */
const MAX_AGE = 90 * 86_400_000;

const keys = () => Object.keys(localStorage).filter(name => name.startsWith(PREFIX)).map(name => name.slice(PREFIX.length));

/**
 * @param {string} key
 * @returns {Copy | null}
 */
export function copyOf(key) {
  const copy = parseJson(localStorage.getItem(PREFIX + key));
  return copy?.key === key && typeof (copy.outgoing?.line ?? copy.draft?.text) === 'string' && Date.now() - copy.at < MAX_AGE ? copy : null;
}

/** Returns everybody's copies, the oldest first. */
export const copies = () => keys().flatMap(key => copyOf(key) ?? []).sort((one, other) => one.at - other.at);

/**
 * Stores a copy, and returns false if there is no room.
 * @param {Copy} copy
 */
export function stash(copy) {
  const all = [...copies().filter(({ key }) => key !== copy.key), copy];
  if (all.length > MAX_COPIES || JSON.stringify(all).length > MAX_CHARACTERS) return false;
  try {
    localStorage.setItem(PREFIX + copy.key, JSON.stringify(copy));
  } catch {
    return false;
  }
  // The memory that stands in for a blocked storage lists no keys.
  return keys().includes(copy.key);
}

/** @param {string} [key] */
export const unstash = key => void (key && localStorage.removeItem(PREFIX + key));

keys().filter(key => !copyOf(key)).forEach(unstash);

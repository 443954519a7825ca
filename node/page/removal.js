// The question before a typed `/remove`, which can delete files.

import { ask, make } from './dom.js';
import { mayModerate, me, memberCalled } from './group.js';
import { visible } from './text.js';

/** The most characters of a name or id that the question repeats. */
const MAX_SHOWN = 64;

/**
 * Returns whom a line would remove, or an empty string.
 * @param {string} line
 */
export function removedBy(line) {
  // Until the stream has begun, the page does not know its person's role.
  if (me.person && !mayModerate()) return '';
  return visible(line.match(/^\s*[@/]remove\s+(?:--\w+\s+)?@?(\S+)/i)?.[1].slice(0, MAX_SHOWN) ?? '');
}

/**
 * Resolves to true if the person wants to go on with a line that removes somebody.
 * @param {string} line
 */
export function confirmRemoval(line) {
  const name = removedBy(line), withFiles = /\s(--)?files\s*$/i.test(line);
  let effect = 'This signs them out on every device. It deletes all files of a plain guest, and keeps those of an account.';
  if (withFiles) effect = 'This signs them out on every device, and deletes all their files.';
  if (memberCalled(name)?.via === 'peer') effect = 'This bans the member from the group.';
  return ask(`Remove ${name} for good?`, [make('p', {}, effect)], 'Remove');
}

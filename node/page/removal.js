// The question before a typed `/remove`, which deletes files and is easily mistaken for `/person remove`.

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
  return visible(line.match(/^\s*[@/]remove\s+(?:--lost\s+)?@?(\S+)/i)?.[1].slice(0, MAX_SHOWN) ?? '');
}

/**
 * Resolves to true if the person wants to go on.
 * @param {string} name
 */
export function confirmRemoval(name) {
  const isMember = memberCalled(name)?.via === 'peer';
  return ask(`Remove ${name} for good?`, [
    make('p', {}, isMember ? 'This bans the member from the group.' : 'Removing a guest or an account this way also deletes all their files.'),
    me.isOwner && !isMember ? make('p', {}, 'To keep the files, cancel and type ', make('code', {}, `/person remove ${name}`), '.') : '',
  ], 'Remove');
}

// The list of rooms. Archived ones are folded away, unless something in them still needs the person.

import { choose } from './conversations.js';
import { $, make, setChildren } from './dom.js';
import { chosen, draftFor } from './drafts.js';
import { isRoomMuted } from './reading.js';
import { MAIN, hasRooms, openRoom, roomOf, rooms } from './rooms.js';
import { tab } from './session.js';
import { capped } from './text.js';

/** @typedef {{ unread: number, calls: number }} Tally The calls are among the unread. */

/** @type {Map<string, { item: HTMLElement, opener: HTMLElement }>} They stay, so that the focus does. */
const rows = new Map();

/** @type {WeakMap<HTMLElement, string>} What each button shows. */
const shown = new WeakMap();

/** @param {Map<string, Tally>} tallies of the rooms that have something unread */
export function showRooms(tallies) {
  const wanted = new Set([openRoom, ...tallies.keys(), ...(tab.unverified ? [] : tab.drafts.map(roomOf))]);
  const names = [...new Set([...rooms.keys(), ...wanted])].filter(room => room !== MAIN).sort();
  /** @param {string} room */
  const isListed = room => wanted.has(room) || !rooms.get(room)?.archived;
  const archived = names.filter(room => !isListed(room));
  describe($('#everyone'), MAIN, tallies.get(MAIN));
  setChildren($('#rooms'), names.filter(isListed).map(room => rowOf(room, tallies.get(room))));
  setChildren($('#archived ul'), archived.map(room => rowOf(room)));
  $('#archived').hidden = archived.length === 0;
  for (const [room, { item }] of rows) if (!item.isConnected) rows.delete(room);
}

/**
 * @param {string} room
 * @param {Tally} [tally]
 */
function rowOf(room, tally) {
  const opener = rows.get(room)?.opener ?? make('button', { className: 'conversation room', value: room, onclick: () => choose(null, room) });
  const item = rows.get(room)?.item ?? make('li', {}, opener);
  rows.set(room, { item, opener });
  describe(opener, room, tally);
  return item;
}

/**
 * @param {HTMLElement} opener
 * @param {string} room
 * @param {Tally} [tally]
 */
function describe(opener, room, { unread, calls } = { unread: 0, calls: 0 }) {
  const isCurrent = !chosen() && room === openRoom;
  const name = room === MAIN && !hasRooms() ? 'Everyone' : room;
  const hasDraft = hasRooms() && !isCurrent && draftFor(null, room)?.text;
  const notes = [hasDraft && 'draft', isRoomMuted(room) && 'muted', rooms.get(room)?.archived && 'archived'].filter(Boolean).join(', ');
  const label = [name, notes, unread && `${capped(unread)} unread`, calls && `${calls} for you`].filter(Boolean).join(', ');
  if (shown.get(opener) === label + isCurrent) return;
  shown.set(opener, label + isCurrent);
  opener.setAttribute('aria-label', label);
  opener.setAttribute('aria-current', String(isCurrent));
  opener.classList.toggle('muted', isRoomMuted(room) && !calls);
  opener.classList.toggle('fresh', unread > 0);
  opener.replaceChildren(
    make('span', { className: 'face', ariaHidden: 'true' }, '#'),
    make('span', {}, name, make('i', {}, notes && ` ${notes}`), ' '),
    make('b', { className: 'tally', hidden: !unread }, `${calls ? '@ ' : ''}${capped(unread)}`));
}

$('#everyone').addEventListener('click', () => choose(null));

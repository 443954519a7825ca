// The open room's name in the heading, and what can be done with rooms.

import { act } from './api.js';
import { choose } from './conversations.js';
import { $, ask, button, find, make } from './dom.js';
import { chosen, onSwitch, showDraft } from './drafts.js';
import { askUntilDone } from './forms.js';
import { mayModerate, onPeople } from './group.js';
import { copyableLink } from './links.js';
import { attempt } from './log.js';
import { linkTo } from './navigation.js';
import { toggleMute } from './private.js';
import { isRoomMuted } from './reading.js';
import { MAIN, areRoomsKnown, exists, hasRooms, onRooms, openRoom, rooms, updateRoom, whyClosed } from './rooms.js';
import { changeTopic } from './topic.js';

async function create() {
  const name = make('input', { name: 'room', autocomplete: 'off', autocapitalize: 'none', spellcheck: false });
  const topic = make('input', { name: 'topic', autocomplete: 'off' });
  const reply = await askUntilDone('New room', [
    make('label', { className: 'field' }, 'Name', name),
    make('label', { className: 'field' }, 'Topic (optional)', topic),
    make('small', {}, 'Everybody can read a room. Its name starts with a letter and has no spaces.'),
  ], 'Create', () => act({ do: 'room', new: name.value.trim(), topic: topic.value.trim() || undefined }));
  if (!reply) return;
  if (!exists(reply.room.name)) updateRoom(reply.room);
  choose(null, reply.room.name);
}

/** @param {string} room */
function archive(room) {
  const what = 'Everybody can still read and search it, and it can be reopened. Until then, its hooks post to #main.';
  return askUntilDone(`Archive #${room}?`, [make('p', {}, what)], 'Archive', () => act({ do: 'room', archive: room }));
}

const reopen = () => attempt({ do: 'room', reopen: openRoom });

async function offer() {
  const room = openRoom;
  const isArchived = rooms.get(room)?.archived;
  const mayChange = mayModerate() && exists(room);
  /** @type {() => unknown} */
  let next = () => null;
  /** @type {(name: string, label: string, action: () => unknown) => HTMLElement} */
  const choice = (name, label, action) => Object.assign(button(label, () => {
    next = action;
    find(HTMLDialogElement, '#ask').close();
  }), { name });
  await ask(`#${room}`, [
    make('p', { className: 'choices' },
      choice('mute', isRoomMuted(room) ? 'Unmute' : 'Mute', () => toggleMute(`#${room}`)),
      mayChange && !isArchived ? choice('topic', 'Set the topic', changeTopic) : '',
      mayChange && !isArchived && room !== MAIN ? choice('archive', 'Archive', () => archive(room)) : '',
      mayChange && isArchived ? choice('reopen', 'Reopen', reopen) : ''),
    make('small', {}, 'A muted room still notifies you of mentions and replies.'),
    copyableLink(linkTo(room)),
    make('small', {}, 'This link opens the room for those who are signed in. It lets nobody in.'),
  ]);
  next();
}

function display() {
  const obstacle = chosen() ? '' : whyClosed(openRoom);
  const { classList } = document.body;
  classList.toggle('has-rooms', hasRooms());
  classList.toggle('in-room', hasRooms() && !chosen());
  classList.toggle('read-only', Boolean(obstacle));
  Object.assign($('#room'), { hidden: !hasRooms() || Boolean(chosen()), ariaLabel: `#${openRoom}: options` });
  $('#room span').textContent = `#${openRoom}`;
  $('#closed').hidden = !obstacle;
  // A screen reader would read the same note again.
  if ($('#closed span').textContent !== obstacle) $('#closed span').textContent = obstacle;
  $('#closed button').hidden = !(mayModerate() && exists(openRoom));
  $('#new-room').hidden = !(mayModerate() && areRoomsKnown);
  const place = $(hasRooms() ? '#rooms-heading' : '#you');
  if ($('#new-room').parentElement !== place) place.append($('#new-room'));
}

onRooms(showDraft);
onSwitch(display);
onPeople(display);
$('#room').addEventListener('click', offer);
$('#new-room').addEventListener('click', create);
$('#closed button').addEventListener('click', reopen);

// The rooms that the member knows, and the one whose messages the page shows.

/** @import { Message, Room } from './api.js' */
import { tab } from './session.js';

export const MAIN = 'main';

/** @type {Map<string, Room>} All but the main room, by name. */
export const rooms = new Map();

/** True once a stream has begun, and so has told which rooms there are. */
export let areRoomsKnown = false;

/** The open room. It stays while a private conversation covers it. */
export let openRoom = tab.draft.room ?? MAIN;

/** @type {(() => void)[]} */
const listeners = [];

/** @param {() => void} listener is called when the rooms have changed, or another is open */
export const onRooms = listener => listeners.push(listener);

const changed = () => listeners.forEach(listener => listener());

/** @param {Room[]} all */
export function resetRooms(all) {
  areRoomsKnown = true;
  rooms.clear();
  for (const room of all) rooms.set(room.name, room);
  changed();
}

/** @param {Room} room */
export function updateRoom(room) {
  rooms.set(room.name, room);
  changed();
}

/** @param {string} room */
export function enter(room) {
  if (room === openRoom) return;
  openRoom = room;
  changed();
}

/** Returns false while the page has no reason to speak of rooms. */
export const hasRooms = () => rooms.size > 0 || openRoom !== MAIN;

/** @param {string} room */
export const exists = room => room === MAIN || rooms.has(room);

/** @param {{ room?: string }} thing a message or a draft */
export const roomOf = ({ room }) => room ?? MAIN;

/**
 * Returns the field that confines a command to a room.
 * @param {string} room
 */
export const within = room => (rooms.size || room !== MAIN ? { room } : {});

/**
 * Returns what a sentence calls the readers of a room.
 * @param {string} room
 */
export const audienceOf = room => (within(room).room ? `#${room}` : 'everyone');

/**
 * Returns a message's text without its room's label.
 * @param {Message} message
 */
export const bodyOf = ({ text, label = '' }) => text.slice(label.length);

/**
 * Returns why nobody can write in a room, or an empty text.
 * @param {string} room
 */
export function whyClosed(room) {
  if (rooms.get(room)?.archived) return `#${room} is archived, and can only be read.`;
  return exists(room) || !areRoomsKnown ? '' : `#${room} is not a room that this member knows.`;
}

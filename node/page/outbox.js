// Messages stay in the outbox until the group has them, and are sent again after a break. Readers drop repeats by key.

/** @import { ListedAlert, Message, Room } from './api.js' */
/** @import { Outgoing } from './session.js' */
import { TokenRefused, Unanswered, act } from './api.js';
import { $, make } from './dom.js';
import { answer } from './log.js';
import { MAIN, onRooms, openRoom } from './rooms.js';
import { keep } from './safekeeping.js';
import { save, tab } from './session.js';
import { unstash } from './stash.js';
import { visible } from './text.js';

/** The most messages that wait. */
export const MAX_WAITING = 50;

/** The age in ms beyond which a message may no longer be true, so that its author must decide. */
const MAX_DELAY = 15 * 60_000;

/** The pause before another try, in ms. */
const RETRY = 250;

/** The first wait for a reply, in ms. It doubles with each try, since the link may only be slow. */
const PATIENCE = 2000;

/** The unanswered tries after which commands stop waiting for a message. */
const MAX_TRIES_AHEAD = 3;

/** @type {{ earlier: Outgoing[], run: () => Promise<unknown>, reject: (error: Error) => void }[]} */
const commands = [];

/** @type {Map<string, string>} The ids of the messages that this member has taken, by their keys. */
const taken = new Map();

/** @type {Map<string, HTMLElement>} */
const shown = new Map();

/** @type {(message: Outgoing, error: unknown) => void} */
let onRefusal = () => {};

let review = () => {};

let isOpen = false, isSending = false, tries = 0;

/** @param {typeof onRefusal} handler */
export const whenRefused = handler => (onRefusal = handler);

/** @param {typeof review} handler may change the outbox before it resumes, and before it sends an overdue message */
export const onReview = handler => (review = handler);

/** @param {string} key */
export const isTaken = key => taken.has(key);

/** @param {Outgoing} message */
export const isOverdue = ({ writtenAt = Date.now() }) => Math.abs(Date.now() - writtenAt) > MAX_DELAY;

/** @param {Outgoing} message */
export function post(message) {
  // Without a quorum nothing is confirmed, so messages that the member has taken make room.
  if (tab.outbox.length >= MAX_WAITING && taken.has(tab.outbox[0].key)) remove(tab.outbox[0].key);
  if (tab.outbox.length >= MAX_WAITING) throw new Error(`nothing was sent: ${MAX_WAITING} messages wait already`);
  // The times must differ, since they give the copies their order.
  const outgoing = { ...message, writtenAt: Math.max(Date.now(), (tab.outbox.at(-1)?.writtenAt ?? 0) + 1) };
  tab.outbox.push(outgoing);
  keep(outgoing.key, { outgoing });
  save();
  flush();
}

/**
 * Carries out a command between the messages that were typed before and after it. It is never repeated.
 * @param {Outgoing} command
 * @returns {Promise<{ shown?: string, room?: Room | null, alerts?: ListedAlert[], complete?: boolean }>}
 */
export const runInTurn = command => new Promise((resolve, reject) => {
  commands.push({ earlier: [...tab.outbox], run: () => act({ do: 'type', ...command }).then(resolve, reject), reject });
  flush();
});

/** Without the message before it, a command such as `/retract` would mean something else. */
function cancelCommands() {
  for (const { reject } of commands.splice(0)) reject(new Error('Nothing was done: an earlier message has not been sent.'));
}

/** Holds messages back until `resume`. */
export const pause = () => (isOpen = false);

/**
 * Goes on sending. With the history of a new stream, it also sends again what that member lacks.
 * @param {Message[]} [history]
 */
export function resume(history) {
  if (history) taken.clear();
  for (const { key } of history ?? []) if (key) remove(key);
  review();
  isOpen = true;
  flush();
}

/** @param {Message} message */
export function heard({ id, key }) {
  if (key && tab.outbox.some(waiting => waiting.key === key)) taken.set(key, id);
  display();
}

/** @param {string} id a message that is confirmed or retracted */
export function settled(id) {
  for (const [key, known] of taken) if (known === id) remove(key);
}

/** @param {string} key */
function remove(key) {
  taken.delete(key);
  unstash(key);
  if (!tab.outbox.some(message => message.key === key)) return;
  tab.outbox = tab.outbox.filter(message => message.key !== key);
  save();
}

/** Sends one message or command after the other, so that they keep their order. */
export async function flush() {
  if (tab.outbox.some(message => isOverdue(message) && !taken.has(message.key))) review();
  display();
  const next = tab.outbox.find(({ key }) => !taken.has(key));
  if (isSending) return;
  const isBehind = next && commands[0]?.earlier.includes(next), command = isBehind ? undefined : commands.shift();
  if (isBehind && (!isOpen || tries >= MAX_TRIES_AHEAD)) cancelCommands();
  const sending = command?.run() ?? (isOpen && next && send(next));
  if (!sending) return;
  isSending = true;
  await sending;
  isSending = false;
  flush();
}

/** @param {Outgoing} next */
async function send(next) {
  try {
    const reply = await act({ do: 'type', ...next, typed: undefined, writtenAt: undefined }, PATIENCE * 2 ** Math.min(tries++, 4));
    tries = 0;
    if (reply.shown) answer(reply.shown);
    if (!reply.message) remove(next.key);
    else if (tab.outbox.includes(next) && !taken.has(next.key)) taken.set(next.key, reply.message);
  } catch (error) {
    if (error instanceof Unanswered || error instanceof TokenRefused) {
      await new Promise(resolve => setTimeout(resolve, RETRY * Math.min(tries, 8)));
    } else {
      remove(next.key);
      onRefusal(next, error);
      cancelCommands();
    }
  }
}

function display() {
  const waiting = tab.outbox.filter(({ key }) => !taken.has(key));
  for (const [key, element] of shown) {
    if (!waiting.some(message => message.key === key) && shown.delete(key)) element.remove();
  }
  for (const { key, line, typed = line, room = MAIN } of waiting.filter(({ key }) => !shown.has(key))) {
    const element = pendingRow(typed);
    shown.set(key, element);
    showPending(element, room);
  }
}

/** @param {string} text */
export const pendingRow = text => make('li', {}, make('span', { dir: 'auto' }, visible(text)), make('small', {}, 'sending…'));

/**
 * Shows something that is on its way, whenever its room is open.
 * @param {HTMLElement} element
 * @param {string} room
 */
export function showPending(element, room) {
  element.dataset.room = room;
  element.hidden = room !== openRoom;
  $('#pending').append(element);
}

onRooms(() => {
  for (const element of $('#pending').querySelectorAll('li')) element.hidden = element.dataset.room !== openRoom;
});

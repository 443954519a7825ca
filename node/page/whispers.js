// Private lines. No history has them, so the tab keeps the last ones itself.

/** @import { Whisper } from './session.js' */
import { Unanswered, act } from './api.js';
import { isWatched, note, surplus } from './log.js';
import { place, render } from './message.js';
import { isInSight } from './presence.js';
import { save, tab } from './session.js';

/** The most private lines that outlive a reload. */
const MAX_WHISPERS = 100;

/** The pause before a receipt is sent again, in ms. */
const RETRY = 2000;

/** The owner's last private line, until the member has its receipt. That receipt also covers the lines before it. */
let unseen = '';

let isAcknowledging = false;

/** The lines from before this page loaded. */
const restored = [...tab.whispers];

/** @type {Map<string, string>} The last states, which may arrive before the reply that names their message. */
const early = new Map();

/** @param {Whisper} whisper */
function display({ message, own, state }) {
  const element = render(message, { own });
  if (state) place(element, state);
  note({ at: Date.parse(message.sent_at), element, author: `${message.from} ${message.to}` });
  return element;
}

/**
 * Adds a private line and returns its element, unless this tab has had it. A new stream begins with the last ones.
 * @param {Whisper} whisper
 */
export function addWhisper({ message, own, state }, isNew = true) {
  const known = tab.whispers;
  const dropped = known.length < MAX_WHISPERS ? null : known[surplus(known.map(other => other.message.from_id))];
  const isTooOld = !isNew && dropped && message.sent_at < dropped.message.sent_at;
  if (isTooOld || known.some(other => other.message.id === message.id)) return null;
  const whisper = { message, own, state: early.get(message.id) ?? state };
  tab.whispers = [...known.filter(other => other !== dropped), whisper];
  save();
  return display(whisper);
}

/**
 * Shows what has become of a private line of this person's.
 * @param {{ id: string, state: string }} kept
 */
export function settle({ id, state }) {
  early.set(id, state);
  if (early.size > MAX_WHISPERS) early.delete([...early.keys()][0]);
  for (const whisper of tab.whispers) if (whisper.message.id === id) whisper.state = state;
  save();
  for (const line of document.querySelectorAll(`.private[data-id="${CSS.escape(id)}"]`)) place(line, state);
}

/**
 * Takes the states that this member knows. Other messages that were waiting have stayed at a former member.
 * @param {{ messages: { id: string, state: string }[] }} reply
 */
export function settleAll({ messages }) {
  for (const { message: { id }, state } of tab.whispers) if (state === 'waiting') settle({ id, state: 'left at your former member' });
  messages.forEach(settle);
}

/**
 * Tells the member that its owner has seen a private line, once it is in sight. The member keeps the line until then.
 * @param {string} [id]
 */
export async function acknowledge(id = unseen) {
  unseen = id;
  if (!id || !isInSight() || !isWatched() || isAcknowledging) return;
  isAcknowledging = true;
  const outcome = await act({ do: 'seen', message: id }).catch(error => error);
  if (outcome instanceof Unanswered) await new Promise(resolve => setTimeout(resolve, RETRY));
  else if (unseen === id) unseen = '';
  isAcknowledging = false;
  acknowledge();
}

export const restoreWhispers = () => restored.forEach(display);

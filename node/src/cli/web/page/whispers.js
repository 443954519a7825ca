// Private lines. No history has them, so the tab keeps the last ones itself.

/** @import { Whisper } from './session.js' */
import { note } from './log.js';
import { place, render } from './message.js';
import { save, tab } from './session.js';

/** The most private lines that outlive a reload. */
const MAX_WHISPERS = 100;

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
  const known = tab.whispers, isTooOld = !isNew && known.length === MAX_WHISPERS && message.sent_at < known[0].message.sent_at;
  if (isTooOld || known.some(other => other.message.id === message.id)) return null;
  const whisper = { message, own, state: early.get(message.id) ?? state };
  tab.whispers = [...known, whisper].slice(-MAX_WHISPERS);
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

export const restoreWhispers = () => tab.whispers.forEach(display);

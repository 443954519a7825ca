// A draft for each conversation. The readers of the draft in hand decide which conversation shows, so the two cannot differ.

/** @import { Draft, Recipient } from './session.js' */
import { $, find, show } from './dom.js';
import { personOf } from './group.js';
import { quote } from './message.js';
import { MAIN, enter, roomOf } from './rooms.js';
import { blankDraft, save, tab } from './session.js';

const text = find(HTMLTextAreaElement, '#text');

/** @type {(() => void)[]} */
const listeners = [];

/** @param {() => void} listener is called when the draft in hand has other readers, or another draft has changed */
export const onSwitch = listener => listeners.push(listener);

/**
 * Returns the key of a conversation: a person, a name whose person is not known yet, or nothing for everyone.
 * @param {Recipient | null} to
 */
export const keyOf = to => (to ? personOf(to.person) || `@${to.name.toLowerCase()}` : '');

/** Returns the other person of the open conversation, or null if it is the public one. */
export const chosen = () => (tab.unverified ? null : tab.draft.to);

/** @param {Recipient | null} to */
export const draftFor = (to, room = MAIN) => [tab.draft, ...tab.drafts].find(draft => keyOf(draft.to) === keyOf(to) && roomOf(draft) === room);

/** @param {Partial<Draft>} change */
export function edit(change) {
  const { state } = text.dataset;
  text.readOnly = state ? state === 'moving' : Boolean(tab.unverified);
  if (tab.unverified) return;
  Object.assign(tab.draft, change);
  save();
  if (text.value !== tab.draft.text) text.value = tab.draft.text;
  $('#replying').hidden = !tab.draft.replyTo || Boolean(tab.draft.editing);
  $('#editing').hidden = !tab.draft.editing;
  $('#gap').hidden = !tab.draft.hasGap;
  if (change.editing) quote($('#editing span'), change.editing.id);
  if (change.replyTo) quote($('#replying span'), change.replyTo);
}

export const cancelReply = () => edit({ replyTo: null });

/**
 * Turns a draft into the correction of a message.
 * @param {Draft} draft
 * @param {string} id
 * @param {string} body
 */
export function beginEditing(draft, id, body) {
  draft.editing = { id, parked: draft.editing?.parked ?? { text: draft.text, command: draft.command } };
  draft.text = body;
  showDraft();
}

/** Brings back what was being written before a correction. */
export function endEditing() {
  edit({ ...tab.draft.editing?.parked, editing: undefined });
  showDraft();
}

export function showDraft() {
  edit(tab.draft);
  for (const listener of listeners) listener();
}

/**
 * Opens a conversation with its own draft.
 * @param {Recipient | null} to null for a room
 */
export function open(to, room = MAIN) {
  if (tab.unverified) return;
  const next = draftFor(to, room) ?? { ...blankDraft(), ...(room !== MAIN && { room }) };
  tab.drafts = [tab.draft, ...tab.drafts].filter(draft => draft !== next && (draft.text || draft.replyTo || draft.editing));
  tab.draft = { ...next, to };
  $('#found').hidden = true;
  show('chat');
  if (!to) enter(room);
  showDraft();
}

/** @param {Recipient | null} to */
export function writeTo(to, room = MAIN) {
  open(to, room);
  text.focus();
}

/**
 * Returns a draft to its conversation. Returns false if that has a later one, which it must not join: `/msg` gives a line
 * other readers.
 * @param {Draft} draft
 */
export function putBack(draft) {
  const later = draftFor(draft.to, draft.room);
  if (later?.editing || (later?.text && later.text !== draft.editing?.parked.text)) return false;
  if (later && draft.editing) beginEditing(later, draft.editing.id, draft.text);
  else if (later) Object.assign(later, draft);
  else tab.drafts.push(draft);
  showDraft();
  return true;
}

/**
 * Gives the draft for one person to another, behind any text that waits for them.
 * @param {Recipient} from
 * @param {Recipient} to
 */
export function readdress(from, to) {
  const draft = draftFor(from);
  const other = draftFor(to);
  if (!draft || draft === other) return;
  const [kept, dropped] = other === tab.draft ? [other, draft] : [draft, other];
  Object.assign(kept, { to, text: [other?.text, draft.text].filter(Boolean).join('\n') });
  tab.drafts = tab.drafts.filter(each => each !== dropped);
  showDraft();
}

// What becomes of a draft: a message, a reply, a correction, a private line or a command.

/** @import { Message } from './api.js' */
/** @import { Draft, Outgoing, Recipient } from './session.js' */
import { leave } from './account.js';
import { listAsText } from './alertlist.js';
import { Refused, act, isTemporary, newKey, reason } from './api.js';
import { completes } from './complete.js';
import { share } from './connection.js';
import { $, ask, find, make, openDialog } from './dom.js';
import { beginEditing, cancelReply, edit, endEditing, keyOf, open, putBack } from './drafts.js';
import { me, names } from './group.js';
import { mentionAt } from './guess.js';
import { heldAs, hold, noteAttempt, release, underWay } from './held.js';
import { lineOf, lines } from './lines.js';
import { answer, attempt, toEnd } from './log.js';
import { onAction, quote } from './message.js';
import { post, runInTurn, whenRefused } from './outbox.js';
import { progress } from './picture.js';
import { toPrivateEnd } from './private.js';
import { confirmRecipient, current, lookUpRecipient, recipientOf } from './recipients.js';
import { confirmRemoval, removedBy } from './removal.js';
import { MAIN, audienceOf, bodyOf, exists, roomOf, updateRoom, whyClosed, within } from './rooms.js';
import { tab } from './session.js';
import { EVERYONE } from './syntax.js';
import { list } from './text.js';
import { clearMarker } from './unread.js';

/** The key code of a key that an input method has taken. Safari reports it after the composition has ended. */
const COMPOSING = 229;

/** The longest text that a member accepts, in bytes. */
const MAX_TEXT_BYTES = 65_535;

const text = find(HTMLTextAreaElement, '#text');

/** @type {Map<string, Promise<unknown>>} The last private line on its way to each reader. A slow reader delays no other. */
const lastTo = new Map();

/** A message that the person has held back after a warning. */
class Withheld extends Error {
  message = 'Nothing was sent.';

  /** @param {() => void} [next] what to do once the draft is back */
  constructor(next) {
    super();
    this.next = next;
  }
}

/** @param {Draft} draft */
export const isPrivate = ({ to, text: line }) => Boolean(to) || /^\s*[@/＠／] ?msg\s/i.test(line);

/**
 * @param {Draft} draft
 * @param {string} key
 */
async function send(draft, key) {
  const { text: line, command, to, replyTo, room } = draft;
  /** @param {() => Promise<unknown>} request one that is not repeated, so that its line must be held until it is answered */
  const once = request => {
    underWay.add(key);
    hold(key, { draft, why: undefined });
    return request();
  };
  if (draft.editing && isPrivate(draft)) throw new Error('Nothing was sent: you are editing a message that everybody can read.');
  if (draft.editing) return once(() => correct(draft));
  // A text of several lines keeps its indentation. With a chosen reader, none of its lines is a command.
  const isBlock = line.trimEnd().includes('\n');
  // Keyboards write full-width signs or add a space, and completion puts `@` before a name.
  const [, name, rest] = line.match(/^\s*[@/＠／] ?msg\s+@?(\S+)\s([^]*\S\s*)$/i) ?? [];
  if (name && (!to || !isBlock || command)) return once(() => sendPrivately(isBlock ? rest : rest.trimStart(), recipientOf(name), key));
  if (name && name.toLowerCase() !== to?.name.toLowerCase()) throw new Error(`Nothing was sent: this names ${name}, but you chose ${to?.name}.`);
  if (/^[@/]exit\s*$/i.test(line)) return leave();
  if (to) return once(() => sendPrivately(line, to, key));
  const typed = { line, command, key: newKey(), reply_to: replyTo ?? undefined, room };
  // The member decides what the line is. This guess only decides whether it may be sent again after a break.
  const isCommand = /^\s*[@/](?![@/])/.test(line) && (command || !isBlock) && !mentionAt(line, 0, [...names(), ...EVERYONE]);
  if (isCommand || (room && !isPlain(line))) {
    if (isCommand && removedBy(line) && !(await confirmRemoval(line))) throw new Withheld();
    return once(() => run({ ...typed, key, ...within(roomOf(draft)) }));
  }
  const obstacle = whyClosed(roomOf(draft));
  if (obstacle) throw new Error(`Nothing was sent: ${obstacle}`);
  progress(1);
  return post(room ? { ...typed, line: `[#${room}] ${line}`, typed: line } : typed);
}

/**
 * Returns true if a line is certainly public as it stands. Behind a label, the member would notice neither an escape nor
 * a mistyped `/msg`, such as `@meg bob the password`.
 * @param {string} line
 */
function isPlain(line) {
  if (!/^[\s\p{C}\p{DI}\u2800]*[@/＠／]/u.test(line)) return true;
  const [, second = ''] = line.split(/\s+/);
  return line.startsWith('@') && Boolean(mentionAt(line, 0, [...names(), ...EVERYONE])) && !mentionAt(`@${second}`, 0, names());
}

/** @param {Outgoing} command */
async function run(command) {
  const { shown, room, alerts, complete } = await runInTurn(command);
  // Other replies may name some alerts too, but only the whole list says if it is complete.
  if (alerts && complete !== undefined) return answer(listAsText(alerts, complete), false, command.line);
  // A late reply must not take somebody out of a private conversation.
  const switches = room !== undefined && /^\s*[@/]room\s+(?!archive\s)\S/i.test(command.line) && !tab.draft.to;
  if (!switches) return shown && answer(shown, false, command.line);
  if (room && !exists(room.name)) updateRoom(room);
  return open(null, room?.name ?? MAIN);
}

/** @param {Draft} draft */
async function correct(draft) {
  const message = draft.editing?.id ?? '';
  const before = lineOf(message)?.message;
  if (before && bodyOf(before) === draft.text && !before.replaces) return;
  const { unreached = [], level_notice } = await act({ do: 'edit', message, text: draft.text }).catch(error => {
    // Without a quorum the correction is sent all the same, and need not come back as a draft.
    if (![...lines.values()].some(line => line.message.replaces?.includes(message) && bodyOf(line.message) === draft.text)) throw error;
    answer(reason(error), true);
    return {};
  });
  if (unreached.length) answer(`The edit has not reached ${list(unreached)} yet.`);
  if (level_notice) answer(level_notice);
}

/**
 * Sends a private line behind those that are on their way to the same reader.
 * @param {string} line
 * @param {Recipient} to
 * @param {string} key
 */
function sendPrivately(line, to, key) {
  const name = to.name.toLowerCase();
  const request = () => deliver(line, to, key);
  const refuse = () => Promise.reject(new Error(`Nothing was sent: your previous line may not have reached ${to.name}.`));
  const sent = lastTo.get(name)?.then(request, refuse) ?? request();
  lastTo.set(name, sent);
  return sent.finally(() => lastTo.get(name) === sent && lastTo.delete(name));
}

/**
 * @param {string} line
 * @param {Recipient} chosen
 * @param {string} key
 */
async function deliver(line, chosen, key) {
  const to = current(chosen.person ? chosen : await lookUpRecipient(chosen.name));
  const verdict = await confirmRecipient(to);
  if (verdict !== true) throw new Withheld(verdict || undefined);
  // The reader knows a repeat by its time, whichever member sends it.
  const written_ms = noteAttempt(key, line, to.id);
  const { message: id, state, mentions } = await act({ do: 'msg', to: to.id ?? to.name, text: line, keep: true, key, written_ms });
  const sent_at = new Date(written_ms).toISOString();
  share({ event: 'whispered', message: { id, from: me.name, to: to.name, to_id: to.id, text: line, sent_at, mentions }, own: true, state });
  // With the list in a closed drawer, a `/msg` would leave no trace.
  if (!tab.draft.to && !$('#conversations').offsetParent) answer(`Sent privately to ${to.name}. The conversation is in the menu.`);
}

/**
 * Gives back what was refused.
 * @param {Draft} draft
 * @param {unknown} error
 */
function giveBack(draft, error) {
  const isBack = putBack(draft);
  const isOpen = keyOf(draft.to) === keyOf(tab.draft.to) && draft.room === tab.draft.room;
  const readers = isOpen ? '' : `To ${draft.to?.name ?? audienceOf(roomOf(draft))}: `;
  if (draft.editing) toEnd();
  answer(readers + reason(error), true, draft.text);
  if (!isBack && !(tab.unverified && isPrivate(draft))) answer(`You wrote:\n${draft.text}`, true);
  if (error instanceof Withheld) error.next?.();
}

/** Sends the draft in hand, or holds it back if it may lack keys. */
export function submit() {
  const draft = { ...tab.draft, text: text.value };
  if (tab.unverified || text.readOnly) return;
  if (!draft.text.trim()) return edit({ hasGap: undefined });
  if (draft.to) toPrivateEnd();
  else if (!draft.editing) toEnd();
  const { size } = new Blob([draft.text]);
  if (size > MAX_TEXT_BYTES) return answer(`Nothing was sent: this has ${size} bytes, and a message has at most ${MAX_TEXT_BYTES}.`, true);
  if (draft.editing) endEditing();
  else edit({ text: '', replyTo: null });
  edit({ hasGap: undefined });
  if (!draft.to) clearMarker();
  return draft.hasGap ? hold(newKey(), { draft, why: 'keys may be missing' }) : dispatch(draft, newKey());
}

/**
 * Sends a draft. If that has no clear outcome, its line stays held. In the box it would run into the next one.
 * @param {Draft} draft
 * @param {string} key
 */
export async function dispatch(draft, key) {
  try {
    await send(draft, key);
    release(key);
  } catch (error) {
    const isFinal = !underWay.delete(key) || error instanceof Withheld || (error instanceof Refused && !isTemporary(error));
    if (isFinal) release(key);
    if (isFinal) giveBack(draft, error);
    // It is not held any more if it has turned up in its conversation.
    else if (heldAs(key)) hold(key, { why: reason(error) });
  } finally {
    underWay.delete(key);
  }
}

/**
 * @param {Message} message
 * @param {string} question
 * @param {string} yes
 */
async function retract({ id, hook }, question, yes) {
  const what = 'It leaves the page, the history, search and export at every member. Phones, screens, log files, ' +
    'earlier backups and absent members can still have the text, so change any password in it.';
  const content = [quote(make('p', { className: 'quote' }), id), make('p', {}, what)];
  if (hook) content.push(make('p', {}, 'A firing alert stays open without its text, and keeps paging until it is taken or closed in Alerts.'));
  if (!(await ask(question, content, yes))) return;
  const { unreached = [], level_notice } = (await attempt({ do: 'retract', message: id })) ?? {};
  if (unreached.length) answer(`The retraction has not reached ${list(unreached)} yet.`);
  if (level_notice) answer(level_notice);
}

whenRefused(({ line, typed = line, command, reply_to, room }, error) =>
  giveBack({ text: typed, command, to: null, replyTo: reply_to ?? null, room }, error));
onAction('retract', message => retract(message, 'Retract this message?', 'Retract'));
onAction('takedown', message => retract(message, `Take down this message from ${message.from}?`, 'Take down'));
onAction('reply', ({ id }) => {
  endEditing();
  edit({ replyTo: id });
  text.focus();
});
onAction('edit', message => {
  if (!tab.unverified) beginEditing(tab.draft, message.id, bodyOf(message));
  text.focus();
});
$('#editing button').addEventListener('click', () => {
  endEditing();
  text.focus();
});
$('#replying button').addEventListener('click', () => cancelReply());
$('#compose').addEventListener('submit', event => {
  event.preventDefault();
  submit();
});
text.addEventListener('beforeinput', () => {
  if (tab.unverified) return;
  // A draft is a command only if it began with `@` or `/` while it was still a single line.
  if (text.selectionEnd - text.selectionStart === text.value.length) tab.draft.command = false;
  else if (!text.value.includes('\n')) tab.draft.command = /^[@/]/.test(text.value);
});
text.addEventListener('input', () => edit({ text: text.value }));
text.addEventListener('keydown', event => {
  if (event.isComposing || event.keyCode === COMPOSING || event.shiftKey) return;
  if (completes(event.key)) event.preventDefault();
  else if (event.key === 'Enter' && isInCode() && !event.ctrlKey && !event.metaKey) return;
  else if (event.key === 'Enter') submit();
  else if (event.key === 'Escape' && tab.draft.editing) endEditing();
  else if (event.key === 'Escape') edit({ replyTo: null });
  else if (event.key === 'ArrowUp' && !text.value && tab.draft.to) $('#whispers').focus();
  else if (event.key === 'ArrowUp' && !text.value) [...$('#log').getElementsByTagName('li')].findLast(isLine)?.focus();
  if (event.key === 'Enter') event.preventDefault();
});

/** Returns true if the caret stands behind a fence that opens a block of code. */
export const isInCode = () => text.value.slice(0, text.selectionStart).split('```').length % 2 === 0;

// Typing or pasting anywhere goes to the message box. The browser then puts the character where the focus is.
document.addEventListener('keydown', event => {
  const isPaste = (event.ctrlKey || event.metaKey) && event.key === 'v';
  // Windows reports AltGr as Ctrl with Alt. A space presses a button, or scrolls.
  const isShortcut = event.metaKey || (event.ctrlKey && !event.getModifierState('AltGraph'));
  const isCharacter = !isShortcut && (/^\S$/u.test(event.key) || event.key === 'Dead');
  const isInField = event.target instanceof Element && event.target.matches('input, textarea, select');
  if ((isCharacter || isPaste) && !isInField && !openDialog()) text.focus();
});

/** @param {Element} element */
const isLine = element => element.classList.contains('line');

// The arrow keys go from line to line, and Tab reaches the buttons of the line in focus.
$('#log').addEventListener('keydown', event => {
  const lines = [...$('#log').getElementsByTagName('li')].filter(isLine), at = lines.findIndex(line => line === event.target);
  if (event.key === 'Escape') text.focus();
  if (at < 0 || !['ArrowUp', 'ArrowDown'].includes(event.key)) return;
  event.preventDefault();
  (event.key === 'ArrowUp' ? lines[at - 1] : lines[at + 1] ?? text)?.focus();
});
$('#whispers').addEventListener('keydown', ({ key }) => key === 'Escape' && text.focus());

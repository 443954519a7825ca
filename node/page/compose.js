// The draft, and what becomes of it: a message, a reply, a private line or a command.

/** @import { Message } from './api.js' */
/** @import { Draft, Recipient } from './session.js' */
import { Unanswered, act, memberTime, newKey, reason } from './api.js';
import { completes } from './complete.js';
import { share } from './connection.js';
import { $, ask, find, make } from './dom.js';
import { me, memberCalled, members, names, personOf, writeTo } from './group.js';
import { mentionAt } from './guess.js';
import { answer, attempt, toEnd } from './log.js';
import { onAction, quote } from './message.js';
import { post, runInTurn, whenRefused } from './outbox.js';
import { progress } from './picture.js';
import { MOVING_TIME, save, signOut, tab } from './session.js';
import { EVERYONE } from './syntax.js';
import { list } from './text.js';
import { clearMarker } from './unread.js';

/** The key code of a key that an input method has taken. Safari reports it after the composition has ended. */
const COMPOSING = 229;

/** The longest text that a member accepts, in bytes. */
const MAX_TEXT_BYTES = 65_535;

const text = find(HTMLTextAreaElement, '#text');

/** @type {Map<string, Promise<unknown>>} The last private line on its way to each reader. A slow reader delays no other. */
const underWay = new Map();

/** @param {Partial<Draft>} change */
function edit(change) {
  text.readOnly = Boolean(tab.unverified);
  if (tab.unverified) return;
  Object.assign(tab.draft, change);
  save();
  if (text.value !== tab.draft.text) text.value = tab.draft.text;
  $('#replying').hidden = !tab.draft.replyTo;
  if (change.replyTo) quote($('#replying span'), change.replyTo);
}

/** @param {Draft} draft */
async function send({ text: line, command, to, replyTo }) {
  // A text of several lines keeps its indentation. With a chosen reader, none of its lines is a command.
  const isBlock = line.trimEnd().includes('\n');
  // Keyboards write full-width signs or add a space, and completion puts `@` before a name.
  const [, name, rest] = line.match(/^\s*[@/＠／] ?msg\s+@?(\S+)\s([^]*\S\s*)$/i) ?? [];
  if (name && (!to || !isBlock || command)) return sendPrivately(isBlock ? rest : rest.trimStart(), name);
  if (name && name.toLowerCase() !== to?.name.toLowerCase()) throw new Error(`Nothing was sent: this names ${name}, but you chose ${to?.name}.`);
  if (/^[@/]exit\s*$/i.test(line)) return leave();
  if (to) return sendPrivately(line, to.name, idOf(to));
  const typed = { line, command, key: newKey(), reply_to: replyTo ?? undefined };
  // The member decides what the line is. This guess only decides whether it may be sent again after a break.
  if (/^\s*[@/](?![@/])/.test(line) && (command || !isBlock) && !mentionAt(line, 0, [...names(), ...EVERYONE])) {
    const { shown } = await runInTurn(typed);
    return shown && answer(shown);
  }
  progress(1);
  return post(typed);
}

/**
 * Returns the id of a chosen reader, or undefined for one who is known to be away. Throws once if they have come or gone
 * since the choice, because the name may have changed hands.
 * @param {Recipient} to
 */
function idOf(to) {
  // A guest who has moved to another member has another id.
  const id = members.get(to.person)?.id ?? to.id, holder = memberCalled(to.name);
  if (id || (!to.person && !holder)) return id;
  to.person = personOf(holder?.id);
  throw new Error(holder
    ? `${to.name} may not be the person you chose, so nothing was sent. Send it again, and it goes to whoever has that name now.`
    : `${to.name} is gone, so nothing was sent. Send it again, and it waits if ${to.name} can return.`);
}

/**
 * @param {string} line
 * @param {string} to
 * @param {string} [reader] an id, which takes the place of the name
 */
async function sendPrivately(line, to, reader) {
  const began = Date.now(), to_id = reader ?? memberCalled(to)?.id;
  const name = to.toLowerCase(), request = () => act({ do: 'msg', to: reader ?? to, text: line, keep: true });
  const refuse = () => Promise.reject(new Error(`Nothing was sent: your previous line may not have reached ${to}.`));
  const sent = underWay.get(name)?.then(request, refuse) ?? request();
  underWay.set(name, sent);
  const { message: id, state, mentions } = await sent.finally(() => underWay.get(name) === sent && underWay.delete(name));
  const sent_at = new Date(memberTime(began)).toISOString();
  share({ event: 'whispered', message: { id, from: me.name, to, to_id, text: line, sent_at, mentions }, own: true, state });
}

/** Leaves the chat. The owner's page is the member itself, and ends with it. */
async function leave() {
  const what = make('p', {}, 'Your member ends, and its page too. The others chat on.');
  if (me.isOwner && !(await ask('Leave the chat?', [what], 'Leave'))) return;
  // Leaving ends the stream, often before the reply arrives.
  const reply = await act({ do: 'leave' }).catch(error => {
    if (!(error instanceof Unanswered)) throw error;
  });
  if (me.isOwner) return;
  // The member refuses a second request if the first has revoked the token.
  if (!reply && (await act({ do: 'leave' }).catch(error => error)) instanceof Unanswered) {
    const risk = 'The chat does not answer, so your sign-in may still be valid. To end it, type /exit again once the chat is back.';
    if (!(await ask('Sign out on this page only?', [make('p', {}, risk)], 'Sign out'))) return;
  }
  signOut();
  location.reload();
}

/**
 * Gives back what could not be sent. It must not join a later draft, which may have other readers.
 * @param {Draft} draft
 * @param {unknown} error
 */
function giveBack(draft, error) {
  const { to } = tab.draft;
  answer(reason(error), true);
  if (text.value || to?.name !== draft.to?.name || to?.id !== draft.to?.id) answer(`You wrote:\n${draft.text}`, true);
  else edit(draft);
}

function submit() {
  const draft = { ...tab.draft, text: text.value };
  if (!draft.text.trim()) return;
  toEnd();
  const { size } = new Blob([draft.text]);
  if (size > MAX_TEXT_BYTES) return answer(`Nothing was sent: this has ${size} bytes, and a message has at most ${MAX_TEXT_BYTES}.`, true);
  edit({ text: '', replyTo: null });
  clearMarker();
  const forget = remember(draft);
  return send(draft).then(forget, error => {
    giveBack(draft, error);
    if (text.value === draft.text) forget();
    else setTimeout(forget, MOVING_TIME);
  });
}

/**
 * Keeps a line so that the page can report it after a reload or a move. Returns a function that forgets it.
 * @param {Draft} draft
 */
function remember({ text: line, to }) {
  const lines = (tab.unanswered ??= []), entry = to ? `To ${to.name}: ${line}` : line;
  lines.push(entry);
  save();
  return () => {
    if (lines.includes(entry)) lines.splice(lines.indexOf(entry), 1);
    save();
  };
}

/**
 * @param {string} id
 * @param {string} question
 * @param {string} yes
 */
async function retract(id, question, yes) {
  const what = 'It leaves the page, the history, search and export at every current member. Disks, log files, terminals and ' +
    'members of version 0.1.0 keep the text, so change any password in it.';
  if (!(await ask(question, [quote(make('p', { className: 'quote' }), id), make('p', {}, what)], yes))) return;
  const unreached = (await attempt({ do: 'retract', message: id }))?.unreached ?? [];
  if (unreached.length) answer(`The retraction has not reached ${list(unreached)} yet.`);
}

/**
 * Addresses the draft to the readers of a message: everyone, or the other person of a private line. Its text stays.
 * @param {Message} message
 */
function reply({ id, from, from_id, to, to_id }) {
  const [name, reader] = !to ? [''] : from_id ? [from, from_id] : [to, to_id], chosen = tab.draft.to;
  const isSame = reader && chosen?.person ? personOf(reader) === chosen.person : name === chosen?.name;
  // A private draft must not get other readers by a click.
  if (chosen && text.value && !isSame) return answer(`Your draft is for ${chosen.name} alone, and this reply goes to ${name || 'everyone'}.`, true);
  edit({ replyTo: to ? null : id });
  return writeTo(name, reader);
}

whenRefused(({ line, command, reply_to }, error) => giveBack({ text: line, command, to: null, replyTo: reply_to ?? null }, error));
onAction('retract', ({ id }) => retract(id, 'Retract this message?', 'Retract'));
onAction('takedown', ({ id, from }) => retract(id, `Take down this message from ${from}?`, 'Take down'));
onAction('reply', reply);
$('#replying button').addEventListener('click', () => cancelReply());
$('#to').addEventListener('change', () => {
  writeTo(find(HTMLSelectElement, '#to').value);
  if (tab.draft.to) edit({ replyTo: null });
});
$('#compose').addEventListener('submit', event => {
  event.preventDefault();
  submit();
});
text.addEventListener('beforeinput', () => {
  // A draft is a command only if it began with `@` or `/` while it was still a single line.
  if (text.selectionEnd - text.selectionStart === text.value.length) tab.draft.command = false;
  else if (!text.value.includes('\n')) tab.draft.command = /^[@/]/.test(text.value);
});
text.addEventListener('input', () => edit({ text: text.value }));
text.addEventListener('keydown', event => {
  if (event.isComposing || event.keyCode === COMPOSING || event.shiftKey) return;
  if (completes(event.key)) event.preventDefault();
  else if (event.key === 'Enter') submit();
  else if (event.key === 'Escape') edit({ replyTo: null });
  else if (event.key === 'ArrowUp' && !text.value) [...$('#log').getElementsByTagName('li')].findLast(isLine)?.focus();
  if (event.key === 'Enter') event.preventDefault();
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

export const restoreDraft = () => edit(tab.draft);

export const cancelReply = () => edit({ replyTo: null });

// One message as an element, with its quote, its file and its buttons.

/** @import { Alert, Message } from './api.js' */
import { deedOf } from './alertreply.js';
import { Refused, act } from './api.js';
import { attachment, discardPictures } from './attachment.js';
import { authorOf, callingLines, isOwn, mentionsMe, ownNames, piecesOf } from './calls.js';
import { button, coloured, face, make } from './dom.js';
import { gistsOf, shortFormOf, titleOf } from './gist.js';
import { mayModerate, members, personOf } from './group.js';
import { excerpt, formatted } from './markup.js';
import { ACK, reactionRow } from './reactions.js';
import { bodyOf, hasRooms, roomOf } from './rooms.js';
import { visible, when } from './text.js';

/** The most rows of a message that is not folded, and the characters that count as a row. */
const MAX_ROWS = 14, ROW = 100;

const STATES = { firing: { sign: '▲', word: 'Firing' }, ended: { sign: '△', word: 'Ended' }, resolved: { sign: '✓', word: 'Resolved' } };

/** @type {WeakMap<Element, Message>} */
const shown = new WeakMap();

/**
 * The last retractions, and who took each message down. A reply that was on its way must not bring their text back.
 * @type {Map<string, string | undefined>}
 */
const retracted = new Map();

/** Requests go one after the other, so that they leave connections for the chat. */
let lookups = Promise.resolve();

/** @param {string} id */
export const isRetracted = id => retracted.has(id);

/** @param {string} id */
const elementsOf = (id, attribute = 'data-id') => document.querySelectorAll(`[${attribute}="${CSS.escape(id)}"]`);

/**
 * Calls a handler whenever the button for an action is clicked on any message.
 * @param {'reply' | 'retract' | 'takedown' | 'jump' | 'context' | 'edit' | 'react' | 'toggle' | 'link'} name
 * @param {(message: Message, pressed: HTMLButtonElement) => unknown} handler
 */
export function onAction(name, handler) {
  document.addEventListener('click', ({ target }) => {
    const pressed = target instanceof Element ? target.closest('button') : null;
    const line = pressed?.name === name && pressed.closest('.line');
    const message = line && shown.get(line);
    if (message) handler(message, pressed);
  });
}

/**
 * @param {Message} message
 * @param {{ own?: boolean, isResult?: boolean }} [options]
 */
export function render(message, { own = isOwn(message), isResult = false } = {}) {
  const { id, from, to, sent_at, reply_to, hook, alert, original } = message;
  const buttons = isResult ? [action('context', hasRooms() ? `Show in #${roomOf(message)}` : 'Show in the chat')] : actionsOn(message, own);
  const edited = message.replaces ? make('span', { className: 'edited', title: `Edited ${when(sent_at).textContent}` }, 'edited ') : '';
  const bubble = make('div', { className: 'bubble' },
    make('b', {}, ...byline(message)),
    reply_to ? quoteAbove(message, reply_to) : '',
    ...contentOf(message, isResult),
    make('small', {}, edited, when(original?.sent_at ?? sent_at), ' ', make('span', { className: 'place' })),
    buttons.length ? make('div', { className: 'actions' }, ...buttons) : '');
  const line = coloured(make('li', { className: 'line', tabIndex: -1 }, face(from), bubble), from);
  line.dataset.id = id;
  line.classList.toggle('own', own);
  line.classList.toggle('private', Boolean(to));
  line.classList.toggle('hook', Boolean(hook));
  line.classList.toggle('calls', !own && mentionsMe(message));
  if (alert?.state) showState(line, alert.state);
  if (alert?.alerts) line.dataset.urgency = alert.alerts[0].urgency;
  shown.set(line, message);
  if (!to) place(line, message.index);
  offerTakedown(line);
  return line;
}

/**
 * Returns the quote above a reply. If that takes or closes one alert, a quote of the message might name another of its group.
 * @param {Message} reply
 * @param {string} id that of the message that it answers
 */
function quoteAbove({ alert_reply }, id) {
  const element = make('button', { name: 'jump', className: 'quote' });
  if (!alert_reply) return quote(element, id);
  // As in any quote, the name goes when that message is retracted.
  element.dataset.quote = id;
  element.classList.add('short-form');
  element.textContent = isRetracted(id) ? absence(id) : visible(alert_reply.name ?? 'An alert whose text is retracted or not here');
  return element;
}

/**
 * @param {string} name
 * @param {string} label
 */
const action = (name, label, value = '') => make('button', { name, value, className: 'quiet' }, label);

/**
 * @param {Message} message
 * @param {boolean} own
 */
function actionsOn({ to, file, alert, alert_reply }, own) {
  if (to) return [];
  const buttons = [action('reply', 'Reply'), action('react', 'React')];
  // A firing alert has this button in plain sight.
  if (alert && !alert.state) buttons.push(action('toggle', 'Take', ACK));
  buttons.push(action('link', 'Copy link'));
  if (own && !file && !alert_reply) buttons.push(action('edit', 'Edit'));
  if (own) buttons.push(action('retract', 'Retract'));
  else if (mayModerate()) buttons.push(action('takedown', 'Take down'));
  return buttons;
}

/**
 * @param {Message} message
 * @param {boolean} isResult A search result shows the text with its hits, and its reactions may not be loaded.
 */
function contentOf(message, isResult) {
  const { to, file, alert } = message;
  const reactions = to || isResult ? '' : reactionRow(message);
  if (file) return [attachment(file), reactions];
  const body = bodyOf(message);
  if (message.alert_reply) return [make('p', { dir: 'auto' }, visible(deedOf(message.alert_reply, body))), reactions];
  const paragraph = make('p', { dir: 'auto' }, formatted(piecesOf(message), ownNames()));
  const isBrief = !alert?.state && !body.trim().includes('\n') && body.length <= 2 * ROW;
  if (!alert || isBrief || isResult) return [...foldable(paragraph, message), reactions];
  const card = make('div', { className: 'alert' }, headline(alert, paragraph), reactions, gistsOf(alert));
  return [card, paragraph, calling(message, alert.alerts ? card.textContent : alert.headline)];
}

/**
 * Returns the lines that call the reader, to be shown while a message is folded.
 * @param {Message} message
 * @param {string} inSight
 */
function calling(message, inSight) {
  // A hook puts stars around its title, and a headline lacks the mark of the state.
  const unstarred = callingLines(message).map(line => line.replace(/^\*\*(.+?)\*\*/, '$1'));
  const lines = unstarred.filter(line => !inSight.includes(line.replace(/^\[(FIRING|RESOLVED)\] /, '')));
  if (lines.length > MAX_ROWS) lines.push(`and ${lines.splice(MAX_ROWS).length} more for you`);
  // The hook's note about a mistake, such as a mention of nobody, must not be folded away. Its sender may show it nowhere.
  const last = bodyOf(message).slice(bodyOf(message).lastIndexOf('\n') + 1);
  if (message.alert && last.startsWith('Note: ') && !inSight.includes(excerpt(last))) lines.push(excerpt(last));
  return lines.length ? make('div', { className: 'calling', dir: 'auto' }, lines.join('\n')) : '';
}

/**
 * Shows the state of an alert. What is unchanged stays, or a screen reader would read it again.
 * @param {Element} line
 * @param {keyof STATES} state
 */
export function showState(line, state, remark = '') {
  const note = line.querySelector('.remark');
  if (note && note.textContent !== remark) note.textContent = remark;
  if (line.classList.contains(state)) return;
  const { sign, word } = STATES[state];
  for (const each of Object.keys(STATES)) line.classList.toggle(each, each === state);
  line.querySelector('.state')?.replaceChildren(make('span', { ariaHidden: 'true' }, sign), ` ${word}`);
}

/**
 * Returns the button behind which an alert's text is folded.
 * @param {Alert} alert
 * @param {HTMLElement} paragraph
 */
function headline({ state, headline: text, heading, alerts }, paragraph) {
  const folder = button('', () => {
    paragraph.dispatchEvent(new Event('unfold', { bubbles: true }));
    folder.setAttribute('aria-expanded', String(!paragraph.toggleAttribute('hidden')));
    if (!paragraph.hidden) folder.closest('.line')?.scrollIntoView({ block: 'nearest' });
  }, 'headline');
  if (state) folder.append(make('span', { className: 'state' }), ' ');
  if (!alerts) {
    const [name, ...labels] = visible(text).split(/(?= \()/);
    folder.append(make('bdi', {}, name || 'Alert', make('small', {}, ...labels)));
  } else if (alerts.length > 1) {
    folder.append(make('bdi', {}, visible(heading ?? 'Several alerts')));
  } else {
    folder.append(...titleOf(alerts[0]), heading ? make('small', {}, ' ', make('bdi', {}, visible(heading))) : '');
  }
  folder.append(make('small', { className: 'remark' }));
  folder.setAttribute('aria-expanded', 'false');
  paragraph.hidden = true;
  return folder;
}

/**
 * Returns the name of the author. That of a hook has a badge, which is an element and so cannot be part of a name.
 * @param {Message} message
 */
const byline = message => [make('bdi', {}, authorOf(message)), ...(message.hook ? [' ', make('span', { className: 'badge' }, 'hook')] : [])];

/**
 * Returns a paragraph, folded and followed by a button if its text is long.
 * @param {HTMLElement} paragraph
 * @param {Message} message
 */
function foldable(paragraph, message) {
  const lines = bodyOf(message).trimEnd().split('\n');
  if (lines.reduce((rows, line) => rows + Math.ceil((line.length || 1) / ROW), 0) <= MAX_ROWS) return [paragraph];
  const label = lines.length > MAX_ROWS ? `Show all ${lines.length} lines` : 'Show all';
  const fold = () => {
    const isFolded = paragraph.classList.toggle('folded');
    Object.assign(folder, { textContent: isFolded ? label : 'Show less', ariaExpanded: String(!isFolded) });
    return isFolded;
  };
  const folder = button('', () => {
    // The page stops following the end, which would take the reader past what they have opened.
    paragraph.dispatchEvent(new Event('unfold', { bubbles: true }));
    if (fold()) folder.scrollIntoView({ block: 'nearest' });
  }, 'quiet fold');
  fold();
  return [paragraph, calling(message, lines[0].slice(0, ROW).replaceAll('**', '')), folder];
}

/**
 * Returns true if a message is from a member who is here, and so cannot be taken down. An id does not tell whether an absent
 * author was a guest or has been removed, so the member decides about those.
 * @param {Partial<Message>} message
 */
export const isFromMember = ({ hook, from_id }) => !hook && members.get(personOf(from_id))?.via === 'peer';

/** @param {Element} line */
export function offerTakedown(line) {
  line.querySelector('[name=takedown]')?.toggleAttribute('hidden', isFromMember(shown.get(line) ?? {}));
}

/**
 * Shows a message's index, a private message's state, or a dot while there is neither.
 * @param {Element} line
 * @param {number | string | null | undefined} value
 */
export function place(line, value) {
  const isIndex = typeof value === 'number';
  const title = isIndex ? 'Its number in the history, the same for everybody' : value ? '' : 'It waits for its number';
  Object.assign(line.querySelector('.place') ?? {}, { textContent: isIndex ? `#${value}` : `· ${value ?? ''}`.trim(), title });
  line.querySelector('.place')?.classList.toggle('blank', !value);
}

/**
 * Returns a message's latest version from the page or from the history, or undefined if it is retracted or unknown.
 * @param {string} id
 * @returns {Promise<Message | undefined>}
 */
export async function lookUp(id) {
  const message = shown.get(elementsOf(id)[0]) ?? (await act({ do: 'history', message: id }).catch(() => null))?.entries[0];
  return isRetracted(message?.id) ? undefined : message;
}

/**
 * Fills an element with the beginning of a message.
 * @param {HTMLElement} element
 * @param {string} id
 */
export function quote(element, id) {
  element.dataset.quote = id;
  element.textContent = '…';
  lookups = lookups.then(async () => {
    const quoted = element.isConnected ? await lookUp(id) : undefined;
    if (element.dataset.quote !== id) return;
    if (!quoted) return element.replaceChildren(absence(id));
    element.dataset.quote = quoted.id;
    element.classList.toggle('short-form', Boolean(quoted.alert?.alerts));
    if (isOwn(quoted)) element.closest('.line:not(.own)')?.classList.add('calls');
    element.replaceChildren(make('strong', {}, ...byline(quoted)), ` ${beginningOf(quoted)}`);
  });
  return element;
}

/** @param {Message} message */
function beginningOf(message) {
  if (message.file) return visible(message.file.name);
  if (message.alert_reply) return excerpt(deedOf(message.alert_reply, bodyOf(message)));
  return excerpt(shortFormOf(message) ?? bodyOf(message));
}

/**
 * Lets the quotes of earlier versions show a correction.
 * @param {Message} correction
 */
export function requote({ id, replaces = [] }) {
  for (const element of replaces.flatMap(earlier => [...elementsOf(earlier, 'data-quote')])) {
    if (element instanceof HTMLElement) quote(element, id);
  }
}

/**
 * Returns what a quote says in the place of a message that is gone.
 * @param {string} id
 */
function absence(id) {
  if (retracted.get(id)) return `Taken down by ${retracted.get(id)}`;
  return isRetracted(id) ? 'A retracted message' : 'A message that is retracted or not here';
}

/**
 * Removes a retracted message from the whole page, including quotes and search results.
 * @param {string} id
 * @param {string} [by]
 */
export function erase(id, by) {
  retracted.set(id, by ?? retracted.get(id));
  if (retracted.size > 10_000) retracted.delete(retracted.keys().next().value ?? '');
  remove(id);
}

/** Returns the messages that quotes and search results show. */
export const citedIds = () =>
  new Set([...document.querySelectorAll('[data-quote], #found .line')].flatMap(each => each.getAttribute('data-quote') ?? shown.get(each)?.id ?? []));

/**
 * Removes a message from the page if the member does not have it any more.
 * @param {string} id
 */
export function recheck(id) {
  lookups = lookups.then(async () => {
    const outcome = await act({ do: 'history', message: id }).catch(error => error);
    if (outcome instanceof Refused && outcome.code === 'unknown_message') remove(id);
    const [latest] = outcome.entries ?? [];
    if (!latest?.replaces?.includes(id)) return;
    requote(latest);
    remove(id);
  });
}

/** @param {string} id */
function remove(id) {
  for (const line of elementsOf(id)) {
    discardPictures(line);
    line.remove();
  }
  for (const element of elementsOf(id, 'data-quote')) element.replaceChildren(absence(id));
}

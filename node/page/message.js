// One message as an element, with its quote, its file and its buttons.

/** @import { Message } from './api.js' */
import { Refused, act } from './api.js';
import { attachment, discardPictures } from './attachment.js';
import { authorOf, isOwn, mentionsMe, piecesOf } from './calls.js';
import { button, coloured, face, make } from './dom.js';
import { me, members, personOf } from './group.js';
import { excerpt, rendered } from './markup.js';
import { visible, when } from './text.js';

/** The most rows of a message that is not folded, and the characters that count as a row. */
const MAX_ROWS = 14, ROW = 100;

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
 * @param {'reply' | 'retract' | 'takedown' | 'jump' | 'context'} name
 * @param {(message: Message) => unknown} handler
 */
export function onAction(name, handler) {
  document.addEventListener('click', ({ target }) => {
    const line = target instanceof Element && target.closest(`button[name=${name}]`)?.closest('.line');
    const message = line && shown.get(line);
    if (message) handler(message);
  });
}

/**
 * @param {Message} message
 * @param {{ own?: boolean, isResult?: boolean }} [options]
 */
export function render(message, { own = isOwn(message), isResult = false } = {}) {
  const { id, from, to, text, sent_at, reply_to, file, hook } = message, pieces = piecesOf(message);
  const removal = to ? {} : own ? { retract: 'Retract' } : me.isOwner ? { takedown: 'Take down' } : {};
  const offered = isResult ? { context: 'Show in the chat' } : to === from ? {} : { reply: 'Reply', ...removal };
  const buttons = Object.entries(offered).map(([name, label]) => make('button', { name, className: 'quiet' }, label));
  const bubble = make('div', { className: 'bubble' },
    make('b', {}, ...byline(message), to ? ` → ${to}` : ''),
    reply_to ? quote(make('button', { name: 'jump', className: 'quote' }), reply_to) : '',
    ...(file ? [attachment(file)] : foldable(make('p', { dir: 'auto' }, rendered(pieces, me.name)), text)),
    make('small', {}, to ? 'private · ' : '', when(sent_at), ' ', make('span', { className: 'place' })),
    buttons.length ? make('div', { className: 'actions' }, ...buttons) : '');
  const line = coloured(make('li', { className: 'line', tabIndex: -1 }, face(from), bubble), from);
  line.dataset.id = id;
  line.classList.toggle('own', own);
  line.classList.toggle('private', Boolean(to));
  line.classList.toggle('hook', Boolean(hook));
  line.classList.toggle('calls', !own && mentionsMe(message));
  shown.set(line, message);
  if (!to) place(line, message.index);
  offerTakedown(line);
  return line;
}

/**
 * Returns the name of the author. That of a hook has a badge, which is an element and so cannot be part of a name.
 * @param {Message} message
 */
const byline = message => [make('bdi', {}, authorOf(message)), ...(message.hook ? [' ', make('span', { className: 'badge' }, 'hook')] : [])];

/**
 * Returns a paragraph, folded and followed by a button if its text is long.
 * @param {HTMLElement} paragraph
 * @param {string} text
 */
function foldable(paragraph, text) {
  const lines = text.trimEnd().split('\n');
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
  return [paragraph, folder];
}

/**
 * Hides the button on a line of a member who is here. An id does not tell whether an absent author was a guest or has been
 * removed, so the member decides about those.
 * @param {Element} line
 */
export function offerTakedown(line) {
  const { hook, from_id } = shown.get(line) ?? {};
  line.querySelector('[name=takedown]')?.toggleAttribute('hidden', !hook && members.get(personOf(from_id))?.via === 'peer');
}

/**
 * Shows a message's index, a private message's state, or a dot while there is neither.
 * @param {Element} line
 * @param {number | string | null | undefined} value
 */
export function place(line, value) {
  const isIndex = typeof value === 'number';
  const title = isIndex ? 'Its place in the history, the same for everybody' : value ? '' : 'It waits for its place';
  Object.assign(line.querySelector('.place') ?? {}, { textContent: isIndex ? `#${value}` : `· ${value ?? ''}`.trim(), title });
}

/**
 * Returns a message from the page or from the history, or undefined if it is retracted or unknown.
 * @param {string} id
 * @returns {Promise<Message | undefined>}
 */
export async function lookUp(id) {
  const message = shown.get(elementsOf(id)[0]) ?? (await act({ do: 'history', message: id }).catch(() => null))?.entries[0];
  return isRetracted(id) ? undefined : message;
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
    if (isOwn(quoted)) element.closest('.line:not(.own)')?.classList.add('calls');
    element.replaceChildren(make('strong', {}, ...byline(quoted)), ` ${quoted.file ? visible(quoted.file.name) : excerpt(quoted.text)}`);
  });
  return element;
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

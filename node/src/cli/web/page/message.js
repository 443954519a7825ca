// One message as an element, with its quote, its file and its buttons.

/** @import { Attachment, Message } from './api.js' */
import { act, download, reason } from './api.js';
import { button, coloured, face, make } from './dom.js';
import { isMe, me, names } from './group.js';
import { bytes, mentions, visible, when, written } from './text.js';

/** The largest picture that loads without a click, in bytes. */
const MAX_AUTOMATIC = 10 * 2 ** 20;

/** The only formats that are ever rendered, by their first bytes. */
const SIGNATURES = { png: /^\x89PNG/, jpeg: /^\xff\xd8\xff/, gif: /^GIF8[79]a/, webp: /^RIFF[^]{4}WEBP/ };

/** @type {WeakMap<Element, Message>} */
const shown = new WeakMap();

/** The last retractions. A reply that was on its way must not bring their text back. */
const retracted = new Set();

/** Requests go one after the other, so that they leave connections for the chat. */
let lookups = Promise.resolve(), pictures = Promise.resolve();

/** @param {string} id */
export const isRetracted = id => retracted.has(id);

/** @param {string} id */
const elementsOf = (id, attribute = 'data-id') => document.querySelectorAll(`[${attribute}="${CSS.escape(id)}"]`);

/**
 * Calls a handler whenever the button for an action is clicked on any message.
 * @param {'reply' | 'retract' | 'jump' | 'context'} name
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
export function render(message, { own = isMe(message.from_id), isResult = false } = {}) {
  const { id, from, to, text, sent_at, reply_to, file } = message;
  const offered = isResult ? { context: 'Show in the chat' } : to ? {} : { reply: 'Reply', ...(own && { retract: 'Retract' }) };
  const buttons = Object.entries(offered).map(([name, label]) => make('button', { name, className: 'quiet' }, label));
  const bubble = make('div', { className: 'bubble' },
    make('b', {}, to ? `${from} → ${to}` : from),
    reply_to ? quote(make('button', { name: 'jump', className: 'quote' }), reply_to) : '',
    file ? attachment(file) : make('p', { dir: 'auto' }, ...written(text, text.includes('@') ? names() : [], me.name)),
    make('small', {}, to ? 'private · ' : '', when(sent_at), ' ', make('span', { className: 'place' })),
    buttons.length ? make('div', { className: 'actions' }, ...buttons) : '');
  const line = coloured(make('li', { className: 'line', tabIndex: -1 }, face(from), bubble), from);
  line.dataset.id = id;
  line.classList.toggle('own', own);
  line.classList.toggle('private', Boolean(to));
  line.classList.toggle('calls', !own && mentions(text, me.name));
  shown.set(line, message);
  if (!to) place(line, message.index);
  return line;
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
    if (!quoted) return element.replaceChildren('A message that is retracted or not here');
    element.replaceChildren(make('strong', {}, quoted.from), ` ${visible(quoted.file?.name ?? quoted.text.slice(0, 200))}`);
  });
  return element;
}

/**
 * Removes a retracted message from the whole page, including quotes and search results.
 * @param {string} id
 */
export function erase(id) {
  retracted.add(id);
  if (retracted.size > 10_000) retracted.delete(retracted.values().next().value);
  for (const line of elementsOf(id)) line.remove();
  for (const element of elementsOf(id, 'data-quote')) element.replaceChildren('A retracted message');
}

/** @param {Attachment} file */
function attachment(file) {
  const progress = make('progress', { max: file.size || 1, hidden: true, ariaLabel: 'Download' });
  const trouble = make('span', { className: 'wrong' });
  /** @param {(content: Blob) => unknown} use */
  async function fetched(use) {
    Object.assign(progress, { hidden: false, value: 0 });
    trouble.textContent = '';
    try {
      await use(await download(file.id, done => (progress.value = done)));
    } catch (error) {
      trouble.textContent = reason(error);
    }
    progress.hidden = true;
  }
  const reveal = () => fetched(async content => {
    card.prepend(await picture(content, file.name));
    shower.remove();
  });
  const shower = button('Show', reveal), saver = button('Save', () => fetched(content => saveAs(content, file.name)));
  const label = make('span', { className: 'name' }, make('bdi', {}, visible(file.name)), ' ', make('small', {}, bytes(file.size)));
  const card = make('div', { className: 'file' }, label, file.image ? shower : '', saver, progress, trouble);
  if (file.image && file.size <= MAX_AUTOMATIC) {
    const observer = new IntersectionObserver(entries => {
      if (!entries.some(({ isIntersecting }) => isIntersecting)) return;
      observer.disconnect();
      shower.remove();
      pictures = pictures.then(reveal);
    });
    observer.observe(card);
  }
  return card;
}

/**
 * The sender only claims that a file is a picture, so its bytes decide.
 * @param {Blob} content
 * @param {string} name
 */
async function picture(content, name) {
  const start = String.fromCharCode(...new Uint8Array(await content.slice(0, 12).arrayBuffer()));
  const format = Object.entries(SIGNATURES).find(([, signature]) => signature.test(start))?.[0];
  if (!format) throw new Error('this is not a PNG, JPEG, GIF or WebP picture');
  const image = make('img', { alt: name, src: URL.createObjectURL(content.slice(0, content.size, `image/${format}`)) });
  image.onclick = () => image.classList.toggle('large');
  try {
    await image.decode();
  } catch {
    throw new Error('this picture is damaged');
  } finally {
    URL.revokeObjectURL(image.src);
  }
  return image;
}

/**
 * @param {Blob} content
 * @param {string} name
 */
function saveAs(content, name) {
  const href = URL.createObjectURL(content.slice(0, content.size, 'application/octet-stream'));
  make('a', { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60_000);
}

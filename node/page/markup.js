// A text as elements: its code, links, mentions and emphasis.

/** @import { Child } from './dom.js' */
/** @import { Piece } from './syntax.js' */
import { button, fill, make } from './dom.js';
import { emphasised, keepMarks } from './emphasis.js';
import { structured } from './structure.js';
import { broadcasts, parse, refined } from './syntax.js';

/** The most characters of a URL that are shown. Its host is always shown in full. */
const MAX_LINK = 48;

/** The most characters of a text that a quote or a notification shows. */
const MAX_EXCERPT = 200;

/**
 * Renders the pieces of a text.
 * @param {Piece[]} pieces
 * @param {string[]} [own] the reader's names
 */
export const rendered = (pieces, own) => fill(new DocumentFragment(), emphasised(pieces.map(piece => toChild(piece, own))));

/**
 * Renders the pieces of a message, which may also have lists and quotes.
 * @param {Piece[]} pieces
 * @param {string[]} [own] the reader's names
 */
export const formatted = (pieces, own) => fill(new DocumentFragment(), structured(pieces, part => rendered(part, own)));

/**
 * Renders a text that calls nobody, such as the topic.
 * @param {string} text
 */
export const written = text => rendered(parse(text));

/**
 * Returns the beginning of a text without its markup, for a quote or a notification.
 * @param {string} text
 */
export const excerpt = text =>
  fill(new DocumentFragment(), emphasised(refined(parse(text.slice(0, MAX_EXCERPT)), broadcasts).map(toPlain))).textContent;

/**
 * Only prose can have emphasis, so all else becomes a node.
 * @param {Piece} piece
 */
function toPlain({ kind, text, name }) {
  if (kind === 'prose') return text;
  if (kind === 'block') return new Text(`\n${text}\n`);
  return new Text(kind === 'link' ? name ?? text : text);
}

/**
 * @param {Piece} piece
 * @param {string[]} [own]
 * @returns {Child}
 */
function toChild({ kind, text, name }, own) {
  if (kind === 'prose') return text;
  if (kind === 'link') return name === undefined ? link(text) : namedLink(name, text);
  if (kind === 'inline') return copyable(make('code', {}, text), kind);
  if (kind === 'block') return copyable(make('code', { tabIndex: 0 }, text), kind, name);
  return make('mark', { className: kind === 'everyone' || own?.includes(name ?? '') ? 'me' : '' }, text);
}

/**
 * The end of a long URL is out of sight but in the text, so that a copy of the message has all of it.
 * @param {string} href
 */
function link(href) {
  let url;
  try {
    url = new URL(href);
  } catch {
    return href;
  }
  const anchor = make('a', { href, dir: 'ltr', target: '_blank', rel: 'noopener noreferrer' }, href);
  // A user name in front of the host could pass for the host, and so could letters that look like Latin ones.
  if (href.length <= MAX_LINK && !url.username && !url.password && !url.hostname.includes('xn--')) return anchor;
  const whole = url.origin + url.pathname + url.search + url.hash, end = Math.max(MAX_LINK, url.origin.length + 1);
  anchor.title = href;
  anchor.replaceChildren(whole.slice(0, end), whole.length > end ? make('span', { className: 'rest' }, whole.slice(end)) : '');
  return anchor;
}

/**
 * The words of a link can claim anything, so its real host follows them. The host is in ASCII, and has no user name.
 * @param {string} words
 * @param {string} href
 */
function namedLink(words, href) {
  let url;
  try {
    url = new URL(href);
  } catch {
    return `[${words}](${href})`;
  }
  const anchor = make('a', { href, title: href, target: '_blank', rel: 'noopener noreferrer' }, make('bdi', {}, words));
  const host = make('bdi', { className: 'host', dir: 'ltr' }, ` (${url.host})`);
  return make('span', {}, keepMarks(anchor, '[', `](${href})`), host);
}

/**
 * @param {HTMLElement} code
 * @param {string} className
 * @param {string} [language]
 */
function copyable(code, className, language) {
  // The style sheet supplies the labels, so that selecting the message does not pick them up.
  const copier = button('', async () => {
    getSelection()?.selectAllChildren(code);
    // Pages on plain HTTP have no clipboard object.
    const isWritten = await navigator.clipboard?.writeText(code.textContent).then(() => true, () => false);
    copier.ariaLabel = isWritten || document.execCommand('copy') ? 'Copied' : 'Not copied';
    setTimeout(() => (copier.ariaLabel = 'Copy'), 1500);
  }, 'copy');
  copier.ariaLabel = 'Copy';
  if (language) code.dataset.language = language;
  return make('span', { className, dir: 'ltr' }, code, copier);
}

// Lists and quotes: lines that begin with `- `, `1. ` or `> `.
//
// This is not a Markdown library, because the member decides what is code and what is a mention, and the page must agree with
// it. So the text is already in pieces, and this only groups their lines.

/** @import { Child } from './dom.js' */
/** @import { Piece } from './syntax.js' */
import { make } from './dom.js';
import { keepMarks } from './emphasis.js';
import { prose } from './syntax.js';

/**
 * The indentation and the sign with which a line of a list or a quote begins. Markdown's other signs stay text: `* ` also
 * begins an action from `/me` or a line of a crontab, and a list would change `1)` or `01.` to `1.`.
 */
const MARKER = /^( {0,12})([->]|[1-9]\d{0,8}\.)(?: |(?=\r?\n))/;

/** A line that shows a text to be a diff, in which a minus is no bullet. */
const DIFF = /^(\+ |@@ )/;

/**
 * Renders a text with its lists and quotes.
 * @param {Piece[]} pieces
 * @param {(pieces: Piece[]) => Child} render renders pieces that have neither
 * @returns {Child[]}
 */
export function structured(pieces, render) {
  const lines = linesOf(pieces);
  const isDiff = lines.some(line => DIFF.test(startOf(line)));
  /** @type {Child[]} */
  const children = [];
  /** @type {Piece[]} The ordinary lines since the last list or quote. */
  let plain = [];
  /** @type {HTMLElement | undefined} The list or quote that the previous line was part of. */
  let container;
  for (const line of lines) {
    const [marker = '', indent = '', sign = ''] = startOf(line).match(MARKER) ?? [];
    const content = withoutMarker(line, marker);
    const tag = tagOf(sign);
    // A sign with nothing behind it is text, except for an empty line within a quote.
    const isEmpty = content.every(({ text }) => !text.trim());
    const continuesQuote = tag === 'blockquote' && container?.localName === tag;
    if (!sign || (isEmpty && !continuesQuote) || (isDiff && tag === 'ul')) {
      plain.push(...line);
      container = undefined;
      continue;
    }
    if (container?.localName !== tag) {
      container = make(tag);
      children.push(render(plain), container);
      plain = [];
    }
    const row = make(tag === 'blockquote' ? 'div' : 'li', { dir: 'auto' }, render(content));
    if (tag === 'ol') row.setAttribute('value', String(parseInt(sign, 10)));
    row.style.marginInlineStart = `${indent.length / 2}em`;
    container.append(keepMarks(row, marker));
  }
  return [...children, render(plain)];
}

/** @param {string} sign */
function tagOf(sign) {
  if (sign === '>') return 'blockquote';
  return /\d/.test(sign) ? 'ol' : 'ul';
}

/**
 * Splits pieces into lines, each with its line break. A block of code is a line of its own.
 * @param {Piece[]} pieces
 */
function linesOf(pieces) {
  /** @type {Piece[][]} */
  const lines = [[]];
  for (const piece of pieces) {
    if (piece.kind === 'block') {
      lines.push([piece], []);
    } else if (piece.kind !== 'prose') {
      lines[lines.length - 1].push(piece);
    } else {
      for (const text of piece.text.match(/[^\n]*\n|[^\n]+/g) ?? []) {
        lines[lines.length - 1].push(prose(text));
        if (text.endsWith('\n')) lines.push([]);
      }
    }
  }
  return lines;
}

/** @param {Piece[]} line */
const startOf = ([first]) => (first?.kind === 'prose' ? first.text : '');

/**
 * Returns a line without its marker and its line break.
 * @param {Piece[]} line
 * @param {string} marker
 */
function withoutMarker(line, marker) {
  return line.map((piece, at) => {
    if (piece.kind !== 'prose') return piece;
    return prose(piece.text.slice(at === 0 ? marker.length : 0).replace(/\r?\n$/, ''));
  });
}

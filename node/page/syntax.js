// The pieces of a message: code, links, mentions and the prose between them. Every step takes linear time.
//
// The member says where the mentions are. The rules for code must agree with `chat/src/markup.rs`.

import { visible } from './text.js';

/**
 * @typedef {{ kind: 'prose' | 'inline' | 'block' | 'link' | 'person' | 'everyone', text: string, name?: string }} Piece
 *   `name` is the person who is mentioned, the language of a block, or the words that stand for a link.
 */
/** @typedef {{ name: string | null, start: number, end: number }} Mark One mention in a text. Without a name, it calls everyone. */

/** The words that call everyone behind an `@`. */
export const EVERYONE = ['all', 'here'];

// eslint-disable-next-line no-control-regex -- A terminal's colours begin with an escape.
const COLOUR = /\x1b[[(][0-?]*[A-Za-z]/g;

/** Stands for a mention while the rest of a text is parsed. `visible` leaves no other such character. */
const SLOT = '\0';

const FENCE = '```';
const INLINE = /`([^`\n]+)`/;

/** A quote ends a link, unless its query holds JSON, as Grafana's does. */
const LINK = /(https?:\/\/(?:=[[{]+"[^\s<>\0\p{Cf}]*|(?![，。、；：！？]@)[^\s<>"\0\p{Cf}])+)/u;

/** `[text](url)`. The URL may have parentheses of its own, in pairs. */
const NAMED_LINK = /\[([^[\]\n\0]{1,200})\]\((https?:\/\/(?:[^\s<>"()\0\p{Cf}]|\([^\s<>"()\0\p{Cf}]{0,200}\)){1,2000})\)/u;

/** Slack's calls, which no person's name can shadow. */
const BROADCAST = /<!(channel|here)>/;

/** Only these words name a language behind a fence. Any other is the first word of the code. */
const LANGUAGE = new RegExp(`^(${[
  'bash|c|c\\+\\+|console|cpp|cs|csharp|css|csv|diff|dockerfile|go|hcl|html|http|ini|java|javascript|js|json|jsx|kotlin|log|lua',
  'markdown|md|nginx|perl|php|powershell|promql|py|python|rb|rs|ruby|rust|sh|shell|sql|swift|text|toml|ts|tsx|txt|typescript',
  'xml|yaml|yml|zsh',
].join('|')})\\r?\\n`);

/** @param {string} text */
const withoutColours = text => text.replace(COLOUR, '');

/**
 * Splits a text into pieces.
 * @param {string} text
 * @param {Mark[]} [marks] in the order of the text. One that overlaps an earlier one is skipped.
 * @returns {Piece[]}
 */
export function parse(text, marks = []) {
  /** @type {(start: number, end?: number) => string} */
  const shown = (start, end) => visible(withoutColours(text.slice(start, end)));
  /** @type {Piece[]} */
  const mentions = [];
  let slotted = '';
  let done = 0;
  for (const { name, start, end } of marks) {
    if (start < done) continue;
    const word = shown(start, end);
    mentions.push(name === null ? { kind: 'everyone', text: respelled(word) } : { kind: 'person', text: word, name });
    slotted += shown(done, start) + SLOT;
    done = end;
  }
  let next = 0;
  /** @param {Piece} piece */
  const fillSlots = piece => piece.text.split(SLOT).flatMap((part, at) => [...(at ? [mentions[next++]] : []), { ...piece, text: part }]);
  return [inlineCode, namedLinks, links].reduce(refined, blocks(slotted + shown(done))).flatMap(fillSlots);
}

/**
 * Splits the prose among some pieces further.
 * @param {Piece[]} pieces
 * @param {(text: string) => Piece[]} split
 */
export const refined = (pieces, split) => pieces.flatMap(piece => (piece.kind === 'prose' ? split(piece.text) : piece));

/** @param {string} word */
const respelled = word => broadcasts(word).map(({ text }) => text).join('');

/**
 * @param {string} text
 * @returns {Piece}
 */
export const prose = text => ({ kind: 'prose', text });

/**
 * A block lies between two fences, and takes the line breaks next to them. A fence that is never closed is prose.
 * @param {string} text
 * @returns {Piece[]}
 */
function blocks(text) {
  const parts = text.split(FENCE);
  if (parts.length % 2 === 0) parts.push(parts.splice(-2).join(FENCE));
  return parts.map((part, at) => {
    const [label = '', name] = (at % 2 && part.match(LANGUAGE)) || [];
    const start = label.length || (at > 0 && part.match(/^\r?\n/)?.[0].length) || 0;
    const inner = at < parts.length - 1 ? part.slice(start).replace(/\r?\n$/, '') : part.slice(start);
    return at % 2 ? { kind: 'block', text: inner, name } : prose(inner);
  });
}

/**
 * @param {string} text
 * @returns {Piece[]}
 */
const inlineCode = text => text.split(INLINE).map((part, at) => (at % 2 ? { kind: 'inline', text: part } : prose(part)));

/**
 * Spells Slack's calls as ours.
 * @param {string} text
 * @returns {Piece[]}
 */
export const broadcasts = text =>
  text.split(BROADCAST).map((part, at) => (at % 2 ? { kind: 'everyone', text: part === 'here' ? '@here' : '@all' } : prose(part)));

/**
 * @param {string} text
 * @returns {Piece[]}
 */
function namedLinks(text) {
  const parts = text.split(NAMED_LINK);
  const pieces = [prose(parts[0])];
  for (let at = 1; at < parts.length; at += 3) pieces.push({ kind: 'link', name: parts[at], text: parts[at + 1] }, prose(parts[at + 2]));
  return pieces;
}

/**
 * @param {string} text
 * @returns {Piece[]}
 */
function links(text) {
  const parts = text.split(LINK);
  for (let at = 1; at < parts.length; at += 2) {
    const end = endOfLink(parts[at], parts[at - 1].at(-1) ?? '');
    parts[at + 1] = parts[at].slice(end) + parts[at + 1];
    parts[at] = parts[at].slice(0, end);
  }
  return parts.map((part, at) => (at % 2 ? { kind: 'link', text: part } : prose(part)));
}

/**
 * Returns the length of a URL without the punctuation, quotes and emphasis around it. A bracket that the URL opened belongs to it.
 * @param {string} word
 * @param {string} before the character in front of it
 */
function endOfLink(word, before) {
  const outside = `.,:;!?)]"”’»${'*_\''.includes(before) ? before : ''}`;
  let end = 0, open = 0;
  for (let at = 0; at < word.length; at++) {
    if ('(['.includes(word[at])) open += 1;
    const closes = open > 0 && ')]'.includes(word[at]);
    if (closes) open -= 1;
    if (word.startsWith('**', at)) at += 1;
    else if (closes || !outside.includes(word[at])) end = at + 1;
  }
  return end;
}

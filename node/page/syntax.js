// The pieces of a message: code, links, mentions and the prose between them. Every step takes linear time.
//
// The rules must agree with `markup.rs` and `mention.rs` in `chat/src`, so that the page and the member call the same people.

import { visible } from './text.js';

/**
 * @typedef {{ kind: 'prose' | 'inline' | 'block' | 'link' | 'person' | 'everyone', text: string, name?: string }} Piece
 *   `name` is the person who is mentioned, or the language of a block.
 */

/** The words that call everyone behind an `@`. */
export const EVERYONE = ['all', 'here'];

/** A hook may also use Slack's. */
const EVERYONE_FOR_HOOKS = [...EVERYONE, 'channel', 'everyone'];

// eslint-disable-next-line no-control-regex -- A terminal's colours begin with an escape.
const COLOUR = /\x1b[[(][0-?]*[A-Za-z]/g;
const FENCE = '```';
const INLINE = /`([^`\n]+)`/;

/** A quote ends a link, unless its query holds JSON, as Grafana's does. */
const LINK = /(https?:\/\/(?:=[[{]+"[^\s<>\p{Cf}]*|(?![，。、；：！？]@)[^\s<>"\p{Cf}])+)/u;

/** Slack's calls, which no person's name can shadow. */
const BROADCAST = /<!(channel|here)>/;

/** The scripts that put no space beside a name. The surrogates stand for the rarer Chinese characters. */
const UNSPACED = /[\u0e00-\u0eff\u1000-\u109f\u1780-\u17ff\u3005-\u9fff\uac00-\ud7af\uf900-\ufaff\ud840-\ud8bf]/;

/**
 * Returns true if a word continues behind a mark at an offset, as in `@john.citizen` and `@here/maps`.
 * @type {(mark: string, text: string, at: number) => boolean}
 */
const goesOnBehind = (mark, text, at) => text[at] === mark && /^[\p{L}\p{N}]/u.test(text.slice(at + 1, at + 3)) && !UNSPACED.test(text[at + 1]);

/** Only these words name a language behind a fence. Any other is the first word of the code. */
const LANGUAGE = new RegExp(`^(${[
  'bash|c|c\\+\\+|console|cpp|cs|csharp|css|csv|diff|dockerfile|go|hcl|html|http|ini|java|javascript|js|json|jsx|kotlin|log|lua',
  'markdown|md|nginx|perl|php|powershell|promql|py|python|rb|rs|ruby|rust|sh|shell|sql|swift|text|toml|ts|tsx|txt|typescript',
  'xml|yaml|yml|zsh',
].join('|')})\\r?\\n`);

/** The characters that make a name a different one if they touch it. */
const NAME_PART = /[\p{L}\p{N}_-]/u;

/** An underscore that begins a word. In a text that has one, those at the edges of a mention may be marks. */
const ITALICS = /(^|[^\p{L}\p{N}_-])_/u;

/**
 * Splits a text into pieces.
 * @param {string} text
 * @param {string[]} names the people who can be mentioned
 * @param {boolean} [isHook] A hook cannot know who is here, so its `@all` is never a person.
 * @returns {Piece[]}
 */
export function parse(text, names, isHook = false) {
  const everyone = isHook ? EVERYONE_FOR_HOOKS : EVERYONE;
  const people = isHook ? names.filter(name => !everyone.includes(name.toLowerCase())) : names;
  const plain = text.replace(COLOUR, ''), hasItalics = ITALICS.test(plain);
  return [inlineCode, links, broadcasts, (/** @type {string} */ prose) => mentions(prose, people, everyone, hasItalics)].reduce(
    (pieces, refine) => pieces.flatMap(piece => (piece.kind === 'prose' ? refine(piece.text) : piece)),
    blocks(visible(plain)));
}

/**
 * Returns the name that is mentioned by the `@` at an offset, if any.
 * @param {string} text
 * @param {number} at
 * @param {string[]} names
 * @param {boolean} [hasItalics]
 */
export function mentionAt(text, at, names, hasItalics = false) {
  /** @type {(edge: number, outwards: 1 | -1) => boolean} */
  const goesOn = (edge, outwards) => (hasItalics && text[edge] === '_'
    ? NAME_PART.test(text[edge + outwards] ?? '')
    : NAME_PART.test(text[edge] ?? '') && (UNSPACED.test(text[edge - outwards]) || !UNSPACED.test(text[edge])));
  if (text[at] !== '@' || goesOn(at - 1, -1)) return undefined;
  return names.find(name => {
    const end = at + 1 + name.length;
    return !goesOn(end, 1) && !goesOnBehind('.', text, end) && text.slice(at + 1, end).toLowerCase() === name.toLowerCase();
  });
}

/**
 * @param {string} text
 * @returns {Piece}
 */
const prose = text => ({ kind: 'prose', text });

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
 * @param {string} text
 * @returns {Piece[]}
 */
const broadcasts = text =>
  text.split(BROADCAST).map((part, at) => (at % 2 ? { kind: 'everyone', text: part === 'here' ? '@here' : '@all' } : prose(part)));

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

/**
 * @param {string} text
 * @param {string[]} people
 * @param {string[]} everyone
 * @param {boolean} hasItalics
 */
function mentions(text, people, everyone, hasItalics) {
  /** @type {Piece[]} */
  const pieces = [];
  let done = 0;
  for (const { index } of text.matchAll(/@(?=[^\s@])/g)) {
    if (index < done) continue;
    const name = mentionAt(text, index, people, hasItalics), word = name ?? mentionAt(text, index, everyone, hasItalics);
    if (!word) continue;
    const end = index + 1 + word.length;
    if (!name && goesOnBehind('/', text, end)) continue;
    pieces.push(prose(text.slice(done, index)), { kind: name ? 'person' : 'everyone', text: text.slice(index, end), name });
    done = end;
  }
  return [...pieces, prose(text.slice(done))];
}

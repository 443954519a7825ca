// A guess at the mentions in a text that no member has judged: a draft, or a message from a member before 0.1.3.
//
// These are the rules that those members' own pages follow. New rules belong in `chat/src/mention.rs` alone.

/** @import { Piece } from './syntax.js' */
import { EVERYONE, broadcasts, parse, prose, refined, withoutColours } from './syntax.js';

/** A hook may also use Slack's words for everyone. */
const EVERYONE_FOR_HOOKS = [...EVERYONE, 'channel', 'everyone'];

/** The scripts that put no space beside a name. The surrogates stand for the rarer Chinese characters. */
const UNSPACED = /[\u0e00-\u0eff\u1000-\u109f\u1780-\u17ff\u3005-\u9fff\uac00-\ud7af\uf900-\ufaff\ud840-\ud8bf]/;

/**
 * Returns true if a word continues behind a mark at an offset, as in `@john.citizen` and `@here/maps`.
 * @type {(mark: string, text: string, at: number) => boolean}
 */
const goesOnBehind = (mark, text, at) => text[at] === mark && /^[\p{L}\p{N}]/u.test(text.slice(at + 1, at + 3)) && !UNSPACED.test(text[at + 1]);

/** The characters that make a name a different one if they touch it. */
const NAME_PART = /[\p{L}\p{N}_-]/u;

/** An underscore that begins a word. In a text that has one, those at the edges of a mention may be marks. */
const ITALICS = /(^|[^\p{L}\p{N}_-])_/u;

/**
 * Splits a text into pieces, with the mentions that it seems to have.
 * @param {string} text
 * @param {string[]} names the people who can be mentioned
 * @param {boolean} [isHook] A hook cannot know who is here, so its `@all` is never a person.
 */
export function guessPieces(text, names, isHook = false) {
  const everyone = isHook ? EVERYONE_FOR_HOOKS : EVERYONE;
  const people = isHook ? names.filter(name => !everyone.includes(name.toLowerCase())) : names;
  const hasItalics = ITALICS.test(withoutColours(text));
  return refined(refined(parse(text), broadcasts), part => mentions(part, people, everyone, hasItalics));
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

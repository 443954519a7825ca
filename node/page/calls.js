// Who wrote a message, and whom its text calls.

/** @import { Message } from './api.js' */
import { isMe, me, memberCalled, names } from './group.js';
import { guessPieces } from './guess.js';
import { bodyOf } from './rooms.js';
import { EVERYONE, parse } from './syntax.js';

/** The characters that are shown on each side of a mention. */
const CONTEXT = 150;

/**
 * A hook's message is nobody's own, whichever member received it.
 * @param {Message} message
 */
export const isOwn = ({ hook, from_id }) => !hook && isMe(from_id);

/**
 * Returns the name of a message's author, without the suffix that marks a hook in plain text.
 * @param {Message} message
 */
export const authorOf = ({ hook, from }) => (hook ? from.replace(/\[hook\]$/, '') : from);

/**
 * Somebody called `all` who has left no longer keeps that word from calling everyone.
 * @param {string} name
 */
const canBeMentioned = name => Boolean(name) && (!EVERYONE.includes(name.toLowerCase()) || Boolean(memberCalled(name)));

/** A reserved name calls its account, whatever the nick. */
export const ownNames = () => [me.name, me.account].filter(Boolean);

/**
 * Fallback for members before 0.1.3, which send no `mentions`. The reader's name comes first, so that no similar name hides it.
 * @param {Message} message
 */
const guessed = ({ text, hook }) => guessPieces(text, text.includes('@') ? [...ownNames(), ...names()].filter(canBeMentioned) : [], hook);

/** @param {{ name: string | null }} mention */
const isForMe = ({ name }) => name === null || ownNames().includes(name);

/**
 * Splits a message into pieces.
 * @param {Message} message
 */
export function piecesOf(message) {
  if (!message.mentions) return guessed({ ...message, text: bodyOf(message) });
  const cut = message.label?.length ?? 0;
  const marks = message.mentions.flatMap(({ name, ranges }) => ranges.map(([start, end]) => ({ name, start: start - cut, end: end - cut })));
  // Where one word fits several names, the reader's is shown, or else the longest.
  marks.sort((one, other) => one.start - other.start || Number(isForMe(other)) - Number(isForMe(one)) || other.end - one.end);
  return parse(bodyOf(message), marks);
}

/**
 * Returns true if a message mentions this person or everyone. A file's name calls nobody.
 * @param {Message} message
 */
export const mentionsMe = message => !message.file && (message.mentions?.some(isForMe) ?? guessed(message).some(callsMe));

/** @param {{ kind: string, name?: string }} piece */
const callsMe = ({ kind, name }) => kind === 'everyone' || (kind === 'person' && ownNames().includes(name ?? ''));

/**
 * Returns the lines that call this person. Long ones are cut around the mention, which a NUL marks meanwhile.
 * @param {Message} message
 */
export function callingLines(message) {
  if (isOwn(message) || !mentionsMe(message)) return [];
  const text = piecesOf(message).map(piece => (piece.kind === 'block' ? '\n' : (callsMe(piece) ? '\0' : '') + piece.text)).join('');
  return [...new Set(text.split('\n'))].filter(line => line.includes('\0')).map(line => {
    const start = Math.max(0, line.indexOf('\0') - CONTEXT), end = start + 2 * CONTEXT;
    return `${start ? '…' : ''}${line.slice(start, end).replaceAll('\0', '').trim()}${end < line.length ? '…' : ''}`;
  });
}

// Who wrote a message, and whom its text calls.

/** @import { Message } from './api.js' */
import { isMe, me } from './group.js';
import { bodyOf } from './rooms.js';
import { parse } from './syntax.js';

/** The characters that are shown on each side of a mention. */
const CONTEXT = 150;

/** Finds the line with which an alert begins. */
const HEADER = /^(\*\*)?\[(FIRING|RESOLVED)\]/;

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

/** A reserved name calls its account, whatever the nick. */
export const ownNames = () => [me.name, me.account].filter(Boolean);

/** @param {{ name: string | null }} mention */
const isForMe = ({ name }) => name === null || ownNames().includes(name);

/**
 * Splits a message into pieces.
 * @param {Message} message
 */
export function piecesOf(message) {
  const cut = message.label?.length ?? 0;
  const { mentions = [] } = message;
  const marks = mentions.flatMap(({ name, ranges }) => ranges.map(([start, end]) => ({ name, start: start - cut, end: end - cut })));
  // Where one word fits several names, the reader's is shown, or else the longest.
  marks.sort((one, other) => one.start - other.start || Number(isForMe(other)) - Number(isForMe(one)) || other.end - one.end);
  return parse(bodyOf(message), marks);
}

/**
 * Returns true if a message mentions this person or everyone. A file's name calls nobody.
 * @param {Message} message
 */
export const mentionsMe = ({ file, mentions = [] }) => !file && mentions.some(isForMe);

/** @param {{ kind: string, name?: string }} piece */
const callsMe = ({ kind, name }) => kind === 'everyone' || (kind === 'person' && ownNames().includes(name ?? ''));

/**
 * Returns the lines of a message without its blocks of code, with a NUL before each mention of this person.
 * @param {Message} message
 */
const markedLines = message =>
  piecesOf(message).map(piece => (piece.kind === 'block' ? '\n' : (callsMe(piece) ? '\0' : '') + piece.text)).join('').split('\n');

/**
 * Returns the first line of the alert whose text calls this person, or undefined if the call stands above all alerts.
 * @param {Message} message
 */
export function callingHeader(message) {
  const lines = markedLines(message);
  const call = lines.findIndex(line => line.includes('\0'));
  return lines.slice(0, call + 1).findLast(line => HEADER.test(line))?.replaceAll('\0', '');
}

/**
 * Returns the lines that call this person. Long ones are cut around the mention.
 * @param {Message} message
 */
export function callingLines(message) {
  if (isOwn(message) || !mentionsMe(message)) return [];
  return [...new Set(markedLines(message))].filter(line => line.includes('\0')).map(line => {
    const start = Math.max(0, line.indexOf('\0') - CONTEXT), end = start + 2 * CONTEXT;
    return `${start ? '…' : ''}${line.slice(start, end).replaceAll('\0', '').trim()}${end < line.length ? '…' : ''}`;
  });
}

// Who wrote a message, and whom its text calls.

/** @import { Message } from './api.js' */
/** @import { Piece } from './syntax.js' */
import { isMe, me, memberCalled, names } from './group.js';
import { EVERYONE, parse } from './syntax.js';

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

/**
 * Splits a message into pieces. The reader's name comes first, so that no similar name hides a mention of it.
 * @param {Message} message
 */
export const piecesOf = ({ text, hook }) => parse(text, text.includes('@') ? [me.name, ...names()].filter(canBeMentioned) : [], hook);

/**
 * Returns true if a text mentions this person or everyone.
 * @param {Piece[]} pieces
 */
export const mentionsMe = pieces => pieces.some(({ kind, name }) => kind === 'everyone' || (kind === 'person' && name === me.name));

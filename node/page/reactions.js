// Who has reacted to which message, and the buttons that show it.

/** @import { Message } from './api.js' */
import { authorOf, isOwn } from './calls.js';
import { make, setChildren } from './dom.js';
import { personOf } from './group.js';
import { roomOf } from './rooms.js';
import { list, when } from './text.js';

export const ACK = 'ack';

/** The most reactions that the page remembers. Loading a part of the history brings its reactions back. */
const MAX_REACTIONS = 20_000;

/** @type {Map<string, Message>} By their own ids, in the order of their arrival. */
const known = new Map();

/** @type {Map<string | undefined, Set<Message>>} By the ids of their targets. */
const byTarget = new Map();

/** @type {WeakMap<Element, Message>} The message of each row of buttons. */
const targets = new WeakMap();

/** @type {Set<string | undefined>} The targets whose buttons are out of date. */
const stale = new Set();

/**
 * @typedef {object} Holding What the member's list says of a message's alerts.
 * @property {boolean} isWhole true if none of them may still need somebody
 * @property {string[]} [takers] Without them, the list has none of the alerts, and the reactions tell who took them.
 * @property {boolean} [isMine] true if the reader is among the takers
 * @property {string} [offer] the button's label while there are no takers
 */

/** @type {WeakMap<Element, Holding>} By row of buttons. */
const holdings = new WeakMap();

/**
 * Makes the button that takes a message's alerts follow the member's list.
 * @param {Element} line
 * @param {Holding} holding
 */
export function showHolding(line, holding) {
  const row = line.querySelector('.reactions'), message = row && targets.get(row);
  if (!message || JSON.stringify(holdings.get(row)) === JSON.stringify(holding)) return;
  holdings.set(row, holding);
  fillRow(row, message);
}

/** @param {Message} message */
const versionsOf = ({ id, replaces = [] }) => [...replaces, id];

/** @param {Pick<Message, 'index'>} message */
export const rank = ({ index }) => index ?? Number.MAX_SAFE_INTEGER;

/**
 * Orders reactions. Unconfirmed ones go by their authors' clocks, because scrolling back loads the later ones first.
 * @param {Message} one
 * @param {Message} other
 */
const inOrder = (one, other) => rank(one) - rank(other) || Date.parse(one.sent_at) - Date.parse(other.sent_at);

/** @param {Message} reaction */
export function noteReaction(reaction) {
  const { id, index, reply_to } = reaction;
  if (known.has(id)) return void (index && placeReaction(id, index));
  known.set(id, reaction);
  byTarget.set(reply_to, (byTarget.get(reply_to) ?? new Set()).add(reaction));
  if (known.size > MAX_REACTIONS) dropReaction(known.keys().next().value ?? '');
  changed(reaction);
}

/**
 * Takes the reactions in a stretch of a room's history. Those that it lacks were retracted during a break.
 * @param {string} room
 * @param {Message[]} entries
 */
export function noteReactions(room, entries) {
  const ids = new Set(entries.map(({ id }) => id));
  const first = entries[0]?.index ?? Infinity;
  const last = entries.findLast(({ index }) => index)?.index ?? 0;
  for (const [id, reaction] of known) {
    if (roomOf(reaction) === room && rank(reaction) > first && rank(reaction) < last && !ids.has(id)) dropReaction(id);
  }
  entries.filter(({ reaction }) => reaction).forEach(noteReaction);
}

/**
 * @param {string} id
 * @param {number | null} index
 */
export function placeReaction(id, index) {
  const reaction = known.get(id);
  if (reaction && reaction.index !== index) changed(Object.assign(reaction, { index }));
}

/** @param {string} id */
export function dropReaction(id) {
  const reaction = known.get(id);
  if (!reaction) return;
  const siblings = byTarget.get(reaction.reply_to);
  known.delete(id);
  siblings?.delete(reaction);
  if (!siblings?.size) byTarget.delete(reaction.reply_to);
  changed(reaction);
}

/**
 * Returns the reactions that stand, by emoji. Each person's last one counts.
 * @param {Message} message
 */
export function reactionsTo(message) {
  const all = versionsOf(message).flatMap(id => [...(byTarget.get(id) ?? [])]).sort(inOrder);
  /** @type {Map<string, Message[]>} */
  const standing = new Map([[ACK, []]]);
  for (const each of all) {
    const emoji = each.reaction?.with ?? '';
    const others = standing.get(emoji)?.filter(({ from_id }) => personOf(from_id) !== personOf(each.from_id)) ?? [];
    standing.set(emoji, each.reaction?.on ? [...others, each] : others);
  }
  return standing;
}

/**
 * Returns a row of buttons that keeps itself up to date.
 * @param {Message} message
 */
export function reactionRow(message) {
  const row = make('div', { className: 'reactions' });
  targets.set(row, message);
  fillRow(row, message);
  return row;
}

/** @param {Message} reaction */
function changed({ reply_to }) {
  if (stale.size === 0) queueMicrotask(refresh);
  stale.add(reply_to);
}

function refresh() {
  for (const row of document.querySelectorAll('.reactions')) {
    const message = targets.get(row);
    if (message && versionsOf(message).some(id => stale.has(id))) fillRow(row, message);
  }
  stale.clear();
}

/**
 * @param {Element} row
 * @param {Message} message
 */
function fillRow(row, message) {
  const before = [...row.querySelectorAll('button')];
  const hadFocus = row.contains(document.activeElement);
  const holding = holdings.get(row);
  const canBeTaken = message.alert?.state === 'firing' || Boolean(holding?.takers);
  const shown = [...reactionsTo(message)].filter(([emoji, given]) => given.length || (emoji === ACK && canBeTaken));
  setChildren(row, shown.map(([value, given]) => {
    const chip = before.find(each => each.value === value) ?? make('button', { name: 'toggle', value });
    return value === ACK ? describeAck(chip, given, message, holding) : describe(chip, given, message);
  }));
  if (hadFocus && !row.contains(document.activeElement)) row.closest('li')?.focus({ preventScroll: true });
}

/**
 * Returns what stands before "by ana". That is plain "Taken" only if no alert of the message may still need somebody.
 * @param {Message} message
 * @param {Holding} [holding]
 */
function takenWords({ firing }, holding) {
  if (!firing || holding?.isWhole) return 'Taken';
  // A single alert that was taken is open again if it has gone on firing for hours.
  return firing.length > 1 ? 'Partly taken' : 'Was taken';
}

/**
 * A reaction must not seem to approve of words that came later.
 * @param {Message} reaction
 * @param {Message} message
 */
const isOutdated = (reaction, message) => reaction.reply_to !== message.id;

/**
 * @param {Message[]} given
 * @param {Message} message
 */
const authorsOf = (given, message) => list(given.map(each => authorOf(each) + (isOutdated(each, message) ? ' (before the edit)' : '')));

/**
 * @param {HTMLButtonElement} chip
 * @param {Message[]} given
 * @param {Message} message
 */
function describe(chip, given, message) {
  const people = authorsOf(given, message);
  chip.setAttribute('aria-pressed', String(given.some(isOwn)));
  chip.classList.toggle('outdated', given.some(each => isOutdated(each, message)));
  // A screen reader would read the same names again.
  if (chip.title === people) return chip;
  chip.title = people;
  chip.textContent = `${chip.value} ${given.length}`;
  chip.setAttribute('aria-label', `${chip.textContent}: ${people}`);
  return chip;
}

/**
 * @param {HTMLButtonElement} chip
 * @param {Message[]} given
 * @param {Message} message
 * @param {Holding} [holding]
 */
function describeAck(chip, given, message, holding) {
  const { takers, isMine = false, offer = 'Take' } = holding ?? {};
  // A reaction outlasts its effect, for example if its author is removed.
  const valid = takers ? given.filter(({ from }) => takers.includes(from)) : given;
  const people = takers ? list(takers) : authorsOf(given, message);
  chip.setAttribute('aria-pressed', String(isMine || valid.some(isOwn)));
  chip.classList.toggle('outdated', valid.some(each => isOutdated(each, message)));
  chip.classList.toggle('offer', !people);
  chip.title = people || 'Tell everybody that you have taken this';
  const words = people ? `${takenWords(message, holding)} by ${people} ` : offer;
  const since = valid.at(0)?.sent_at;
  // A screen reader would read the same names again.
  if (chip.dataset.shown === `${words}${since}`) return chip;
  chip.dataset.shown = `${words}${since}`;
  chip.replaceChildren(words, since ? when(since) : '');
  return chip;
}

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
 * An acknowledgement may cover only some of a message's alerts, so it reads as "Taken" only while none is open.
 * @param {Element} line
 * @param {boolean} isTaken
 */
export function showTaken(line, isTaken) {
  const row = line.querySelector('.reactions'), message = row && targets.get(row);
  if (!message || row.matches('.taken') === isTaken) return;
  row.classList.toggle('taken', isTaken);
  fillRow(row, message);
}

/** @param {Message} message */
const versionsOf = ({ id, replaces = [] }) => [...replaces, id];

/** @param {Message} message */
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
  const shown = [...reactionsTo(message)].filter(([emoji, given]) => given.length || (emoji === ACK && message.alert?.state === 'firing'));
  const verb = takenWords(message, row);
  setChildren(row, shown.map(([value, given]) =>
    describe(before.find(chip => chip.value === value) ?? make('button', { name: 'toggle', value }), given, message, verb)));
  if (hadFocus && !row.contains(document.activeElement)) row.closest('li')?.focus({ preventScroll: true });
}

/**
 * Returns what stands before "by ana". That is plain "Taken" only if no alert of the message may still need somebody.
 * @param {Message} message
 * @param {Element} row
 */
function takenWords({ firing }, row) {
  if (!firing || row.matches('.taken')) return 'Taken';
  // A single alert that was taken is open again if it has gone on firing for hours.
  return firing.length > 1 ? 'Partly taken' : 'Was taken';
}

/**
 * @param {HTMLButtonElement} chip
 * @param {Message[]} given
 * @param {Message} message
 * @param {string} verb
 */
function describe(chip, given, message, verb) {
  /** @param {Message} reaction It must not seem to approve of words that came later. */
  const isOutdated = reaction => reaction.reply_to !== message.id;
  const people = list(given.map(each => authorOf(each) + (isOutdated(each) ? ' (before the edit)' : '')));
  const title = people || 'Tell everybody that you have taken this';
  chip.setAttribute('aria-pressed', String(given.some(isOwn)));
  chip.classList.toggle('outdated', given.some(isOutdated));
  chip.classList.toggle('offer', !people);
  // A screen reader would read the same names again.
  if (chip.title === title && chip.dataset.verb === verb) return chip;
  chip.dataset.verb = verb;
  chip.title = title;
  if (chip.value === ACK) {
    chip.replaceChildren(...(people ? [`${verb} by ${people} `, when(given[0].sent_at)] : ['Take']));
  } else {
    chip.textContent = `${chip.value} ${given.length}`;
    chip.setAttribute('aria-label', `${chip.textContent}: ${people}`);
  }
  return chip;
}

// Giving and withdrawing reactions, and the dialog that offers them.

/** @import { Message } from './api.js' */
import { act, newKey, reason } from './api.js';
import { authorOf, isOwn } from './calls.js';
import { $, ask, button, closeOnBackdrop, find, make } from './dom.js';
import { mayModerate } from './group.js';
import { answer } from './log.js';
import { isFromMember, onAction } from './message.js';
import { ACK, reactionsTo } from './reactions.js';
import { complain } from './taking.js';
import { list } from './text.js';

const COMMON = ['👍', '👎', '👀', '✅', '❤️', '🎉', '🙏', '😄', '🔥'];

/** The dialog's least distance from the edges of the window, in pixels. */
const MARGIN = 8;

const picker = find(HTMLDialogElement, '#picker');
const other = find(HTMLInputElement, '#picker input');

/** @param {string} emoji An emoji is the same with and without its variation selector. */
const bare = emoji => emoji.replaceAll('\ufe0f', '');

/**
 * @param {Message} message
 * @param {string} emoji
 */
const hasGiven = (message, emoji) => [...reactionsTo(message)].some(([each, given]) => bare(each) === bare(emoji) && given.some(isOwn));

/**
 * @param {Message} message
 * @param {string} emoji
 */
const toggle = (message, emoji, isOn = hasGiven(message, emoji)) =>
  act({ do: isOn ? 'unreact' : 'react', message: message.id, with: emoji, key: newKey() });

/** @param {Message} reaction */
const mayTakeDown = reaction => mayModerate() && !isOwn(reaction) && !isFromMember(reaction);

/**
 * Returns who has given an emoji. A reaction that this person may take down has a row of its own.
 * @param {[string, Message[]]} reactions
 */
function rowsOf([emoji, given]) {
  const rest = given.filter(reaction => !mayTakeDown(reaction));
  const rows = given.filter(mayTakeDown).map(reaction => {
    const ariaLabel = `Take down ${emoji} from ${authorOf(reaction)}`;
    const remover = Object.assign(button('Take down', () => takeDown(reaction.id, `${ariaLabel}?`).catch(complain)), { ariaLabel });
    return make('li', { className: 'row' }, make('span', {}, `${emoji} ${authorOf(reaction)}`), remover);
  });
  return rest.length ? [make('li', {}, `${emoji} ${list(rest.map(authorOf))}`), ...rows] : rows;
}

/**
 * @param {string} id
 * @param {string} question
 */
async function takeDown(id, question) {
  picker.close();
  if (!(await ask(question, [make('p', {}, 'The reaction disappears for everybody. The message stays.')], 'Take down'))) return;
  const { unreached = [], level_notice } = await act({ do: 'retract', message: id });
  if (unreached.length) answer(`The retraction has not reached ${list(unreached)} yet.`);
  if (level_notice) answer(level_notice);
}

/**
 * @param {Message} message
 * @param {HTMLElement} opener
 */
function pick(message, opener) {
  /** @param {string} emoji */
  const choose = emoji => toggle(message, emoji).then(() => picker.close(), error => ($('#picker .wrong').textContent = reason(error)));
  $('#picker div').replaceChildren(...[...COMMON, ACK].map(value =>
    Object.assign(button(value === ACK ? 'Take' : value, () => choose(value)), { value, ariaPressed: String(hasGiven(message, value)) })));
  // A touch screen has no tooltips that would tell who has reacted.
  $('#picker ul').replaceChildren(...[...reactionsTo(message)].flatMap(rowsOf));
  $('#picker .wrong').textContent = '';
  other.value = '';
  $('#picker form').onsubmit = event => {
    event.preventDefault();
    choose(other.value.trim());
  };
  const { left, bottom } = opener.getBoundingClientRect();
  // The focus returns to where it was, and the button will be hidden by then.
  opener.closest('li')?.focus({ preventScroll: true });
  picker.showModal();
  picker.style.left = `${Math.max(MARGIN, Math.min(left, innerWidth - picker.offsetWidth - MARGIN))}px`;
  picker.style.top = `max(${MARGIN}px, min(${bottom}px, 100% - ${picker.offsetHeight + MARGIN}px))`;
}

onAction('react', pick);
onAction('toggle', (message, pressed) => {
  // A card's button does what it shows. It follows the list of alerts, and so may disagree with the reader's last reaction.
  const isOnCard = pressed.matches(`.reactions [value=${ACK}]`);
  toggle(message, pressed.value, isOnCard ? pressed.matches('[aria-pressed=true]') : undefined).catch(complain);
});
closeOnBackdrop(picker);

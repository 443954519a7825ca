// Completion of names behind an `@`, and of commands behind a `/` that begins the draft.

import { $, face, find, make } from './dom.js';
import { chosen as reader } from './drafts.js';
import { me, names } from './group.js';
import { EVERYONE } from './syntax.js';

/** @typedef {{ word: string, hint?: string }} Choice The word has its sign. Only people have no hint. */

const MAX_CHOICES = 9;

const COMMANDS = [
  { word: '/topic', hint: 'Show or set the topic' },
  { word: '/room', hint: 'List the rooms, or open one' },
  { word: '/ack', hint: 'Take the latest alert' },
  { word: '/alerts', hint: 'List the open alerts' },
  { word: '/hook', hint: 'Manage incoming webhooks', isForOwner: true },
  { word: '/person', hint: 'Add, renew, confirm or remove accounts', isForOwner: true },
  { word: '/msg', hint: 'Write to one person' },
  { word: '/nick', hint: 'Change your name' },
  { word: '/help', hint: 'List all commands' },
];

const text = find(HTMLTextAreaElement, '#text'), box = $('#names');

/** @type {Choice[]} */
let choices = [];

let chosen = 0;

/** Where the caret stood when the choices were found. They fit nowhere else. */
let caret = 0;

/** Returns the part of a word that stands before the caret, with its sign, or undefined. */
const begun = () => text.value.slice(0, text.selectionStart).match(/^(\/\w*)$|(?:^|[\s(])(@[^\s@]*)$/)?.slice(1).join('');

/** @returns {Choice[]} */
function candidates() {
  const people = names().filter(name => name !== me.name && !EVERYONE.includes(name.toLowerCase())).map(name => ({ word: `@${name}` }));
  // In a private conversation, commands are text and nothing calls everyone.
  if (reader()) return people;
  return [
    ...people,
    ...EVERYONE.map(word => ({ word: `@${word}`, hint: 'Calls everyone' })),
    ...COMMANDS.filter(({ isForOwner }) => me.isOwner || !isForOwner),
  ];
}

/** @param {Choice[]} next */
function offer(next, number = 0) {
  [choices, chosen] = [next, number];
  box.hidden = choices.length === 0;
  box.replaceChildren(...choices.map(({ word, hint }, at) => {
    const content = hint ? [word, make('small', {}, hint)] : [face(word.slice(1)), word.slice(1)];
    const option = make('li', { id: `name-${at}`, role: 'option', ariaSelected: String(at === chosen) }, ...content);
    // The focus stays in the draft, and so does a phone's keyboard.
    option.onmousedown = event => event.preventDefault();
    option.onclick = () => accept(word);
    return option;
  }));
  if (box.hidden) text.removeAttribute('aria-activedescendant');
  else text.setAttribute('aria-activedescendant', `name-${chosen}`);
}

/** @param {string} word */
function accept(word) {
  if (text.selectionStart !== caret) return void offer([]);
  text.setRangeText(`${word} `, text.selectionStart - (begun()?.length ?? 0), text.selectionStart, 'end');
  text.dispatchEvent(new Event('input'));
}

/**
 * Handles a key that is meant for the list of choices. Returns false for any other.
 * @param {string} key
 */
export function completes(key) {
  if (choices.length === 0 || begun() === undefined) return false;
  if (key === 'Tab' || key === 'Enter') accept(choices[chosen].word);
  else if (key === 'Escape') offer([]);
  else if (key === 'ArrowDown') offer(choices, (chosen + 1) % choices.length);
  else if (key === 'ArrowUp') offer(choices, (chosen + choices.length - 1) % choices.length);
  else return false;
  return true;
}

text.addEventListener('input', () => {
  caret = text.selectionStart;
  const start = begun()?.toLowerCase();
  const fitting = start === undefined ? [] : candidates().filter(({ word }) => word.toLowerCase().startsWith(start));
  offer(fitting.some(({ word }) => word.toLowerCase() === start) ? [] : fitting.slice(0, MAX_CHOICES));
});
text.addEventListener('blur', () => offer([]));

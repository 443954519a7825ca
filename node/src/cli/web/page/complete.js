// Completion of names behind an `@`.

import { $, face, find, make } from './dom.js';
import { me, names } from './group.js';

const MAX_CHOICES = 6;

const text = find(HTMLTextAreaElement, '#text'), box = $('#names');

/** @type {string[]} */
let choices = [];

let chosen = 0;

/** Returns the part of a name that stands before the caret, or undefined. */
const begun = () => text.value.slice(0, text.selectionStart).match(/(?:^|[\s(])@([^\s@]*)$/)?.[1];

/** @param {string[]} next */
function offer(next, number = 0) {
  [choices, chosen] = [next, number];
  box.hidden = choices.length === 0;
  box.replaceChildren(...choices.map((name, at) => {
    const option = make('li', { id: `name-${at}`, role: 'option', ariaSelected: String(at === chosen) }, face(name), name);
    // The focus stays in the draft, and so does a phone's keyboard.
    option.onmousedown = event => event.preventDefault();
    option.onclick = () => accept(name);
    return option;
  }));
  if (box.hidden) text.removeAttribute('aria-activedescendant');
  else text.setAttribute('aria-activedescendant', `name-${chosen}`);
}

/** @param {string} name */
function accept(name) {
  text.setRangeText(`${name} `, text.selectionStart - (begun()?.length ?? 0), text.selectionStart, 'end');
  text.dispatchEvent(new Event('input'));
}

/**
 * Handles a key that is meant for the list of names. Returns false for any other.
 * @param {string} key
 */
export function completes(key) {
  if (choices.length === 0 || begun() === undefined) return false;
  if (key === 'Tab' || key === 'Enter') accept(choices[chosen]);
  else if (key === 'Escape') offer([]);
  else if (key === 'ArrowDown') offer(choices, (chosen + 1) % choices.length);
  else if (key === 'ArrowUp') offer(choices, (chosen + choices.length - 1) % choices.length);
  else return false;
  return true;
}

text.addEventListener('input', () => {
  const start = begun()?.toLowerCase();
  const fitting = start === undefined ? [] : names().filter(name => name !== me.name && name.toLowerCase().startsWith(start));
  offer(fitting.some(name => name.toLowerCase() === start) ? [] : fitting.slice(0, MAX_CHOICES));
});
text.addEventListener('blur', () => offer([]));

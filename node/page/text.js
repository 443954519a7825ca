// Text as people read it: hidden characters, times, sizes and lists.

import { make } from './dom.js';

const HIDDEN = /(?!\r\n|[\n\t])[\p{Cc}\u200b\u2028\u2029\u202d\u202e\u2060-\u2065\u206a-\u206f\ufeff]/gu;

/**
 * Writes out characters that could reverse or hide part of a line, as the console does. Direction marks stay.
 * @param {string} text
 */
export const visible = text => text.replace(HIDDEN, character => `\\u{${character.codePointAt(0)?.toString(16)}}`);

const clock = new Intl.DateTimeFormat(undefined, { hour: '2-digit', minute: '2-digit' });
const calendar = new Intl.DateTimeFormat(undefined, { weekday: 'short', day: 'numeric', month: 'short' });

/**
 * Returns a time of day, with the date if it is not today.
 * @param {string | number} at
 */
export function when(at) {
  const date = new Date(at);
  if (Number.isNaN(date.getTime())) return make('span');
  const today = date.toDateString() === new Date().toDateString();
  const time = make('time', { dateTime: date.toISOString() }, today ? clock.format(date) : `${calendar.format(date)}, ${clock.format(date)}`);
  if (today) time.dataset.day = date.toDateString();
  return time;
}

/** Adds the date to the times on the page whose day has ended. */
export function addDates() {
  for (const time of document.querySelectorAll(`time[data-day]:not([data-day="${new Date().toDateString()}"])`)) {
    time.removeAttribute('data-day');
    // A screen reader would read them all out.
    time.setAttribute('aria-live', 'off');
    time.textContent = when(time.getAttribute('datetime') ?? '').textContent;
  }
}

/** @param {number} time in ms */
export const span = time => (time < 1000 ? `${time < 10 ? time.toFixed(1) : Math.round(time)} ms` : `${(time / 1000).toFixed(1)} s`);

/** @param {number} count */
export const capped = count => (count > 999 ? '999+' : String(count));

/** @param {number} count */
export const bytes = count =>
  count < 1024 ? `${count} B` : count < 2 ** 20 ? `${(count / 1024).toFixed(1)} KiB` : `${(count / 2 ** 20).toFixed(1)} MiB`;

/**
 * Joins names as in a sentence.
 * @param {string[]} names
 */
export const list = names => (names.length < 2 ? names.join() : `${names.slice(0, -1).join(', ')} and ${names.at(-1)}`);

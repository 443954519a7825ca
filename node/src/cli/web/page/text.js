// Text as people read it: links, code, mentions, times and sizes.

/** @import { Child } from './dom.js' */
import { button, make } from './dom.js';

/** A block between two fences. A word right behind the first fence names the language. */
const FENCED = /(?:^|\n)```(?:[\w+#.-]*\r?\n)?([^]*?)\r?\n?```(?:\r?\n|$)/;

const INLINE = /`([^`\n]+)`/;
const LINK = /(https?:\/\/[^\s<>"\p{Cf}]+)/u;

/** The characters that make a name a different one if they touch it. */
const NAME_PART = /[\p{L}\p{N}_-]/u;

const HIDDEN = /(?!\r\n|[\n\t])[\p{Cc}\u200b\u2028\u2029\u202d\u202e\u2060-\u2065\u206a-\u206f\ufeff]/gu;

/**
 * Writes out characters that could reverse or hide part of a line, as the console does. Direction marks stay.
 * @param {string} text
 */
export const visible = text => text.replace(HIDDEN, character => `\\u{${character.codePointAt(0)?.toString(16)}}`);

/**
 * Splits a text at a pattern with one group, and renders the matches and the rest separately.
 * @param {string} text
 * @param {RegExp} pattern
 * @param {(match: string) => Child[]} inside
 * @param {(rest: string) => Child[]} outside
 */
const split = (text, pattern, inside, outside) => text.split(pattern).flatMap((part, at) => (at % 2 ? inside : outside)(part));

/**
 * Renders a message with its code, links and mentions of the given names. `own` is the reader's name.
 * @param {string} text
 * @param {string[]} [names]
 * @returns {Child[]}
 */
export function written(text, names = [], own = '') {
  /** @param {string} rest */
  const prose = rest => split(rest, LINK, link, words => highlighted(words, names, own));
  return split(visible(text), FENCED, block, rest => split(rest, INLINE, inline, prose));
}

/**
 * Links a URL without the punctuation of the sentence around it. A bracket that the URL opened belongs to it.
 * @param {string} word
 */
function link(word) {
  let end = 0, open = 0;
  for (let at = 0; at < word.length; at++) {
    if ('(['.includes(word[at])) open += 1;
    const closes = open > 0 && ')]'.includes(word[at]);
    if (closes) open -= 1;
    if (closes || !'.,:;!?)]'.includes(word[at])) end = at + 1;
  }
  const href = word.slice(0, end);
  return [make('a', { href, dir: 'ltr', target: '_blank', rel: 'noopener noreferrer' }, href), word.slice(end)];
}

/** @param {string} text */
const block = text => copyable(make('code', { tabIndex: 0 }, text), 'block');

/** @param {string} text */
const inline = text => copyable(make('code', {}, text), 'inline');

/**
 * @param {HTMLElement} code
 * @param {string} className
 */
function copyable(code, className) {
  // The style sheet supplies the label, so that selecting the message does not pick it up.
  const copier = button('', async () => {
    getSelection()?.selectAllChildren(code);
    // Pages on plain HTTP have no clipboard object.
    await navigator.clipboard?.writeText(code.textContent).catch(() => document.execCommand('copy'));
    if (!navigator.clipboard) document.execCommand('copy');
    copier.ariaLabel = 'Copied';
    setTimeout(() => (copier.ariaLabel = 'Copy'), 1500);
  }, 'copy');
  copier.ariaLabel = 'Copy';
  return [make('span', { className, dir: 'ltr' }, code, copier)];
}

/**
 * Returns the name that is mentioned by the `@` at an offset, if any.
 * @param {string} text
 * @param {number} at
 * @param {string[]} names
 */
export function mentionAt(text, at, names) {
  if (text[at] !== '@' || NAME_PART.test(text[at - 1] ?? '')) return undefined;
  return names.find(name =>
    text.slice(at + 1, at + 1 + name.length).toLowerCase() === name.toLowerCase() && !NAME_PART.test(text[at + 1 + name.length] ?? ''));
}

/**
 * @param {string} text
 * @param {string} name
 */
export const mentions = (text, name) => Boolean(name) && [...text.matchAll(/@/g)].some(({ index }) => mentionAt(text, index, [name]));

/**
 * @param {string} text
 * @param {string[]} names
 * @param {string} own
 */
function highlighted(text, names, own) {
  const parts = [];
  let done = 0;
  for (const { index } of text.matchAll(/@/g)) {
    const name = index >= done && mentionAt(text, index, names);
    if (!name) continue;
    const end = index + 1 + name.length;
    parts.push(text.slice(done, index), make('mark', { className: name === own ? 'me' : '' }, text.slice(index, end)));
    done = end;
  }
  return [...parts, text.slice(done)];
}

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
  return make('time', { dateTime: date.toISOString() }, today ? clock.format(date) : `${calendar.format(date)}, ${clock.format(date)}`);
}

/** @param {number} time in ms */
export const span = time => (time < 1000 ? `${time < 10 ? time.toFixed(1) : Math.round(time)} ms` : `${(time / 1000).toFixed(1)} s`);

/** @param {number} count */
export const bytes = count =>
  count < 1024 ? `${count} B` : count < 2 ** 20 ? `${(count / 1024).toFixed(1)} KiB` : `${(count / 2 ** 20).toFixed(1)} MiB`;

/**
 * Joins names as in a sentence.
 * @param {string[]} names
 */
export const list = names => (names.length < 2 ? names.join() : `${names.slice(0, -1).join(', ')} and ${names.at(-1)}`);

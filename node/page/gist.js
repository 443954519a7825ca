// What an alert with labels means: its severity, name, place and summary. The member chooses these parts.

/** @import { Alert, Gist, ListedAlert, Message } from './api.js' */
/** @import { Child } from './dom.js' */
import { make, setChildren } from './dom.js';
import { written } from './markup.js';
import { visible } from './text.js';

/** The alerts of one message that are in sight at first. */
const MAX_ROWS = 6;

const URGENCIES = ['high', 'unknown', 'medium', 'low'];

/**
 * Returns a number by which the most urgent alerts sort first.
 * @param {Partial<Gist>} gist
 */
export const rankOf = ({ urgency = 'unknown' }) => URGENCIES.indexOf(urgency);

/**
 * Returns the parts of a listed alert. One without labels, or whose text is retracted, has only a headline and a detail.
 * @param {ListedAlert} alert
 * @returns {Partial<Gist>}
 */
export const gistOf = alert => (alert.name === undefined ? { name: alert.headline, summary: alert.detail } : alert);

/**
 * Returns an alert's short form as one line of text, in the words of the console and of a page on a phone.
 * @param {Partial<Gist>} gist
 */
export function gistText({ severity, name = '', place_label, place, summary, labels = [] }) {
  let text = severity ? `${severity} ${name}` : name;
  if (place) text += ` (${place_label}=${place})`;
  if (summary) text += `: ${summary}`;
  if (labels.length) text += ` · ${labels.join(', ')}`;
  return visible(text);
}

/**
 * Returns the short form of a message's most urgent alert, or undefined if it has no alerts with labels.
 * @param {Message} message
 */
export function shortFormOf({ alert }) {
  if (!alert?.alerts) return undefined;
  const [first] = alert.alerts;
  const heading = alert.alerts.length > 1 && alert.heading ? `${visible(alert.heading)}: ` : '';
  return `[${first.state.toUpperCase()}] ${heading}${gistText(first)}`;
}

/**
 * Returns the severity, the name and the place.
 * @param {Partial<Gist>} gist
 * @returns {Child[]}
 */
export function titleOf({ severity, name = '', place_label, place }) {
  const title = make('bdi', { className: 'title' }, visible(name) || 'Alert');
  if (place) {
    /** @type {(text: string) => HTMLElement} */
    const faint = text => make('span', { className: 'faint' }, text);
    title.append(make('span', { className: 'where' }, faint(` (${visible(place_label ?? '')}=`), visible(place), faint(')')));
  }
  return severity ? [make('bdi', { className: 'severity' }, visible(severity)), ' ', title] : [title];
}

/**
 * Returns the summary, and then the labels that tell the alert from its neighbours.
 * @param {Partial<Gist>} gist
 */
export function summaryOf({ summary = '', labels = [] }) {
  if (!summary && !labels.length) return '';
  const element = make('span', { className: 'summary', dir: 'auto' }, written(summary));
  for (const label of labels) element.append(' ', make('bdi', { className: 'label' }, visible(label)));
  return element;
}

/**
 * Returns what a card shows below its headline: the summary of its only alert, or a row for each of several.
 * @param {Alert} alert
 */
export function gistsOf({ alerts = [] }) {
  const gists = make('div', { className: 'gists' });
  if (alerts.length === 1) gists.append(summaryOf(alerts[0]));
  else arrange(gists, alerts.map(rowOf));
  return gists;
}

/**
 * Returns the row of one of a card's alerts.
 * @param {Partial<Gist> & { id: string, state: 'firing' | 'resolved' }} gist
 */
export function rowOf(gist) {
  const isResolved = gist.state === 'resolved';
  const row = make('div', { className: 'gist' }, make('div', {}, make('span', { className: 'outcome' }), ...titleOf(gist), summaryOf(gist)));
  Object.assign(row.dataset, { alert: gist.id, urgency: gist.urgency ?? 'unknown' });
  showOutcome(row, isResolved ? '✓ Resolved' : '', isResolved);
  return row;
}

/**
 * Says in a row what has become of its alert. What is unchanged stays, or a screen reader would read it again.
 * @param {Element} row
 * @param {string} outcome
 * @param {boolean} isOver
 */
export function showOutcome(row, outcome, isOver) {
  const element = row.querySelector('.outcome');
  const text = outcome && `${outcome} `;
  if (element && element.textContent !== text) element.textContent = text;
  row.classList.toggle('over', isOver);
}

/**
 * Returns the rows that a card has from its own message.
 * @param {Element} line
 */
export const ownRowsOf = line => [...line.querySelectorAll('.gist:not([data-added])')];

/**
 * Gives the card of several alerts these rows.
 * @param {Element} line
 * @param {Element[]} rows
 */
export function setRows(line, rows) {
  const gists = line.querySelector('.gists');
  if (gists) arrange(gists, rows);
}

/**
 * Shows the first rows, and folds the others. A fold that the reader has opened stays open.
 * @param {Element} gists
 * @param {Element[]} rows
 */
function arrange(gists, rows) {
  if (rows.length <= MAX_ROWS) return setChildren(gists, rows);
  const fold = gists.querySelector('details') ?? make('details');
  const opener = fold.querySelector('summary') ?? make('summary', {}, 'Show more alerts');
  setChildren(fold, [opener, ...rows.slice(MAX_ROWS)]);
  return setChildren(gists, [...rows.slice(0, MAX_ROWS), fold]);
}

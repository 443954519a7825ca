// What an alert with labels means: its severity, name, place and summary. The member chooses these parts.

/** @import { Alert, Gist, Message } from './api.js' */
/** @import { Child } from './dom.js' */
import { make } from './dom.js';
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
  if (alerts.length === 0) return '';
  if (alerts.length === 1) return make('div', { className: 'gists' }, summaryOf(alerts[0]));
  const rows = alerts.map(gist => {
    const isResolved = gist.state === 'resolved';
    const row = make('div', { className: isResolved ? 'gist over' : 'gist' },
      make('span', { className: 'outcome' }, isResolved ? '✓ Resolved ' : ''), ...titleOf(gist), summaryOf(gist));
    Object.assign(row.dataset, { alert: gist.id, urgency: gist.urgency });
    return row;
  });
  const gists = make('div', { className: 'gists' }, ...rows.splice(0, MAX_ROWS));
  if (rows.length) gists.append(make('details', {}, make('summary', {}, 'Show more alerts'), ...rows));
  return gists;
}

/**
 * Calms the rows of a card whose alerts have ended since, and gives the card the urgency of the others.
 * @param {HTMLElement} line
 * @param {string[]} ended their ids
 */
export function showEnded(line, ended) {
  for (const row of line.querySelectorAll('.gist')) {
    const outcome = row.firstElementChild;
    const hasEnded = ended.includes(row.getAttribute('data-alert') ?? '');
    // A row that was posted as resolved stays as it is.
    if (!outcome || outcome.textContent.startsWith('✓') || row.matches('.over') === hasEnded) continue;
    row.classList.toggle('over', hasEnded);
    outcome.textContent = hasEnded ? '△ Ended ' : '';
  }
  const urgency = line.querySelector('.gist:not(.over)')?.getAttribute('data-urgency');
  if (urgency) line.dataset.urgency = urgency;
}

// What an alert of the member's list means to the reader, and the button that takes it or gives it back.

/** @import { ListedAlert } from './api.js' */
import { act, reason } from './api.js';
import { ownNames } from './calls.js';
import { ask, make } from './dom.js';
import { gistOf, gistText, rankOf } from './gist.js';
import { list } from './text.js';

/** How the list names a call to everybody. */
const EVERYBODY = 'all';

/** @param {string} name */
const isOwnName = name => ownNames().some(own => own.toLowerCase() === name.toLowerCase());

/** @param {ListedAlert} alert */
export const isForMe = ({ calls }) => calls.some(name => name === EVERYBODY || isOwnName(name));

/** @param {ListedAlert} alert */
export const isHeldByMe = ({ taken_by }) => taken_by.some(isOwnName);

/** @param {ListedAlert} alert */
export const stateOf = ({ state, taken_by }) => (state === 'open' ? 'Open' : `Taken by ${list(taken_by)}`);

/**
 * Returns the untaken alerts and then the others, each with the most urgent first. Equal ones keep their order.
 * @param {ListedAlert[]} alerts
 */
export const byNeed = alerts =>
  [...alerts].sort((one, other) => Number(one.state !== 'open') - Number(other.state !== 'open') || rankOf(one) - rankOf(other));

/**
 * Returns the alert that has most likely called the reader, or undefined if none of them does.
 * @param {ListedAlert[]} alerts
 */
export const callerAmong = alerts => byNeed(alerts.filter(isForMe)).at(0);

/**
 * Returns an alert's short form without its summary, for the label of a button.
 * @param {ListedAlert} alert
 */
export const labelOf = alert => gistText({ ...gistOf(alert), summary: '' }) || 'Alert';

/**
 * Shows an error in a dialog, because a complaint at the end of the conversation may be out of sight.
 * @param {unknown} error
 */
export const complain = error => ask('That did not work', [make('p', {}, reason(error))]);

/**
 * Returns the button that takes exactly this alert, or gives it back. There is none while only others have the alert.
 * @param {ListedAlert} alert
 * @param {HTMLButtonElement | null} [earlier] is used again, so that it keeps the focus
 */
export function takingButton(alert, earlier) {
  const isOpen = alert.state === 'open';
  if (!isOpen && !isHeldByMe(alert)) return undefined;
  const button = earlier ?? make('button', { type: 'button' });
  const name = isOpen ? 'take' : 'give_back';
  const label = isOpen ? 'Take' : 'Give back';
  button.onclick = () => act({ do: 'alerts', [name]: alert.id }).catch(complain);
  // A screen reader would read the same button again.
  if (button.name === name) return button;
  return Object.assign(button, { name, className: isOpen ? '' : 'quiet', textContent: label, ariaLabel: `${label} ${labelOf(alert)}` });
}

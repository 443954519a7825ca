// The list of alerts, and its count in the heading.

/** @import { ListedAlert } from './api.js' */
import { act, memberTime, reason } from './api.js';
import { $, ask, button, closeOnBackdrop, find, make, setChildren } from './dom.js';
import { gistText, rankOf, summaryOf, titleOf } from './gist.js';
import { me } from './group.js';
import { lookUp } from './message.js';
import { leaveFor } from './search.js';
import { capped, list, visible } from './text.js';

/** The rows that are shown at first, and that each step adds. */
const STEP = 50;

const dialog = find(HTMLDialogElement, '#board'), filter = find(HTMLInputElement, '#board input');

/** @type {ListedAlert[]} */
let alerts = [];

/** @type {Map<string, HTMLElement>} By their content, so that unchanged rows keep the focus. */
let rows = new Map();

let limit = STEP;

/**
 * @param {ListedAlert[]} latest
 * @param {boolean} isCurrent
 * @param {string} failure
 * @param {boolean} isComplete
 */
export function showAlerts(latest, isCurrent, failure, isComplete) {
  // Among equally urgent alerts, the member's order stays, which has the newest first.
  alerts = [...latest].sort((one, other) => Number(one.state !== 'open') - Number(other.state !== 'open') || rankOf(one) - rankOf(other));
  const open = alerts.filter(({ state }) => state === 'open').length, taken = alerts.length - open;
  let [count, summary] = isCurrent ? ['0', 'No alert is open.'] : ['…', 'Loading…'];
  if (alerts.length) [count, summary] = [open ? `${capped(open)} open` : `${capped(taken)} taken`, `${open} open, ${taken} taken`];
  if (!isComplete) [count, summary] = [`${count}?`, 'This list may be wrong: this member has missed messages or alerts.'];
  if (failure) [count, summary] = ['?', `This list may be out of date: ${failure}. Trying again…`];
  Object.assign($('#open-alerts b'), { textContent: count, className: open ? 'urgent' : '' });
  $('#open-alerts').title = summary;
  const status = $('#board [role=status]');
  if (status.textContent !== summary) Object.assign(status, { textContent: summary, className: failure || !isComplete ? 'caution' : '' });
  if (dialog.open) display();
}

/** @param {ListedAlert} alert */
const stateOf = ({ state, taken_by }) => (state === 'open' ? 'Open' : `Taken by ${list(taken_by)}`);

/** @param {ListedAlert} alert */
function detailsOf({ room, hook, since, calls }) {
  const minutes = Math.max(1, (memberTime() - Date.parse(since)) / 60_000);
  const [age, unit] = minutes < 120 ? [minutes, 'min'] : minutes < 2880 ? [minutes / 60, 'h'] : [minutes / 1440, 'days'];
  return visible(`${Math.floor(age)} ${unit} · #${room} · ${hook} · calls ${list(calls.map(name => `@${name}`)) || 'nobody'}`);
}

function display() {
  const query = filter.value.trim().toLowerCase(), focused = document.activeElement;
  /** @type {(alert: ListedAlert) => string} */
  const textOf = alert => `${alert.headline} ${alert.detail} ${gistText(alert)} ${stateOf(alert)} ${detailsOf(alert)}`.toLowerCase();
  const found = alerts.filter(alert => !query || textOf(alert).includes(query));
  rows = new Map(found.slice(0, limit).map(alert => {
    const key = JSON.stringify(alert), row = rows.get(key) ?? rowOf(alert);
    row.querySelector('small')?.replaceChildren(detailsOf(alert));
    return [key, row];
  }));
  setChildren($('#board ul'), [...rows.values()]);
  filter.hidden = alerts.length < 10 && !query;
  $('#unmatched').hidden = !query || found.length > 0;
  $('#more-alerts').hidden = found.length <= limit;
  if (!focused?.isConnected) $('#board ul').focus({ preventScroll: true });
}

/** @param {ListedAlert} alert */
function rowOf(alert) {
  const { id, state, message, urgency = 'unknown' } = alert;
  // An alert without labels has only a headline and a detail.
  const gist = alert.name === undefined ? { name: alert.headline, summary: alert.detail } : alert;
  const headline = gistText({ ...gist, summary: '' }) || 'Alert';
  /** @type {(label: string, run: () => Promise<unknown>, className?: string) => HTMLElement} */
  const action = (label, run, className) => Object.assign(
    button(label, () => run().catch(error => ask('That did not work', [make('p', {}, reason(error))])), className),
    { name: label.toLowerCase(), ariaLabel: `${label} ${headline}` });
  const show = async () => {
    if (!(await lookUp(message))) throw new Error('The message is not available at this member.');
    dialog.close();
    await leaveFor(message);
  };
  const close = async () => (await ask('Close this alert for everybody?', [headline], 'Close alert')) && act({ do: 'alerts', close: id });
  const row = make('li', { className: state === 'open' ? 'firing' : '' },
    make('p', {}, make('span', { className: 'state' }, stateOf(alert)), ' ', ...titleOf(gist), summaryOf(gist), make('small')),
    make('p', { className: 'buttons' },
      state === 'open' ? action('Take', () => act({ do: 'alerts', take: id }), '') : '',
      action('Show', show),
      me.isOwner || me.account ? action('Close', close) : ''));
  row.dataset.urgency = urgency;
  return row;
}

$('#open-alerts').addEventListener('click', () => {
  limit = STEP;
  filter.value = '';
  display();
  dialog.showModal();
});
$('#more-alerts').addEventListener('click', () => {
  limit += STEP;
  display();
  $(`#board li:nth-child(${limit - STEP + 1}) [name=show]`).focus();
});
$('#board .row button').addEventListener('click', () => dialog.close());
filter.addEventListener('input', display);
closeOnBackdrop(dialog);

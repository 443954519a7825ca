// The list of alerts: in its dialog, as a count in the heading, and as the answer to `/alerts`.

/** @import { ListedAlert } from './api.js' */
import { act, memberTime } from './api.js';
import { pointAt } from './cards.js';
import { $, ask, button, closeOnBackdrop, find, make, setChildren } from './dom.js';
import { gistOf, gistText, summaryOf, titleOf } from './gist.js';
import { me } from './group.js';
import { lookUp } from './message.js';
import { leaveFor } from './search.js';
import { byNeed, complain, labelOf, stateOf, takingButton } from './taking.js';
import { capped, list, visible } from './text.js';

/** The rows that are shown at first, and that each step adds. */
const STEP = 50;

/** The digits of an id that people see, as at a console. */
const SHOWN_DIGITS = 8;

const INCOMPLETE = 'This list may be wrong: this member has missed messages or alerts.';

const dialog = find(HTMLDialogElement, '#board'), filter = find(HTMLInputElement, '#board input');

/** @type {ListedAlert[]} */
let alerts = [];

/** @type {Map<string, HTMLElement>} By their content, so that unchanged rows keep the focus. */
let rows = new Map();

let limit = STEP;

/** The id of the alert that a link has opened the dialog for. */
let linked = '';

/**
 * @param {ListedAlert[]} latest
 * @param {boolean} isCurrent
 * @param {string} failure
 * @param {boolean} isComplete
 */
export function showAlerts(latest, isCurrent, failure, isComplete) {
  // Among equally urgent alerts, the member's order stays, which has the newest first.
  alerts = byNeed(latest);
  const open = alerts.filter(({ state }) => state === 'open').length, taken = alerts.length - open;
  let [count, summary] = isCurrent ? ['0', 'No alert is open.'] : ['…', 'Loading…'];
  if (alerts.length) [count, summary] = [open ? `${capped(open)} open` : `${capped(taken)} taken`, `${open} open, ${taken} taken`];
  if (!isComplete) [count, summary] = [`${count}?`, INCOMPLETE];
  if (failure) [count, summary] = ['?', `This list may be out of date: ${failure}. Trying again…`];
  Object.assign($('#open-alerts b'), { textContent: count, className: open ? 'urgent' : '' });
  $('#open-alerts').title = summary;
  const status = $('#board [role=status]');
  if (status.textContent !== summary) Object.assign(status, { textContent: summary, className: failure || !isComplete ? 'caution' : '' });
  if (dialog.open) display();
}

/**
 * Returns the answer to `/alerts`, with a paragraph for each alert. The member's own is a table, which no phone has room for.
 * @param {ListedAlert[]} listed
 * @param {boolean} isComplete
 */
export function listAsText(listed, isComplete) {
  const paragraphs = byNeed(listed).map(alert =>
    `${gistText(gistOf(alert))}\n${stateOf(alert)} · ${detailsOf(alert)} · id ${alert.id.slice(0, SHOWN_DIGITS)}`);
  if (paragraphs.length === 0) paragraphs.push('No alert is open.');
  if (!isComplete) paragraphs.push(INCOMPLETE);
  return paragraphs.join('\n\n');
}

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
  // The alert of a link stands first, so that it is in sight in a list of any length.
  found.sort((one, other) => Number(other.id === linked) - Number(one.id === linked));
  rows = new Map(found.slice(0, limit).map(alert => {
    const key = JSON.stringify(alert), row = rows.get(key) ?? rowOf(alert);
    row.querySelector('small')?.replaceChildren(detailsOf(alert));
    row.classList.toggle('linked', alert.id === linked);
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
  const { id, state, message, retracted, urgency = 'unknown' } = alert;
  const gist = gistOf(alert);
  const headline = labelOf(alert);
  /** @type {(label: string, run: () => Promise<unknown>) => HTMLElement} */
  const action = (label, run) =>
    Object.assign(button(label, () => run().catch(complain)), { name: label.toLowerCase(), ariaLabel: `${label} ${headline}` });
  const show = async () => {
    if (!(await lookUp(message))) throw new Error('The message is not available at this member.');
    dialog.close();
    await leaveFor(message);
    pointAt(message, id);
  };
  const close = async () => (await ask('Close this alert for everybody?', [headline], 'Close alert')) && act({ do: 'alerts', close: id });
  const row = make('li', { className: state === 'open' ? 'firing' : '' },
    make('p', {}, make('span', { className: 'state' }, stateOf(alert)), ' ', ...titleOf(gist), summaryOf(gist), make('small')),
    make('p', { className: 'buttons' },
      takingButton(alert) ?? '',
      retracted ? '' : action('Show', show),
      me.isOwner || me.account ? action('Close', close) : ''));
  row.dataset.urgency = urgency;
  return row;
}

/** @param {string} [id] that of an alert to show first */
export function openList(id = '') {
  linked = id;
  limit = STEP;
  filter.value = '';
  display();
  if (!dialog.open) dialog.showModal();
  $('#board section').scrollTop = 0;
}

$('#open-alerts').addEventListener('click', () => openList());
$('#more-alerts').addEventListener('click', () => {
  limit += STEP;
  display();
  $(`#board li:nth-child(${limit - STEP + 1}) [name=show]`).focus();
});
$('#board .row button').addEventListener('click', () => dialog.close());
filter.addEventListener('input', display);
closeOnBackdrop(dialog);

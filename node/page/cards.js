// Shows on each hook's message, its *card*, what has become of its alerts.
//
// All of this goes by the member's list. The reactions to a message do not tell who has its alerts: a reply takes one
// alert too, a later message may repeat it, and somebody who was removed no longer has it.

/** @import { ListedAlert, Message } from './api.js' */
/** @import { Holding } from './reactions.js' */
import { gistOf, gistText, ownRowsOf, rowOf, setRows, showOutcome } from './gist.js';
import { lines } from './lines.js';
import { centre, keepingPlace } from './log.js';
import { showState } from './message.js';
import { showHolding } from './reactions.js';
import { roomOf } from './rooms.js';
import { byNeed, callerAmong, isForMe, isHeldByMe, stateOf, takingButton } from './taking.js';
import { visible } from './text.js';

/** The most rows that a card gets from the list. A group may have a thousand alerts, and be repeated on many cards. */
const MAX_ADDED = 20;

/** @type {Map<string, ListedAlert>} */
let alerts = new Map();

/** False if the list may lack alerts that still fire. */
let isComplete = true;

/** @type {WeakSet<Element>} The lines that the list is known to cover. Any other would seem to have ended. */
const covered = new WeakSet();

/** @type {{ message?: string, alert?: string }} Where a link has last led. */
let linked = {};

/**
 * @param {ListedAlert[]} latest
 * @param {boolean} complete
 */
export function noteAlerts(latest, complete) {
  alerts = new Map(latest.map(alert => [alert.id, alert]));
  isComplete = complete;
}

/**
 * Brings cards up to date. They grow with their buttons, which must not push away the one that the reader is about to press.
 * @param {string[]} ids those of their messages
 */
export const describeCards = ids => keepingPlace(() => ids.forEach(describe));

/**
 * Marks one alert of a message that is in the window, and scrolls its button to the middle, where no bar covers it.
 * @param {string} id that of the message
 * @param {string} [wanted] without one, the alert that calls the reader
 */
export function pointAt(id, wanted) {
  const line = lines.get(id);
  if (!line?.message.hook) return;
  const { message, element } = line;
  const candidates = listedIn(message, message.firing ?? [...alerts.keys()].filter(each => alerts.get(each)?.message === id));
  const alert = wanted ?? (callerAmong(candidates) ?? byNeed(candidates).at(0))?.id;
  linked = { message: id, alert };
  if (covered.has(element)) describe(id);

  // The whole text takes the place of the rows.
  element.querySelector('.headline[aria-expanded=true]')?.dispatchEvent(new Event('click'));
  const row = element.querySelector(`[data-alert="${CSS.escape(alert ?? '')}"]`);
  row?.closest('details')?.setAttribute('open', '');
  for (const earlier of document.querySelectorAll('.linked')) earlier.classList.remove('linked');
  for (const each of [element, row]) each?.classList.add('linked');

  // A message's only firing alert has its button at the top of the card.
  const isOnlyOne = message.firing?.length === 1 && message.firing[0] === alert;
  const cardButton = element.querySelector('.reactions [value=ack]');
  centre(row && !isOnlyOne ? row.querySelector(':scope > button') ?? row : cardButton ?? element);
}

/**
 * Returns those of a message's alerts that have fired ever since. An alert keeps its id when it fires again after an end.
 * @param {Message} message
 * @param {string[]} ids
 */
const listedIn = (message, ids) =>
  ids.flatMap(id => alerts.get(id) ?? []).filter(alert => alert.message === message.id || Date.parse(message.sent_at) >= Date.parse(alert.since));

/** @param {string} id */
function describe(id) {
  const line = lines.get(id);
  if (!line) return;
  const { message, element } = line;
  covered.add(element);
  // A notice without a state names no alert, and has its button out of sight unless a link leads to it.
  const isLinkedNotice = linked.message === id && !message.alert?.state;
  const ids = message.firing ?? (isLinkedNotice && linked.alert ? [linked.alert] : []);
  if (ids.length === 0) return;

  const listed = listedIn(message, ids);
  const isUnknown = !isComplete && !ids.every(each => alerts.has(each));
  const hasEnded = listed.length === 0 && !isUnknown;
  showHolding(element, listed.length ? holdingOf(listed, ids.length > 1, isUnknown) : { isWhole: hasEnded });
  if (ids.length > 1) addRows(element, message, listed);
  describeRows(element, message, listed, isUnknown);
  if (message.alert?.state !== 'firing') return;
  const remark = hasEnded ? returnOf(ids, message) : stillOpen(listed);
  showState(element, hasEnded ? 'ended' : 'firing', remark && ` ${remark}`);
}

/**
 * Returns what the button of the whole card says. It takes the alerts that call the reader, or all if none does.
 * @param {ListedAlert[]} listed
 * @param {boolean} isGroup
 * @param {boolean} isUnknown true if the list may lack some of the card's alerts
 * @returns {Holding}
 */
function holdingOf(listed, isGroup, isUnknown) {
  const calling = listed.filter(isForMe);
  const meant = calling.length ? calling : listed;
  if (meant.some(({ state }) => state === 'open')) {
    const groupOffer = meant.length < listed.length ? 'Take mine' : 'Take all';
    return { isWhole: false, takers: [], offer: isGroup ? groupOffer : 'Take' };
  }
  return {
    isWhole: !isUnknown && listed.every(({ state }) => state === 'taken'),
    takers: [...new Set(listed.flatMap(({ taken_by }) => taken_by))],
    isMine: listed.some(isHeldByMe),
  };
}

/**
 * Names what still needs somebody in a group that is partly taken.
 * @param {ListedAlert[]} listed
 */
function stillOpen(listed) {
  const open = listed.filter(({ state }) => state === 'open');
  if (open.length === 0 || open.length === listed.length) return '';
  const name = open[0].name ? gistText(open[0]) : visible(open[0].headline);
  return `Still open: ${name}${open.length > 1 ? ` and ${open.length - 1} more` : ''}`;
}

/**
 * Says where alerts that have ended since a message fire again, if any does.
 * @param {string[]} ids
 * @param {Message} message
 */
function returnOf(ids, message) {
  const again = ids.flatMap(id => alerts.get(id) ?? []);
  if (again.length === 0) return '';
  const isBelow = again.some(({ room, retracted }) => room === roomOf(message) && !retracted);
  return isBelow ? 'Fires again further down' : 'Fires again: see Alerts';
}

/**
 * Adds rows for the alerts that a message does not describe: those behind its first twenty, and all that have no labels.
 * @param {HTMLElement} element
 * @param {Message} message
 * @param {ListedAlert[]} listed
 */
function addRows(element, message, listed) {
  const described = new Set(message.alert?.alerts?.map(({ id }) => id));
  const others = listed.filter(({ id }) => !described.has(id));
  const byInterest = [
    ...others.filter(({ id }) => id === linked.alert),
    ...others.filter(isHeldByMe),
    ...others.filter(isForMe),
    ...others.filter(({ state }) => state === 'taken'),
    ...others,
  ];
  const chosen = new Set([...new Set(byInterest)].slice(0, MAX_ADDED));
  const before = new Map([...element.querySelectorAll('[data-added]')].map(row => [row.getAttribute('data-added'), row]));
  // They keep the message's order, so that a row stays where it is when somebody takes it.
  const added = others.filter(alert => chosen.has(alert)).map(alert => {
    // The text is part of the key, so that it goes when it is retracted.
    const key = `${alert.id} ${gistText(gistOf(alert))}`;
    const row = before.get(key) ?? rowOf({ ...gistOf(alert), id: alert.id, state: 'firing' });
    row.setAttribute('data-added', key);
    return row;
  });
  setRows(element, [...ownRowsOf(element), ...added]);
}

/**
 * Says in each row who has its alert, or that it has ended. The card gets the urgency of those that have not.
 * @param {HTMLElement} element
 * @param {Message} message
 * @param {ListedAlert[]} listed
 * @param {boolean} isUnknown
 */
function describeRows(element, message, listed, isUnknown) {
  const { firing = [] } = message;
  for (const row of element.querySelectorAll('.gist')) {
    const id = row.getAttribute('data-alert') ?? '';
    // A row that was posted as resolved stays as it is.
    if (!firing.includes(id)) continue;
    const alert = listed.find(each => each.id === id);
    const hasEnded = !alert && !isUnknown;
    let outcome = alert?.state === 'taken' ? stateOf(alert) : '';
    if (hasEnded) outcome = alerts.has(id) ? `△ Ended · ${returnOf([id], message)}` : '△ Ended';
    showOutcome(row, outcome, hasEnded);

    const earlier = /** @type {HTMLButtonElement | null} */ (row.querySelector(':scope > button'));
    const button = alert && firing.length > 1 ? takingButton(alert, earlier) : undefined;
    if (!button) earlier?.remove();
    else if (!earlier) row.append(button);
  }
  const urgency = element.querySelector('.gist:not(.over)')?.getAttribute('data-urgency');
  if (urgency) element.dataset.urgency = urgency;
}

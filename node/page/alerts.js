// The sounds and notifications that the person has asked for, and the warning when this page cannot give them.
//
// The wish for them moves along to another member. The browser's permission does not: it belongs to one origin.

/** @import { Message } from './api.js' */
/** @import { Destination } from './notifications.js' */
/** @import { Setting } from './session.js' */
import { callerIn } from './caller.js';
import { authorOf } from './calls.js';
import { sleep } from './clock.js';
import { $, ask, entitle, make } from './dom.js';
import { excerpt } from './markup.js';
import { isRetracted } from './message.js';
import { askPermission, canNotify, notify, obstacle } from './notifications.js';
import { roomOf } from './rooms.js';
import { save, tab } from './session.js';
import { chime, startSound } from './sound.js';
import { localStorage } from './storage.js';

/** The longest time in ms for which a notification delays a move. */
const PARTING = 500;

/** The most origins that are remembered as allowing notifications. */
const MAX_ORIGINS = 32;

/** @type {Record<Setting, () => Promise<boolean>>} */
const works = { sound: startSound, notify: canNotify };

/** @type {Record<Setting, boolean>} The alerts that are wanted and do not work. */
const broken = { sound: false, notify: false };

/** @param {Setting} setting */
const isOn = setting => localStorage.getItem(setting) === 'on';

/**
 * @param {Setting} setting
 * @param {boolean} on
 */
const turn = (setting, on) => localStorage.setItem(setting, on ? 'on' : '');

/**
 * Alerts the person to a call.
 * @param {Message} message
 * @param {boolean} [silent] true if it only takes the place of an earlier notification
 */
export async function raise(message, silent) {
  if (isOn('sound') && !silent) check('sound').then(chime);
  if (!isOn('notify')) return;
  const { text, alert } = await callerIn(message);
  // A retraction withdraws only the notifications that are already shown.
  if (isRetracted(message.id)) return;
  // A locked screen shows notifications, so they leave out private text. No person's name has a space.
  const body = message.to ? 'A private message' : excerpt(text);
  const title = `${authorOf(message)}${message.hook ? ' (hook)' : ''}${message.room ? ` in #${message.room}` : ''}`;
  broken.notify = !(await notify(title, { body, tag: message.id, data: destinationOf(message, alert), ...(silent && { silent }) }));
  display();
}

/**
 * @param {Message} message
 * @param {string} [alert] the id of the alert that the notification names
 * @returns {Destination | null}
 */
function destinationOf(message, alert) {
  if (message.to) return null;
  if (!message.hook) return { room: roomOf(message) };
  return alert ? { message: message.id, alert } : { message: message.id };
}

/**
 * Says that alerts may end, while this origin still can. The page at the next one may have no way to reach the person.
 * @param {string} url
 */
export async function warnOfMove(url) {
  if (!isOn('notify') || tab.notifying?.includes(new URL(url).origin)) return;
  const body = 'The chat has moved to another member. Open its tab, and turn notifications on if it asks.';
  await Promise.race([notify('Notifications may be off', { body, tag: 'moved', requireInteraction: true }, true), sleep(PARTING)]);
}

/** @param {Setting} setting */
async function check(setting) {
  broken[setting] = isOn(setting) && !(await works[setting]()) && isOn(setting);
  if (setting === 'notify') {
    const others = (tab.notifying ?? []).filter(origin => origin !== location.origin);
    tab.notifying = [...others, ...(isOn(setting) && !broken.notify ? [location.origin] : [])].slice(-MAX_ORIGINS);
    save();
  }
  display();
}

const checkAll = () => Promise.all([check('sound'), check('notify')]);

function display() {
  const hindrance = broken.notify ? obstacle() : '', isPartial = !broken.notify && isOn('notify');
  const why = broken.notify ? hindrance || 'They need your permission at this address.' : 'The browser plays no sound until you click.';
  const text = `${isPartial ? 'The sound is' : 'Notifications are'} off. ${why}`;
  $('#muted').hidden = !broken.sound && !broken.notify;
  // A screen reader would read the same warning again.
  if ($('#muted span').textContent !== text) $('#muted span').textContent = text;
  $('#unmute').hidden = Boolean(hindrance) && !broken.sound;
  entitle('alerts', $('#muted').hidden ? '' : `${isPartial ? 'Sound' : 'Notifications'} off ·`);
}

/**
 * Returns a box that is ticked only while its alert works.
 * @param {Setting} setting
 * @param {string} label
 */
function toggle(setting, label) {
  const box = make('input', { type: 'checkbox', name: setting, checked: isOn(setting) && !broken[setting] });
  const hint = make('small', { role: 'status' }, setting === 'notify' && !box.checked ? obstacle() : '');
  box.onchange = async () => {
    if (box.checked) {
      box.checked = false;
      if (setting === 'notify') await askPermission();
      box.checked = await works[setting]();
    }
    turn(setting, box.checked);
    if (setting === 'notify') hint.textContent = box.checked ? '' : obstacle();
    else if (box.checked) chime();
    check(setting);
  };
  return [make('label', {}, box, ` ${label}`), hint];
}

$('#alerts').addEventListener('click', () => ask('Notifications', [
  make('p', {}, 'When somebody mentions you or everyone, replies to you, or writes to you alone:'),
  ...toggle('sound', 'Play a sound'),
  ...toggle('notify', 'Show a notification'),
]));
$('#unmute').addEventListener('click', async () => {
  if (broken.notify) await askPermission();
  checkAll();
});
$('#stay-muted').addEventListener('click', () => {
  if (broken.notify) turn('notify', false);
  else turn('sound', false);
  checkAll();
});
for (const type of ['click', 'keydown']) addEventListener(type, () => broken.sound && check('sound'));
addEventListener('focus', checkAll);
addEventListener('storage', ({ key }) => (key === 'sound' || key === 'notify') && check(key));
navigator.permissions?.query({ name: 'notifications' }).then(status => (status.onchange = checkAll), () => {});
checkAll();

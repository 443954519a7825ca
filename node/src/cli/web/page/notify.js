// Attention: the unread marker and count, the sound, and notifications.

/** @import { Message } from './api.js' */
import { holdsStream } from './connection.js';
import { $, ask, make } from './dom.js';
import { me } from './group.js';
import { isWatched, toEnd } from './log.js';
import { mentions, visible } from './text.js';

/** @type {Map<string, boolean>} The unread messages, and whether each is meant for this person. */
const unread = new Map();

/** @type {Map<string, Notification>} */
const notifications = new Map();

/** @type {AudioContext | undefined} */
let audio;

/** @param {'sound' | 'notify'} setting */
const isOn = setting => localStorage.getItem(setting) === 'on';

/** Browsers offer notifications only on HTTPS and on this machine. */
const canNotify = () => isSecureContext && 'Notification' in window && Notification.permission !== 'denied';

/**
 * Draws attention to a new message of somebody else's.
 * @param {Message} message
 * @param {Element} [line]
 */
export function notice(message, line) {
  const isPersonal = Boolean(message.to) || mentions(message.text, me.name);
  if (!isWatched()) {
    if (unread.size === 0) clearMarker();
    if (unread.size === 0) line?.classList.add('unread');
    if (unread.size < 1000) unread.set(message.id, isPersonal);
    recount();
  }
  if (!isPersonal || !holdsStream() || (isWatched() && document.hasFocus())) return;
  if (isOn('sound')) chime();
  if (isOn('notify') && canNotify() && Notification.permission === 'granted') notify(message);
}

/** @param {Message} message */
function notify({ id, from, to, text }) {
  try {
    // A locked screen shows notifications, so they leave out private text.
    const notification = new Notification(from, { body: to ? 'A private message' : visible(text.slice(0, 200)), tag: id });
    notification.onclick = () => focus();
    notification.onclose = () => notifications.delete(id);
    notifications.set(id, notification);
  } catch {
    // Android allows them only from a service worker.
  }
}

/** @param {string} id a retracted message */
export function withdraw(id) {
  notifications.get(id)?.close();
  unread.delete(id);
  recount();
}

export const clearMarker = () => document.querySelector('.unread')?.classList.remove('unread');

/** Updates the count in the title and on the button that leads to the end. */
export function recount() {
  if (isWatched()) unread.clear();
  const count = unread.size > 999 ? '999+' : unread.size, personal = [...unread.values()].filter(Boolean).length;
  document.title = unread.size ? `(${count})${personal ? ' @' : ''} Folkmoot` : 'Folkmoot';
  $('#latest').hidden = isWatched() || document.hidden || !$('#found').hidden;
  $('#latest').textContent = unread.size ? `${count} new${personal ? `, ${personal} for you` : ''}` : 'Go to the latest';
  Object.assign($('#unread'), { hidden: !unread.size, textContent: count });
}

function chime() {
  audio ??= new AudioContext();
  const tone = new OscillatorNode(audio, { frequency: 880 }), volume = new GainNode(audio), now = audio.currentTime;
  volume.gain.setValueAtTime(0.15, now).exponentialRampToValueAtTime(0.001, now + 0.4);
  tone.connect(volume).connect(audio.destination);
  audio.resume();
  tone.start();
  tone.stop(now + 0.4);
}

/**
 * @param {'sound' | 'notify'} setting
 * @param {string} label
 * @param {() => Promise<boolean>} enable
 */
function toggle(setting, label, enable, disabled = false) {
  const box = make('input', { type: 'checkbox', checked: isOn(setting) && !disabled, disabled });
  box.onchange = async () => {
    box.checked &&= await enable();
    localStorage.setItem(setting, box.checked ? 'on' : '');
  };
  return make('label', {}, box, ` ${label}`);
}

$('#alerts').addEventListener('click', () => ask('Alerts', [
  make('p', {}, 'When somebody mentions you or writes to you alone:'),
  toggle('sound', 'Play a sound', async () => chime() ?? true),
  toggle('notify', 'Show a notification', async () => (await Notification.requestPermission()) === 'granted', !canNotify()),
  canNotify() ? '' : make('small', {}, 'This browser blocks notifications here. They need HTTPS and your permission.'),
]));
$('#latest').addEventListener('click', () => toEnd().then(recount));
$('#scroll').addEventListener('scroll', recount);
document.addEventListener('visibilitychange', recount);

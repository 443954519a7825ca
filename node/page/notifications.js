// The system's notifications: from the page where it may show them, and otherwise through a service worker.

import { sleep } from './clock.js';

/** The longest wait for the service worker, in ms. */
const STARTING = 5000;

/** @type {Map<string, Notification>} Those that the page shows itself, by their tags. */
const shown = new Map();

/** @type {Promise<ServiceWorkerRegistration | undefined> | undefined} */
let worker;

/** @type {boolean | undefined} Whether the page can show one itself, once that is known. Android forbids it. */
let canConstruct;

/** @typedef {{ room?: string, message?: string, alert?: string }} Destination Where a click leads, as in the query of a link. */

/** @type {(destination: Destination) => void} */
let onClick = () => {};

/** @param {typeof onClick} listener is called with the `data` of a clicked notification */
export function onNotificationClick(listener) {
  onClick = listener;
  try {
    navigator.serviceWorker.onmessage = ({ data }) => listener(data);
  } catch {
    // There are no service workers on plain HTTP, or where cookies are blocked.
  }
}

/** Browsers offer notifications only on HTTPS and on this machine. */
const permission = () => (isSecureContext && 'Notification' in window ? Notification.permission : undefined);

/** Returns the reason why asking for permission is of no use, if there is one. */
export function obstacle() {
  if (!isSecureContext) return 'Notifications need HTTPS.';
  if (!permission()) return 'This browser has no notifications.';
  if (permission() === 'denied') return 'The browser blocks notifications here: allow them in its settings for this site.';
  return permission() === 'granted' && canConstruct === false ? 'This browser shows notifications only with a certificate that it trusts.' : '';
}

/** Asks for permission. Browsers allow that only in answer to a click. */
export const askPermission = async () => permission() === 'default' && Notification.requestPermission();

/** Resolves to true if a notification would show. */
export async function canNotify() {
  if (permission() !== 'granted') return false;
  if (await (worker ??= register())) return true;
  // The next check tries the worker again, since the member may only have been slow.
  worker = undefined;
  // Only an attempt tells whether the page can do without it.
  if (canConstruct === undefined && construct('', { tag: 'probe', silent: true })) shown.get('probe')?.close();
  return Boolean(canConstruct);
}

/** Chrome refuses a service worker on a certificate that it does not trust, even if the person has accepted it. */
async function register() {
  try {
    const active = navigator.serviceWorker.register('notifier.js').then(() => navigator.serviceWorker.ready);
    return (await Promise.race([active, sleep(STARTING)])) ?? undefined;
  } catch {
    return undefined;
  }
}

/**
 * Shows a notification, and resolves to false if that fails.
 * @param {string} title
 * @param {NotificationOptions & { tag: string }} options
 * @param {boolean} [outlivesPage] The page's own notifications may close with it.
 */
export async function notify(title, options, outlivesPage = false) {
  if (permission() !== 'granted') return false;
  if (outlivesPage) return (await delegate(title, options)) || construct(title, options);
  return construct(title, options) || delegate(title, options);
}

/** @param {string} tag */
export async function withdraw(tag) {
  shown.get(tag)?.close();
  for (const notification of (await (await worker)?.getNotifications({ tag })) ?? []) notification.close();
}

/**
 * @param {string} title
 * @param {NotificationOptions & { tag: string }} options
 */
function construct(title, options) {
  try {
    const notification = new Notification(title, options);
    notification.onclick = () => {
      focus();
      if (options.data) onClick(options.data);
      notification.close();
    };
    notification.onclose = () => shown.delete(options.tag);
    shown.set(options.tag, notification);
    return (canConstruct = true);
  } catch {
    return (canConstruct = false);
  }
}

/**
 * @param {string} title
 * @param {NotificationOptions} options
 */
const delegate = async (title, options) =>
  (await (worker ??= register()))?.showNotification(title, options).then(() => true, () => false) ?? false;

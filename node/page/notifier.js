// The service worker through which phones show notifications. It handles their clicks, and never sees a request.

// The checker knows the types of a page, which lack those of a service worker.
const worker = /** @type {any} */ (self);

/**
 * Brings the chat to the front, or opens it.
 * @param {Record<string, string> | null} destination the query of a link to a room or an alert
 */
async function showChat(destination) {
  const { scope } = worker.registration;
  /** @type {{ url: string, focus: () => Promise<unknown>, postMessage: (data: unknown) => void }[]} */
  const tabs = await worker.clients.matchAll({ type: 'window', includeUncontrolled: true });
  const tab = tabs.find(({ url }) => url.startsWith(scope));
  if (destination) tab?.postMessage(destination);
  await (tab?.focus() ?? worker.clients.openWindow(destination ? `${scope}?${new URLSearchParams(destination)}` : scope));
}

worker.addEventListener('install', () => worker.skipWaiting());
worker.addEventListener('notificationclick', (/** @type {any} */ event) => {
  event.notification.close();
  // A page that has moved is at another origin, out of this worker's reach.
  if (event.notification.tag !== 'moved') event.waitUntil(showChat(event.notification.data));
});

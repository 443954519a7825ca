// The service worker through which phones show notifications. It handles their clicks, and never sees a request.

// The checker knows the types of a page, which lack those of a service worker.
const worker = /** @type {any} */ (self);

/**
 * Brings the chat to the front, or opens it.
 * @param {string | null} room
 */
async function showChat(room) {
  const { scope } = worker.registration;
  /** @type {{ url: string, focus: () => Promise<unknown>, postMessage: (room: string) => void }[]} */
  const tabs = await worker.clients.matchAll({ type: 'window', includeUncontrolled: true });
  const tab = tabs.find(({ url }) => url.startsWith(scope));
  if (room) tab?.postMessage(room);
  await (tab?.focus() ?? worker.clients.openWindow(room ? `${scope}?${new URLSearchParams({ room })}` : scope));
}

worker.addEventListener('install', () => worker.skipWaiting());
worker.addEventListener('notificationclick', (/** @type {any} */ event) => {
  event.notification.close();
  // A page that has moved is at another origin, out of this worker's reach.
  if (event.notification.tag !== 'moved') event.waitUntil(showChat(event.notification.data));
});

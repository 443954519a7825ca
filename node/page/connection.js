// The stream of events: shared among tabs, resumed after a break, and moved to another member if this one is gone.
//
// Browsers allow six connections to a host, so only one tab holds the stream and relays it. A tab claims the stream when
// it opens, comes into view or stops hearing from the holder, and the latest claim wins.

import { abandonRequests, act, authorization } from './api.js';
import { after, sleep } from './clock.js';
import { THIS_PAGE } from './identity.js';
import { refusalOf } from './refusal.js';
import { guest, hasLeft, tab } from './session.js';

/**
 * @typedef {'here' | 'gone' | 'blocked' | 'nameless' | 'closed' | 'stranger' | 'lapsed' | 'replaced' | 'signed_out'} State
 *   `blocked` is held up by a proxy, `nameless` has to join, `closed` may not, and `stranger` has no valid token.
 *   A member can make a `lapsed` link work again, and has given a new one for a link that is `replaced`.
 *   A token is `signed_out` after a sign-out at another address, or in another browser.
 */
/** @typedef {{ id: string, url: string, records?: boolean, isLost?: boolean, query?: string }} Listed */
/** @typedef {{ event: string } & Record<string, any>} ChatEvent */
/** @typedef {{ claim?: number, release?: true, state?: State, move?: string, id?: string, event?: ChatEvent }} Signal */

/** The silence after which the member hangs, in ms. It gives a sign of life every 2 s. */
const SILENCE = 5000;

/** The longest pause before another try, in ms. */
const LONGEST_PAUSE = 2000;

/** The time in ms that this member has to show that it is alive, once the stream is broken. */
const GRACE = 1500;

/** The tries after which a guest leaves a member that answers but opens no stream. */
const MAX_REFUSALS = 4;

const channel = new BroadcastChannel(tab.guest?.token ?? tab.link);

// The worker must be loaded while the member still serves it.
let prober = loadProber();

/** @type {Listed[]} */
let pages = [];

/** @type {Map<string, Listed>} Every page that was listed, by URL, unless its member has said goodbye or is known to be removed. */
const known = new Map();

/** @type {Listed[]} Where to move while the member is cut off and lists only itself. */
let fallbacks = [];

/**
 * `beforeMove` is called in one tab, and `onMove` in all.
 * @type {{ onEvent: (event: ChatEvent, id?: string) => void, onState: (state: State) => void,
 *   beforeMove: (url: string) => Promise<void>, onMove: (url: string) => void }}
 */
let listener;

/** @type {AbortController | null} Set while this tab holds the stream. */
let holding = null;

let latestClaim = 0, lastId = '', isDisplaced = false, stopWatchdog = () => {};

export const holdsStream = () => holding !== null;

/**
 * Returns true if the member at a URL gets a guest's private messages from the group.
 * @param {string} url
 */
export const hasRecords = url => Boolean(known.get(url)?.records);

/**
 * Resolves to the JSON of a seal for `moveTo`, or to null without an answer.
 * @param {string} url
 * @param {string} [person] the only one who may get its key. A member of 0.1.6 cannot be told that.
 */
export const requestKey = (url, person) => probe([{ id: known.get(url)?.id ?? '', url, query: person ? `?key=${person}` : '?key' }]);

/**
 * Passes every event and every change of the connection to a listener, from now on.
 * @param {typeof listener} to
 */
export function follow(to) {
  listener = to;
  channel.onmessage = ({ data }) => receive(data);
  addEventListener('online', claim);
  addEventListener('focus', () => isDisplaced && claim());
  addEventListener('pagehide', () => holding && channel.postMessage({ release: true }));
  document.addEventListener('visibilitychange', () => !document.hidden && !holding && claim());
  claim();
}

/**
 * Hands an event of the page's own making to every tab.
 * @param {ChatEvent} event
 */
export const share = event => publish({ event });

/** Ends this tab's part in the stream, for a sign-out. */
export function disconnect() {
  channel.onmessage = null;
  holding?.abort();
  holding = null;
}

/** Opens the stream in this tab, at once. */
export function claim() {
  if (hasLeft && !guest) return;
  stopWatchdog();
  holding?.abort();
  holding = new AbortController();
  isDisplaced = false;
  // The fraction settles claims within one millisecond.
  latestClaim = Math.max(Date.now(), latestClaim + 1) + Math.random();
  channel.postMessage({ claim: latestClaim });
  hold(holding.signal);
}

/** @param {Signal} signal */
function publish(signal) {
  channel.postMessage(signal);
  apply(signal);
}

/** @param {Signal} signal */
function receive(signal) {
  if (signal.claim && signal.claim > latestClaim) {
    latestClaim = signal.claim;
    holding?.abort();
    holding = null;
  }
  stopWatchdog();
  if (!holding) stopWatchdog = after(signal.release ? 0 : SILENCE + GRACE + LONGEST_PAUSE, claim);
  apply(signal);
}

/** @param {Signal} signal */
function apply({ state, move, id, event }) {
  if (state === 'gone') abandonRequests();
  if (state) listener.onState(state);
  if (move) listener.onMove(move);
  if (id) lastId = id;
  if (event?.event === 'pages') notePages(event.pages);
  if (event?.event === 'left' && event.reason === 'left') forget(event.id);
  if (event?.event === 'moved') {
    // Another member serves this guest now. Only a page in use takes them back, or two pages would take turns for ever.
    isDisplaced = true;
    setTimeout(() => isDisplaced && document.hasFocus() && claim(), LONGEST_PAUSE);
  }
  try {
    if (event) listener.onEvent(event, id);
  } catch (error) {
    reportError(error);
  }
}

/** @param {string} member */
function forget(member) {
  for (const { id, url } of known.values()) if (id === member) known.delete(url);
}

/**
 * Takes a list of pages, and keeps the fallbacks up to date. A removed member must get no token, and only the
 * status tells it from one that is out of reach.
 * @param {Listed[]} listed
 */
async function notePages(listed) {
  if (listed.length > 1) fallbacks = [];
  pages = listed;
  for (const page of listed) known.set(page.url, page);
  while (guest && pages === listed && listed.length === 1 && known.size > 1) {
    const status = await act({ do: 'status' }).catch(() => null);
    if (status?.barred && pages === listed) {
      for (const { id } of status.barred) forget(id);
      fallbacks = [...known.values()].filter(({ url }) => url !== listed[0].url).map(page => ({ ...page, isLost: true }));
    }
    await sleep(LONGEST_PAUSE);
  }
}

/**
 * Keeps a stream open until another tab claims it.
 * @param {AbortSignal} yielded
 */
async function hold(yielded) {
  for (let failures = 0, refusals = 0; ; failures++) {
    const state = await read(yielded, () => (failures = refusals = 0));
    if (yielded.aborted) return;
    publish({ state });
    // This member's silence counts only once another has answered. Before that, the device itself may have been offline.
    const move = state === 'gone' && guest && (await another());
    if (move && (refusals++ >= MAX_REFUSALS || !(await answers()))) {
      if (!yielded.aborted) await listener.beforeMove(move);
      if (!yielded.aborted) publish({ move });
      // A second navigation would cancel this one, so it gets time.
      await sleep(SILENCE);
    }
    await sleep(state === 'gone' ? Math.min(250 * failures, LONGEST_PAUSE) : LONGEST_PAUSE);
  }
}

/**
 * Relays one stream until it ends, and returns why it did.
 * @param {AbortSignal} yielded
 * @param {() => void} opened
 * @returns {Promise<State>}
 */
async function read(yielded, opened) {
  const broken = new AbortController(), abort = () => broken.abort();
  let stopTimer = after(SILENCE, abort);
  yielded.addEventListener('abort', abort);
  try {
    yielded.throwIfAborted();
    const headers = { ...authorization(), 'Last-Event-ID': lastId, 'Folkmoot-Receipts': '1', 'Folkmoot-Devices': '1' };
    const response = await fetch('events', { headers, signal: broken.signal, cache: 'no-store' });
    if ([401, 403].includes(response.status)) return (await refusalOf(response)) ?? 'blocked';
    if (!response.ok || !response.body) return 'gone';
    if (!response.headers.get('Content-Type')?.startsWith('text/event-stream')) return 'blocked';
    opened();
    publish({ state: 'here' });
    const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
    for (let rest = '', chunk; (chunk = (await reader.read()).value) !== undefined;) {
      stopTimer();
      stopTimer = after(SILENCE, abort);
      const parts = (rest + chunk).split('\n\n');
      rest = parts.pop() ?? '';
      for (const part of parts) {
        const [, id, data] = part.match(/^id: (.*)\ndata: ([^]*)$/) ?? [];
        publish(data ? { id, event: JSON.parse(data) } : {});
      }
    }
  } catch {
    // The member has gone, or hangs.
  } finally {
    stopTimer();
    yielded.removeEventListener('abort', abort);
  }
  return 'gone';
}

function loadProber() {
  const worker = new Worker('probe.js', { type: 'module' });
  worker.onerror = () => void after(LONGEST_PAUSE, () => (prober = loadProber()));
  return worker;
}

/** Returns true if this page's address still answers, as it does behind a load balancer. */
function answers() {
  const request = new AbortController();
  after(GRACE, () => request.abort());
  return fetch('./', { method: 'HEAD', cache: 'no-store', signal: request.signal }).then(({ ok }) => ok, () => false);
}

/**
 * Returns the first listed page that answers and is no less secure than this one.
 * @returns {Promise<string | null>}
 */
function another() {
  const allowed = [...pages, ...fallbacks.filter(({ url }) => known.has(url))]
    .filter(({ url }) => url !== THIS_PAGE && ['https:', location.protocol].some(scheme => url.startsWith(scheme)));
  return probe(allowed);
}

/**
 * Resolves to false if no member of this group answers at a URL, which may be a name that several share.
 * @param {string} url
 */
export async function isAlive(url) {
  // A secure page may not ask a plain one.
  if (pages.length === 0 || !['https:', location.protocol].some(scheme => url.startsWith(scheme))) return true;
  return Boolean(await probe(pages.map(({ id }) => ({ id, url }))));
}

/**
 * @param {Listed[]} candidates
 * @returns {Promise<string | null>}
 */
function probe(candidates) {
  const { port1, port2 } = new MessageChannel();
  return new Promise(resolve => {
    port1.onmessage = ({ data }) => resolve(data);
    prober.postMessage(candidates, [port2]);
    after(SILENCE, () => resolve(null));
  }).finally(() => port1.close());
}

// Counts each message of somebody else's once, and raises one alert for each call, whether it comes live or from the history.

/** @import { Message, Page } from './api.js' */
import { raise } from './alerts.js';
import { act } from './api.js';
import { isOwn, mentionsMe } from './calls.js';
import { sleep } from './clock.js';
import { holdsStream } from './connection.js';
import { announce, isWatched } from './log.js';
import { isRetracted, lookUp } from './message.js';
import { isPresent } from './presence.js';
import { MAX_CALLS, isRead, reading, record } from './reading.js';
import { hasLeft } from './session.js';
import { MAX_UNREAD, count, placed, recount, setComplete } from './unread.js';

/** The messages that one request for the backlog brings. */
const STEP = 1000;

/** The time in ms that the tab with the stream has to raise an alert, before another tab does. */
const HEAD_START = 1000;

/** The wait for further old messages before the history is read, and the pause before another try, in ms. */
const SETTLING = 200, RETRY = 2000;

/** The number of the latest search for a backlog. It supersedes the others. */
let searches = 0;

/** The read position behind which a gap has been reported. */
let reported = -1;

/** @param {Message} message */
const isNews = message => !isOwn(message) && !isRetracted(message.id) && !isRead(message);

/**
 * Draws attention to a message from the stream.
 * @param {Message} message
 */
export async function notice(message) {
  if (!isNews(message)) return;
  count(message, true);
  if (await callsMe(message)) tell([message]);
}

/** Keeps the read position where it is, until `recover` has found what a broken stream has missed. */
export function expectBacklog() {
  searches += 1;
  setComplete(false);
}

/**
 * Draws attention to all that the history has behind the read position.
 * @param {Page} [latest] the end of the history, if it is at hand
 */
export async function recover(latest) {
  expectBacklog();
  const search = searches;
  if (!latest) await sleep(SETTLING);
  while (search === searches) {
    try {
      await countBacklog(latest ?? (await act({ do: 'history', last: 100 })));
      if (search === searches) setComplete(true);
      return;
    } catch {
      await sleep(RETRY);
    }
  }
}

/** @param {Page} latest */
async function countBacklog(latest) {
  const newest = latest.entries.findLast(({ index }) => index);
  // Nothing is unread on a first visit.
  if (reading.at) reportGap(latest);
  else record({ index: newest?.index ?? 0, at: Date.now(), seen: latest.entries.map(({ id }) => id) });
  const entries = await backToPosition(latest), news = entries.filter(isNews), calls = [];
  const known = new Map(entries.map(entry => [entry.id, entry]));
  for (const message of [...news].reverse()) {
    if (calls.length < MAX_CALLS && (await callsMe(message, known))) calls.unshift(message);
  }
  for (const message of news.filter(isNews)) count(message, false);
  if (newest?.index) placed(newest.id, newest.index);
  await tell(calls);
}

/**
 * Says so if the member's history begins behind the read position, as it may under `--keep`.
 * @param {Page} latest
 */
async function reportGap({ entries }) {
  const position = reading.index;
  if (entries.some(({ index }) => index && index <= position + 1)) return;
  const page = await act({ do: 'history', from: position + 1, limit: 1 }).catch(() => null);
  if (!page?.first || reported === position) return;
  reported = position;
  announce(`The history here begins at #${page.first}, so you may have missed messages`);
}

/**
 * Extends the end of the history back to the read position, as far as messages are counted.
 * @param {Page} latest
 */
async function backToPosition({ entries, more }) {
  const position = reading.index;
  while (more && entries.length < MAX_UNREAD) {
    const before = entries.find(({ index }) => index)?.index ?? Number.MAX_SAFE_INTEGER;
    if (before <= position + 1) break;
    /** @type {Page} */
    const page = await act({ do: 'history', before, last: Math.min(STEP, before - position - 1, MAX_UNREAD - entries.length) });
    [entries, more] = [[...page.entries, ...entries], page.more && page.entries.length > 0];
  }
  return entries;
}

/**
 * Returns true for a private message, a mention, and a reply to this person.
 * @param {Message} message
 * @param {Map<string, Message>} [known] messages that need not be looked up
 */
async function callsMe(message, known) {
  if (message.to || mentionsMe(message)) return true;
  const parent = message.reply_to && (known?.get(message.reply_to) ?? (await lookUp(message.reply_to)));
  return Boolean(parent && isOwn(parent));
}

/**
 * Raises the alerts that no tab has raised yet, here or at a former member.
 * @param {Message[]} calls
 */
async function tell(calls) {
  // The tab with the stream may close before it gets to this. Chance keeps the others apart.
  if (!holdsStream()) await sleep(HEAD_START * (1 + Math.random()));
  const fresh = calls.filter(({ id }) => !reading.told.includes(id) && !isRetracted(id));
  if (hasLeft || fresh.length === 0) return;
  const ids = fresh.map(({ id }) => id);
  record({ told: ids, calls: ids });
  recount();
  if (!(isPresent() && isWatched())) fresh.forEach(raise);
}

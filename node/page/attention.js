// Counts each message of somebody else's once, and raises one alert for each call, whether it comes live or from the history.

/** @import { Message, Page } from './api.js' */
import { raise } from './alerts.js';
import { act, isBusy, memberTime } from './api.js';
import { isOwn, mentionsMe } from './calls.js';
import { sleep } from './clock.js';
import { holdsStream } from './connection.js';
import { isMuted } from './conversations.js';
import { warn } from './dom.js';
import { me } from './group.js';
import { CATCHING_UP, startOf } from './history.js';
import { announce, isWatched } from './log.js';
import { isRetracted, lookUp } from './message.js';
import { isPresent } from './presence.js';
import { rank } from './reactions.js';
import { MAX_CALLS, advance, closeCalls, isRead, positionIn, readCalls, readThrough, reading, record } from './reading.js';
import { MAIN, roomOf, rooms, within } from './rooms.js';
import { hasLeft } from './session.js';
import { MAX_UNREAD, count, placed, recount, setComplete } from './unread.js';
import { isUnread, onWhispers, partnerOf, threads } from './whispers.js';

/** The most messages that one request for the backlog brings. */
const STEP = 1000;

/** The same for a room in which none have been found yet. */
const FIRST_STEP = 10;

/** The time in ms that the tab with the stream has to raise an alert, before another tab does. */
const HEAD_START = 1000;

/** The wait for further old messages before the history is read, and the pause before another try, in ms. */
const SETTLING = 200, RETRY = 2000;

/** The read calls that a member remembers at least. */
const REMEMBERED = 100;

/**
 * @typedef {object} Pass One reading of the backlog.
 * @property {Page} latest the end of the whole history
 * @property {boolean} isFirstVisit
 * @property {boolean} isComplete false once a page has lacked messages, because the member is catching up
 */

/** The number of the latest search for a backlog. It supersedes the others. */
let searches = 0;

/** The read position behind which a gap has been reported. */
let reported = -1;

/** @param {Message} message */
const isNews = message => !isOwn(message) && !message.reaction && !isRetracted(message.id) && !isRead(message);

/**
 * Draws attention to a message from the stream.
 * @param {Message} message
 */
export async function notice(message) {
  if (!isNews(message)) return;
  count(message, true);
  if (await callsMe(message)) tell([message]);
  if (!message.replaces) return;
  // After a merge, this page may never have had the original. Only the history says where that stood.
  const stored = (await act({ do: 'history', message: message.id }).catch(() => null))?.entries[0];
  if (stored && isNews(stored)) count(stored, false);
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
      const isComplete = await countBacklog(latest ?? (await act({ do: 'history', last: 100 })), search);
      if (search !== searches) return;
      warn('backlog', ...(isComplete ? [] : [CATCHING_UP]));
      if (isComplete) return setComplete(true);
      // What was missing may also be missing from the end of the history that was at hand.
      latest = undefined;
    } catch {
      // The connection has broken, or the member is not ready. The next try shows whether that has passed.
    }
    await sleep(RETRY);
  }
}

/**
 * Counts the unread messages that the member has, and raises their calls. Returns false if it lacks some.
 * @param {Page} latest
 * @param {number} search
 */
async function countBacklog(latest, search) {
  const newest = latest.entries.findLast(({ index }) => index);
  const isFirstVisit = !reading.at;
  if (isFirstVisit) record({ since: memberTime(), at: memberTime(), seen: latest.entries.map(({ id }) => id) });
  const names = roomsToCount(latest);
  // Nothing is unread on a first visit.
  if (isFirstVisit) advance(names, { index: newest?.index ?? 0, at: memberTime() });
  else reportGap(latest);
  const pass = { latest, isFirstVisit, isComplete: !latest.incomplete };
  const calls = [];
  for (const room of names) {
    if (search !== searches && !isFirstVisit) return false;
    calls.push(...(await countRoom(room, pass)));
  }
  // Only an account can be called before its first visit.
  if (isFirstVisit && !me.account) readCalls(calls.map(({ id }) => id));
  if (newest?.index) placed(newest.id, newest.index);
  await tell(withoutForgotten(calls.sort((one, other) => rank(one) - rank(other)).slice(-MAX_CALLS)));
  // No later pass looks for calls before this index, so it must not move past messages that are still to come.
  if (pass.isComplete) advance(names, { checked: newest?.index ?? 0 });
  return pass.isComplete;
}

/**
 * Returns the open rooms, and the archived ones that may have news.
 * @param {Page} latest
 */
function roomsToCount(latest) {
  const active = [...rooms.values()].filter(({ name, archived, changed_at }) =>
    !archived || Date.parse(changed_at) > (reading.rooms[`#${name}`] ?? reading).at || latest.entries.some(({ room }) => room === name));
  return [MAIN, ...active.map(({ name }) => name)];
}

/**
 * Counts what is unread in a room, and returns its calls.
 * @param {string} room
 * @param {Pass} pass
 */
async function countRoom(room, pass) {
  const { index, checked } = positionIn(room);
  const entries = await backTo(room, Math.min(checked || index, index), pass);
  if (pass.isFirstVisit) readThrough(entries.filter(entry => !entry.index));
  /** @param {Message} message Another device may have passed a call without showing it. */
  const isUnchecked = message => me.hasRecord && !isOwn(message) && (message.index ?? Infinity) > checked;
  const known = new Map(entries.map(entry => [entry.id, entry]));
  const calls = [];
  for (const message of entries.filter(entry => isNews(entry) || isUnchecked(entry)).reverse()) {
    if (calls.length < MAX_CALLS && (await callsMe(message, known))) calls.unshift(message);
  }
  for (const message of entries.filter(isNews)) count(message, false);
  return calls;
}

/**
 * Leaves out the calls before the read position that are so old that the member may have forgotten their being read.
 * @param {Message[]} calls
 */
function withoutForgotten(calls) {
  if (reading.done.length < REMEMBERED || calls.length < REMEMBERED) return calls;
  const oldest = calls.findIndex(({ id }) => reading.done.includes(id));
  return calls.filter((call, at) => at > oldest || isNews(call));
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
  announce(`The history here is complete only from #${page.first}, so you may have missed messages`);
}

/**
 * Returns a room's messages back to an index, as far as they are counted. Other rooms' messages use up none of that.
 * @param {string} room
 * @param {number} position
 * @param {Pass} pass
 */
async function backTo(room, position, pass) {
  /** @param {Message} message */
  const belongs = message => roomOf(message) === room;
  let page = pass.latest;
  let entries = page.entries.filter(belongs);
  while (page.more && entries.length < MAX_UNREAD) {
    const { before, before_id } = startOf(page.entries);
    if (before <= position + 1) break;
    // Most rooms are quiet, however far back their position is.
    const step = Math.min(STEP, FIRST_STEP * (entries.length + 1), before - position - 1, MAX_UNREAD - entries.length);
    try {
      page = await act({ do: 'history', ...within(room), before, before_id, last: step });
    } catch (error) {
      if (!isBusy(error)) throw error;
      // The calls among the latest messages need not wait for the earlier ones.
      pass.isComplete = false;
      break;
    }
    if (page.incomplete) pass.isComplete = false;
    if (!page.entries.some(belongs)) break;
    entries = [...page.entries.filter(entry => belongs(entry) && rank(entry) > position), ...entries];
  }
  return entries;
}

/**
 * Returns true for a mention, and for a reply to this person. This follows the rule in `chat/src/syntax/callees.rs`.
 * @param {Message} message
 * @param {Map<string, Message>} [known] messages that need not be looked up
 */
async function callsMe(message, known) {
  if (message.reaction || message.replaces?.some(id => reading.done.includes(id))) return false;
  if (mentionsMe(message)) return true;
  const parent = message.reply_to && (known?.get(message.reply_to) ?? (await lookUp(message.reply_to)));
  return Boolean(parent && isOwn(parent));
}

/**
 * Raises the alerts that no tab has raised yet, here or at a former member.
 * @param {Message[]} calls
 */
async function tell(calls) {
  if (!holdsStream()) await giveWay();
  const fresh = calls.filter(({ id }) => !reading.told.includes(id) && !reading.done.includes(id) && !isRetracted(id));
  if (hasLeft || calls.length === 0) return;
  const ids = fresh.map(({ id }) => id);
  record({ told: ids, calls: ids, callRooms: Object.fromEntries(calls.map(call => [call.id, roomOf(call)])) });
  closeCalls(fresh.flatMap(({ replaces = [] }) => replaces));
  recount();
  for (const call of fresh) {
    // An earlier version's notification goes with its text, and the correction's takes its place.
    if (!(isPresent() && isWatched(roomOf(call)))) raise(call, call.replaces?.some(id => reading.told.includes(id)));
  }
}

/** The tab with the stream may close before it raises an alert. Chance keeps the others apart. */
const giveWay = () => sleep(HEAD_START * (1 + Math.random()));

/** Raises an alert for the latest unread message of each private conversation, once. */
export async function tellPrivate() {
  // The short wait lets a message in sight become read, and the mutes of an opening arrive.
  await (holdsStream() ? sleep(SETTLING) : giveWay());
  if (hasLeft || !me.person) return;
  for (const thread of threads().values()) {
    const last = thread.findLast(({ own }) => !own);
    if (!last || !isUnread(last) || reading.told.includes(last.message.id)) continue;
    record({ told: [last.message.id] });
    if (!isMuted(partnerOf(last))) raise(last.message);
  }
}

onWhispers(tellPrivate);

// What the page does with each event.

/** @import { Leader, Member, Message, Page, Room, Status } from './api.js' */
/** @import { ChatEvent } from './connection.js' */
import { act, isTemporary, reason } from './api.js';
import { expectBacklog, notice, recover, tellPrivate } from './attention.js';
import { reviewAlerts } from './board.js';
import { isOwn } from './calls.js';
import { sleep } from './clock.js';
import { $, make, warn } from './dom.js';
import {
  arrive, away, crown, endVisit, hostOf, isMe, look, me, members, noteRenewals, personOf, recall, reset, see, showPeople, site, visits,
} from './group.js';
import { confirm, lineIds, lineOf } from './lines.js';
import { amend, announce, answer, catchUp, hear, placeLine, refresh, retract } from './log.js';
import { citedIds, isRetracted, offerTakedown, recheck, requote } from './message.js';
import { withdraw } from './notifications.js';
import * as outbox from './outbox.js';
import { openLinkedMessage } from './permalink.js';
import { progress, travel } from './picture.js';
import { resetProposals, updateProposal } from './proposals.js';
import { noteQuorum, noteVoters } from './quorum.js';
import { dropReaction, noteReaction, placeReaction } from './reactions.js';
import { openReading, reading } from './reading.js';
import { adoptReading, expectReceipt, report } from './receipts.js';
import { noteArrival } from './recipients.js';
import { resetRooms, updateRoom } from './rooms.js';
import { span, visible } from './text.js';
import { showTopic } from './topic.js';
import { discount, placed, review } from './unread.js';
import { addWhisper, settle, settleAll } from './whispers.js';

/** The time in ms that a guest has to turn up at another member before the page says that they are gone. */
const MOVING_TIME = 15_000;

/** The pause before the page asks a busy member for the history again, in ms. */
const RETRY = 1000;

/** The most displaced messages that are remembered. */
const MAX_DISPLACED = 10_000;

/** The changes of the group that show at once. */
const ABOUT_PEOPLE = ['you', 'away', 'joined', 'left', 'renamed', 'leader'];

/** The number of people beyond which arrivals and departures are drawn together, and do not each cause a request. */
const CROWD = 50;

/** The time for which they gather, in ms. */
const REDRAW_DELAY = 500;

let redraw = 0;

/** @type {string | undefined} The id of the events that describe the state before the stream began. */
let opening;

/** The number of streams that have begun anew. */
let openings = 0;

/** @type {Set<string> | null} The rooms that this stream has named. */
let announced = null;

/** @type {Set<string>} The messages that a merge has taken out of the history for the time being. */
const displaced = new Set();

/** The last line on its way, and when it was heard. */
let onItsWay = { id: '', at: 0 };

/** @param {string} name */
const bold = name => make('b', {}, name);

/**
 * @param {Page} page
 * @param {string[]} [known]
 */
async function begin(page, known) {
  // A busy member may have refused to list the rooms.
  if (!announced) resetRooms([]);
  outbox.resume(page.entries);
  const cited = citedIds();
  await catchUp(page, known);
  await openLinkedMessage();
  // No event tells of what was retracted during the break.
  for (const id of cited) if (!lineOf(id)) recheck(id);
  // The tab may have kept unread private lines through a reload or a move.
  tellPrivate();
  await recover(page);
}

/**
 * Asks for the history that an opening lacked. A member that has just joined holds it back until it knows the retractions.
 * @param {number} stream
 */
async function beginLater(stream) {
  await sleep(RETRY);
  const known = lineIds(), page = await act({ do: 'history', last: 100 }).catch(error => error);
  // A later opening brings a history of its own.
  if (stream !== openings) return;
  if (isTemporary(page)) beginLater(stream);
  else if (page instanceof Error) answer(reason(page), true);
  else begin(page, known);
}

/** @param {{ id: string, name: string, reason: string, detail: string }} event */
function depart({ id, name, reason, detail }) {
  if (members.get(personOf(id))?.id !== id || isMe(id)) return;
  members.delete(personOf(id));
  away.add(name);
  announce(bold(name), reason === 'left' ? ' is leaving the chat' : ` is gone: ${visible(detail)}`);
  if (members.size > CROWD) redraw ||= setTimeout(redrawPeople, REDRAW_DELAY);
  else showPeople();
}

/** @type {Record<string, (reply: any) => unknown>} The replies with which a stream begins. */
const replies = {
  /** @param {{ rooms: Room[] }} reply */
  rooms({ rooms }) {
    announced = new Set(rooms.map(({ name }) => name));
    resetRooms(rooms);
  },
  history: begin,
  proposals: resetProposals,
  leaders: recall,
  /** @param {Status} status */
  status(status) {
    see(status);
    noteVoters(status);
  },
  topic: showTopic,
  waiting: settleAll,
};

/** @type {Record<string, (event: any, isNew: boolean) => unknown>} */
const handlers = {
  /** @param {{ group: string, members: Member[] }} event */
  ready({ group, members: present }) {
    announced = null;
    $('#drawer h2').textContent = $('#group').textContent = group === 'default' ? 'Folkmoot' : group;
    openings += 1;
    reset(present);
    noteQuorum({ held: true, missing: [] });
    outbox.pause();
    expectBacklog();
  },
  /**
   * @param {{ person: string, guest: boolean, away: string[], account?: string | null, moderator?: boolean, devices?: boolean,
   *   successors?: Record<string, string>, public_url?: string | null }} event
   */
  you({ person, guest, away: absent, account, moderator = false, devices = false, successors = {}, public_url }) {
    noteRenewals(successors);
    site.publicUrl = public_url ?? '';
    // The owner's token stays in its tab, so a link to a page that nobody else can reach would work nowhere.
    document.body.classList.toggle('unshared', !guest && !public_url);
    Object.assign(me, { person, account: account ?? '', isOwner: !guest, isModerator: moderator, hasRecord: devices });
    openReading(person);
    review();
    for (const name of absent) away.add(name);
  },
  /** @param {{ away: string[], successors?: Record<string, string> }} event */
  away({ away: absent, successors = {} }) {
    noteRenewals(successors);
    away.clear();
    for (const name of absent) away.add(name);
    review();
  },
  reply: reply => replies[reply.ref]?.(reply),
  /** @param {Member} member */
  joined(member) {
    if (!members.has(personOf(member.id))) announce(bold(member.name), ' is joining the chat');
    arrive(member);
    noteArrival(member);
  },
  left(event) {
    endVisit(event.id);
    const before = members.get(personOf(event.id));
    if (!event.moving) depart(event);
    else setTimeout(() => members.get(personOf(event.id)) === before && depart(event), MOVING_TIME);
  },
  /** @param {{ id: string, from: string, to: string }} event */
  renamed({ id, from, to }) {
    const member = visits.get(id), isShown = member === members.get(personOf(id));
    if (member && isShown && member.name !== to) announce(...(isMe(id) ? [bold('You'), ' are'] : [bold(from), ' is']), ' now called ', bold(to));
    if (member) member.name = to;
  },
  /** @param {Leader & { at: string }} event */
  leader(event, isNew) {
    if (!crown(event) || !isNew || !event.name) return;
    announce(...(isMe(event.id) ? [bold('You'), ' are now the leader'] : [bold(event.name), ' is now the leader']));
  },
  /** @param {Message} message */
  message(message) {
    if (isOwn(message)) outbox.heard(message);
    if (lineOf(message.id) || isRetracted(message.id)) return;
    if (message.reaction) return noteReaction(message);
    hear(message);
    requote(message);
    // Only its index tells whether this person has read a message from before the member joined.
    if (message.earlier) return void recover();
    notice(message);
    onItsWay = { id: message.id, at: performance.now() };
    travel(hostOf(message.from));
    progress(2);
  },
  /** @param {{ id: string, index: number }} event */
  confirmed({ id, index }) {
    placeLine(id, index);
    placeReaction(id, index);
    if (displaced.delete(id)) refresh();
    placed(id, index);
    outbox.settled(id);
    if (id === onItsWay.id) progress(3, `#${index} after ${span(performance.now() - onItsWay.at)}`);
  },
  unconfirmed({ id }) {
    confirm(id, null);
    placeReaction(id, null);
    displaced.add(id);
    if (displaced.size > MAX_DISPLACED) displaced.delete(displaced.keys().next().value ?? '');
  },
  /** @param {{ id: string, replaces: string[] }} event */
  edited({ id, replaces }) {
    // A correction that comes after this event says so itself.
    const message = lineOf(id)?.message;
    if (message) amend([{ ...message, replaces }]);
  },
  /** @param {Room} room */
  room(room) {
    updateRoom(room);
    if (announced?.has(room.name)) return;
    announced?.add(room.name);
    // Messages with its label have been in the main room until now.
    refresh();
    recover();
  },
  /** @param {{ id: string, by?: string }} event */
  retracted({ id, by }) {
    retract(id, by);
    dropReaction(id);
    discount(id);
    withdraw(id);
    outbox.settled(id);
  },
  /** @param {Message & { read?: boolean }} event */
  private({ read, ...message }) {
    addWhisper({ message, own: false, read });
    if (!read) expectReceipt(message.id);
  },
  /** @param {Message & { state: string }} event */
  private_sent: ({ state, ...message }) => addWhisper({ message, own: true, state }),
  private_state: settle,
  reading(event) {
    for (const id of reading.calls) if (event.messages.includes(id)) withdraw(id);
    adoptReading(event);
    review();
    report();
  },
  whispered: addWhisper,
  kept: settle,
  proposal: updateProposal,
  topic: showTopic,
  missed: () => recover(),
  quorum: noteQuorum,
  /** @param {{ ref?: string, code: string, message: string }} event */
  error({ ref, code, message }) {
    if (ref === 'history') outbox.resume();
    if (ref === 'history' && code === 'busy') beginLater(openings);
    // The page reads the history itself, so it misses nothing that the member has omitted.
    else if (code === 'omitted') recover();
    else answer(message, true);
  },
  bye: () => warn('member', 'This member has left the chat'),
};

/**
 * @param {ChatEvent} event
 * @param {string} [id]
 */
export function handle(event, id) {
  if (event.event === 'ready') opening = id;
  const isNew = id !== opening;
  handlers[event.event]?.(event, isNew);
  reviewAlerts(event);
  if (!ABOUT_PEOPLE.includes(event.event)) return;
  if (isNew && members.size > CROWD) {
    redraw ||= setTimeout(redrawPeople, REDRAW_DELAY);
    return;
  }
  redrawPeople();
  if (isNew) look();
}

function redrawPeople() {
  redraw = 0;
  showPeople();
  for (const line of $('#log').children) offerTakedown(line);
}

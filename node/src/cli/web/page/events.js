// What the page does with each event.

/** @import { Leader, Member, Message, Page } from './api.js' */
/** @import { ChatEvent } from './connection.js' */
import { act } from './api.js';
import { holdsStream } from './connection.js';
import { $, ask, button, make, warn } from './dom.js';
import { away, crown, hostOf, isMe, leader, look, me, members, personOf, recall, reset, see, showPeople } from './group.js';
import { announce, answer, attempt, catchUp, confirm, hear, lineOf, retract } from './log.js';
import { isRetracted } from './message.js';
import { notice, withdraw } from './notify.js';
import * as outbox from './outbox.js';
import { progress, travel } from './picture.js';
import { resetProposals, updateProposal } from './proposals.js';
import { list, span, visible } from './text.js';
import { addWhisper, settle, settleAll } from './whispers.js';

/** The time in ms that a guest has to turn up at another member before the page says that they are gone. */
const MOVING_TIME = 15_000;

/** The changes of the group that show at once. */
const ABOUT_PEOPLE = ['you', 'joined', 'left', 'renamed', 'leader'];

/** @type {string | undefined} The id of the events that describe the state before the stream began. */
let opening;

/** The last line on its way, and when it was heard. */
let onItsWay = { id: '', at: 0 };

/** @type {Set<string> | null} The last messages, to tell which ones are new after a break. */
let recent = null;

/** @param {string} name */
const bold = name => make('b', {}, name);

/**
 * Returns true the first time that it sees a message.
 * @param {Message} message
 */
function isFresh({ id }) {
  if (!recent || recent.has(id)) return false;
  if (recent.add(id).size > 1000) recent.delete(recent.values().next().value ?? '');
  return true;
}

/** @param {Page} page */
async function begin(page) {
  const missed = page.entries.filter(isFresh).filter(({ from_id }) => !isMe(from_id));
  recent ??= new Set(page.entries.map(({ id }) => id));
  outbox.resume(page.entries);
  await catchUp(page);
  for (const message of missed) notice(message, lineOf(message.id)?.element);
}

/** @param {{ id: string, name: string, reason: string, detail: string }} event */
function depart({ id, name, reason, detail }) {
  if (members.get(personOf(id))?.id !== id || isMe(id)) return;
  members.delete(personOf(id));
  away.add(name);
  announce(bold(name), reason === 'left' ? ' is leaving the chat' : ` is gone: ${visible(detail)}`);
  showPeople();
}

/** @param {string[]} lost */
async function takeOver(lost) {
  const text = `Go on without ${list(lost)} only if you know that they are dead. What only they had is lost, even lines ` +
    'that they saw confirmed. If they live, one of the two histories gives way when they are back.';
  if (await ask(`Go on without ${list(lost)}?`, [make('p', {}, text)], 'They are dead: go on')) await attempt({ do: 'takeover', lost });
}

/** @type {Record<string, (reply: any) => unknown>} The replies with which a stream begins. */
const replies = {
  history: begin,
  proposals: resetProposals,
  leaders: recall,
  status: see,
  waiting: settleAll,
};

/** @type {Record<string, (event: any, isNew: boolean) => unknown>} */
const handlers = {
  /** @param {{ group: string, members: Member[] }} event */
  ready({ group, members: present }) {
    $('#group').textContent = group === 'default' ? 'Folkmoot' : group;
    reset(present);
    warn('quorum');
    outbox.pause();
  },
  /** @param {{ person: string, guest: boolean, away: string[] }} event */
  you({ person, guest, away: absent }) {
    Object.assign(me, { person, isOwner: !guest });
    for (const name of absent) away.add(name);
  },
  reply: reply => replies[reply.ref]?.(reply),
  /** @param {Member} member */
  joined(member) {
    if (!members.has(personOf(member.id))) announce(bold(member.name), ' is joining the chat');
    members.set(personOf(member.id), member);
  },
  left(event) {
    const before = members.get(personOf(event.id));
    if (!event.moving) depart(event);
    else setTimeout(() => members.get(personOf(event.id)) === before && depart(event), MOVING_TIME);
  },
  /** @param {{ id: string, from: string, to: string }} event */
  renamed({ id, from, to }) {
    const member = members.get(personOf(id));
    if (member && member.name !== to) announce(bold(from), ' is now called ', bold(to));
    if (member) member.name = to;
  },
  /** @param {Leader & { at: string }} event */
  leader(event, isNew) {
    if (!crown(event) || !isNew || !event.name) return;
    announce(...(isMe(event.id) ? [bold('You'), ' are now the leader'] : [bold(event.name), ' is now the leader']));
  },
  /** @param {Message} message */
  message(message) {
    if (isMe(message.from_id)) outbox.heard(message);
    if (lineOf(message.id) || isRetracted(message.id)) return;
    hear(message);
    if (isFresh(message) && !isMe(message.from_id)) notice(message, lineOf(message.id)?.element);
    if (message.earlier) return;
    onItsWay = { id: message.id, at: performance.now() };
    travel(hostOf(message.from));
    progress(2);
  },
  /** @param {{ id: string, index: number }} event */
  confirmed({ id, index }) {
    confirm(id, index);
    outbox.settled(id);
    if (id === onItsWay.id) progress(3, `#${index} after ${span(performance.now() - onItsWay.at)}`);
  },
  unconfirmed: ({ id }) => confirm(id, null),
  /** @param {{ id: string }} event */
  retracted({ id }) {
    retract(id);
    withdraw(id);
    outbox.settled(id);
  },
  /** @param {Message} message */
  private(message, isNew) {
    const line = addWhisper({ message, own: false }, isNew);
    if (line) notice(message, line);
    // Without this receipt, the sender hears that the message may not have arrived.
    if (!me.isOwner && holdsStream()) act({ do: 'seen', message: message.id }).catch(() => {});
  },
  whispered: addWhisper,
  kept: settle,
  proposal: updateProposal,
  /** @param {{ held: boolean, missing: string[] }} event */
  quorum({ held, missing }) {
    const who = missing.length ? ` (${list(missing)} cannot be reached)` : '';
    const way = missing.length && me.isOwner && leader() === me.name ? button('Go on without them', () => takeOver(missing), '') : '';
    warn('quorum', ...(held ? [] : [`No quorum: lines are shown but not confirmed${who}`, way]));
  },
  /** @param {{ ref?: string, message: string }} event */
  error({ ref, message }) {
    if (ref === 'history') outbox.resume();
    answer(message, true);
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
  if (!ABOUT_PEOPLE.includes(event.event)) return;
  showPeople();
  if (isNew) look();
}

// The group: who is here, who is away, who leads, and who works.

/** @import { Leader, Member, MemberWork, Status, Work } from './api.js' */
/** @import { Reign } from './picture.js' */
import { act } from './api.js';
import { $, make, warn } from './dom.js';
import { paint, reigns } from './picture.js';
import { visible, when } from './text.js';

/** The pause between looks at the links, in ms. */
const LOOK_INTERVAL = 2000;

/** The pause while the picture is out of view, and only a stall of the work would show. */
const GLANCE_INTERVAL = 5000;

/** The most absent people that the page remembers. It has room for every account. */
const MAX_AWAY = 1000;

/** @type {Map<string, Member>} Everybody who is here, by person. */
export const members = new Map();

/** @type {Set<string>} The names of people who were here. */
export const away = new Set();

/** This page's person. `account` is their reserved name, and `hasRecord` is true if the member keeps their devices in step. */
export const me = { person: '', name: '', account: '', isOwner: false, isModerator: false, hasRecord: false };

/** The address at which other machines open this member's page. It is empty if they cannot. */
export const site = { publicUrl: '' };

export const mayModerate = () => me.isOwner || me.isModerator;

/** @type {(() => void)[]} */
const listeners = [];

/** @type {string[]} The members without a person at them. */
let hosts = [];

/** @type {Reign[]} Who led since when, the oldest first. */
let reign = [];

/** How often the page still asks for the record of leaders, which has a new leader only a moment later. */
let recalls = 0;

let looking = 0;

/**
 * Everybody present, by id. A guest who has moved is there twice for a moment if their former member resumes, and one of the
 * two then gets a numbered name.
 * @type {Map<string, Member>}
 */
export const visits = new Map();

/** The work that is shown, as JSON. Drawing it again would end a selection of its text. */
let shownWork = '';

/** @type {Map<string, string>} The present person of each account that has been renewed, by its former ones. */
let renewals = new Map();

/**
 * Returns the person behind an id, who stays the same through a move to another member or a new sign-in link.
 * @param {string | null | undefined} id
 */
export function personOf(id) {
  const person = (id ?? '').replace('-', '').slice(0, 12);
  return renewals.get(person) ?? person;
}

/** @param {Record<string, string>} successors */
export function noteRenewals(successors) {
  renewals = new Map(Object.entries(successors));
  for (const [former, person] of renewals) if (members.delete(former)) choose(person);
}

/** @param {string | null | undefined} id */
export const isMe = id => personOf(id) === me.person;

/** @param {string} name */
export const memberCalled = name => [...members.values()].find(member => member.name.toLowerCase() === name.toLowerCase());

/** Returns the names that can be mentioned. */
export const names = () => [...new Set([...[...members.values()].map(({ name }) => name), ...away])];

export function leader() {
  const last = reign.at(-1);
  return members.get(personOf(last?.id))?.name ?? last?.name ?? null;
}

/**
 * Returns the member through which somebody takes part. A user has the address of their member.
 * @param {string} name
 */
export function hostOf(name) {
  const address = memberCalled(name)?.address;
  return [...members.values()].find(member => member.via === 'peer' && member.address === address)?.name ?? name;
}

/** @param {Member[]} present */
export function reset(present) {
  members.clear();
  visits.clear();
  present.forEach(arrive);
  reign = [];
}

/** @param {Member} member */
export function arrive(member) {
  visits.set(member.id, member);
  choose(personOf(member.id));
}

/** @param {string} id */
export function endVisit(id) {
  visits.delete(id);
  choose(personOf(id));
}

/**
 * Lets a person's earliest visit stand for them. Without any, they stay listed, since they may be moving.
 * @param {string} person
 */
function choose(person) {
  const earliest = [...visits.values()].find(({ id }) => personOf(id) === person);
  if (earliest) members.set(person, earliest);
}

/**
 * Notes a leader, or a time without one. Returns false if it is known already.
 * @param {Leader & { at: string }} event
 */
export function crown({ id, name, since, at, reason, epoch }) {
  if (reign.at(-1)?.epoch === epoch && reign.at(-1)?.name === name) return false;
  reign = [...reign, { id, name, since: Date.parse(since ?? at), reason, epoch }].slice(-50);
  recalls = 2;
  reigns(reign);
  return true;
}

/**
 * Takes over the record of leaders, which gives the same reasons at every member.
 * @param {{ leaders: Leader[] }} reply
 */
export function recall({ leaders }) {
  const recorded = leaders.map(entry => ({ ...entry, since: Date.parse(entry.since ?? '') }));
  reign = leader() ? recorded : [...recorded, ...reign.slice(-1)];
  reigns(reign);
}

/** @param {Status} status */
export function see(status) {
  const users = new Map();
  for (const { name, via } of members.values()) {
    if (via !== 'peer') users.set(hostOf(name), (users.get(hostOf(name)) ?? 0) + 1);
  }
  paint(status, leader(), users);
  reigns(reign);
  noteHosts(status);
}

/** @param {Status} status */
function noteHosts({ headless = [] }) {
  const next = headless.map(personOf);
  if (next.join() === hosts.join()) return;
  hosts = next;
  showPeople();
}

/** @param {MemberWork} member */
function partInWork({ name, state, reason, restarts, program }) {
  const facts = [program, restarts > 0 && `${restarts} ${restarts === 1 ? 'restart' : 'restarts'}`, reason].filter(Boolean);
  return make('li', { className: state }, make('b', {}, name), ` is ${state}`, make('small', {}, visible(facts.join(' · '))));
}

/**
 * Shows where the work runs, or why it does not. A group without work or checks shows nothing.
 * @param {Work} work
 */
function showWork(work) {
  const section = $('#work'), json = JSON.stringify({ ...work, down_s: 0 }), why = visible(work.why ?? '');
  if (json === shownWork) return;
  shownWork = json;
  section.hidden = !(work.expected || work.members.some(({ state }) => state !== 'idle'));
  warn('work', ...(work.stalled ? [make('span', {}, `The work has stalled: ${why}`)] : []));
  const { at, since, expected, stalled } = work;
  const without = stalled ? 'The work has stalled' : expected ? 'The work is not running' : 'No member has work';
  section.classList.toggle('stalled', stalled);
  $('#work h2').replaceChildren(...(at ? [`The work runs on ${at} since `, when(since ?? '')] : [without]));
  $('#work p').textContent = why;
  $('#work ul').replaceChildren(...work.members.map(partInWork));
}

/** Looks at the work and the links now, and then at intervals while the page is visible. */
export async function look() {
  const hasPicture = Boolean($('#picture').offsetParent);
  clearTimeout(looking);
  looking = setTimeout(look, hasPicture ? LOOK_INTERVAL : GLANCE_INTERVAL);
  if (document.hidden || !me.person || document.body.classList.contains('away')) return;
  try {
    if (hasPicture && recalls > 0) {
      recalls -= 1;
      recall(await act({ do: 'leaders' }, 2 * LOOK_INTERVAL));
    }
    /** @type {Status} */
    const status = await act({ do: 'status' }, 2 * LOOK_INTERVAL);
    showWork(status.work);
    if (hasPicture) see(status);
    else noteHosts(status);
  } catch {
    // The stream of events says what is wrong.
  }
}

/** @param {Member} member */
export const isHeadless = ({ id, via }) => via === 'peer' && hosts.includes(personOf(id));

/** @param {() => void} listener is called when people have come or gone, or have other names or roles */
export const onPeople = listener => listeners.push(listener);

export function showPeople() {
  const present = new Set([...members.values()].map(({ name }) => name.toLowerCase()));
  for (const name of away) if (away.size > MAX_AWAY || present.has(name.toLowerCase())) away.delete(name);
  me.name = members.get(me.person)?.name ?? me.name;
  $('#leads').replaceChildren(leader() ? `${leader()} leads` : 'Electing a leader…');
  for (const listener of listeners) listener();
}

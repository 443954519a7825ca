// What the page says while messages cannot be confirmed. That is routine among laptops, and a fault with fixed voters.

/** @import { Status } from './api.js' */
import { act } from './api.js';
import { $, ask, button, make, warn } from './dom.js';
import { leader, me, memberCalled, onPeople } from './group.js';
import { attempt, refresh } from './log.js';
import { giveUp } from './lost.js';
import { list } from './text.js';

export let hasQuorum = true;

/** @type {string[]} */
let awaited = [];

/** @type {boolean | undefined} Unknown until the end of the first stream's opening. */
let hasFixedVoters;

/** @type {string[]} The voters that can come back with their votes. */
let withDisks = [];

/** @param {{ held: boolean, missing: string[] }} event */
export function noteQuorum({ held, missing }) {
  // The group may number the waiting messages in another order than they arrived in.
  if (held && !hasQuorum) refresh();
  // The voters may have changed since the stream opened. If there is no answer, the next stream brings one.
  if (!held && hasFixedVoters === false) act({ do: 'status' }).then(noteVoters, () => {});
  hasQuorum = held;
  awaited = missing;
  display();
}

/** @param {Status} status */
export function noteVoters(status) {
  hasFixedVoters = Boolean(status.fixed_voters);
  withDisks = status.voters_with_disks ?? [];
  display();
}

function display() {
  const isRoutine = !hasQuorum && hasFixedVoters === false;
  const mayTakeOver = awaited.length > 0 && me.isOwner && leader() === me.name;
  const way = mayTakeOver ? button('Go on without them', () => takeOver(awaited), '') : '';
  const lost = awaited.length > 0 && me.isOwner ? button('Lost a laptop?', () => giveUp(awaited), '') : '';
  const votes = awaited.length ? ` (no vote from ${list(awaited)})` : '';
  warn('quorum', ...(!hasQuorum && hasFixedVoters ? [`No quorum: messages are shown but not confirmed${votes}`, way] : []));
  $('#awaited').hidden = !isRoutine;
  $('#awaited').replaceChildren(...(isRoutine ? [outlook(), lost, present().length || !mayAllReturn() ? way : ''] : []));
  document.body.classList.toggle('awaiting', isRoutine);
}

/** Returns the awaited voters whose names are here, as after a restart without a data directory. */
const present = () => awaited.filter(name => memberCalled(name)?.via === 'peer');

const mayAllReturn = () => awaited.every(name => withDisks.includes(name));

/** Says whom the messages wait for. Nobody should wait for the return of somebody who seems to be here. */
function outlook() {
  const here = present();
  if (here.length) return `chat works; messages get no numbers yet, because ${subject(here)} here without their earlier vote`;
  if (!mayAllReturn()) return `chat works; messages get no numbers without ${list(awaited)}`;
  return `chat works; messages get their numbers when ${subject(awaited)} back`;
}

/** @param {string[]} names */
const subject = names => `${list(names) || 'the others'} ${names.length === 1 ? 'is' : 'are'}`;

/** @param {string[]} lost */
async function takeOver(lost) {
  const text = `Go on without ${list(lost)} only if you know that they are dead. What only they had is lost, even ` +
    'removals, and messages that they saw confirmed. If they live, one of the two histories gives way.';
  if (await ask(`Go on without ${list(lost)}?`, [make('p', {}, text)], 'They are dead: go on')) await attempt({ do: 'takeover', lost });
}

onPeople(() => {
  if (!hasQuorum && hasFixedVoters === false) display();
});

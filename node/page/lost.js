// Giving up a lost laptop, as `remove NAME --lost` does.

import { ask, make } from './dom.js';
import { answer, attempt } from './log.js';

const WARNING = 'It is removed from the group. What only it holds is lost, and messages that others exchanged with it may be ' +
  'renumbered.';

/**
 * Asks about each awaited voter in turn, until messages are confirmed again.
 * @param {string[]} awaited
 */
export async function giveUp(awaited) {
  for (const name of awaited) {
    if (!(await ask(`Is ${name}'s laptop gone for good?`, [make('p', {}, WARNING)], 'Remove it'))) continue;
    const reply = await attempt({ do: 'remove', name, lost: true, shown: true });
    if (reply) return answer(reply.shown);
  }
}

// Giving up a lost laptop, as `remove NAME --lost` does.

/** @import { Status } from './api.js' */
import { ask, make } from './dom.js';
import { answer, attempt } from './log.js';

/** The releases that would ignore `lost`. A page may stay open while its member goes back to one of them. */
const IGNORING = ['0.1.0', '0.1.1', '0.1.2', '0.1.3'];

const WARNING = 'It is removed from the group. What only it holds is lost, and messages that others exchanged with it may be ' +
  'renumbered.';

/**
 * Asks about each awaited voter in turn, until messages are confirmed again.
 * @param {string[]} awaited
 */
export async function giveUp(awaited) {
  for (const name of awaited) {
    if (!(await ask(`Is ${name}'s laptop gone for good?`, [make('p', {}, WARNING)], 'Remove it'))) continue;
    if (!(await isUnderstood())) return;
    const reply = await attempt({ do: 'remove', name, lost: true, shown: true });
    if (reply) return answer(reply.shown);
  }
}

/** Resolves to true if the member knows the field `lost`, and otherwise says why nothing happens. */
async function isUnderstood() {
  /** @type {Status & { versions?: Record<string, string> } | null} */
  const status = await attempt({ do: 'status' });
  if (!status) return false;
  const isOld = IGNORING.includes(status.versions?.[status.name] ?? '0.1.0');
  if (isOld) answer('Nothing has changed: this needs version 0.1.4 or later at this member.', true);
  return !isOld;
}

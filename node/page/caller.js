// Finds out which alert of a hook's message calls the reader, so that a notification does not name a colleague's.

/** @import { ListedAlert, Message } from './api.js' */
import { act } from './api.js';
import { callingHeader } from './calls.js';
import { gistOf, gistText, shortFormOf } from './gist.js';
import { bodyOf } from './rooms.js';
import { callerAmong } from './taking.js';
import { visible } from './text.js';

/** The longest time in ms for which a request for the list delays a notification. */
const PATIENCE = 5000;

/** @type {Promise<ListedAlert[]>} */
let lastRequest = Promise.resolve([]);

/** True until the last request has left. */
let isQueued = false;

/**
 * Returns the member's list as of now, or an empty one if that fails. A tab in the background does not keep it up to date.
 * The calls that come during one request share the next.
 */
function freshList() {
  if (isQueued) return lastRequest;
  isQueued = true;
  lastRequest = lastRequest.then(() => {
    isQueued = false;
    return act({ do: 'alerts' }, PATIENCE).then(({ alerts }) => alerts, () => []);
  });
  return lastRequest;
}

/**
 * Returns the text for a notification about a message, and the id of the alert that it names if the message has several.
 * @param {Message} message
 * @returns {Promise<{ text: string, alert?: string }>}
 */
export async function callerIn(message) {
  const { firing = [], alert } = message;
  const whole = shortFormOf(message) ?? bodyOf(message);
  if (firing.length < 2 && (alert?.alerts?.length ?? 0) < 2) return { text: whole };
  const listed = firing.length ? await freshList() : [];
  const caller = callerAmong(listed.filter(({ id }) => firing.includes(id)));
  // The list lacks an alert that is resolved.
  if (!caller) return { text: callingHeader(message) ?? whole };
  const heading = alert?.heading ? `${visible(alert.heading)}: ` : '';
  return { text: `[FIRING] ${heading}${gistText(gistOf(caller))}`, alert: caller.id };
}

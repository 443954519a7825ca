// Keeps the member's list of alerts up to date, for the dialog that shows it and for the cards in the room.

/** @import { ListedAlert, Message } from './api.js' */
import { showAlerts } from './alertlist.js';
import { act, reason } from './api.js';
import { describeCards, noteAlerts } from './cards.js';
import { sleep } from './clock.js';
import { $ } from './dom.js';
import { me, members } from './group.js';
import { lineIds } from './lines.js';
import { ACK } from './reactions.js';

/** The pause between requests, in ms: at least, and for each person here. Each alert adds 1 ms. */
const PAUSE = 1000, PAUSE_EACH = 20;

/** The time between requests without a cause, the pause before another try, and the longest wait for an answer, in ms. */
const INTERVAL = 30_000, RETRY = 3000, PATIENCE = 10_000;

const CAUSES = ['you', 'away', 'retracted', 'unconfirmed', 'missed', 'room'];

/** @type {ListedAlert[]} */
let alerts = [];

/** False from a possible change until the list has it. */
let isCurrent = false;

/** False if the list may lack alerts that still fire. */
let isComplete = true;

let isDue = false, isAsking = false, isOffline = false, failure = '';

/** @type {((value: void) => void)[]} Those who wait for the next request to end. */
const waiting = [];

/** @param {{ event: string } & Partial<Message>} event */
export function reviewAlerts({ event, hook, reply_to, reaction }) {
  if (CAUSES.includes(event) || hook || (reaction ? reaction.with === ACK : reply_to && alerts.length)) invalidate();
}

/** Returns the list, after the next request if it may have changed. If that fails, the last known list must do. */
export async function currentAlerts() {
  if (!isCurrent && !isOffline) await new Promise(resolve => void waiting.push(resolve));
  return alerts;
}

const display = () => showAlerts(alerts, isCurrent, isOffline ? 'no connection' : failure, isComplete);

function invalidate() {
  if (isCurrent) queueMicrotask(display);
  isCurrent = false;
  refresh();
}

async function refresh() {
  isDue = true;
  if (isAsking) return;
  isAsking = true;
  while (isDue && me.person && !isOffline && !document.hidden) {
    isDue = false;
    const known = lineIds();
    const waitedBefore = waiting.length;
    try {
      /** @type {{ alerts: ListedAlert[], complete: boolean }} */
      const reply = await act({ do: 'alerts' }, PATIENCE);
      alerts = reply.alerts;
      isComplete = reply.complete;
      failure = '';
      noteAlerts(alerts, isComplete);
      // A message that is newer than the list would seem to have ended.
      describeCards(isDue ? known : lineIds());
    } catch (error) {
      failure = reason(error).split(':')[0] || 'no answer';
      isDue = true;
    }
    isCurrent = !isDue;
    display();
    // Whoever began to wait during the request may be after a message that is newer than its answer.
    for (const resolve of waiting.splice(0, isCurrent ? waiting.length : waitedBefore)) resolve();
    await sleep(failure ? RETRY : PAUSE + members.size * PAUSE_EACH + alerts.length);
  }
  isAsking = false;
}

new MutationObserver(() => isCurrent && describeCards(lineIds())).observe($('#log'), { childList: true });
new MutationObserver(() => {
  if (isOffline === document.body.classList.contains('away')) return;
  isOffline = !isOffline;
  invalidate();
  display();
}).observe(document.body, { attributeFilter: ['class'] });
document.addEventListener('visibilitychange', invalidate);
$('#open-alerts').addEventListener('click', refresh);
setInterval(refresh, INTERVAL);

// Keeps the member's list of alerts up to date, and shows on each message what has become of its alerts.

/** @import { ListedAlert, Message } from './api.js' */
import { showAlerts } from './alertlist.js';
import { act, reason } from './api.js';
import { sleep } from './clock.js';
import { $ } from './dom.js';
import { gistText, showEnded } from './gist.js';
import { me, members } from './group.js';
import { lineIds, lines } from './lines.js';
import { showState } from './message.js';
import { ACK, reactionsTo, showTaken } from './reactions.js';
import { list, visible } from './text.js';

/** The pause between requests, in ms: at least, and for each person here. Each alert adds 1 ms. */
const PAUSE = 1000, PAUSE_EACH = 20;

/** The time between requests without a cause, the pause before another try, and the longest wait for an answer, in ms. */
const INTERVAL = 30_000, RETRY = 3000, PATIENCE = 10_000;

const CAUSES = ['you', 'away', 'retracted', 'unconfirmed', 'missed', 'room'];

/** @type {Map<string, ListedAlert>} */
let alerts = new Map();

/** False from a possible change until the list has it. */
let isCurrent = false;

/** False if the list may lack alerts that still fire. */
let isComplete = true;

let isDue = false, isAsking = false, isOffline = false, failure = '';

/** @param {{ event: string } & Partial<Message>} event */
export function reviewAlerts({ event, hook, reply_to, reaction }) {
  if (CAUSES.includes(event) || hook || (reaction ? reaction.with === ACK : reply_to && alerts.size)) invalidate();
}

const display = () => showAlerts([...alerts.values()], isCurrent, isOffline ? 'no connection' : failure, isComplete);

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
    try {
      /** @type {{ alerts: ListedAlert[], complete: boolean }} */
      const reply = await act({ do: 'alerts' }, PATIENCE);
      alerts = new Map(reply.alerts.map(alert => [alert.id, alert]));
      isComplete = reply.complete;
      failure = '';
      // A message that is newer than the list would seem to have ended.
      (isDue ? known : lineIds()).forEach(describe);
    } catch (error) {
      failure = reason(error).split(':')[0] || 'no answer';
      isDue = true;
    }
    isCurrent = !isDue;
    display();
    await sleep(failure ? RETRY : PAUSE + members.size * PAUSE_EACH + alerts.size);
  }
  isAsking = false;
}

/**
 * Names an alert by its short form. One without labels has only a headline.
 * @param {ListedAlert} alert
 */
const nameOf = alert => (alert.name ? gistText(alert) : visible(alert.headline));

/** @param {string} id */
function describe(id) {
  const line = lines.get(id), firing = line?.message.firing;
  if (!firing) return;
  const { message, element } = line;
  // An alert keeps its id when it fires again after a resolution.
  const listed = firing.flatMap(each => alerts.get(each) ?? [])
    .filter(alert => alert.message === id || Date.parse(message.sent_at) >= Date.parse(alert.since));
  const open = listed.filter(({ state }) => state === 'open');
  const isUnknown = !isComplete && !firing.every(each => alerts.has(each));
  const isTaken = !open.length && !isUnknown, hasAck = reactionsTo(message).get(ACK)?.length;
  const takers = list([...new Set(listed.flatMap(({ taken_by }) => taken_by))]);
  let remark = isTaken && takers && !hasAck ? ` Taken earlier by ${takers}` : '';
  if (open.length && hasAck) remark = ` Still open: ${nameOf(open[0])}${open.length > 1 ? ` and ${open.length - 1} more` : ''}`;
  showTaken(element, isTaken);
  showEnded(element, isUnknown ? [] : firing.filter(each => !listed.some(alert => alert.id === each)));
  if (message.alert?.state === 'firing') showState(element, listed.length || isUnknown ? 'firing' : 'ended', remark);
}

new MutationObserver(() => isCurrent && lineIds().forEach(describe)).observe($('#log'), { childList: true });
new MutationObserver(() => {
  if (isOffline === document.body.classList.contains('away')) return;
  isOffline = !isOffline;
  invalidate();
  display();
}).observe(document.body, { attributeFilter: ['class'] });
document.addEventListener('visibilitychange', invalidate);
$('#open-alerts').addEventListener('click', refresh);
setInterval(refresh, INTERVAL);

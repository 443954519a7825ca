// Connects the loaded messages of one alert: its repeats, and its resolution.

/** @import { Line } from './timeline.js' */
import { authorOf } from './calls.js';
import { $ } from './dom.js';
import { lines } from './lines.js';
import { showState } from './message.js';
import { ACK, onReactions, reactionsTo } from './reactions.js';
import { list } from './text.js';

function connect() {
  /** @type {Map<string, Line[]>} */
  const unresolved = new Map();
  for (const line of lines.values()) {
    const { alert } = line.message;
    if (!alert?.state) continue;
    const firing = unresolved.get(alert.series) ?? [];
    if (alert.state === 'firing') firing.push(line);
    else describe(firing.splice(0), 'ended');
    unresolved.set(alert.series, firing);
  }
  for (const firing of unresolved.values()) describe(firing, 'firing');
}

/**
 * @param {Line[]} episode
 * @param {'firing' | 'ended'} state
 */
function describe(episode, state) {
  let earlier = '';
  for (const { message, element } of episode) {
    const own = list(reactionsTo(message).get(ACK)?.map(authorOf) ?? []);
    showState(element, state, earlier && !own ? ` Taken earlier by ${earlier}` : '');
    earlier = own || earlier;
  }
}

onReactions(connect);
new MutationObserver(connect).observe($('#log'), { childList: true });

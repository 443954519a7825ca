// Connects the loaded messages of one alert: its repeats, and its resolution.

/** @import { Line } from './timeline.js' */
import { authorOf } from './calls.js';
import { $ } from './dom.js';
import { lines } from './lines.js';
import { showState } from './message.js';
import { ACK, onReactions, reactionsTo } from './reactions.js';
import { list } from './text.js';

function connect() {
  /** @type {Map<string, Map<string | undefined, Line[]>>} The firing messages, by series and then by instance. */
  const unresolved = new Map();
  for (const line of lines.values()) {
    const { alert } = line.message;
    if (!alert?.state) continue;
    const series = unresolved.get(alert.series) ?? new Map();
    unresolved.set(alert.series, series);
    if (alert.state === 'firing') {
      series.set(alert.instance, [...(series.get(alert.instance) ?? []), line]);
      continue;
    }
    for (const instance of alert.instance ? [alert.instance, undefined] : series.keys()) {
      describe(series.get(instance) ?? [], 'ended');
      series.delete(instance);
    }
  }
  for (const series of unresolved.values()) series.forEach((episode) => describe(episode, 'firing'));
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

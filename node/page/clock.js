// Timers that are punctual in a hidden tab. Browsers run a hidden page's own timers as rarely as once a minute, but they do
// not slow those of a worker.

// The worker must be loaded while the member still serves it.
const ticker = new Worker('ticker.js', { type: 'module' });

/** @type {Map<number, () => void>} */
const due = new Map();

ticker.addEventListener('message', ({ data }) => due.get(data)?.());

/**
 * Calls a function after a time, and returns a function that cancels the call.
 * @param {number} time in ms
 * @param {() => unknown} action
 */
export function after(time, action) {
  // The page's own timer stands in for a worker that has failed to load.
  const id = setTimeout(fire, time);
  function cancel() {
    clearTimeout(id);
    if (due.delete(id)) ticker.postMessage({ id });
  }
  function fire() {
    cancel();
    action();
  }
  due.set(id, fire);
  ticker.postMessage({ id, time });
  return cancel;
}

/**
 * @param {number} time in ms
 * @returns {Promise<void>}
 */
export const sleep = time => new Promise(resolve => after(time, resolve));

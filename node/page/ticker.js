// A worker that keeps time for `clock.js`.

/** @type {Map<number, number>} */
const timers = new Map();

// A message with a time starts a timer, and one without cancels it.
onmessage = ({ data: { id, time } }) => {
  clearTimeout(timers.get(id));
  if (time === undefined) timers.delete(id);
  else timers.set(id, setTimeout(() => postMessage(id), time));
};

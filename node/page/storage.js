// The browser's storage. Where cookies are blocked, even a look at it throws, and memory takes its place.

/**
 * @param {'localStorage' | 'sessionStorage'} name
 * @returns {Pick<Storage, 'getItem' | 'setItem' | 'removeItem'>}
 */
function storage(name) {
  try {
    // Some embedded browsers have null here instead.
    window[name].getItem('');
    return window[name];
  } catch {
    const items = new Map();
    return { getItem: key => items.get(key) ?? null, setItem: (key, value) => items.set(key, value), removeItem: key => items.delete(key) };
  }
}

export const localStorage = storage('localStorage'), sessionStorage = storage('sessionStorage');

/**
 * @param {string | null} json
 * @returns {any} null if it is damaged
 */
export function parseJson(json) {
  try {
    return JSON.parse(json ?? 'null');
  } catch {
    return null;
  }
}

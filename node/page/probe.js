// A worker that finds a live member. The page's policy allows no other origin; this one's does, and it knows no token.

/** @import { Listed } from './connection.js' */

/** The longest wait for an answer, in ms. */
const TIMEOUT = 2000;

/** @param {Listed} page */
async function probe({ id, url, query = '' }) {
  const request = new AbortController();
  setTimeout(() => request.abort(), TIMEOUT);
  const response = await fetch(`${url}alive/${id}${query}`, { cache: 'no-store', redirect: 'error', signal: request.signal });
  if (!response.ok) throw new Error(response.statusText);
  return query ? response.text() : url;
}

/**
 * Returns the URL of a page that answers. A member that is cut off misses removals, so a page that it has lost counts only if
 * all that answer list it.
 * @param {Listed[]} pages
 */
async function choose(pages) {
  if (!pages.some(({ isLost }) => isLost)) return Promise.any(pages.map(probe));
  const answers = await Promise.allSettled(pages.map(probe)), live = pages.filter((_, at) => answers[at].status === 'fulfilled');
  return Promise.any(live.map(({ id, url }) => Promise.all(live.map(other => probe({ id, url: other.url }))).then(() => url)));
}

onmessage = async ({ data, ports }) => (ports[0] ?? self).postMessage(await choose(data).catch(() => null));

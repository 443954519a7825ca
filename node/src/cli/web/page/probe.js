// A worker that finds a live member. The page's policy allows no other origin; this one's does, and it knows no token.

/** The longest wait for an answer, in ms. */
const TIMEOUT = 2000;

/** @param {{ id: string, url: string }} page */
async function probe({ id, url }) {
  const request = new AbortController();
  setTimeout(() => request.abort(), TIMEOUT);
  const response = await fetch(`${url}alive/${id}`, { cache: 'no-store', redirect: 'error', signal: request.signal });
  if (!response.ok) throw new Error(response.statusText);
  return url;
}

onmessage = async ({ data }) => postMessage(await Promise.any(data.map(probe)).catch(() => null));

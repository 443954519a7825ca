// The way to the member: commands go out, events come in. A stream that breaks goes on where it broke.

/** The silence after which the member hangs, in ms. It gives a sign of life every 3 s. */
const SILENCE = 8000;

/** The longest pause before another try, in ms. */
const LONGEST_PAUSE = 4000;

const store = sessionStorage;
const given = location.hash.slice(1);
if (given && given !== store.link) {
  store.clear();
  store.link = given;
}
// The address bar, the history and a screenshot need no token.
history.replaceState(null, '', location.pathname);
// Somebody opens a new link in this tab.
addEventListener('hashchange', () => location.reload());

const authorization = () => ({ Authorization: `Bearer ${store.user ?? store.link ?? ''}` });

let wake = () => {};
addEventListener('online', () => wake());
document.addEventListener('visibilitychange', () => wake());

/** Waits for a while, or until the network is back or the person looks at the page again. */
const sleep = time =>
  new Promise(resolve => {
    wake = resolve;
    setTimeout(resolve, time);
  });

/** Carries out a command. Returns its reply. An error has a message for people, and the code of the member. */
async function act(command) {
  const headers = { ...authorization(), 'Content-Type': 'application/json' };
  let response;
  try {
    response = await fetch('do', { method: 'POST', headers, body: JSON.stringify(command) });
  } catch {
    throw new Error('the member does not answer: this may or may not have been done. Look before you do it again');
  }
  const text = await response.text();
  if (!response.ok) throw Object.assign(new Error(text.trim()), { status: response.status });
  const reply = JSON.parse(text);
  if (reply.event === 'error') throw Object.assign(new Error(reply.message), { code: reply.code });
  return reply;
}

/** Returns the events of a response, each with its id. */
async function* eventsOf(response, heard) {
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  for (let rest = ''; ;) {
    const { value, done } = await reader.read();
    if (done) return;
    heard();
    const parts = (rest + value).split('\n\n');
    rest = parts.pop();
    for (const part of parts) {
      const [, id, data] = part.match(/^id: (.*)\ndata: ([^]*)$/) ?? [];
      if (data) yield { id, event: JSON.parse(data) };
    }
  }
}

/**
 * Passes all events, with their ids, to `handle` for ever. `change` gets the state of the connection: `here`, `gone`, `nameless` for
 * somebody who has to join, or `stranger` for a link that is no longer valid. It may return a promise to wait for.
 */
async function follow(handle, change) {
  let last = '', pause = 0;
  for (; ;) {
    const broken = new AbortController();
    let watch;
    const heard = () => {
      clearTimeout(watch);
      watch = setTimeout(() => broken.abort(), SILENCE);
    };
    let state = 'gone';
    try {
      heard();
      const headers = { ...authorization(), 'Last-Event-ID': last, 'Folkmoot-Receipts': '1' };
      const response = await fetch('events', { headers, signal: broken.signal, cache: 'no-store' });
      if (response.ok) {
        pause = 0;
        change('here');
        for await (const { id, event } of eventsOf(response, heard)) {
          last = id;
          try {
            handle(event, id);
          } catch (error) {
            console.error(event, error);
          }
        }
      } else if (response.status === 403) {
        state = 'nameless';
      } else if (response.status === 401) {
        state = 'stranger';
      }
    } catch {
      // The member has gone, or hangs.
    }
    clearTimeout(watch);
    await change(state);
    if (state !== 'nameless') await sleep(pause);
    pause = Math.min(2 * pause + 250, LONGEST_PAUSE);
  }
}

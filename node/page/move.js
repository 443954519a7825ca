// Carries what is typed across a move to another member's page: see `docs/decisions/050-keys-across-a-move.md`.
//
// The former page starts the move again at each key, and the next one takes over the keys that `earlykeys.js` has caught.
// A key between the two may be the start of `/msg ben the password`, so that line has a gap, and Enter holds it back.

import { isInCode, submit } from './compose.js';
import { hasRecords, requestKey } from './connection.js';
import { find, warn } from './dom.js';
import { edit } from './drafts.js';
import { me } from './group.js';
import { reading } from './reading.js';
import { afterLeaving, guest, hasArrived, moveTo, tab } from './session.js';
import { packUnsent } from './unsent.js';

/** The time in ms for which keys start a move again. On a slow link that could go on for ever. */
const PATIENCE = 2000;

/** The time after a key for which more are expected, in ms. */
const TYPING = 2000;

/** The time in ms that a page gets to arrive, before it is asked for again. */
const LOADING = 10_000;

/** A key that comes within this time of the page's arrival may not have been the first, in ms. */
const BETWEEN_KEYS = 700;

const text = find(HTMLTextAreaElement, '#text');

let target = '', beganAt = 0, lastKeyAt = -Infinity, timer = 0;

/** @param {string} url */
export async function move(url) {
  if (url === target && performance.now() - beganAt < LOADING) return;
  const seal = await requestKey(url, guest?.isOwn ? me.person : undefined);
  if (!seal || !guest) return;
  target = url;
  beganAt = performance.now();
  packUnsent();
  const leave = () => {
    const hasGap = text.dataset.state === 'moving' || performance.now() - lastKeyAt < TYPING;
    moveTo(url, reading, me.hasRecord && hasRecords(url), JSON.parse(seal), hasGap);
  };
  afterLeaving(() => {
    if (text.dataset.state === 'moving') return;
    if (performance.now() - beganAt > PATIENCE) stopTyping();
    // One key changes the state in several steps.
    clearTimeout(timer);
    timer = setTimeout(leave);
  });
  leave();
}

function stopTyping() {
  text.dataset.state = 'moving';
  edit({});
  warn('member', 'Moving to another member. Wait a moment before you type on.');
}

/** Adds the caught keys to the draft, once that is known. */
export function takeEarlyKeys() {
  if (text.dataset.state !== 'early') return;
  delete text.dataset.state;
  const typed = text.value;
  if (typed) tab.draft.hasGap = true;
  for (const [number, part] of typed.split('⏎\n').entries()) {
    if (number > 0 && isInCode()) edit({ text: `${tab.draft.text}\n` });
    else if (number > 0) submit();
    edit({ text: tab.draft.text + part });
  }
}

// A phone's keyboard reports no keys, and Enter makes no input.
for (const type of ['keydown', 'beforeinput']) text.addEventListener(type, () => (lastKeyAt = performance.now()));

const [arrival] = /** @type {PerformanceNavigationTiming[]} */ (performance.getEntriesByType('navigation'));
text.addEventListener('input', ({ timeStamp }) => {
  if (hasArrived && timeStamp < arrival?.responseEnd + BETWEEN_KEYS) edit({ hasGap: true });
}, { once: true });

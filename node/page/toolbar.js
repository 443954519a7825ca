// Puts a message's buttons where they cover nothing that can be pressed, such as a link or the Save of a file.

import { $ } from './dom.js';

/** The places that the styles define, the best first. The last has nothing to press. */
const PLACES = ['', 'above', 'below', 'beside', 'last-resort'];

const log = $('#log');

/** @type {(one: DOMRect, other: DOMRect) => boolean} */
const overlap = (one, other) => one.left < other.right && other.left < one.right && one.top < other.bottom && other.top < one.bottom;

/** @param {Element} line */
function arrange(line) {
  const bar = line.querySelector('.actions');
  if (!(bar instanceof HTMLElement) || getComputedStyle(bar).position === 'static') return;
  const view = $('#scroll').getBoundingClientRect();
  const near = [...log.children].filter(each => overlap(each.getBoundingClientRect(), view));
  // A quote is as wide as its message, so some of it always stays free.
  const targets = near.flatMap(each => [...each.querySelectorAll('a, summary, button:not(.quote)')])
    .filter(target => !bar.contains(target) && getComputedStyle(target).visibility === 'visible')
    .flatMap(target => [...target.getClientRects()]);
  for (const place of PLACES) {
    bar.dataset.place = place;
    const area = bar.getBoundingClientRect();
    const isInView = !place || (area.top >= view.top && area.bottom <= view.bottom);
    if (isInView && !targets.some(target => overlap(area, target))) return;
  }
}

/** @param {PointerEvent | FocusEvent} event */
function enter({ target, relatedTarget }) {
  const line = target instanceof Element && !target.closest('.actions') && target.closest('.line');
  if (line && !(relatedTarget instanceof Node && line.contains(relatedTarget))) arrange(line);
}

log.addEventListener('pointerover', enter);
log.addEventListener('focusin', enter);
new ResizeObserver(() => log.querySelectorAll('.line:is(:hover, :focus-within)').forEach(arrange)).observe(log);

// Whether somebody is at this tab. A window that has the focus may still stand on an empty desk.

import { hasArrived } from './session.js';

/** The time without any input after which the person counts as absent, in ms. */
const IDLE = 2 * 60 * 1000;

/** A person opens a page, but a page moves by itself. */
let lastInput = hasArrived ? 0 : Date.now();

/** Returns true if the page is uncovered and was used lately. It may stand beside the window that has the focus. */
const isInSight = () => !document.hidden && !document.querySelector('dialog[open]') && Date.now() - lastInput < IDLE;

export const isPresent = () => isInSight() && document.hasFocus();

/** @param {() => void} listener */
export function onGesture(listener) {
  for (const type of ['pointermove', 'pointerdown', 'click', 'keydown', 'input', 'wheel', 'touchmove']) {
    addEventListener(type, listener, { capture: true, passive: true });
  }
  addEventListener('focus', listener);
}

/** @param {() => void} listener is called when the person may have come back */
export function onReturn(listener) {
  for (const type of ['pointermove', 'pointerdown', 'keydown', 'wheel']) {
    addEventListener(type, () => {
      const wasIdle = Date.now() - lastInput >= IDLE;
      lastInput = Date.now();
      if (wasIdle) listener();
    }, { capture: true, passive: true });
  }
  addEventListener('focus', listener);
  addEventListener('close', listener, { capture: true });
  document.addEventListener('visibilitychange', listener);
}

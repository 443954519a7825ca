// Whether somebody is at this tab. A window that has the focus may still stand on an empty desk.

import { hasArrived } from './session.js';

/** The time without any input after which the person counts as absent, in ms. */
const IDLE = 2 * 60 * 1000;

/** A person opens a page, but a page moves by itself. */
let lastInput = hasArrived ? 0 : Date.now();

export const isPresent = () => !document.hidden && document.hasFocus() && Date.now() - lastInput < IDLE;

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
  document.addEventListener('visibilitychange', listener);
}

// Questions whose answer the member may refuse.

/** @import { Child } from './dom.js' */
import { reason } from './api.js';
import { $, ask, make } from './dom.js';

/**
 * Asks until an action succeeds, and returns its result, or null if the person gives up. What they have typed stays.
 * @template T
 * @param {string} title
 * @param {Child[]} content
 * @param {string} yes
 * @param {() => Promise<T>} action
 */
export async function askUntilDone(title, content, yes, action) {
  const complaint = make('p', { id: 'complaint', className: 'wrong', role: 'alert', hidden: true });
  const fields = make('div', {}, ...content, complaint);
  for (const input of fields.querySelectorAll('input')) input.setAttribute('aria-describedby', complaint.id);
  fields.onkeydown = event => {
    if (event.key !== 'Enter' || event.isComposing) return;
    // Enter would press the dialog's first button, which cancels.
    event.preventDefault();
    $('#ask [value=yes]').click();
  };
  while (await ask(title, [fields], yes)) {
    try {
      return await action();
    } catch (error) {
      Object.assign(complaint, { hidden: false, textContent: reason(error) });
    }
  }
  return null;
}

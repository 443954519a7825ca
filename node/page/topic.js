// The topic in the heading. It takes one line, and a button shows the rest.

import { $ } from './dom.js';
import { written } from './markup.js';

const topic = $('#topic'), line = $('#topic p'), more = $('#topic button');

/** @param {{ text: string, by?: string | null }} topic */
export function showTopic({ text, by }) {
  topic.hidden = !text;
  line.title = by ? `Set by ${by}` : '';
  line.replaceChildren(written(text));
  expand(false);
}

/** @param {boolean} isOpen */
function expand(isOpen) {
  topic.classList.toggle('open', isOpen);
  Object.assign(more, { ariaExpanded: String(isOpen), textContent: isOpen ? 'Less' : 'More' });
  more.hidden = !isOpen && line.scrollWidth <= line.clientWidth && line.scrollHeight <= line.clientHeight;
}

more.addEventListener('click', () => expand(!topic.classList.contains('open')));
new ResizeObserver(() => expand(topic.classList.contains('open'))).observe(topic);

// The open room's topic in the heading. It takes one line, and a button shows the rest.

import { act } from './api.js';
import { $, make } from './dom.js';
import { chosen, onSwitch } from './drafts.js';
import { askUntilDone } from './forms.js';
import { mayModerate, onPeople } from './group.js';
import { answer } from './log.js';
import { written } from './markup.js';
import { MAIN, hasRooms, openRoom, rooms, whyClosed } from './rooms.js';

const topic = $('#topic'), line = $('#topic p'), more = $('#topic button');

/** The topic as it was typed. */
let source = '';

/** @type {{ text: string, by?: string | null }} */
let ofMain = { text: '' };

/** @param {typeof ofMain} next the topic of the main room */
export function showTopic(next) {
  ofMain = next;
  display();
}

function display() {
  const { text, by } = openRoom === MAIN ? ofMain : { text: rooms.get(openRoom)?.topic ?? '', by: null };
  $('#set-topic').hidden = !mayModerate() || Boolean(whyClosed(openRoom));
  topic.hidden = !text || (hasRooms() && Boolean(chosen()));
  line.title = by ? `Set by ${by}` : '';
  if (text === source) return;
  source = text;
  line.replaceChildren(written(text));
  expand(false);
}

/** @param {boolean} isOpen */
function expand(isOpen) {
  topic.classList.toggle('open', isOpen);
  Object.assign(more, { ariaExpanded: String(isOpen), textContent: isOpen ? 'Less' : 'More' });
  more.hidden = !isOpen && line.scrollWidth <= line.clientWidth && line.scrollHeight <= line.clientHeight;
}

export async function changeTopic() {
  const room = openRoom === MAIN ? undefined : openRoom;
  const input = make('input', { value: source, ariaLabel: 'Topic', autocomplete: 'off' });
  const hint = make('small', {}, 'Everybody sees it. An empty text clears it.');
  const title = hasRooms() ? `Set the topic of #${openRoom}` : 'Set the topic';
  const reply = await askUntilDone(title, [input, hint], 'Set', () => act({ do: 'topic', room, text: input.value.trim() }));
  if (reply?.level_notice) answer(reply.level_notice);
}

onPeople(display);
onSwitch(display);
$('#set-topic').addEventListener('click', changeTopic);
more.addEventListener('click', () => expand(!topic.classList.contains('open')));
new ResizeObserver(() => expand(topic.classList.contains('open'))).observe(topic);

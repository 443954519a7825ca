// The open private conversation, and the signs on the composer that say who will read.

/** @import { Recipient, Whisper } from './session.js' */
import { memberTime } from './api.js';
import { isMuted, titleOf } from './conversations.js';
import { $, face, make, setChildren } from './dom.js';
import { chosen, keyOf, showDraft } from './drafts.js';
import { away, me, members, personOf } from './group.js';
import { attempt, divertAnswers } from './log.js';
import { place, render } from './message.js';
import { isPresent } from './presence.js';
import { reading, setMuted } from './reading.js';
import { current } from './recipients.js';
import { audienceOf, hasRooms, openRoom } from './rooms.js';
import { tab } from './session.js';
import { isUnread, markRead, threads } from './whispers.js';

/** The most answers and complaints that stay, in all private conversations together. */
const MAX_NOTES = 50;

/** The distance from the end within which the view follows new messages, in pixels. */
const NEAR = 40;

const scroll = $('#whispers');

/** @type {Map<Whisper, HTMLElement>} */
let lines = new Map();

/** @type {{ key: string, after?: Whisper, at: number, element: HTMLElement }[]} */
let notes = [];

let shownKey = '';
let following = true;

/** @param {Recipient | null} to */
function showReaders(to) {
  const label = to ? `Private message to ${titleOf(to)}` : `Message to ${audienceOf(openRoom)}`;
  $('#chat').classList.toggle('confidential', Boolean(to));
  $('#to').textContent = to ? `Only ${titleOf(to)}` : hasRooms() ? `#${openRoom}` : 'Everyone';
  Object.assign($('#text'), { placeholder: label, ariaLabel: label });
  $('#compose button').textContent = to ? 'Send privately' : tab.draft.editing ? 'Save' : 'Send';
  $('#private h2').replaceChildren(...(to ? [face(to.name), make('span', {}, 'Private with ', make('bdi', {}, titleOf(to)))] : []));
  if (!to) return;
  const absence = away.has(to.name) ? 'Away' : 'No longer in the chat';
  $('#private small').textContent = members.has(to.person) ? 'Here' : absence;
  Object.assign($('#mute'), { hidden: !to.person, textContent: isMuted(to) ? 'Unmute' : 'Mute' });
}

export function showPrivate() {
  const to = chosen();
  // The name must outlast its person's visit.
  if (to) Object.assign(to, current(to));
  showReaders(to);
  const isOpening = keyOf(to) !== shownKey;
  shownKey = keyOf(to);
  const thread = (to && threads().get(shownKey)) ?? [];
  const before = lines;
  lines = new Map(thread.map(whisper => [whisper, before.get(whisper) ?? render(whisper.message, { own: whisper.own })]));
  for (const [{ state }, line] of lines) {
    if (state && line.dataset.state !== state) place(line, (line.dataset.state = state));
  }
  // A note from before the messages were loaded belongs behind those that are older.
  for (const note of notes) if (note.key === shownKey) note.after ??= thread.findLast(({ message }) => Date.parse(message.sent_at) < note.at);
  /** @param {Whisper} [whisper] */
  const notesAfter = whisper => notes.filter(({ key, after }) => key === shownKey && after === whisper).map(({ element }) => element);
  setChildren($('#whispers ol'), [...notesAfter(), ...[...lines].flatMap(([whisper, line]) => [line, ...notesAfter(whisper)])]);

  const first = thread.find(isUnread);
  const marked = first && !before.has(first) && (isOpening || !isPresent() || !following) ? lines.get(first) : undefined;
  // The marker stays for its reader, until they answer. What was read on another device needs none.
  const isDone = !first && (thread.at(-1)?.own || !isPresent());
  if (marked || isDone) scroll.querySelector('.unread')?.classList.remove('unread');
  marked?.classList.add('unread');
  $('#private-read').hidden = !first;
  if (isOpening || following) toPrivateEnd();
  if (isOpening && marked && !isOnScreen(marked)) {
    following = false;
    marked.scrollIntoView();
  }
}

export function toPrivateEnd() {
  following = true;
  scroll.scrollTop = scroll.scrollHeight;
}

/** @param {HTMLElement} element */
function isOnScreen(element) {
  const line = element.getBoundingClientRect();
  const view = scroll.getBoundingClientRect();
  // A sliver at the edge cannot be read.
  const visible = Math.min(line.bottom, view.bottom) - Math.max(line.top, view.top);
  return visible > Math.min(line.height / 2, NEAR) && $('#found').hidden;
}

/** Records what the person has in front of them. */
export const readPrivate = () => markRead([...lines].filter(([whisper, line]) => isUnread(whisper) && isOnScreen(line)).map(([whisper]) => whisper));

/** @param {string} [conversation] a person, or a room with its `#` */
export async function toggleMute(conversation) {
  if (!conversation) return;
  const muted = !reading.muted.includes(conversation);
  if (me.hasRecord && !(await attempt({ do: 'mute', conversation, muted }))) return;
  setMuted([...reading.muted.filter(other => other !== conversation), ...(muted ? [conversation] : [])]);
  showDraft();
}

divertAnswers(element => {
  if (!chosen()) return false;
  notes = [...notes, { key: keyOf(chosen()), after: [...lines.keys()].at(-1), at: memberTime(), element }].slice(-MAX_NOTES);
  following = true;
  showPrivate();
  return true;
});
$('#mute').addEventListener('click', () => {
  // They may have been muted before their account was renewed.
  const person = chosen()?.person;
  toggleMute(reading.muted.find(muted => personOf(muted) === person) ?? person);
});
$('#private-read').addEventListener('click', () => {
  markRead([...lines.keys()].filter(isUnread));
  toPrivateEnd();
  scroll.focus();
});
scroll.addEventListener('scroll', () => (following = scroll.scrollHeight - scroll.scrollTop - scroll.clientHeight < NEAR));
const resizes = new ResizeObserver(() => following && toPrivateEnd());
for (const element of [scroll, $('#whispering')]) resizes.observe(element);

// The conversation. Each line has its place in the history as soon as the group has confirmed it.

/** The time within which lines of one person stand together, in ms. */
const TOGETHER = 5 * 60 * 1000;

/** The most lines on the page. Earlier ones are in the history. */
const MAX_LINES = 2000;

/** The most private lines that outlive a reload. */
const MAX_WHISPERS = 100;

const log = $('#log'), scroll = $('#scroll'), latest = $('#latest');

/** The messages by their ids. */
const messages = new Map();

/** Everything in the conversation, in its order: `{ at, element, from }`. */
let items = [];

const atEnd = () => scroll.scrollHeight - scroll.scrollTop - scroll.clientHeight < 80;

function toEnd() {
  scroll.scrollTop = scroll.scrollHeight;
  latest.hidden = true;
}

/** Adds something at the end. Somebody who reads earlier lines stays there. */
function append(item) {
  const stays = !atEnd();
  join(items.at(-1), item);
  items.push(item);
  log.append(item.element);
  while (items.length > MAX_LINES) forget(items.shift());
  if (stays) latest.hidden = false;
  else toEnd();
}

function forget(item) {
  item.element.remove();
  messages.delete(item.id);
}

/** Puts a line close to the one before it if both have the same author. */
function join(before, item) {
  const goesOn = item.from && before?.from === item.from && item.at - before.at < TOGETHER;
  item.element.classList.toggle('goes-on', Boolean(goesOn));
}

/** Creates a line that somebody said. `to` is the other reader of a private one. */
function spoken({ id, from, text, sent_at, index }, own, to) {
  const place = make('span', { className: 'place' });
  const who = make('b', {}, from, ...(to ? [make('span', {}, ` → ${to}`)] : []));
  const about = make('small', {}, ...(to ? ['private · '] : []), when(sent_at), ' ', place);
  const bubble = make('div', { className: 'bubble' }, who, make('p', { dir: 'auto' }, ...written(text)), about);
  const element = coloured(make('li', { className: 'line' }, face(from), bubble), from);
  element.classList.toggle('own', own);
  element.classList.toggle('private', Boolean(to));
  const item = { id, at: Date.parse(sent_at), element, from: `${from}${to ?? ''}`, place, private: Boolean(to) };
  if (!to) confirm(item, index);
  return item;
}

/** Shows the place of a line, or a dot while it waits for one. */
function confirm(item, index) {
  item.place.textContent = index ? `#${index}` : '·';
  item.place.title = index ? 'This is its place in the history, the same for everybody' : 'It waits for its place';
}

/** Adds news of the chat. */
function announce(...content) {
  const element = make('li', { className: 'news' }, ...content);
  append({ at: Date.now(), element });
  return element;
}

/** Adds an answer to a command, or a complaint. */
function answer(text, wrong) {
  const element = make('li', { className: wrong ? 'answer wrong' : 'answer' }, make('pre', {}, visible(text)));
  append({ at: Date.now(), element });
}

/** Adds a message, unless it is there already. Returns its item. */
function hear(message, own) {
  const known = messages.get(message.id);
  if (known) return known;
  const item = spoken(message, own);
  messages.set(item.id, item);
  append(item);
  return item;
}

/** The private lines of this tab. No history has them, so they outlive a reload here alone. */
const whispers = () => JSON.parse(store.whispers ?? '[]');

/** Adds a private line, unless this tab had it before: a new stream begins with the last ones, which are not new. */
function whisper(message, own, isNew = true) {
  const known = whispers();
  if (known.some(({ message: { id } }) => id === message.id)) return;
  if (!isNew && known.length === MAX_WHISPERS && message.sent_at < known[0].message.sent_at) return;
  append(spoken(message, own, message.to));
  try {
    store.whispers = JSON.stringify([...known, { message, own }].slice(-MAX_WHISPERS));
  } catch {
    // A browser keeps a few megabytes for a tab.
  }
}

/** Puts lines of the history where they belong. Whatever else is on the page keeps its time. */
function fill(entries, isOwn) {
  const end = atEnd(), height = scroll.scrollHeight;
  let at = 0;
  const lines = entries.map(entry => {
    const item = messages.get(entry.id) ?? spoken(entry, isOwn(entry));
    confirm(item, entry.index);
    messages.set(item.id, item);
    // The history has an order of its own: the clocks of its authors may differ.
    at = item.at = Math.max(at, item.at);
    return item;
  });
  const others = items.filter(item => !lines.includes(item));
  items = [...lines, ...others].sort((one, other) => one.at - other.at);
  items.forEach((item, number) => join(items[number - 1], item));
  log.replaceChildren(...items.map(item => item.element));
  if (end) toEnd();
  else scroll.scrollTop += scroll.scrollHeight - height;
}

scroll.addEventListener('scroll', () => {
  if (atEnd()) latest.hidden = true;
});
latest.addEventListener('click', toEnd);

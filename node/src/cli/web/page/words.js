// Elements, and texts in them. What others wrote is text, and never becomes markup.

const $ = selector => document.querySelector(selector);

/** The vocabulary of drawings. */
const SVG = $('#ring').namespaceURI;

/** Creates an element with properties and children. A child may be a text. */
function make(name, properties = {}, ...children) {
  const element = document.createElement(name);
  Object.assign(element, properties);
  element.append(...children);
  return element;
}

/** Creates an element of a drawing with attributes and children. */
function draw(name, attributes = {}, ...children) {
  const element = document.createElementNS(SVG, name);
  for (const [key, value] of Object.entries(attributes)) element.setAttribute(key, value);
  element.append(...children);
  return element;
}

/** Writes out characters that nobody sees, as the console does. They could turn a line around, or hide a part. */
const visible = text =>
  text.replace(/[\p{Cc}\p{Cf}\u2028\u2029]/gu, character =>
    '\n\u200c\u200d'.includes(character) ? character : `\\u{${character.codePointAt(0).toString(16)}}`);

/** Returns a text from somebody, with links that one can follow. */
function written(text) {
  const parts = visible(text).split(/(https?:\/\/[^\s<>"]*[^\s<>".,:;!?)\]])/u);
  return parts.map((part, number) =>
    number % 2 ? make('a', { href: part, target: '_blank', rel: 'noopener noreferrer' }, part) : part);
}

/** Gives an element the colour of a name: the same on every screen. */
function coloured(element, name) {
  let sum = 0;
  for (const character of name.toLowerCase()) sum = (sum * 31 + character.codePointAt(0)) % 9973;
  // The golden angle keeps the colours of similar names apart.
  element.style.setProperty('--hue', Math.round(sum * 137.5) % 360);
  return element;
}

/** Returns a disc with the first letter of a name. */
const face = name => coloured(make('span', { className: 'face', ariaHidden: 'true' }, [...name][0].toUpperCase()), name);

const clock = new Intl.DateTimeFormat(undefined, { hour: '2-digit', minute: '2-digit' });
const calendar = new Intl.DateTimeFormat(undefined, { weekday: 'short', day: 'numeric', month: 'short' });

/** Returns a time of day, with the date if it is not today. */
function when(at) {
  const date = new Date(at);
  const today = date.toDateString() === new Date().toDateString();
  const text = today ? clock.format(date) : `${calendar.format(date)}, ${clock.format(date)}`;
  return make('time', { dateTime: date.toISOString() }, text);
}

/** Returns a time in ms as a person reads it. */
const span = time => (time < 1000 ? `${time < 10 ? time.toFixed(1) : Math.round(time)} ms` : `${(time / 1000).toFixed(1)} s`);

/** Joins names as in a sentence. */
const list = names => (names.length < 2 ? names.join() : `${names.slice(0, -1).join(', ')} and ${names.at(-1)}`);

/** Asks a person, or shows something. Resolves to true if they chose `yes`. */
async function ask(title, content, yes) {
  const dialog = $('#ask');
  dialog.querySelector('h2').textContent = title;
  dialog.querySelector('div').replaceChildren(...content);
  const button = dialog.querySelector('[value=yes]');
  button.hidden = !yes;
  button.textContent = yes ?? '';
  dialog.returnValue = '';
  dialog.showModal();
  await new Promise(resolve => dialog.addEventListener('close', resolve, { once: true }));
  return dialog.returnValue === 'yes';
}

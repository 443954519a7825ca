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

/** Writes out characters that could reverse or hide a part of a line, as the console does. Direction marks stay. */
const visible = text =>
  text.replace(/(?!\r\n|[\n\t])[\p{Cc}\u200b\u2028\u2029\u202d\u202e\u2060-\u2065\u206a-\u206f\ufeff]/gu,
    character => `\\u{${character.codePointAt(0).toString(16)}}`);

/**
 * Returns a URL without the punctuation of the sentence around it. A bracket that the URL opened belongs to it.
 * @param {string} word
 * @returns {string}
 */
function withoutPunctuation(word) {
  let end = 0, open = 0;
  for (let at = 0; at < word.length; at++) {
    if ('(['.includes(word[at])) open += 1;
    const closes = open > 0 && ')]'.includes(word[at]);
    if (closes) open -= 1;
    if (closes || !'.,:;!?)]'.includes(word[at])) end = at + 1;
  }
  return word.slice(0, end);
}

/** Returns a text from somebody, with links that one can follow. */
function written(text) {
  return visible(text).split(/(https?:\/\/[^\s<>"\p{Cf}]+)/u).flatMap((part, number) => {
    if (number % 2 === 0) return part;
    const href = withoutPunctuation(part);
    return [make('a', { href, dir: 'ltr', target: '_blank', rel: 'noopener noreferrer' }, href), part.slice(href.length)];
  });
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

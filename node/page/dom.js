// Elements, dialogs, the title and banners. Children are nodes or strings, so what others wrote never becomes markup.

/** @typedef {Node | string} Child */

/**
 * Returns an element that index.html must have.
 * @template {Element} T
 * @param {new () => T} kind
 * @param {string} selector
 * @returns {T}
 */
export function find(kind, selector) {
  const element = document.querySelector(selector);
  if (!(element instanceof kind)) throw new Error(`the page has no ${selector}`);
  return element;
}

/** @param {string} selector */
export const $ = selector => find(HTMLElement, selector);

/**
 * @template {keyof HTMLElementTagNameMap} K
 * @param {K} name
 * @param {Partial<HTMLElementTagNameMap[K]>} [properties]
 * @param {...Child} children
 * @returns {HTMLElementTagNameMap[K]}
 */
export function make(name, properties = {}, ...children) {
  const element = Object.assign(document.createElement(name), properties);
  element.append(...children);
  return element;
}

/**
 * Appends any number of children, and joins strings that follow each other.
 * @template {ParentNode} T
 * @param {T} parent
 * @param {Child[]} children
 */
export function fill(parent, children) {
  let text = '';
  for (const child of children) {
    if (typeof child !== 'string') parent.append(...(text ? [text, child] : [child]));
    text = typeof child === 'string' ? text + child : '';
  }
  if (text) parent.append(text);
  return parent;
}

/**
 * Gives an element these children. Those that are in place stay untouched, and keep their focus and selection.
 * @param {Element} parent
 * @param {Element[]} children
 */
export function setChildren(parent, children) {
  const wanted = new Set(children);
  for (const child of [...parent.children]) if (!wanted.has(child)) child.remove();
  let next = parent.firstElementChild;
  for (const child of children) {
    if (child === next) next = next.nextElementSibling;
    else parent.insertBefore(child, next);
  }
}

/**
 * @param {string} label
 * @param {() => unknown} onclick
 */
export const button = (label, onclick, className = 'quiet') => make('button', { type: 'button', className, onclick }, label);

const SVG = find(SVGElement, '#ring').namespaceURI;

/**
 * Creates an element of a drawing.
 * @param {string} name
 * @param {Record<string, string | number>} [attributes]
 * @param {...Child} children
 */
export function draw(name, attributes = {}, ...children) {
  const element = /** @type {SVGElement} */ (document.createElementNS(SVG, name));
  for (const [key, value] of Object.entries(attributes)) element.setAttribute(key, String(value));
  element.append(...children);
  return element;
}

/**
 * Gives an element the colour of a name, which is the same on every screen.
 * @template {HTMLElement | SVGElement} T
 * @param {T} element
 * @param {string} name
 */
export function coloured(element, name) {
  let sum = 0;
  for (const character of name.toLowerCase()) sum = (sum * 31 + (character.codePointAt(0) ?? 0)) % 9973;
  // The golden angle keeps the colours of similar names apart.
  element.style.setProperty('--hue', String(Math.round(sum * 137.5) % 360));
  return element;
}

/**
 * Returns a disc with the first letter of a name.
 * @param {string} name
 */
export const face = name => coloured(make('span', { className: 'face', ariaHidden: 'true' }, [...name][0].toUpperCase()), name);

/** @param {HTMLDialogElement} dialog */
const closing = dialog => new Promise(resolve => dialog.addEventListener('close', resolve, { once: true }));

/** @param {HTMLDialogElement} dialog */
export function closeOnBackdrop(dialog) {
  dialog.addEventListener('click', ({ target, x, y }) => {
    const { left, right, top, bottom } = dialog.getBoundingClientRect();
    if (target === dialog && (x < left || x > right || y < top || y > bottom)) dialog.close();
  });
}

/**
 * Opens a dialog and waits until it closes.
 * @param {HTMLDialogElement} dialog
 */
export async function modal(dialog) {
  dialog.returnValue = '';
  dialog.showModal();
  await closing(dialog);
  // Chromium gives a field its focus back, but leaves the caret in the dialog.
  const field = document.activeElement;
  if (field instanceof HTMLInputElement || field instanceof HTMLTextAreaElement) {
    field.blur();
    field.focus();
  }
  return dialog.returnValue;
}

/** True until the open question has its answer. That comes a moment after its dialog has closed. */
let isAsking = false;

/**
 * Asks a question, or only shows something if there is no `yes`. Resolves to true if the person agrees.
 * @param {string} title
 * @param {Child[]} content
 * @param {string} [yes]
 * @param {{ enterAgrees?: boolean }} [options] Otherwise Enter cancels, which suits a question about deleting something.
 */
export async function ask(title, content, yes = '', { enterAgrees = false } = {}) {
  const dialog = find(HTMLDialogElement, '#ask');
  // A question that comes late, such as after reading a file, must not share the answer to an open one.
  while (isAsking) await closing(dialog);
  $('#ask h2').textContent = title;
  $('#ask div').replaceChildren(...content);
  $('#ask .buttons .quiet').textContent = yes ? 'Cancel' : 'Close';
  Object.assign($('#ask [value=yes]'), { hidden: !yes, textContent: yes, autofocus: enterAgrees });
  isAsking = true;
  try {
    return (await modal(dialog)) === 'yes';
  } finally {
    isAsking = false;
  }
}

/**
 * Switches to a part of the page, on screens that have no room for all of them.
 * @param {string} view
 */
export function show(view) {
  document.body.dataset.view = view;
  for (const tab of document.querySelectorAll('nav button')) tab.ariaPressed = String(tab.getAttribute('data-view') === view);
}

const title = { unread: '', member: '', alerts: '', name: document.title };

/**
 * Sets one part of the tab's title.
 * @param {'unread' | 'member' | 'alerts'} part
 * @param {string} text
 */
export function entitle(part, text) {
  if (title[part] === text) return;
  title[part] = text;
  document.title = Object.values(title).filter(Boolean).join(' ');
}

/** @type {Record<'access' | 'member' | 'quorum' | 'work' | 'window' | 'backlog', Child[]>} */
const troubles = { access: [], member: [], quorum: [], work: [], window: [], backlog: [] };

/**
 * Sets the banner for one cause, or clears it if there is no content. It shows the first cause in `troubles` that has any.
 * @param {keyof troubles} cause
 * @param {...Child} content
 */
export function warn(cause, ...content) {
  troubles[cause] = content;
  const next = make('p', {}, ...(Object.values(troubles).find(each => each.length) ?? [])), banner = $('#trouble');
  document.body.classList.toggle('away', troubles.access.length + troubles.member.length > 0);
  entitle('member', troubles.access.length ? 'Signed out ·' : troubles.member.length ? 'Offline ·' : '');
  banner.hidden = !next.hasChildNodes();
  // A screen reader would read the same alert again.
  if (next.textContent !== banner.textContent || next.querySelector('button')) banner.replaceChildren(...next.childNodes);
}

const toast = make('p', { id: 'toast', className: 'row' });

export const openDialog = () => [...document.querySelectorAll('dialog[open]')].at(-1);

export const hideToast = () => toast.remove();

/**
 * Shows a text on top of the page, or of an open dialog.
 * @param {string} text
 * @param {boolean} isWrong
 */
export function showToast(text, isWrong) {
  (openDialog() ?? document.body).append(toast);
  toast.replaceChildren(make('span', { role: 'alert', className: isWrong ? 'wrong' : '' }, text), button('Close', hideToast));
}

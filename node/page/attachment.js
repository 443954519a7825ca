// A file in a message: its picture, the larger view of that, and saving it.

/** @import { Attachment } from './api.js' */
import { download, reason } from './api.js';
import { $, button, find, make, modal } from './dom.js';
import { bytes, visible } from './text.js';

/** The largest picture that loads without a click, in bytes. */
const MAX_AUTOMATIC = 10 * 2 ** 20;

/** The pauses in ms before a picture that did not arrive is asked for again. After the last, it takes a click. */
const RETRIES = [3000, 10_000, 30_000];

/** The only formats that are ever rendered, by their first bytes. */
const SIGNATURES = { png: /^\x89PNG/, jpeg: /^\xff\xd8\xff/, gif: /^GIF8[79]a/, webp: /^RIFF[^]{4}WEBP/ };

const viewer = find(HTMLDialogElement, '#viewer');

/** The address of a picture lasts as long as its element, so that the browser can open it in a tab of its own. */
const addresses = new FinalizationRegistry((/** @type {string} */ address) => URL.revokeObjectURL(address));

/** Pictures load one after the other, so that they leave connections for the chat. */
let loading = Promise.resolve();

/** @param {Attachment} file */
export function attachment(file) {
  const progress = make('progress', { max: file.size || 1, hidden: true, ariaLabel: 'Download' });
  const trouble = make('span', { className: 'wrong' }), pauses = [...RETRIES];
  let retry = 0;
  /** @param {unknown} error */
  const complain = error => void (trouble.textContent = reason(error));
  async function fetched() {
    Object.assign(progress, { hidden: false, value: 0 });
    trouble.textContent = '';
    const content = await download(file.id, done => (progress.value = done)).catch(complain);
    progress.hidden = true;
    return content;
  }
  async function reveal() {
    if (shower.disabled || !shower.isConnected) return;
    clearTimeout(retry);
    shower.disabled = true;
    const content = await fetched();
    if (content) {
      await picture(content, file.name).then(image => card.append(enlargeable(image)), complain);
      shower.remove();
    } else {
      Object.assign(shower, { disabled: false, textContent: 'Try again' });
      if (pauses.length && file.size <= MAX_AUTOMATIC) retry = setTimeout(enqueue, pauses.shift());
    }
  }
  const enqueue = () => (loading = loading.then(reveal));
  const shower = button('Show', reveal), saver = button('Save', () => fetched().then(content => content && saveAs(content, file.name)));
  const label = make('span', { className: 'name' }, make('bdi', {}, visible(file.name)), ' ', make('small', {}, bytes(file.size)));
  const card = make('div', { className: 'file' }, label, file.image ? shower : '', saver, progress, trouble);
  if (file.image && file.size <= MAX_AUTOMATIC) onceInView(card, enqueue);
  return card;
}

/**
 * The sender only claims that a file is a picture, so its bytes decide.
 * @param {Blob} content
 * @param {string} name
 */
export async function picture(content, name) {
  const start = String.fromCharCode(...new Uint8Array(await content.slice(0, 12).arrayBuffer()));
  const format = Object.entries(SIGNATURES).find(([, signature]) => signature.test(start))?.[0];
  if (!format) throw new Error('this is not a PNG, JPEG, GIF or WebP picture');
  const image = make('img', { alt: visible(name), src: URL.createObjectURL(content.slice(0, content.size, `image/${format}`)) });
  addresses.register(image, image.src);
  try {
    await image.decode();
  } catch {
    throw new Error('this picture is damaged');
  }
  return image;
}

/**
 * Ends the addresses and the larger view of the pictures in an element.
 * @param {Element} element
 */
export function discardPictures(element) {
  for (const { src } of element.getElementsByTagName('img')) {
    URL.revokeObjectURL(src);
    if (viewer.querySelector('img')?.src === src) viewer.close();
  }
}

/**
 * @param {Element} element
 * @param {() => unknown} action
 */
function onceInView(element, action) {
  const observer = new IntersectionObserver(entries => {
    if (!entries.some(({ isIntersecting }) => isIntersecting)) return;
    observer.disconnect();
    action();
  });
  observer.observe(element);
}

/** @param {HTMLImageElement} image */
function enlargeable(image) {
  const onclick = async () => {
    $('#viewer div').replaceChildren(make('img', { src: image.src, alt: image.alt }));
    find(HTMLAnchorElement, '#viewer a').href = image.src;
    await modal(viewer);
    $('#viewer div').replaceChildren();
  };
  return make('button', { className: 'thumbnail', ariaLabel: `Enlarge ${image.alt}`, onclick }, image);
}

/**
 * @param {Blob} content
 * @param {string} name
 */
function saveAs(content, name) {
  const href = URL.createObjectURL(content.slice(0, content.size, 'application/octet-stream'));
  make('a', { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60_000);
}

viewer.addEventListener('click', () => viewer.close());

// Sending files: by paste, by drop or with the button.

/** @import { Prepared } from './photo.js' */
import { BrokenOff, newKey, reason, upload } from './api.js';
import { picture } from './attachment.js';
import { sleep } from './clock.js';
import { isPrivate } from './compose.js';
import { $, ask, find, make } from './dom.js';
import { cancelReply } from './drafts.js';
import { answer, toEnd } from './log.js';
import { showPending } from './outbox.js';
import { prepare } from './photo.js';
import { MAIN, audienceOf, openRoom, whyClosed } from './rooms.js';
import { MOVING_TIME, save, tab } from './session.js';
import { bytes, list, visible } from './text.js';

const MAX_BYTES = 100 * 2 ** 20;

/** The most pictures that are shown before they are sent. */
const MAX_PREVIEWS = 6;

/** The pauses in ms before an upload that broke off begins again. Its key keeps the file from appearing twice. */
const RETRIES = [1000, 3000, 10_000, 30_000];

/** @param {string} name */
const interrupted = name => `The upload of ${name} was interrupted. Send it again if it is not in the chat.`;

/** @param {File[]} files */
async function offer(files) {
  const large = files.find(({ size }) => size > MAX_BYTES), { replyTo } = tab.draft;
  const room = openRoom;
  toEnd();
  if (isPrivate(tab.draft)) return answer('Nothing was sent: a file goes to everyone, and you are writing to one person.', true);
  if (whyClosed(room)) return answer(`Nothing was sent: ${whyClosed(room)}`, true);
  if (large) return answer(`Nothing was sent: ${large.name} is ${bytes(large.size - MAX_BYTES)} too large. A file has at most ${bytes(MAX_BYTES)}.`, true);
  const prepared = [];
  for (const file of files) {
    try {
      prepared.push(await prepare(file));
    } catch {
      return answer(`Nothing was sent: ${file.name} cannot be read. Check that it is a file and still there, and choose it again.`, true);
    }
  }
  // The page may move while the question is open.
  tab.uploads = [...(tab.uploads ?? []), ...files.map(({ name }) => name)];
  save();
  const isClean = prepared.every(({ metadata }) => metadata !== 'kept');
  const content = [await preview(prepared), ...describe(prepared)];
  const agrees = await ask(`Send to ${audienceOf(room)}?`, content, isClean ? 'Send' : 'Send anyway', { enterAgrees: isClean });
  if (!agrees) return files.forEach(({ name }) => forget(name));
  if (tab.draft.replyTo === replyTo) cancelReply();
  for (const { file } of prepared) await send(file, replyTo, room);
  return undefined;
}

/**
 * Shows the pictures among the files as others will get them.
 * @param {Prepared[]} prepared
 */
async function preview(prepared) {
  /** @type {HTMLImageElement[]} */
  const images = [];
  for (const { file } of prepared) {
    const image = images.length < MAX_PREVIEWS && (await picture(file, file.name).catch(() => null));
    if (image) images.push(image);
  }
  return images.length ? make('p', { className: 'preview' }, ...images) : '';
}

/**
 * Says what is about to be sent, and which files may give away a location.
 * @param {Prepared[]} prepared
 */
function describe(prepared) {
  const [removed, kept] = ['removed', 'kept'].map(fate =>
    prepared.filter(({ metadata }) => metadata === fate).map(({ file }) => visible(file.name)));
  const it = kept.length > 1 ? 'they were' : 'it was';
  return [
    make('p', {}, list(prepared.map(({ file }) => `${visible(file.name)} (${bytes(file.size)})`))),
    removed.length ? make('p', {}, `Any location and other metadata are removed from ${list(removed)}.`) : '',
    // With the focus on the warning, an Enter out of habit neither sends nor cancels.
    kept.length ? make('p', { className: 'wrong', tabIndex: -1, autofocus: true }, `${list(kept)} may contain where ${it} taken. This page cannot remove that.`) : '',
  ];
}

/** @param {string} name */
function forget(name) {
  const at = tab.uploads?.indexOf(name) ?? -1;
  if (at >= 0) tab.uploads?.splice(at, 1);
  save();
}

/**
 * @param {File} file
 * @param {string | null} replyTo
 * @param {string} room
 */
async function send(file, replyTo, room) {
  const progress = make('progress', { max: file.size || 1, value: 0, ariaLabel: 'Upload' }), stage = make('small', {}, 'sending…');
  const row = make('li', {}, make('span', {}, visible(file.name)), progress, stage);
  showPending(row, room);
  const fields = { key: newKey(), ...(replyTo && { reply_to: replyTo }), ...(room !== MAIN && { room }) };
  const attempt = async () => {
    // The room may have been archived since the last try.
    if (whyClosed(room)) throw new Error(whyClosed(room));
    return upload(file, fields, done => {
      progress.value = done;
      stage.textContent = done < file.size ? 'sending…' : 'copying to other members…';
    });
  };
  let sent = attempt();
  for (const pause of RETRIES) sent = sent.catch(error => (error instanceof BrokenOff ? sleep(pause).then(attempt) : Promise.reject(error)));
  try {
    await sent;
    forget(file.name);
  } catch (error) {
    setTimeout(forget, MOVING_TIME, file.name);
    answer(error instanceof BrokenOff ? interrupted(file.name) : `${file.name} was not sent: ${reason(error)}`, true);
  }
  row.remove();
}

/**
 * @param {Event} event
 * @param {FileList | null | undefined} files
 */
function take(event, files) {
  if (!files?.length || document.querySelector('dialog[open]')) return;
  event.preventDefault();
  offer([...files]);
}

for (const name of tab.uploads?.splice(0) ?? []) answer(interrupted(name), true);
save();

const chooser = find(HTMLInputElement, '#chooser');
$('#attach').addEventListener('click', () => chooser.click());
chooser.addEventListener('change', event => {
  take(event, chooser.files);
  chooser.value = '';
});
document.addEventListener('paste', event => {
  // Office programs put a picture of the copied text beside the text.
  const { types = [], files } = event.clipboardData ?? {};
  if (!(types.includes('text/plain') && types.includes('text/html'))) take(event, files);
});
document.addEventListener('dragover', event => event.dataTransfer?.types.includes('Files') && event.preventDefault());
document.addEventListener('drop', event => take(event, event.dataTransfer?.files));

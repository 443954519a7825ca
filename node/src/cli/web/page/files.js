// Sending files: by paste, by drop or with the button.

import { newKey, reason, upload } from './api.js';
import { $, ask, find, make } from './dom.js';
import { answer, toEnd } from './log.js';
import { tab } from './session.js';
import { bytes, list, visible } from './text.js';

const MAX_BYTES = 100 * 2 ** 20;

/** @param {File[]} files */
async function offer(files) {
  const large = files.find(({ size }) => size > MAX_BYTES), { to, text, replyTo } = tab.draft;
  toEnd();
  if (to || /^\s*[@/]msg\s/i.test(text)) return answer('Nothing was sent: a file goes to everyone, and you are writing to one person.', true);
  if (large) return answer(`Nothing was sent: ${large.name} has ${bytes(large.size)}, and a file has at most ${bytes(MAX_BYTES)}.`, true);
  const what = list(files.map(({ name, size }) => `${visible(name)} (${bytes(size)})`));
  if (!(await ask('Send to everyone?', [make('p', {}, what)], 'Send'))) return undefined;
  for (const file of files) await send(file, replyTo);
  return undefined;
}

/**
 * @param {File} file
 * @param {string | null} replyTo
 */
async function send(file, replyTo) {
  const progress = make('progress', { max: file.size || 1, value: 0, ariaLabel: 'Upload' }), stage = make('small', {}, 'sending…');
  const row = make('li', {}, make('span', {}, visible(file.name)), progress, stage);
  $('#pending').append(row);
  try {
    await upload(file, { key: newKey(), ...(replyTo && { reply_to: replyTo }) }, done => {
      progress.value = done;
      if (done >= file.size) stage.textContent = 'copying to other members…';
    });
  } catch (error) {
    answer(`${file.name} was not sent: ${reason(error)}`, true);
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

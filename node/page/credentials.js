// Keeping a sign-in. Safari deletes what a page has stored after seven days without a visit, and a cookie would go to every
// port of the host, so the password manager gets the link.

import { ask, make } from './dom.js';
import { THIS_PAGE } from './identity.js';

/** The most characters in a field of a sign-in form. */
const MAX_FIELD = 2000;

/** Asks the browser to spare this origin's storage. Only secure pages can, and the browser may say no. */
export const requestPersistence = () => void navigator.storage?.persist?.().catch(() => {});

/** Returns the fields that password managers recognise. The content security policy keeps any form from sending them. */
function signInFields(name = '', link = '') {
  const user = make('input', { name: 'username', autocomplete: 'username', value: name, maxLength: MAX_FIELD, autocapitalize: 'none' });
  const password = make('input', { name: 'password', type: 'password', autocomplete: 'current-password', value: link, maxLength: MAX_FIELD });
  user.ariaLabel = name ? 'Name' : 'Name (optional)';
  password.ariaLabel = 'Sign-in link';
  const labels = [user, password].map(field => make('label', { className: 'field' }, field.ariaLabel ?? '', field));
  return { labels, password };
}

function homeScreenAdvice() {
  // Only Apple's browsers have `standalone`, which is true on the home screen.
  if (!('standalone' in navigator) || navigator.standalone || !navigator.maxTouchPoints) return '';
  return make('p', { className: 'caution' }, 'This browser may sign you out after seven days without a visit. To stay signed in, ',
    'choose Share, then ', make('b', {}, 'Add to Home Screen'), ', and sign in there with your saved link.');
}

/**
 * Asks a question whose answer submits a sign-in form, which makes a password manager offer to save the link.
 * @param {string} title
 * @param {(Node | string)[]} content
 * @param {string} yes
 * @param {{ name: string, token: string }} person
 */
export async function askAndSaveLink(title, content, yes, { name, token }) {
  const link = `${THIS_PAGE}#${token}`, { labels, password } = signInFields(name, link);
  // The focus would otherwise go to a field, and a phone's keyboard would cover the question.
  const fields = make('div', { className: 'credentials', tabIndex: -1, autofocus: true }, ...content, ...labels, homeScreenAdvice());
  /** @param {MouseEvent} event Cancel submits the form too. */
  const beforeSubmit = ({ target }) => target instanceof HTMLButtonElement && (password.value = target.value === 'yes' ? link : '');
  document.addEventListener('click', beforeSubmit);
  const agrees = await ask(title, [fields], yes);
  document.removeEventListener('click', beforeSubmit);
  fields.remove();
  // Only Chromium can be asked directly.
  const Password = Reflect.get(window, 'PasswordCredential');
  if (agrees && Password && name) navigator.credentials.store(new Password({ id: name, password: link })).catch(() => {});
  return agrees;
}

/** Returns a form that opens a saved or pasted link at this origin. An app on a phone's home screen has no other way to get one. */
export function signInForm() {
  const { labels, password } = signInFields();
  password.placeholder = 'Paste your link';
  const complaint = make('small', { role: 'alert', className: 'wrong' });
  const form = make('form', { className: 'paste', method: 'post' }, ...labels, make('button', {}, 'Open link'), complaint);
  form.onsubmit = event => {
    event.preventDefault();
    const token = password.value.trim().match(/(?:^|#)([\da-f]{32})\b/i)?.[1];
    if (!token) return void (complaint.textContent = 'That is not a whole link. It ends with # and 32 letters and digits.');
    password.value = '';
    location.replace(`#${token}`);
  };
  return form;
}

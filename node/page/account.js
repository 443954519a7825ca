// This person's own sign-in: adding a device, saving the link, signing out, and leaving for good.

import { Unanswered, act } from './api.js';
import { askAndSaveLink, requestPersistence } from './credentials.js';
import { $, ask, make } from './dom.js';
import { me, onPeople } from './group.js';
import { signOutHere } from './leaving.js';
import { showSignInLink } from './links.js';
import { attempt } from './log.js';
import { guest, signOut } from './session.js';

async function addDevice() {
  const link = await attempt({ do: 'device' });
  if (link) await showSignInLink('Add a device', me.name, link);
}

async function saveLink() {
  const why = 'With the link in your password manager, you can sign in again if this browser forgets you. If it does not offer to ' +
    'save the link, copy it from “Add a device”.';
  const link = await attempt({ do: 'device' });
  const person = link && { name: me.account || me.name, token: new URL(link.url).hash.slice(1) };
  if (person && (await askAndSaveLink('Save your sign-in link', [make('p', {}, why)], 'Save', person))) requestPersistence();
}

/** The member never ends an account for this line, even if the page has not yet learnt that it has one. */
const EXIT = { do: 'type', line: '/exit' };

/** Leaves the chat. The owner's page is the member itself, and ends with it. An account stays, so that it is still paged. */
export async function leave() {
  if (me.account) return signOutHere();
  const what = me.isOwner
    ? 'Your member ends, and its page too. The others chat on.'
    : 'This revokes your sign-in on every device, and deletes your private messages. To leave only this browser, use “Sign out here”.';
  if (!(await ask(me.isOwner ? 'Leave the chat?' : 'Leave on every device?', [make('p', {}, what)], 'Leave'))) return;
  // Leaving ends the stream, often before the reply arrives.
  const reply = await act(EXIT).catch(error => {
    if (!(error instanceof Unanswered)) throw error;
  });
  if (me.isOwner) return;
  // The member refuses a second request if the first has revoked the token.
  if (!reply && (await act(EXIT).catch(error => error)) instanceof Unanswered) {
    const risk = 'The chat does not answer, so your sign-in may still be valid. To end it, type /exit again once the chat is back.';
    if (!(await ask('Sign out on this page only?', [make('p', {}, risk)], 'Sign out'))) return;
  }
  signOut();
  location.reload();
}

// Signing out needs no connection.
$('#sign-out').hidden = !guest;
onPeople(() => {
  const roles = [me.account && me.account !== me.name && `account ${me.account}`, me.isModerator && 'moderator'].filter(Boolean);
  $('#you h2').replaceChildren('You are ', make('bdi', {}, me.name), ' ', make('small', {}, roles.join(', ')));
  $('#add-device').hidden = $('#save-link').hidden = !me.hasRecord;
  $('#sign-out').hidden = !guest;
});
$('#add-device').addEventListener('click', addDevice);
$('#save-link').addEventListener('click', saveLink);
$('#sign-out').addEventListener('click', signOutHere);

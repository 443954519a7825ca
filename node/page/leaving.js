// The dialogs of a sign-out.

/** @import { Guest } from './identity.js' */
import { disconnect, isAlive } from './connection.js';
import { $, ask, make } from './dom.js';
import { me } from './group.js';
import { guest, signOut } from './session.js';
import { forgetEverywhere, notCleared } from './signout.js';
import { list } from './text.js';
import { actAs, revoke } from './tokens.js';

const UNTIL_THEN = "Until then, this browser may still be signed in there. On a shared device, clear the browser's history and site data.";

/** @param {string} text */
const paragraph = text => make('p', {}, text);

const lastResort = () => (me.account ? 'ask somebody who runs a member for a new link' : 'you can only join again as a new guest');

/**
 * Says how a person gets back in without a link that works.
 * @param {boolean} [hasOtherDevice] if that is known
 */
function wayBack(hasOtherDevice) {
  if (hasOtherDevice) return 'Your other devices stay signed in, and “Add a device” shows a new link there.';
  if (hasOtherDevice === false) return `No other device of yours stays signed in, so ${lastResort()}.`;
  return `“Add a device” shows a new link on any device that stays signed in. Without one, ${lastResort()}.`;
}

/**
 * Resolves to null if the person stays, and otherwise to whether this is their own computer.
 * @param {Guest} person
 */
async function askToSignOut({ token }) {
  const box = make('input', { type: 'checkbox', name: 'own-computer' }), effect = make('div', {});
  /** @type {boolean | undefined} */
  let hasOtherDevice;
  const explain = () => effect.replaceChildren(...(box.checked
    ? [
      'No link ends, and you stay signed in on other devices, and at any other address of the chat that this browser has opened.',
      `To come back here, you need a sign-in link that still works. “Add a device” shows one now. Without one, ${lastResort()}.`,
    ]
    : [
      'The history of this browser has your link, so that link ends too. Scripts and saved copies of it stop working, and other ' +
        'browsers of this kind are signed out.',
      wayBack(hasOtherDevice),
    ]).map(paragraph));
  box.onchange = explain;
  explain();
  // The question must not wait for a member that hangs.
  actAs(token, { do: 'whoami' }).then(reply => {
    hasOtherDevice = reply?.other_devices;
    explain();
  });
  const content = [
    paragraph('This browser forgets your sign-in, private messages, drafts and unsent messages.'),
    make('p', {}, make('label', {}, box, ' This is my own computer')),
    effect,
  ];
  return (await ask('Sign out here?', content, 'Sign out')) ? box.checked : null;
}

/**
 * Tells the group, for as long as the person wants to try. Resolves to the reply, or to null if they give up.
 * @param {Guest} person
 * @param {boolean} isOwnComputer
 */
async function tellGroup(person, isOwnComputer) {
  const remedy = me.account ? 'give you a new link' : 'remove you';
  const risk = make('p', { className: 'wrong' }, 'This page has forgotten you, but the chat could not sign you out elsewhere. Your link ' +
    `may still work, and so may the chat's other addresses. On a shared device, close their tabs, and ask somebody who runs a member to ${remedy}.`);
  for (;;) {
    const reply = await revoke(person, isOwnComputer);
    if (reply || !(await ask('You are not signed out everywhere', [risk], 'Try again'))) return reply;
  }
}

export async function signOutHere() {
  const isOwnComputer = guest && (await askToSignOut(guest)), person = guest;
  if (isOwnComputer === null || !person) return;
  disconnect();
  const clearing = forgetEverywhere(person, isAlive);
  signOut();
  $('main').hidden = true;
  const reply = await tellGroup(person, isOwnComputer), missed = await clearing;
  if (reply) {
    const hasLinkEnded = !isOwnComputer && reply.link_needed === false, left = hasLinkEnded ? [] : missed, { unreached = [] } = reply;
    let aboutLink = "The link in the browser's history still signs in until the group is at level 4, so clear the history too.";
    if (hasLinkEnded) aboutLink = 'Your former link works no more.';
    else if (reply.hadEnded) aboutLink = "This sign-in had ended already. On a shared device, clear the browser's history too.";
    else if (isOwnComputer) aboutLink = 'No link has ended.';
    await ask(left.length ? 'You are not signed out everywhere' : 'You are signed out', [
      notCleared(left),
      paragraph(aboutLink),
      unreached.length ? paragraph(`This has not reached ${list(unreached)} yet, and takes effect there once it has. ${UNTIL_THEN}`) : '',
    ]);
  }
  location.reload();
}

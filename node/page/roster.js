// The list of people, from which a private conversation starts.

/** @import { Member } from './api.js' */
import { $, face, make } from './dom.js';
import { writeTo } from './drafts.js';
import { away, hostOf, isHeadless, isMe, leader, me, members, onPeople } from './group.js';
import { lookUpRecipient, recipientOf } from './recipients.js';

/**
 * @param {string} name
 * @param {string} about
 * @param {(() => void) | null} onclick
 */
function entry(name, about, onclick) {
  const properties = { className: 'person', disabled: !onclick, title: onclick ? `Write to ${name} alone` : '', onclick };
  return make('li', {}, make('button', properties, face(name), make('span', {}, name), make('small', {}, about)));
}

/** @param {Member} member */
function present({ id, name, via }) {
  const roles = [isMe(id) && 'you', name === leader() && 'leads', via !== 'peer' && `with ${hostOf(name)}`];
  return entry(name, roles.filter(Boolean).join(', '), isMe(id) ? null : () => writeTo(recipientOf(name, id)));
}

/** @param {string} name */
const absent = name => entry(name, '', () => {
  // What is typed next must be private, so the view does not wait for the member.
  writeTo(recipientOf(name));
  // Sending asks again, and shows any error.
  lookUpRecipient(name).catch(() => {});
});

/**
 * @param {string} section
 * @param {HTMLElement[]} entries
 */
function fillSection(section, entries) {
  $(`${section} ul`).replaceChildren(...entries);
  $(section).hidden = entries.length === 0;
}

const buttons = () => [...document.querySelectorAll('button.person')];

onPeople(() => {
  const focused = buttons().find(button => button === document.activeElement)?.getAttribute('title');
  const all = [...members.values()].sort((one, other) => one.name.localeCompare(other.name));
  const others = [...away].filter(name => name !== me.account && name !== me.name).sort((one, other) => one.localeCompare(other));
  $('#people h2').textContent = all.length === 1 ? 'Only you are here' : `${all.length} are here`;
  $('#people ul').replaceChildren(...all.filter(member => !isHeadless(member)).map(present));
  fillSection('#hosts', all.filter(isHeadless).map(present));
  fillSection('#absent', others.map(absent));
  const same = focused && buttons().find(button => button.getAttribute('title') === focused);
  if (same instanceof HTMLElement) same.focus({ preventScroll: true });
});

// Whom a name means, and the warning when it has changed hands.

/** @import { Recipient } from './session.js' */
import { act } from './api.js';
import { ask, button, find, make } from './dom.js';
import { keyOf, readdress } from './drafts.js';
import { memberCalled, members, personOf } from './group.js';
import { save, tab } from './session.js';
import { identify, partnerOf, whispers } from './whispers.js';

/** The most people who are remembered as having taken somebody's name. */
const MAX_NAMESAKES = 200;

/** @type {Set<string>} The warnings after which the person has gone on. */
const accepted = new Set();

/**
 * @param {string} name
 * @param {string} [id]
 * @returns {Recipient}
 */
export const recipientOf = (name, id) => ({ person: personOf(id), name, id });

/**
 * Returns somebody with their present name and id. A guest who has moved to another member has another id.
 * @param {Recipient} to
 * @returns {Recipient}
 */
export function current(to) {
  const person = personOf(to.person), { name, id } = members.get(person) ?? to;
  return { ...to, person, name, id };
}

/**
 * Returns the person whom a name means.
 * @param {string} name
 */
export async function lookUpRecipient(name) {
  const { id } = await act({ do: 'whois', name });
  identify(name, id);
  return recipientOf(name, id);
}

/** @param {{ id: string, name: string, known?: boolean }} joined */
export function noteArrival({ id, name, known }) {
  if (known !== false) return identify(name, id);
  tab.namesakes = [...tab.namesakes, personOf(id)].slice(-MAX_NAMESAKES);
  save();
}

/**
 * Returns whoever is here under the name of somebody who is not.
 * @param {Recipient} to
 */
export const successorOf = to => (members.has(personOf(to.person)) ? undefined : memberCalled(to.name));

/**
 * Returns true if somebody has a name that was another's, and is not the last to whom this person has written under it.
 * @param {Recipient} to
 */
function isNamesake({ person, name }) {
  const earlier = whispers().map(whisper => ({ ...partnerOf(whisper), own: whisper.own }))
    .filter(other => other.person && other.name.toLowerCase() === name.toLowerCase());
  if (!person || earlier.findLast(({ own }) => own)?.person === person) return false;
  return tab.namesakes.includes(person) || earlier.some(other => other.person !== person);
}

/**
 * Resolves to true if a message may go to somebody. It asks first if their name has changed hands.
 * @param {Recipient} to
 * @returns {Promise<boolean | (() => void)>} or what to do with the draft instead, once it is back
 */
export async function confirmRecipient(to) {
  const { name } = to;
  const successor = successorOf(to);
  const warning = [keyOf(to), name, personOf(successor?.id)].join(' ');
  if (accepted.has(warning) || !(successor || isNamesake(to))) return true;
  const title = `${name} may not be the person you mean`;
  let instead;
  const other = button(`Take the draft to the new ${name}`, () => {
    instead = () => readdress(to, recipientOf(name, successor?.id));
    find(HTMLDialogElement, '#ask').close();
  });
  const former = `Somebody else is called ${name} now, and this conversation is with the former ${name}.`;
  const agrees = successor && to.id
    ? await ask(title, [make('p', { tabIndex: -1, autofocus: true }, former), other], `Send to the former ${name}`)
    : await ask(title, [make('p', {}, 'This name has changed hands. Nothing has been sent, and your draft stays.')], 'Send anyway');
  if (agrees) accepted.add(warning);
  return instead ?? agrees;
}

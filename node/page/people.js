// Managing people. The owner has the accounts and the guest URL, and a moderator can remove guests and close the URL.

import { act, reason } from './api.js';
import { $, ask, button, face, find, make } from './dom.js';
import { away, isMe, mayModerate, me, members, onPeople, showPeople } from './group.js';
import { showSignInLink } from './links.js';
import { list } from './text.js';

/** @typedef {{ person: string, name: string, nick: string | null, role: string, here: boolean, lapsed: boolean }} Person */

const dialog = find(HTMLDialogElement, '#manage');
const form = find(HTMLFormElement, '#add-person');

let isClosed = false, isBusy = false;

/** What the list shows, as JSON. Drawing it again would take the focus away. */
let shown = '';

/** @param {string} text */
const tell = (text, isWrong = false) => Object.assign($('#outcome'), { textContent: text, className: isWrong ? 'wrong' : '' });

/** @param {{ unreached?: string[] }} reply */
const delay = ({ unreached }) => (unreached?.length ? ` This has not reached ${list(unreached)} yet.` : '');

/**
 * Makes a change, and shows its outcome and the state after it.
 * @param {() => Promise<unknown>} change
 */
async function perform(change) {
  // A double tap must make one change.
  if (isBusy) return;
  isBusy = true;
  tell('');
  await change().catch(error => tell(reason(error), true));
  isBusy = false;
  await refresh();
}

async function add() {
  const name = find(HTMLInputElement, '#add-person [name=person]').value.trim();
  const moderator = find(HTMLInputElement, '#add-person [name=moderator]').checked;
  const reply = await act({ do: 'person', add: name, moderator });
  form.reset();
  away.add(reply.name);
  showPeople();
  tell(`${reply.name} is added.${delay(reply)}`);
  await showSignInLink(`Sign-in link for ${reply.name}, shown only once`, reply.name, reply);
}

/**
 * @param {string} name
 * @param {string} id
 */
async function remove(name, id) {
  const rest = me.isOwner ? 'Their messages and files stay.' : 'Their files are taken down.';
  if (!(await ask(`Remove ${name}?`, [make('p', {}, `This signs ${name} out on every device. ${rest}`)], 'Remove'))) return;
  const reply = await act(me.isOwner ? { do: 'person', remove: id } : { do: 'remove', name: id });
  const level = reply.level_notice ? ` Note that ${reply.level_notice}.` : '';
  const way = reply.link ? ' The former guest URL admits nobody new, and “Invite” shows the next one.' : ' While the guest URL is open, they can join again by it.';
  tell(`${name} is removed.${isClosed ? '' : way}${delay(reply)}${level}`);
  $('#manage .buttons button').focus();
}

/** @param {string} name */
async function renew(name) {
  const what = `The old link ends on every device. ${name} keeps their role and messages.`;
  if (!(await ask(`Give ${name} a new link?`, [make('p', {}, what)], 'New link'))) return;
  const reply = await act({ do: 'person', renew: name });
  tell(`${name} has a new link.${delay(reply)}`);
  await showSignInLink(`Sign-in link for ${name}, shown only once`, name, reply);
}

async function toggleUrl() {
  const closes = !isClosed;
  const reply = await act({ do: 'web', [closes ? 'close' : 'open']: true });
  if (Boolean(reply.closed) !== closes) throw new Error(`The guest URL is still ${closes ? 'open' : 'closed'}.`);
  if (closes && reply.unreached?.length) tell(`Members that are out of reach still admit guests: ${list(reply.unreached)}.`, true);
  else tell(delay(reply));
}

/** @param {Person} person */
function describe({ person, name, nick, role, here, lapsed }) {
  const state = lapsed ? `link ended: type /person confirm ${name}, or give a new one` : here ? 'here' : 'away';
  const about = [role, nick && nick !== name && `now called ${nick}`, state].filter(Boolean).join(' · ');
  return { id: person, name, about, isAccount: role !== 'guest' };
}

/** @param {{ id: string, name: string, about?: string, isAccount?: boolean }[]} people */
function display(people) {
  if (shown === JSON.stringify(people)) return;
  shown = JSON.stringify(people);
  $('#manage ul').replaceChildren(...people.map(({ id, name, about = '', isAccount }) => {
    const remover = button('Remove', () => perform(() => remove(name, id)));
    remover.ariaLabel = `Remove ${name}`;
    const renewer = isAccount ? Object.assign(button('New link', () => perform(() => renew(name))), { ariaLabel: `New link for ${name}` }) : '';
    return make('li', { className: 'row' }, face(name), make('span', {}, make('bdi', {}, name), make('small', {}, about)), renewer, remover);
  }));
  if (!people.length) $('#manage ul').append(make('li', {}, me.isOwner ? 'There are no accounts or guests yet.' : 'No other guest is here.'));
}

async function refresh() {
  // Only the member knows who has an account, so it decides whom a moderator can remove.
  if (!me.isOwner) display([...members.values()].filter(({ id, via }) => via !== 'peer' && !isMe(id)));
  const reply = await act({ do: me.isOwner ? 'person' : 'web' }).catch(error => void tell(reason(error), true));
  if (!reply) return;
  isClosed = Boolean(reply.closed);
  $('#door span').textContent = isClosed ? 'The guest URL admits nobody new.' : 'Anybody with the guest URL can join.';
  $('#door button').textContent = isClosed ? 'Open the URL' : 'Close the URL';
  $('#door button').hidden = isClosed && !me.isOwner;
  $('#door').hidden = false;
  if (me.isOwner) display(reply.people.map(describe));
}

onPeople(() => {
  $('#manage-people').hidden = !mayModerate();
  if (dialog.open) refresh();
});
$('#manage-people').addEventListener('click', () => {
  form.hidden = !me.isOwner;
  tell(me.isOwner ? '' : 'A moderator can remove guests who have no account, and close the guest URL.');
  refresh();
  dialog.showModal();
});
form.addEventListener('submit', event => {
  event.preventDefault();
  perform(add);
});
$('#door button').addEventListener('click', () => perform(toggleUrl));
$('#manage .buttons button').addEventListener('click', () => dialog.close());

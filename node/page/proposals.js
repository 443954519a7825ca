// Proposals, and the buttons that vote on them.

/** @import { Proposal } from './api.js' */
import { $, button, find, make, show } from './dom.js';
import { me } from './group.js';
import { announce, attempt } from './log.js';
import { written } from './markup.js';
import { list, visible } from './text.js';

/** @type {Map<string, Proposal>} The open proposals and the last decided ones, by their ids. */
let proposals = new Map();

/** @param {{ proposals: Proposal[] }} reply */
export function resetProposals(reply) {
  proposals = new Map(reply.proposals.map(proposal => [proposal.id, proposal]));
  display();
}

/** @param {Proposal} proposal */
export function updateProposal(proposal) {
  const { id, from, number, text, state, reason } = proposal, before = proposals.get(id);
  proposals.set(id, proposal);
  const about = before ? '' : ` (${visible(text)})`;
  if (!before && state === 'open') announce(make('b', {}, from), ` proposes #${number}: ${visible(text)} `, mayVote(proposal) ? wayToVote(id) : '');
  else if (before?.state !== state) announce(`Proposal #${number}${about} ${state === 'failed' ? 'has' : 'is'} ${state}${reason ? `: ${visible(reason)}` : ''}`);
  if (state !== 'open') document.getElementById(`vote ${id}`)?.remove();
  display();
}

function display() {
  const all = [...proposals.values()].sort((one, other) => other.number - one.number);
  const open = all.filter(({ state }) => state === 'open');
  Object.assign($('#open'), { textContent: open.length, hidden: open.length === 0 });
  $('#propose').hidden = !me.isOwner;
  $('#proposals ul').replaceChildren(...[...open, ...all.filter(({ state }) => state !== 'open').slice(0, 10)].map(card));
}

/** @param {Proposal} proposal */
const mayVote = ({ state, consents, waiting }) => me.isOwner && state === 'open' && [...consents, ...waiting].includes(me.name);

/**
 * Creates a button that leads to the open proposals.
 * @param {string} id
 */
const wayToVote = id => Object.assign(button('Vote', () => {
  show('proposals');
  $('#proposals ul').querySelector('button')?.focus();
}), { id: `vote ${id}` });

/** @param {Proposal} proposal */
function card(proposal) {
  const { id, number, from, text, state, consents, waiting, reason } = proposal;
  const consent = waiting.includes(me.name) ? button('Consent', () => attempt({ do: 'consent', proposal: id }), '') : '';
  const buttons = mayVote(proposal) ? [consent, button('Reject', () => attempt({ do: 'reject', proposal: id }))] : [];
  const all = consents.length + waiting.length;
  const open = `${consents.length} of ${all} consent${waiting.length ? `, ${list(waiting)} to go` : ''}`;
  const about = state === 'open' ? open : reason ? `${state}: ${visible(reason)}` : state;
  const done = make('progress', { max: all || 1, value: consents.length, ariaLabel: open });
  return make('li', { className: `proposal ${state}` },
    make('p', { dir: 'auto' }, written(text)),
    make('small', {}, `#${number} by ${from} · ${about}`),
    ...(state === 'open' ? [done, make('div', { className: 'buttons' }, ...buttons)] : []));
}

$('#propose').addEventListener('submit', async event => {
  event.preventDefault();
  const input = find(HTMLInputElement, '#propose input');
  if (input.value.trim() && (await attempt({ do: 'propose', text: input.value }))) input.value = '';
});

// Proposals, and the buttons that vote on them.

/** @import { Proposal } from './api.js' */
import { Refused, act, reason as reasonOf } from './api.js';
import { $, button, find, make, show } from './dom.js';
import { isMe, me } from './group.js';
import { announce } from './log.js';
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
  // A complaint that something waits is out of date.
  $('#proposals > p').textContent = '';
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
const mayVote = ({ consent_ids, waiting_ids }) => me.isOwner && [...consent_ids, ...waiting_ids].some(isMe);

/**
 * Carries out a command, and shows its error beside the proposals. Resolves to true if the member has taken it.
 * @param {Parameters<typeof act>[0]} command
 */
async function attempt(command) {
  const complaint = $('#proposals > p');
  complaint.textContent = '';
  try {
    await act(command);
    return true;
  } catch (error) {
    complaint.textContent = reasonOf(error);
    complaint.scrollIntoView({ block: 'nearest' });
    // Without a quorum it waits, and must not be given again.
    return error instanceof Refused && error.code === 'no_quorum';
  }
}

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
  const consent = proposal.waiting_ids.some(isMe) ? button('Consent', () => attempt({ do: 'consent', proposal: id }), '') : '';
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
  if (input.readOnly || !input.value.trim()) return;
  input.readOnly = true;
  $('#propose button').textContent = 'Proposing…';
  if (await attempt({ do: 'propose', text: input.value })) input.value = '';
  input.readOnly = false;
  $('#propose button').textContent = 'Propose';
});

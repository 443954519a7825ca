// The group: who is here, who leads, and what is proposed.

/** The members and users by their ids, in the order in which they came. */
const members = new Map();

/** The open proposals and the last decided ones, by their ids. */
const proposals = new Map();

/** Who led since when, the oldest first. A name of null stands for nobody. */
let reign = [];

/** How often the page still asks for the record of leaders: a new leader stands in it a moment later. */
let recalls = 0;

/** This page's person: `{ id, name, isOwner }`. */
const me = {};

/**
 * The chosen reader of the draft, or null for everyone. Only the person changes it, even if the reader leaves.
 * @type {{ id: string, name: string } | null}
 */
let recipient = null;

/** Returns the leader's present name, or null. */
function leader() {
  const last = reign.at(-1);
  return members.get(last?.id)?.name ?? last?.name ?? null;
}

/** Returns the member through which somebody takes part: a user has the address of theirs. */
function hostOf(name) {
  const all = [...members.values()], one = all.find(member => member.name === name);
  return all.find(member => member.via === 'peer' && member.address === one?.address)?.name ?? name;
}

/** Returns the number of users of each member. */
function usersOfMembers() {
  const counts = new Map();
  for (const { name, via } of members.values()) {
    if (via !== 'peer') counts.set(hostOf(name), (counts.get(hostOf(name)) ?? 0) + 1);
  }
  return counts;
}

/** Notes a leader, or a time without one. Returns false if it is known already. */
function crown({ id, name, since, at, reason, epoch }) {
  if (reign.at(-1)?.epoch === epoch && reign.at(-1).name === name) return false;
  reign = [...reign, { id, name, since: Date.parse(since ?? at), reason, epoch }].slice(-50);
  recalls = 2;
  reigns(reign);
  return true;
}

/** Takes over the record of leaders, which has the same reasons at every member. */
function recall({ leaders }) {
  const recorded = leaders.map(({ since, ...recorded }) => ({ ...recorded, since: Date.parse(since) }));
  reign = leader() ? recorded : [...recorded, ...reign.slice(-1)];
  reigns(reign);
}

function showPeople() {
  const all = [...members.values()];
  $('#leads').replaceChildren(leader() ? `${leader()} leads` : 'Electing a leader…');
  $('#people h2').textContent = all.length === 1 ? 'Only you are here' : `${all.length} are here`;
  $('#people ul').replaceChildren(...all.map(({ id, name, via }) => {
    const roles = [id === me.id && 'you', name === leader() && 'leads', via !== 'peer' && `with ${hostOf(name)}`];
    const about = make('small', {}, roles.filter(Boolean).join(', '));
    const button = make('button', { className: 'person', disabled: id === me.id }, face(name), name, about);
    button.title = id === me.id ? '' : `Write to ${name} alone`;
    button.addEventListener('click', () => writeTo(name));
    return make('li', {}, button);
  }));
  showRecipient();
}

/** @returns {void} */
function showRecipient() {
  recipient = members.get(recipient?.id) ?? recipient;
  const to = $('#to'), others = [...members.values()].filter(({ id }) => id !== me.id);
  const options = others.map(({ name }) => make('option', { value: name }, `Only ${name}`));
  if (recipient && !members.has(recipient.id)) {
    options.unshift(make('option', { value: recipient.name, disabled: true }, `Only ${recipient.name} (gone)`));
  }
  to.replaceChildren(make('option', { value: '' }, 'Everyone'), ...options);
  to.value = recipient?.name ?? '';
  to.classList.toggle('private', Boolean(recipient));
}

/** Lets the person write to one member alone. */
function writeTo(name) {
  show('chat');
  recipient = name ? [...members.values()].find(member => member.name === name) ?? { id: '', name } : null;
  showRecipient();
  $('#text').focus();
}

/** Shows a part of the page, where there is no room for all. */
function show(view) {
  document.body.dataset.view = view;
  for (const button of document.querySelectorAll('nav button')) button.ariaPressed = button.dataset.view === view;
  if (view === 'chat') toEnd();
  else look();
}

function showProposals() {
  const all = [...proposals.values()].sort((one, other) => other.number - one.number);
  const open = all.filter(({ state }) => state === 'open');
  $('#open').textContent = open.length;
  $('#open').hidden = open.length === 0;
  $('#propose').hidden = !me.isOwner;
  $('#proposals ul').replaceChildren(...[...open, ...all.filter(({ state }) => state !== 'open').slice(0, 10)].map(card));
}

const mayVote = ({ state, consents, waiting }) => me.isOwner && state === 'open' && [...consents, ...waiting].includes(me.name);

/** Creates a button that leads to the open proposals. */
function wayToVote(proposal) {
  const button = make('button', { id: `vote ${proposal}`, className: 'quiet' }, 'Vote');
  button.addEventListener('click', () => {
    show('proposals');
    $('.proposal.open button')?.focus();
  });
  return button;
}

/** Creates the card of a proposal, with buttons for those who vote on it. */
function card(proposal) {
  const { id, number, from, text, state, consents, waiting, reason } = proposal;
  const vote = (what, label) => {
    const button = make('button', { className: what === 'reject' ? 'quiet' : '' }, label);
    button.addEventListener('click', () => attempt({ do: what, proposal: id }));
    return button;
  };
  const buttons = mayVote(proposal) ? [...(waiting.includes(me.name) ? [vote('consent', 'Consent')] : []), vote('reject', 'Reject')] : [];
  const all = consents.length + waiting.length;
  const open = `${consents.length} of ${all} consent${waiting.length ? `, ${list(waiting)} to go` : ''}`;
  const about = state === 'open' ? open : reason ? `${state}: ${visible(reason)}` : state;
  const done = make('progress', { max: all || 1, value: consents.length, ariaLabel: open });
  return make('li', { className: `proposal ${state}` },
    make('p', { dir: 'auto' }, ...written(text)),
    make('small', {}, `#${number} by ${from} · ${about}`),
    ...(state === 'open' ? [done, make('menu', {}, ...buttons)] : []));
}

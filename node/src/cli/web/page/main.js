// The page: what it does with each event, and with each thing that its reader does.

/** The pause between looks at the links, in ms. */
const LOOK_INTERVAL = 2000;

/** The earlier lines that follow on demand. */
const LINES = 100;

/** The id of the events that describe the state before this page began. */
let opening;

/** The last line on its way: its id, and when it was heard. */
let onItsWay = {};

let unread = 0;

const handlers = {
  ready({ id, name, group, members: present }) {
    Object.assign(me, store.user ? { id: store.id, name: store.name, isOwner: false } : { id, name, isOwner: true });
    $('#group').textContent = group === 'default' ? 'Folkmoot' : group;
    members.clear();
    for (const member of present) members.set(member.id, member);
    me.name = members.get(me.id)?.name ?? me.name;
    reign = [];
  },
  /** The answers to what every page asks first. */
  reply({ ref, ...reply }) {
    if (ref === 'history') catchUp(reply);
    if (ref === 'proposals') decide(reply);
    if (ref === 'leaders') recall(reply);
    if (ref === 'status') see(reply);
  },
  joined(member) {
    if (!members.has(member.id)) announce(make('b', {}, member.name), ' is joining the chat');
    members.set(member.id, member);
  },
  left({ id, name, reason, detail }) {
    if (members.delete(id)) {
      announce(make('b', {}, name), reason === 'left' ? ' is leaving the chat' : ` is gone: ${visible(detail)}`);
    }
  },
  renamed({ id, from, to }) {
    const member = members.get(id);
    if (member && member.name !== to) announce(make('b', {}, from), ' is now called ', make('b', {}, to));
    if (member) member.name = to;
    if (id === me.id) me.name = to;
  },
  leader(event, isNew) {
    if (crown(event) && isNew && event.name) {
      announce(make('b', {}, event.id === me.id ? 'You' : event.name), event.id === me.id ? ' are now the leader' : ' is now the leader');
    }
  },
  message(message) {
    if (messages.has(message.id)) return;
    hear(message, message.from_id === me.id);
    if (message.earlier) return;
    onItsWay = { id: message.id, at: performance.now() };
    travel(hostOf(message.from));
    progress(2);
    if (document.hidden) document.title = `(${++unread}) Folkmoot`;
  },
  confirmed({ id, index }) {
    const item = messages.get(id);
    if (item) confirm(item, index);
    if (id === onItsWay.id) progress(3, `#${index} after ${span(performance.now() - onItsWay.at)}`);
  },
  unconfirmed({ id }) {
    const item = messages.get(id);
    if (item) confirm(item, null);
  },
  private(message, isNew) {
    whisper(message, false, isNew);
    // Without this receipt, the sender hears that the message may not have arrived.
    if (!me.isOwner) act({ do: 'seen', message: message.id }).catch(() => {});
  },
  proposal(proposal) {
    const before = proposals.get(proposal.id);
    proposals.set(proposal.id, proposal);
    const { from, number, text, state, reason } = proposal;
    if (!before) announce(make('b', {}, from), ` proposes #${number}: ${visible(text)} `, ...(mayVote(proposal) ? [wayToVote(proposal.id)] : []));
    else if (before.state !== state) announce(`Proposal #${number} ${state === 'failed' ? 'has' : 'is'} ${state}${reason ? `: ${visible(reason)}` : ''}`);
    if (state !== 'open') document.getElementById(`vote ${proposal.id}`)?.remove();
    showProposals();
  },
  quorum({ held, missing }) {
    const who = missing.length ? ` (${list(missing)} cannot be reached)` : '';
    const canGoOn = missing.length && me.isOwner && leader() === me.name;
    warn('quorum', held ? '' : `No quorum: lines are shown but not confirmed${who}`,
      canGoOn ? ['Go on without them', () => takeOver(missing)] : []);
  },
  error({ message }) {
    answer(message, true);
  },
  bye() {
    warn('member', 'This member has left the chat');
  },
};

/** Changes of the group that the picture shows at once. */
const SEEN_AT_ONCE = ['ready', 'joined', 'left', 'renamed', 'leader'];

function handle(event, id) {
  if (event.event === 'ready') opening = id;
  const isNew = id !== opening;
  handlers[event.event]?.(event, isNew);
  if (!SEEN_AT_ONCE.includes(event.event)) return;
  showPeople();
  if (isNew) look();
}

/** The troubles by their causes. The first one shows. */
const troubles = { member: null, quorum: null };

function warn(cause, text, [label, action] = []) {
  troubles[cause] = text && { text, label, action };
  const first = Object.values(troubles).find(Boolean);
  document.body.classList.toggle('away', Boolean(troubles.member));
  const [line, button] = $('#trouble').children;
  $('#trouble').hidden = !first;
  if (line.textContent !== (first?.text ?? '')) line.textContent = first?.text ?? '';
  button.hidden = !first?.label;
  button.textContent = first?.label ?? '';
  button.onclick = first?.action ?? null;
}

async function takeOver(lost) {
  const text = `Go on without ${list(lost)} only if you know that they are dead. What only they had is lost, even lines ` +
    'that they saw confirmed. If they live, one of the two histories gives way when they are back.';
  if (await ask(`Go on without ${list(lost)}?`, [make('p', {}, text)], 'They are dead: go on')) {
    await attempt({ do: 'takeover', lost });
  }
}

/** Carries out a command, and shows its error. Returns its reply, if there is one. */
async function attempt(command) {
  try {
    return await act(command);
  } catch (error) {
    answer(error.message, true);
    return null;
  }
}

function remember({ entries, more }) {
  fill(entries, entry => entry.from_id === me.id);
  $('#earlier').hidden = !more;
}

/**
 * Takes the history with which a stream begins. After a break it fetches what lies between that and the page's messages.
 * @param {{ entries: { id: string }[], more: boolean }} latest
 * @returns {Promise<void>}
 */
async function catchUp(latest) {
  const known = new Set(messages.keys());
  const leavesGap = ({ entries, more }) => more && known.size > 0 && !entries.some(({ id }) => known.has(id));
  remember(latest);
  if (!leavesGap(latest)) return;
  const longer = await attempt({ do: 'history', last: MAX_LINES });
  if (longer) remember(longer);
  if (leavesGap(longer ?? latest)) answer('Some messages from while this page was away are not shown. Search finds them.', true);
}

function decide(reply) {
  proposals.clear();
  for (const proposal of reply.proposals) proposals.set(proposal.id, proposal);
  showProposals();
}

let looking;

/** Looks at the links, now and then again. */
async function look() {
  clearTimeout(looking);
  looking = setTimeout(look, LOOK_INTERVAL);
  if (document.hidden || !$('#picture').offsetParent || troubles.member) return;
  try {
    if (recalls > 0) {
      recalls -= 1;
      recall(await act({ do: 'leaders' }));
    }
    see(await act({ do: 'status' }));
  } catch {
    // The stream of events says what is wrong.
  }
}

function see(status) {
  paint(status, leader(), usersOfMembers());
  reigns(reign);
}

/** Reacts to a change of the connection. */
async function change(state) {
  if (state === 'here') return warn('member', '');
  if (state === 'nameless') return enter();
  if (state === 'stranger' && store.user) return store.removeItem('user');
  const whose = me.isOwner === false ? 'This member' : 'Your member';
  const gone = `${whose} is gone. The others chat on, and this page looks for it…`;
  const invalid = store.link ? 'This link is not valid any more: open the new one' : 'Open this page by its link: @web shows one';
  return warn('member', state === 'gone' ? gone : invalid);
}

/** Brings somebody with the link for others into the chat. They keep their name when they come back. */
async function enter() {
  const dialog = $('#join'), [input, wrong] = dialog.querySelectorAll('input, .wrong');
  for (let name = store.name; ; name = input.value.trim()) {
    try {
      if (name) {
        const reply = await act({ do: 'join', name });
        [store.user, store.id, store.name] = [reply.token, reply.id, reply.name];
        Object.assign(me, { id: reply.id, name: reply.name, isOwner: false });
        return;
      }
    } catch (error) {
      wrong.textContent = error.message;
    }
    input.value = name ?? '';
    dialog.showModal();
    await new Promise(resolve => dialog.addEventListener('close', resolve, { once: true }));
  }
}

async function send(text, to) {
  // A text of several lines keeps its indentation. With a chosen reader, none of its lines is a command.
  const isBlock = text.trimEnd().includes('\n');
  const [, name, rest] = text.match(/^\s*[@/]msg\s+(\S+)\s([^]*\S\s*)$/i) ?? [];
  if (name && (!to || !isBlock || beganCommand)) return sendPrivately(isBlock ? rest : rest.trimStart(), name);
  if (name && name.toLowerCase() !== to.toLowerCase()) throw new Error(`Nothing was sent: this names ${name}, but you chose ${to}.`);
  if (/^[@/]exit\s*$/i.test(text)) return leave();
  if (to && recipient && !members.has(recipient.id)) throw new Error(`${to} is gone, so nothing was sent. Your draft is kept.`);
  if (to) return sendPrivately(text, to);
  // A command is no line on its way.
  if (!/^[@/](?![@/])/.test(text)) progress(1);
  const { shown } = await act({ do: 'type', line: text, command: beganCommand });
  if (shown) answer(shown);
}

/**
 * @param {string} text
 * @param {string} to
 * @returns {Promise<void>}
 */
async function sendPrivately(text, to) {
  const { message, delivered } = await act({ do: 'msg', to, text });
  if (!delivered) throw new Error(`not delivered to ${to} within 5 s: ${to} may or may not have read it`);
  whisper({ id: message, from: me.name, to, text, sent_at: new Date().toISOString() }, true);
}

/** Leaves the chat. The owner's page is the member itself, and ends with it. */
async function leave() {
  const what = make('p', {}, 'Your member ends, and its page too. The others chat on.');
  if (me.isOwner && !(await ask('Leave the chat?', [what], 'Leave'))) return;
  await act({ do: 'leave' });
  if (me.isOwner) return;
  const { link } = store;
  store.clear();
  store.link = link;
  location.reload();
}

const text = $('#text');

/** True if the draft began with `@` or `/` while it was still a single line. */
let beganCommand = false;

text.addEventListener('beforeinput', () => {
  if (text.selectionEnd - text.selectionStart === text.value.length) beganCommand = false;
  else if (!text.value.includes('\n')) beganCommand = /^[@/]/.test(text.value);
});

$('#compose').addEventListener('submit', async event => {
  event.preventDefault();
  const said = text.value, to = $('#to').value;
  if (!said.trim()) return;
  text.value = '';
  try {
    await send(said, to);
  } catch (error) {
    answer(error.message, true);
    // Nothing that somebody wrote is lost. But it must not join a later draft, which may have other readers.
    if (text.value || $('#to').value !== to) answer(`You wrote:\n${said}`, true);
    else text.value = said;
  }
});
text.addEventListener('keydown', event => {
  if (event.key === 'Enter' && !event.shiftKey && !event.isComposing) {
    event.preventDefault();
    $('#compose').requestSubmit();
  }
});
$('#to').addEventListener('change', ({ target }) => writeTo(target.value));

$('#search').addEventListener('submit', async event => {
  event.preventDefault();
  const words = event.target.elements[0].value.trim();
  const reply = words && (await attempt({ do: 'search', words, last: 100 }));
  if (!reply) return;
  show('chat');
  const found = $('#found'), count = reply.entries.length;
  found.querySelector('h2').textContent = count ? `${count}${reply.more ? ' or more' : ''} ${count === 1 ? 'line' : 'lines'} with “${words}”` : `Nothing has “${words}”`;
  const lines = reply.entries.reverse().map(entry => spoken(entry, entry.from_id === me.id).element);
  found.querySelector('ol').replaceChildren(...lines);
  found.hidden = false;
  found.querySelector('button').focus();
});
$('#found button').addEventListener('click', () => {
  $('#found').hidden = true;
  text.focus();
});
$('#found').addEventListener('keydown', ({ key }) => {
  if (key === 'Escape') $('#found button').click();
});
$('#earlier').addEventListener('click', async () => {
  const reply = await attempt({ do: 'history', last: messages.size + LINES });
  if (reply) remember(reply);
});

$('#propose').addEventListener('submit', async event => {
  event.preventDefault();
  const input = event.target.elements[0];
  if (input.value.trim() && (await attempt({ do: 'propose', text: input.value }))) input.value = '';
});

$('#invite').addEventListener('click', async () => {
  const reply = await attempt({ do: 'web' });
  if (!reply) return;
  const size = reply.qr.length, dark = squares(reply.qr, module => module === '1');
  const code = draw('svg', { viewBox: `-2 -2 ${size + 4} ${size + 4}`, class: 'code', role: 'img', 'aria-label': 'QR code of the link' },
    draw('path', { d: dark }));
  const link = make('input', { readOnly: true, value: reply.link, ariaLabel: 'Link' });
  link.addEventListener('focus', () => link.select());
  const here = /\/\/(localhost|127\.|\[::1\])/.test(reply.link);
  const where = here ? 'It works on this machine only. With --web-bind and --insecure-web, phones can use it too.' : 'Scan it with a phone in the same network.';
  await ask('Others join with this link', [code, link, make('p', {}, where)]);
});

for (const button of document.querySelectorAll('nav button')) button.addEventListener('click', () => show(button.dataset.view));
document.addEventListener('visibilitychange', () => {
  if (document.hidden) return;
  unread = 0;
  document.title = 'Folkmoot';
  look();
});

for (const { message, own } of whispers()) append(spoken(message, own, message.to));
follow(handle, change);
looking = setTimeout(look, LOOK_INTERVAL);

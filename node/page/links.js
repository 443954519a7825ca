// Links for other people and devices, each with its QR code.

import { ask, button, draw, make } from './dom.js';
import { me, site } from './group.js';
import { attempt } from './log.js';
import { squares } from './picture.js';

/** @param {string} url */
export function copyableLink(url, label = 'Link') {
  const link = make('input', { readOnly: true, value: url, ariaLabel: label, autocomplete: 'off', onfocus: () => link.select() });
  const copier = button('Copy', () => {
    link.select();
    // Pages on plain HTTP have no clipboard object.
    copier.textContent = document.execCommand('copy') ? 'Copied' : 'Not copied';
  });
  return make('p', { className: 'row' }, link, copier);
}

/**
 * @param {string} url
 * @param {string[]} qr
 */
function shown(url, qr) {
  const size = qr.length + 4;
  const dark = draw('path', { d: squares(qr.map(row => [...row]), module => module === '1') });
  const code = draw('svg', { viewBox: `-2 -2 ${size} ${size}`, class: 'code', role: 'img', 'aria-label': 'QR code of the link' }, dark);
  const where = /\/\/(localhost|127\.|\[::1\])/.test(url)
    ? 'It works on this machine only. For phones, connect to their network, then restart with --web-bind and --insecure-web.'
    : 'Scan it with a phone in the same network.';
  return [code, copyableLink(url), make('p', {}, where)];
}

/**
 * Shows the line with which somebody joins as a member.
 * @param {{ invitation: string, shown: string }} reply The member's warnings are the lines of `shown` between asterisks.
 */
function showInvitation({ invitation, shown: text }) {
  const warnings = text.split('\n').filter(line => line.startsWith('**')).map(line => line.replaceAll('**', ''));
  return ask('Others join with this invitation', [
    make('p', {}, 'This page works only on this machine, so others run Folkmoot on their own, and give it the line below.'),
    ...warnings.map(warning => make('p', { className: 'caution' }, warning[0].toUpperCase() + warning.slice(1))),
    copyableLink(invitation, 'Invitation'),
  ]);
}

export async function invite() {
  // On a laptop, the guest URL would lead everybody else to their own machine.
  if (me.isOwner && !site.publicUrl) {
    const reply = await attempt({ do: 'invite', reusable: true, shown: true });
    // A group without a secret has no invitations. It runs on one machine, where the guest URL does work.
    if (reply?.invitation) return showInvitation(reply);
  }
  const reply = await attempt({ do: 'web' });
  if (reply?.closed) await ask('The guest URL is closed', [make('p', {}, 'It admits nobody new. A member can add a person, or open it again.')]);
  else if (reply) await ask('Others join with this link', shown(reply.link, reply.qr));
  return undefined;
}

/**
 * @param {string} title
 * @param {string} name
 * @param {{ url: string, qr: string[] }} link
 */
export async function showSignInLink(title, name, { url, qr }) {
  const warning = make('p', { className: 'caution' },
    make('b', {}, 'This link is a password.'), ` Whoever has it can write as ${name} and read their private messages.`);
  const content = make('div', {}, warning, ...shown(url, qr));
  await ask(title, [content]);
  content.remove();
}

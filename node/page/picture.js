// The live picture: the ring of members, their links, and lines on their way.

/** @import { Link, Row, Status } from './api.js' */
import { $, coloured, draw, find, make } from './dom.js';
import { list, span, visible, when } from './text.js';

/** @typedef {{ id: string | null, name: string | null, since: number, reason: string | null, epoch: number }} Reign */
/** @typedef {{ one: string, other: string, there: boolean, back: boolean }} Pair */

const svg = find(SVGElement, '#ring');

/** The most members in the ring. Beyond that, a matrix shows who is linked to whom. */
const MAX_RING = 30;

const WIDTH = 320, HEIGHT = 296;

/** The most members with large discs, and names below or above them. In a larger ring the names point outwards. */
const MAX_WIDE = 8;

/** The round trips in ms up to which a link is good, and up to which it is fair. */
const GOOD = 20, FAIR = 150;

/**
 * The points of the members in the ring, by name.
 * @type {Map<string, { x: number, y: number, angle: number }>}
 */
let points = new Map();

/** @param {string} name */
const pointOf = name => points.get(name) ?? { x: 0, y: 0, angle: 0 };

const still = matchMedia('(prefers-reduced-motion: reduce)');

/** @param {number | null} trip */
function quality(trip) {
  if (trip === null) return '';
  return trip < GOOD * 1000 ? 'good' : trip < FAIR * 1000 ? 'fair' : 'poor';
}

/**
 * Draws the group. `status` is the member's reply; `users` counts the people without a peer, by the name of their host.
 * @param {Status} status
 * @param {string | null} leader
 * @param {Map<string, number>} users
 */
export function paint({ name: me, links, mesh }, leader, users) {
  const own = new Map(links.map(link => [link.name, link]));
  const pairs = pairsOf(mesh);
  const broken = pairs.filter(pair => !pair.there || !pair.back);
  const trips = links.map(link => link.rtt_us).filter(trip => trip !== null).sort((a, b) => a - b);
  const middle = trips.length ? `, half of them within ${span(trips[trips.length >> 1] / 1000)}` : '';
  const faults = broken.length ? `${broken.length} of ${pairs.length} links do not work: others pass messages on.` : '';
  $('#legend').textContent = mesh.length < 2 ? 'No other member is here yet.' : faults || `All links work${middle}.`;
  $('#legend').classList.toggle('wrong', broken.length > 0);
  const label = `${mesh.length} members, ${leader ? `led by ${leader}` : 'without a leader'}. ${faults}`;
  svg.ariaLabel = label;
  if (mesh.length > MAX_RING) matrix(mesh);
  else ring(me, own, mesh, pairs, leader, users);
}

/**
 * Returns each pair of members once, with its link both ways.
 * @param {Row[]} mesh
 */
function pairsOf(mesh) {
  return mesh.flatMap((one, row) =>
    mesh.slice(row + 1).map((other, offset) => {
      const column = row + 1 + offset;
      return { one: one.name, other: other.name, there: one.linked[column], back: other.linked[row] };
    }));
}

/**
 * @param {string} me
 * @param {Map<string, Link>} own
 * @param {Row[]} mesh
 * @param {Pair[]} pairs
 * @param {string | null} leader
 * @param {Map<string, number>} users
 */
function ring(me, own, mesh, pairs, leader, users) {
  const isWide = mesh.length <= MAX_WIDE, radius = mesh.length < 2 ? 0 : isWide ? 104 : 78;
  points = new Map(mesh.map(({ name }, number) => {
    const angle = (2 * Math.PI * number) / mesh.length - Math.PI / 2;
    // A leader's star and name need room above a wide ring.
    const [x, y] = [WIDTH / 2 + radius * Math.cos(angle), (isWide ? 153 : HEIGHT / 2) + radius * Math.sin(angle)];
    return [name, { x, y, angle }];
  }));
  const edges = pairs.map(pair => edge(pair, pair.one === me ? own.get(pair.other) : pair.other === me ? own.get(pair.one) : undefined));
  // What does not work lies above what does.
  edges.sort((one, other) => one.rank - other.rank);
  const members = mesh.map(({ name }) => {
    const { x, y, angle } = pointOf(name), leads = name === leader;
    const scale = isWide ? 1 : Math.min(0.8, (2.4 * radius) / mesh.length / 17);
    const label = isWide ? { dy: Math.sin(angle) >= -0.01 ? 33 : leads ? -37 : -24 } : outwards(angle, 17 * scale + 5);
    const title = short(name, isWide ? 12 : 9), star = leads && !isWide ? '★ ' : '';
    const group = coloured(draw('g', { class: 'member', transform: `translate(${x} ${y})` }), name);
    group.append(disc(name, users.get(name), leads && isWide, scale), draw('text', { class: 'name', ...label }, star + title));
    group.classList.toggle('leader', leads);
    group.classList.toggle('me', name === me);
    return group;
  });
  svg.classList.toggle('crowd', !isWide);
  frame(WIDTH, HEIGHT, draw('g', {}, ...edges.map(({ line }) => line)), draw('g', { id: 'pulses' }), draw('g', {}, ...members));
}

/**
 * Draws the link of two members. `link` has what this member measured.
 * @param {Pair} pair
 * @param {Link | undefined} link
 */
function edge({ one, other, there, back }, link) {
  const state = !there && !back ? 'relayed' : !there || !back ? 'one-way' : quality(link?.rtt_us ?? null);
  const [from, to] = [pointOf(one), pointOf(other)];
  const through = link?.through ? `, through ${link.through}` : '';
  const trip = link?.rtt_us ? `: ${span(link.rtt_us / 1000)}` : '';
  const title = draw('title', {}, `${one} – ${other}${state === 'relayed' ? ': no link' : ''}${through}${trip}`);
  const line = draw('line', { x1: from.x, y1: from.y, x2: to.x, y2: to.y, class: `link ${state}` }, title);
  return { line, rank: there && back ? Number(state !== '') : 2 };
}

/**
 * Draws a member's disc, with a star for a leader and the number of its users.
 * @param {string} name
 * @param {number | undefined} users
 * @param {boolean} hasStar
 * @param {number} scale
 */
function disc(name, users, hasStar, scale) {
  const drawing = draw('g', { transform: `scale(${scale})` }, draw('title', {}, name), draw('circle', { r: 17 }),
    draw('text', { class: 'letter', dy: 5 }, [...name][0].toUpperCase()));
  if (hasStar) drawing.append(draw('path', { class: 'star', d: star(0, -24, 8) }));
  if (users) {
    drawing.append(draw('rect', { class: 'users', x: 8, y: 4, width: 16, height: 16, rx: 8 }),
      draw('text', { class: 'count', x: 16, dy: 15 }, `${users}`));
  }
  return drawing;
}

/**
 * Returns the attributes of a text that points away from the middle of the ring, and is never upside down.
 * @param {number} angle
 * @param {number} distance
 */
function outwards(angle, distance) {
  const isLeft = Math.cos(angle) < -0.01, degrees = (angle * 180) / Math.PI + (isLeft ? 180 : 0);
  return { x: isLeft ? -distance : distance, dy: 3.5, transform: `rotate(${degrees})`, class: `name ${isLeft ? 'left' : 'right'}` };
}

/**
 * @param {string} name
 * @param {number} most
 */
const short = (name, most) => ([...name].length > most ? `${[...name].slice(0, most - 1).join('')}…` : name);

/**
 * Returns the outline of a star with five points.
 * @param {number} x
 * @param {number} y
 * @param {number} size
 */
function star(x, y, size) {
  /** @param {number} number */
  const corner = number => {
    const angle = (Math.PI * number) / 5 - Math.PI / 2, far = number % 2 ? size * 0.45 : size;
    return `${(x + far * Math.cos(angle)).toFixed(1)} ${(y + far * Math.sin(angle)).toFixed(1)}`;
  };
  return `M${Array.from({ length: 10 }, (_, number) => corner(number)).join('L')}Z`;
}

/**
 * Draws a cell for each pair of members: red if they have no link.
 * @param {Row[]} mesh
 */
function matrix(mesh) {
  points = new Map();
  const size = mesh.length, rows = mesh.map(({ linked }) => linked);
  const linked = draw('path', { class: 'cell good', d: squares(rows, isLinked => isLinked) });
  const apart = draw('path', { class: 'cell poor', d: squares(rows, (isLinked, x, y) => !isLinked && x !== y) });
  const title = draw('title');
  const cells = draw('g', {}, title, linked, apart);
  cells.addEventListener('pointermove', ({ clientX, clientY }) => {
    const { left, top, width } = cells.getBoundingClientRect();
    /** @param {number} offset */
    const at = offset => mesh[Math.min(size - 1, Math.floor((offset / width) * size))]?.name;
    title.textContent = `${at(clientY - top)} – ${at(clientX - left)}`;
  });
  frame(size, size, cells);
}

/**
 * Shows a drawing of this size.
 * @param {number} width
 * @param {number} height
 * @param {...SVGElement} parts
 */
function frame(width, height, ...parts) {
  svg.setAttribute('viewBox', `0 0 ${width} ${height}`);
  svg.replaceChildren(...parts);
}

/**
 * Returns the outline of a square for each chosen cell of some rows.
 * @template T
 * @param {T[][]} rows
 * @param {(cell: T, x: number, y: number) => boolean} chosen
 */
export const squares = (rows, chosen) =>
  rows.flatMap((row, y) => row.map((cell, x) => (chosen(cell, x, y) ? `M${x} ${y}h1v1h-1z` : ''))).join('');

/**
 * Lets a line travel from its author to everybody.
 * @param {string} from
 */
export function travel(from) {
  const start = points.get(from), layer = document.getElementById('pulses');
  if (!start || !layer || still.matches || document.hidden) return;
  for (const [name, end] of points) {
    if (name === from) continue;
    const pulse = coloured(draw('path', { class: 'pulse', d: 'M0 0h0' }), from);
    layer.append(pulse);
    const way = [start, end].map(({ x, y }) => ({ transform: `translate(${x}px, ${y}px)` }));
    pulse.animate(way, { duration: 600, easing: 'ease-in-out' }).finished.then(() => pulse.remove(), () => pulse.remove());
  }
}

/**
 * Shows how far the last line is on its way: 1 said, 2 heard, 3 confirmed.
 * @param {number} step
 * @param {string} [text]
 */
export function progress(step, text) {
  const way = $('#way');
  way.hidden = false;
  [...way.children].forEach((part, number) => part.classList.toggle('done', number < step));
  way.children[2].textContent = text ?? 'confirmed';
}

/**
 * Draws who led for how long. A gap is a time without a leader.
 * @param {Reign[]} all
 */
export function reigns(all) {
  const parts = all.map((reign, number) => {
    const time = Math.max((all[number + 1]?.since ?? Date.now()) - reign.since, 0);
    const part = make('span', { title: `${reign.name ?? 'nobody'}: ${span(time)}` }, reign.name ?? '');
    // Short times stay visible beside long ones.
    part.style.flexGrow = String(Math.log2(2 + time / 1000));
    return reign.name ? coloured(part, reign.name) : Object.assign(part, { className: 'nobody' });
  });
  $('#strip').replaceChildren(...parts.slice(-24));
  const led = all.filter(reign => reign.name).reverse();
  $('#strip').ariaLabel = `Leaders, the first on the left: ${list(led.map(reign => reign.name ?? '').reverse())}`;
  $('#leaders').replaceChildren(...led.slice(0, 3).map(({ name, since, reason }) =>
    make('li', {}, make('b', {}, name ?? ''), ' since ', when(since), make('small', {}, visible(reason ?? '')))));
}

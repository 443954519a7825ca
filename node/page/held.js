// The lines that the page never sends again by itself: private messages, commands, and those that may lack keys.
// Each is held until the member has answered, or else until its author decides.

/** @import { Draft } from './session.js' */
/** @import { Content } from './stash.js' */
import { memberTime } from './api.js';
import { personOf } from './group.js';
import { keep } from './safekeeping.js';
import { save, tab } from './session.js';
import { unstash } from './stash.js';
import { onWhispers, partnerOf, whispers } from './whispers.js';

/**
 * @typedef {{ text: string, to?: string, at: number, twins: string[] }} Attempt
 *   A private message as the member got it. `twins` are the ids of other messages that look the same.
 */
/** @typedef {{ key: string, at: number, why?: string, tried?: Attempt } & Content} Held */

/** The error of `memberTime` that is allowed for, in ms. */
const SKEW = 5000;

/** @type {Set<string>} The keys of the lines that this tab is sending. */
export const underWay = new Set();

let listener = () => {};

/** @param {() => void} handler */
export const onHeld = handler => (listener = handler);

/** @param {string} key */
export const heldAs = key => tab.held.find(line => line.key === key);

/**
 * Holds a line, or changes one that is held.
 * @param {string} key
 * @param {{ draft?: Draft, why?: string, tried?: Attempt }} change
 */
export function hold(key, change) {
  const line = heldAs(key) ?? /** @type {Held} */ ({ key, at: Date.now() });
  if (!heldAs(key)) tab.held.push(line);
  keep(key, Object.assign(line, change), line.at);
  save();
  listener();
}

/** @param {string} key */
export function release(key) {
  if (!heldAs(key)) return;
  tab.held = tab.held.filter(line => line.key !== key);
  unstash(key);
  save();
  listener();
}

/**
 * Returns the ids of the sent messages with the text and the reader of an attempt.
 * @param {Pick<Attempt, 'text' | 'to' | 'at'>} attempt
 */
const lookAlikes = ({ text, to, at }) => whispers()
  .filter(it => it.own && it.message.text === text && partnerOf(it).person === personOf(to) && Date.parse(it.message.sent_at) > at - SKEW)
  .map(({ message }) => message.id);

/**
 * Notes how to recognise a private message, in case the member takes it and dies. Returns the time of the first attempt.
 * @param {string} key
 * @param {string} text
 * @param {string} [to] the reader's id
 */
export function noteAttempt(key, text, to) {
  const attempt = { text, to, at: memberTime() };
  if (heldAs(key) && !heldAs(key)?.tried) hold(key, { tried: { ...attempt, twins: lookAlikes(attempt) } });
  return (heldAs(key)?.tried ?? attempt).at;
}

/** Lets go of the private messages that have turned up in their conversations. */
export function releaseArrived() {
  for (const { key, tried } of tab.held) {
    const id = tried && lookAlikes(tried).find(each => !tried.twins.includes(each));
    if (!id) continue;
    for (const other of tab.held) other.tried?.twins.push(id);
    release(key);
  }
}

onWhispers(releaseArrived);

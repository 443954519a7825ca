// Requests to the member, and the shapes of what it sends.

import { hasEnded, refusalOf } from './refusal.js';
import { guest, tab } from './session.js';
import { parseJson } from './storage.js';

/** @typedef {{ id: string, name: string, size: number, image: boolean }} Attachment */
/** @typedef {{ name: string | null, ranges: [number, number][] }} Mention Whom a text mentions, or null for everyone, and where. */
/**
 * @typedef {{ id: string, from: string, from_id?: string, text: string, sent_at: string, to?: string, to_id?: string,
 *   earlier?: boolean, index?: number | null, reply_to?: string, key?: string, file?: Attachment, hook?: boolean,
 *   mentions?: Mention[], room?: string, label?: string, reaction?: { with: string, on: boolean }, alert?: Alert, firing?: string[],
 *   alert_reply?: AlertReply, replaces?: string[], original?: { index?: number | null, sent_at: string } }} Message
 *   A correction `replaces` all earlier versions, and `original` says where the first one stood.
 *   Only sent private messages have `to_id`, and the page's own copies lack `from_id`.
 */
/**
 * @typedef {{ urgency: 'high' | 'unknown' | 'medium' | 'low', severity: string | null, name: string, place_label: string | null,
 *   place: string | null, summary: string, labels: string[] }} Gist What an alert with labels means.
 */
/**
 * @typedef {{ state: 'firing' | 'resolved' | null, headline: string, series: string, instance?: string, heading?: string,
 *   alerts?: (Gist & { id: string, state: 'firing' | 'resolved' })[] }} Alert
 */
/**
 * @typedef {{ id: string, hook: string, room: string, state: 'open' | 'taken', headline: string, detail: string, message: string,
 *   since: string, calls: string[], taken_by: string[], retracted?: boolean } & Partial<Gist>} ListedAlert
 */
/** @typedef {{ action: 'take' | 'close', id: string, name: string | null }} AlertReply The one alert that a reply is about. */
/** @typedef {{ name: string, topic: string, archived: boolean, changed_at: string }} Room */
/** @typedef {{ entries: Message[], more: boolean, truncated?: boolean, incomplete?: boolean }} Page */
/** @typedef {{ id: string, name: string, address: string, via: string }} Member */
/** @typedef {{ id: string | null, name: string | null, since: string | null, reason: string | null, epoch: number }} Leader */
/** @typedef {{ name: string, rtt_us: number | null, through?: string | null }} Link */
/** @typedef {{ name: string, linked: boolean[] }} Row */
/** @typedef {{ name: string, state: string, reason: string | null, restarts: number, program: string | null }} MemberWork */
/**
 * @typedef {{ at: string | null, since: string | null, expected: boolean, stalled: boolean, why: string | null,
 *   members: MemberWork[] }} Work
 */
/**
 * @typedef {{ name: string, links: Link[], mesh: Row[], work: Work, headless?: string[], fixed_voters?: number,
 *   voters_with_disks?: string[] }} Status
 */
/**
 * @typedef {{ id: string, number: number, from: string, text: string, state: string, consents: string[],
 *   waiting: string[], consent_ids: string[], waiting_ids: string[], reason?: string | null }} Proposal
 */

/** A request that may or may not have been carried out. */
export class Unanswered extends Error {
  message = 'the member does not answer: this may or may not have been done. Look before you do it again';
}

/** A request whose token the member does not accept, though it may again later. */
export class TokenRefused extends Error {
  message = 'nothing was done: this link is not valid at present';
}

/**
 * Rewords the advice in an error, which names commands as a shell takes them. Quoted names have no spaces, and stay.
 * @param {string} message
 */
const forPage = message => message
  .replace(/`folkmoot [^`]+` \(@([^)]+) in the chat\)/g, '/$1')
  .replace(/`(?:folkmoot (status|doctor)|((?:person|web|room|alerts|remove) [^`]+))`/g, '/$1$2');

/** A command that the member has answered with an error. */
export class Refused extends Error {
  /** @param {{ code: string, message: string }} reply */
  constructor({ code, message }) {
    super(forPage(message));
    this.code = code;
  }
}

/** @param {unknown} error */
export const isBusy = error => error instanceof Refused && error.code === 'busy';

/** @param {unknown} error */
export const isTemporary = error => error instanceof Unanswered || isBusy(error);

/** A transfer that has ended without an answer. */
export class BrokenOff extends Error {
  message = 'the transfer broke off';
}

/**
 * The times without progress, in ms, after which a transfer ends if the stream has broken too. An upload reports only what
 * enters the socket's buffer, which a weak link takes minutes to empty.
 */
const UPLOAD_STALL = 300_000, DOWNLOAD_STALL = 30_000;

let requests = new AbortController();

/** Gives up on the open requests, which a member that hangs would never answer. */
export function abandonRequests() {
  requests.abort();
  requests = new AbortController();
}

export const authorization = () => ({ Authorization: `Bearer ${guest?.token ?? tab.link}` });

/** @param {unknown} error */
export const reason = error => (error instanceof Error ? error.message : String(error));

/**
 * @param {number} status
 * @param {string} text
 * @returns {any} the fields of the reply
 */
function replyOf(status, text) {
  const reply = parseJson(text);
  if (reply?.event === 'error') throw new Refused(reply);
  if (status >= 500) throw status === 503 && !text.startsWith('<') ? Object.assign(new Unanswered(), { message: text.trim() }) : new Unanswered();
  if (status >= 400) throw new Error(text.startsWith('<') ? `a proxy refused this with status ${status}` : text.trim());
  if (!reply) throw new Error('the answer is not one of a member');
  return reply;
}

/**
 * Carries out a command and returns its reply. An error has a message for people.
 * @param {{ do: string } & Record<string, unknown>} command
 * @param {number} [patience] in ms. A load balancer may pass the command to a member that hangs, while the stream is fine.
 */
export async function act(command, patience = 20_000) {
  const request = new AbortController(), abort = () => request.abort(), timer = setTimeout(abort, patience);
  requests.signal.addEventListener('abort', abort, { signal: request.signal });
  const headers = { ...authorization(), 'Content-Type': 'application/json' }, began = Date.now();
  let response, text;
  try {
    response = await fetch('do', { method: 'POST', headers, body: JSON.stringify(command), signal: request.signal });
    text = await response.text();
  } catch {
    throw new Unanswered();
  } finally {
    clearTimeout(timer);
    abort();
  }
  if (response.headers.get('Folkmoot-Refusal') === 'no_token') throw new TokenRefused();
  const reply = replyOf(response.status, text), at = Date.parse(reply.at);
  // The member replied at some time during the request. Only what lies outside that is put down to the clocks.
  if (at) tab.skew = at - Math.min(Math.max(at, began), Date.now());
  return reply;
}

/** Converts a time of this device to the member's clock, which dates the messages. */
export const memberTime = (time = Date.now()) => time + (tab.skew ?? 0);

/**
 * Sends a request whose progress matters, which `fetch` cannot report for uploads.
 * @param {string} path
 * @param {Blob | null} body
 * @param {(bytes: number) => void} progress
 * @returns {Promise<XMLHttpRequest>}
 */
const transfer = (path, body, progress) =>
  new Promise((resolve, reject) => {
    const request = new XMLHttpRequest(), { signal } = requests;
    // On a weak link the transfer itself silences the stream, so that alone must not end it.
    let hasAdvanced = false;
    const watchdog = setInterval(() => {
      if (signal.aborted && !hasAdvanced) request.abort();
      hasAdvanced = false;
    }, body ? UPLOAD_STALL : DOWNLOAD_STALL);
    request.open(body ? 'PUT' : 'GET', path);
    request.setRequestHeader('Authorization', authorization().Authorization);
    request.responseType = 'blob';
    (body ? request.upload : request).addEventListener('progress', event => {
      hasAdvanced = true;
      progress(/** @type {ProgressEvent} */ (event).loaded);
    });
    request.onloadend = () => {
      clearInterval(watchdog);
      if (request.status) resolve(request);
      else reject(new BrokenOff());
    };
    request.send(body);
  });

/**
 * @param {File} file
 * @param {Record<string, string>} fields
 * @param {(bytes: number) => void} progress
 */
export async function upload(file, fields, progress) {
  const { status, response } = await transfer(`files?${new URLSearchParams({ name: file.name, ...fields })}`, file, progress);
  return replyOf(status, await response.text());
}

/**
 * @param {string} id
 * @param {(bytes: number) => void} progress
 * @returns {Promise<Blob>}
 */
export async function download(id, progress) {
  const { status, response } = await transfer(`files/${id}`, null, progress);
  return status === 200 ? response : replyOf(status, await response.text());
}

/**
 * Returns true if the member says that a token is not valid.
 * @param {string} token
 */
export const isRevoked = token =>
  fetch('do', { method: 'POST', headers: { Authorization: `Bearer ${token}`, 'Content-Type': 'application/json' }, body: '{"do":"leader"}' })
    .then(refusalOf).then(hasEnded, () => false);

/** Returns a key by which readers recognise a message that is sent again. */
export const newKey = () => Array.from(crypto.getRandomValues(new Uint8Array(16)), byte => byte.toString(16).padStart(2, '0')).join('');

// The words for a reply that takes or closes one alert. Its own text, such as `[TAKEN] alert 0123456789abcdef`, is for members.

/** @import { AlertReply } from './api.js' */

/** Finds what a member writes. Older replies have the alert's headline behind the id, which may have been retracted since. */
const WRITTEN_BY_MEMBER = /^\[\w+\] alert \S+( `[^`]*`)?/;

/**
 * Says what the author has done, and keeps whatever they have typed behind that.
 * @param {AlertReply} reply
 * @param {string} body the message's text, without the label of its room
 */
export function deedOf({ action }, body) {
  const deed = action === 'take' ? 'Took this alert' : 'Closed this alert';
  const comment = body.replace(WRITTEN_BY_MEMBER, '').trim();
  return comment ? `${deed}: ${comment}` : deed;
}

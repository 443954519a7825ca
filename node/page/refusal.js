// Why a member turns a request away.

/** @type {Record<string, 'stranger' | 'nameless' | 'closed' | undefined>} What the code of a refusal says about this person. */
const REFUSALS = { no_token: 'stranger', no_name: 'nameless', name_in_use: 'nameless', closed: 'closed' };

/**
 * Returns true if a refusal means that the token is not valid.
 * @param {string | null} [refusal]
 */
export const hasEnded = refusal => ['stranger', 'lapsed', 'replaced', 'signed_out'].includes(refusal ?? '');

/**
 * Returns why the member turns a request away, or null if the answer is anything else. A proxy uses the same statuses, so
 * the member's code decides.
 * @param {Response} response
 */
export async function refusalOf(response) {
  const code = response.headers.get('Folkmoot-Refusal'), link = response.headers.get('Folkmoot-Link');
  if (code === 'no_token' && (link === 'lapsed' || link === 'replaced' || link === 'signed_out')) return link;
  if (code) return REFUSALS[code] ?? null;
  // A proxy may drop the header.
  const text = (await response.text()).trim();
  if (response.status === 401 && text.startsWith('this needs the token')) return 'stranger';
  return response.status === 403 && text.endsWith(': join') ? 'nameless' : null;
}

// A guess at the mentions in a draft, which no member has judged yet. The rules themselves are in `chat/src/mention.rs`.

/** The scripts that put no space beside a name. The surrogates stand for the rarer Chinese characters. */
const UNSPACED = /[\u0e00-\u0eff\u1000-\u109f\u1780-\u17ff\u3005-\u9fff\uac00-\ud7af\uf900-\ufaff\ud840-\ud8bf]/;

/**
 * Returns true if a word continues behind a dot at an offset, as in `@john.citizen`.
 * @type {(text: string, at: number) => boolean}
 */
const goesOnBehindDot = (text, at) => text[at] === '.' && /^[\p{L}\p{N}]/u.test(text.slice(at + 1, at + 3)) && !UNSPACED.test(text[at + 1]);

/** The characters that make a name a different one if they touch it. */
const NAME_PART = /[\p{L}\p{N}_-]/u;

/**
 * Returns the name that is mentioned by the `@` at an offset, if any.
 * @param {string} text
 * @param {number} at
 * @param {string[]} names
 */
export function mentionAt(text, at, names) {
  /** @type {(edge: number, outwards: 1 | -1) => boolean} */
  const goesOn = (edge, outwards) => NAME_PART.test(text[edge] ?? '') && (UNSPACED.test(text[edge - outwards]) || !UNSPACED.test(text[edge]));
  if (text[at] !== '@' || goesOn(at - 1, -1)) return undefined;
  return names.find(name => {
    const end = at + 1 + name.length;
    return !goesOn(end, 1) && !goesOnBehindDot(text, end) && text.slice(at + 1, end).toLowerCase() === name.toLowerCase();
  });
}

// Highlights what a search has found.

import { make } from './dom.js';

/** A phrase in straight or curly quotes, which may be left open, or a word. */
const TERM = /["“”„][^"“”„]*["“”]?\*?|[^\s"“”„]+/g;

/** A letter or digit of a script that has spaces between its words. The others are searched by character. */
const LETTER = '(?:(?![\\p{sc=Han}\\p{sc=Hiragana}\\p{sc=Katakana}\\p{sc=Thai}])[\\p{L}\\p{N}])';

/**
 * Returns a pattern for the words, phrases and prefixes of a query, or null if it only names an author. Only matches
 * with a group are hits. The others skip a word, so that no hit begins inside it: Safari before 16.4 cannot look behind.
 * @param {string} query
 */
export function patternOf(query) {
  const terms = (query.match(TERM) ?? []).filter(term => !/^from:./i.test(term)).flatMap(term => {
    const words = term.match(/[\p{L}\p{N}]+/gu), letter = new RegExp(LETTER, 'u');
    if (!words) return [];
    const end = /\*["”]?$/.test(term) ? `${LETTER}*` : letter.test([...words.join('')].at(-1) ?? '') ? `(?!${LETTER})` : '';
    return words.join('[^\\p{L}\\p{N}]+') + end;
  });
  // A phrase wins over a word with which it begins.
  return terms.length ? new RegExp(`(${terms.sort((one, other) => other.length - one.length).join('|')})|${LETTER}+`, 'giu') : null;
}

/**
 * Marks the hits in a message that is on the page, and brings the first into sight within a fold or a block of code.
 * @param {Element} line
 * @param {RegExp} pattern
 */
export function highlight(line, pattern) {
  const text = line.querySelector('.bubble > p, .file bdi');
  if (!text) return;
  const walker = document.createTreeWalker(text, NodeFilter.SHOW_TEXT), nodes = [];
  while (walker.nextNode()) nodes.push(/** @type {Text} */ (walker.currentNode));
  // A phrase may run across emphasis or code. The space stands for the marks, which part words in the search too.
  const hits = [...nodes.map(({ data }) => data).join(' ').matchAll(pattern)].filter(([, hit]) => hit);
  let offset = 0, next = 0;
  for (const node of nodes) {
    const limit = offset + node.length;
    for (let rest = node; next < hits.length && hits[next].index < limit; next++) {
      const start = Math.max(hits[next].index, offset), end = hits[next].index + hits[next][0].length;
      const hit = rest.splitText(start - offset), mark = make('mark', { className: 'hit' });
      offset = Math.min(end, limit);
      rest = hit.splitText(offset - start);
      hit.replaceWith(mark);
      mark.append(hit);
      if (end > limit) break;
    }
    offset = limit + 1;
  }
  const first = text.querySelector('.hit'), code = first?.closest('.block code');
  if (!first) return;
  const { top, right } = first.getBoundingClientRect();
  if (text.matches('.folded')) text.scrollTop = top - text.getBoundingClientRect().top - text.clientHeight / 3;
  if (code) code.scrollLeft = right - code.getBoundingClientRect().right + code.clientWidth / 3;
}

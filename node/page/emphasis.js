// Bold and italics, in one pass. A mark counts only at the edge of a word, which spares `snake_case`, `2*3*4` and `/var/*/log`.

/** @import { Child } from './dom.js' */
import { fill, make } from './dom.js';

/** @type {Map<string, ('strong' | 'em')[]>} */
const STYLES = new Map([['*', ['em']], ['_', ['em']], ['**', ['strong']], ['***', ['em', 'strong']]]);

const TOKEN = /(\*+|_+|\n)/;

/** What cannot stand in front of an opening mark, behind one, and behind a closing one. */
const BEFORE_OPENING = /[\p{L}\p{N}/\\.=)\]}|!%°'’′^-]/u, BEHIND_OPENING = /[\s.,/)]/, BEHIND_CLOSING = /[\p{L}\p{N}]/u;

/** @type {WeakMap<Node, [string, string]>} The marks that stood in front of an element and behind it. */
const marks = new WeakMap();

/**
 * Lets a copy of an element have the marks that it stands for, such as the dash of a list.
 * @param {HTMLElement} element
 * @param {string} opening
 */
export function keepMarks(element, opening, closing = '') {
  marks.set(element, [opening, closing]);
  return element;
}

/**
 * Turns pairs of marks within one line into elements. Nodes stay as they are, and count as words.
 * @param {Child[]} children
 * @returns {Child[]}
 */
export function emphasised(children) {
  const tokens = children.flatMap(/** @returns {Child[]} */ child => (typeof child === 'string' ? child.split(TOKEN) : [child])).filter(Boolean);
  /** @type {Child[]} */
  const result = [];
  /** @type {Map<string, number>} Where in the result each open mark stands. */
  const open = new Map();
  tokens.forEach((token, at) => {
    if (token === '\n') open.clear();
    if (typeof token !== 'string' || !STYLES.has(token)) return result.push(token);
    const before = edge(tokens[at - 1], -1), behind = edge(tokens[at + 1], 0), start = open.get(token);
    if (start === undefined || /\s/.test(before) || BEHIND_CLOSING.test(behind)) {
      if (!BEFORE_OPENING.test(before) && !BEHIND_OPENING.test(behind)) open.set(token, result.length);
      return result.push(token);
    }
    for (const [mark, place] of open) if (place >= start) open.delete(mark);
    let content = result.splice(start).slice(1);
    for (const style of STYLES.get(token) ?? []) content = [fill(make(style), content)];
    if (content[0] instanceof Node) marks.set(content[0], [token, token]);
    return result.push(content[0]);
  });
  return result;
}

/**
 * Returns the first or last character of a token.
 * @param {Child | undefined} token
 * @param {0 | -1} end
 */
const edge = (token, end) => (typeof token === 'string' ? token.at(end) ?? ' ' : token ? 'x' : ' ');

// Italics may be a pattern, as in `rm *old*`, so a copy gets back the marks of those that it holds in full. The same goes
// for the lines of lists and quotes, and for links with a text.
document.addEventListener('copy', event => {
  const selection = getSelection();
  if (!selection?.rangeCount || document.activeElement?.matches('input, textarea')) return;
  const range = selection.getRangeAt(0);
  const marked = [...document.querySelectorAll('em, p li, blockquote > div, a')].filter(each => marks.has(each) && covers(range, each));
  if (!marked.length) return;
  const added = marked.flatMap(each => {
    const [opening, closing] = (marks.get(each) ?? []).map(mark => new Text(mark));
    if (each.contains(range.startContainer)) range.setStartBefore(each);
    if (each.contains(range.endContainer)) range.setEndAfter(each);
    each.prepend(opening);
    each.append(closing);
    return [opening, closing];
  });
  // Not every browser's selection follows its range.
  selection.setBaseAndExtent(range.startContainer, range.startOffset, range.endContainer, range.endOffset);
  event.clipboardData?.setData('text/plain', String(selection));
  event.preventDefault();
  for (const mark of added) mark.remove();
});

/**
 * Returns true if a range holds all the text of an element. Code within italics is copied without them.
 * @param {Range} range
 * @param {Element} element
 */
function covers(range, element) {
  if (!range.intersectsNode(element) || range.commonAncestorContainer.parentElement?.closest('.inline, .block')) return false;
  const part = range.cloneRange();
  if (!element.contains(part.startContainer)) part.setStartBefore(element);
  if (!element.contains(part.endContainer)) part.setEndAfter(element);
  return String(part) === element.textContent;
}

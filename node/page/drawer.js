// On a narrow screen, a drawer takes the list of conversations and the heading's controls, and leaves the height to messages.

import { $, closeOnBackdrop, find } from './dom.js';

const drawer = find(HTMLDialogElement, '#drawer');

/** The style sheet has the same width. */
const narrow = matchMedia('(max-width: 56rem)');

function arrange() {
  drawer.close();
  if (narrow.matches) {
    $('#drawer nav').after($('#search'), $('#conversations'));
    $('#tools').append($('#alerts'), $('#invite'));
  } else {
    $('header').append($('#search'), $('#open-alerts'), $('#alerts'), $('#invite'));
    $('main').prepend($('#conversations'));
  }
}

$('#menu').addEventListener('click', () => drawer.showModal());
// It closes before a button acts, so that the button can move the focus.
drawer.addEventListener('click', ({ target }) => target instanceof Element && target.closest('button') && drawer.close(), { capture: true });
drawer.addEventListener('submit', () => drawer.close());
closeOnBackdrop(drawer);
narrow.addEventListener('change', arrange);
arrange();

// Catches keys while the chat loads, since a person types on when the page moves. `move.js` takes them over.
// The server puts this script into the page itself.
{
  const text = /** @type {HTMLTextAreaElement} */ (document.querySelector('#text'));

  if (location.hash.startsWith('#moved=')) text.focus();
  text.addEventListener('keydown', event => {
    if (text.dataset.state !== 'early' || event.key !== 'Enter' || event.shiftKey || event.isComposing) return;
    event.preventDefault();
    event.stopImmediatePropagation();
    text.setRangeText('⏎\n', text.selectionStart, text.selectionEnd, 'end');
  });
}

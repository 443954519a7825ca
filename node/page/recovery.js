// Reloads a page whose member went away while it was loading, as soon as that member is back.
//
// The server puts this script into the page itself, because a request for it could fail too.
{
  /** The pause before each try, and the longest wait for its answer, in ms. */
  const PAUSE = 3000;

  let isWaiting = false;

  const answers = () => {
    const request = new AbortController();
    setTimeout(() => request.abort(), PAUSE);
    return fetch('./', { method: 'HEAD', cache: 'no-store', signal: request.signal }).then(({ ok }) => ok, () => false);
  };

  // The errors of scripts do not bubble, so they must be captured.
  addEventListener('error', async () => {
    const hasLoaded = document.readyState !== 'loading' && !document.querySelector('#loading');
    if (hasLoaded || isWaiting) return;
    isWaiting = true;
    document.title = `Offline · ${document.title}`;
    do await new Promise(resolve => setTimeout(resolve, PAUSE));
    while (!(await answers()));
    location.reload();
  }, true);
}

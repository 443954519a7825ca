// The entry point. It settles who is at this browser before the chat loads, since the chat shows what is theirs.

import { examineLink } from './signin.js';
import { obeySignOut } from './signout.js';

// Somebody opens a new link in this tab.
addEventListener('hashchange', () => location.reload());

if (!obeySignOut()) {
  await examineLink();
  await import('./page.js');
}

//! The change of a group's secrets: links that were made with a secret that is gone are made anew.

use std::sync::Arc;
use std::time::Duration;

use overlay::Unreachable;
use secure::Secrets;

use crate::control::Control;
use crate::link::Link;
use crate::local::ids;
use crate::lock::lock;
use crate::runtime;
use crate::shared::Shared;

/// The longest time that a link may go on after its secret is gone: enough to dial each peer anew, and again.
const RENEWAL_TIMEOUT: Duration = Duration::from_secs(5);

/// Replaces the secrets of a running mesh, and informs all neighbours.
pub(crate) fn replace_secrets(shared: &Arc<Shared>, secrets: Secrets) {
    let kept = ids(&secrets);
    let accepts = Control::Accepts(kept.clone()).to_bytes();
    lock(&shared.door).replace(secrets);
    shared.tickets_changed.give();
    shared.connections().iter().for_each(|link| link.send_control(&accepts));
    for link in outdated(shared) {
        shared.update_peering(|peering, now| peering.renew(&link.peer, now));
    }
    let shared = shared.clone();
    runtime::spawn_on_event_loop(async move {
        runtime::sleep(RENEWAL_TIMEOUT).await;
        // A later change gives the links of its own secrets their full time.
        let overdue = outdated(&shared).into_iter().filter(|link| !kept.contains(&link.secret));
        overdue.for_each(|link| link.end(Unreachable::Revoked));
    });
}

/// Returns the links that were made with a secret that is gone.
fn outdated(shared: &Shared) -> Vec<Arc<Link>> {
    let accepted = ids(lock(&shared.door).secrets());
    shared.connections().into_iter().filter(|link| !accepted.contains(&link.secret)).collect()
}

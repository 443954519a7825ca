//! Replaces the links that were made with a secret which the group has dropped.
//!
//! Suppose that Ana changes the group's secret to shut Eve out. A secret is proved only in the handshake, so Eve's open
//! links to other members would go on working. Closing all old links at once would make every member unreachable for a
//! moment. So each such peer is dialled again, and the new link takes over from the old one. Eve cannot make a new
//! link, and her old one is closed after [`RENEWAL_TIMEOUT`].

use std::sync::Arc;
use std::time::Duration;

use overlay::Unreachable;
use secure::{Secret, SecretId, Secrets};

use crate::link::Link;
use crate::lock::lock;
use crate::runtime;
use crate::shared::Shared;

/// The longest time that a link may go on after its secret is gone: enough to dial each peer anew, and again.
const RENEWAL_TIMEOUT: Duration = Duration::from_secs(5);

/// Replaces the secrets of a running mesh, and informs all neighbours.
pub(crate) fn replace_secrets(shared: &Arc<Shared>, secrets: Secrets) {
    lock(&shared.handshake_filter).replace(secrets);
    let kept = accepted(shared);
    // One-time invitations end with the secret that they give, and that must be saved.
    shared.tickets_changed.give();
    for link in &shared.connections() {
        shared.announce_secrets(link);
    }
    for link in outdated(shared) {
        shared.update_peering(|peering, now| peering.renew(&link.peer, now));
    }
    let shared = shared.clone();
    runtime::spawn_on_event_loop(async move {
        runtime::sleep(RENEWAL_TIMEOUT).await;
        for link in outdated(&shared) {
            // A secret that this change kept was dropped by a later one, whose own timer gives the link its full time.
            if !kept.contains(&link.secret) {
                link.end(Unreachable::Revoked);
            }
        }
    });
}

/// Returns the links that were made with a secret that is gone.
fn outdated(shared: &Shared) -> Vec<Arc<Link>> {
    let accepted = accepted(shared);
    shared.connections().into_iter().filter(|link| !accepted.contains(&link.secret)).collect()
}

fn accepted(shared: &Shared) -> Vec<SecretId> {
    lock(&shared.handshake_filter).keys().all().map(Secret::id).collect()
}

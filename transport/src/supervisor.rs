//! The pulse, the one timer of a mesh: it pings every link each heartbeat, and takes down links that prove no life.

use std::sync::Arc;
use std::time::Instant;

use futures::future::{Either, select};
use overlay::{Overlay, Unreachable};
use tracing::info;

use crate::runtime;
use crate::shared::Shared;

/// Runs until the mesh has been closed: a link that says goodbye behind a long queue must prove itself until then.
pub(crate) async fn pulse(shared: Arc<Shared>) {
    let mut next_beat = Instant::now() + shared.heartbeat;
    loop {
        let links = shared.connections();
        shared.beat.set_size(links.len(), shared.overlay(|overlay| overlay.others()));
        let earliest = links.iter().map(|link| link.expires()).min();
        drop(links);
        let due = earliest.map_or(next_beat, |expiry| expiry.min(next_beat));
        let rhythm = select(Box::pin(runtime::sleep_until(due)), Box::pin(shared.beat.heard()));
        let struck = match select(rhythm, shared.gone()).await {
            Either::Left((woken, _)) => matches!(woken, Either::Right(_)),
            Either::Right(_) => return,
        };
        let now = Instant::now();
        if struck || now >= next_beat {
            shared.reach(|overlay| overlay.handle_timeout(now));
            let table = shared.overlay(Overlay::table_hash);
            let pings = shared.connections().iter().filter(|link| link.ping_on_beat(table, now)).count();
            if pings > 0 || now >= next_beat {
                // This timer is a little slower than a leader's heartbeat, which therefore catches up and sets the rhythm.
                next_beat = now + shared.beat.ping_interval() + shared.heartbeat / 8;
            }
        }
        // The readers have their turn first: what has arrived may prove a link.
        runtime::yield_now().await;
        let lag = now.elapsed();
        shared.beat.set_lag(lag.min(shared.timeout));
        take_down(&shared, now.saturating_duration_since(due).max(lag) > shared.heartbeat);
    }
}

/// Takes down the links that have failed. A timer that is late means that this process slept: it was stopped or
/// starved, and so heard nothing. It reads what waits in the sockets before it calls any peer silent.
fn take_down(shared: &Shared, slept: bool) {
    let now = Instant::now();
    for link in shared.connections() {
        if slept {
            link.liveness().extend(now + shared.heartbeat * 2);
        }
        link.hold_no_longer_than(shared.timeout, now);
        let patience = || link.liveness().health(now).patience;
        let stuck =
            !slept && link.behind_since().is_some_and(|since| now.saturating_duration_since(since) > patience());
        if link.expires() <= now {
            info!(peer = %link.peer.id, name = link.peer.name, "silent: the link is taken down");
            link.expire(now);
        } else if stuck {
            info!(peer = %link.peer.id, name = link.peer.name, "too slow: the link is taken down");
            link.end(Unreachable::Slow);
        }
    }
}

//! Pings every link each heartbeat, and takes down the links that time out. One task does this for the whole mesh.
//!
//! If host b hangs, its connection to host a stays open, so only the silence shows that something is wrong. Each echo
//! of one of a's pings moves the time at which the link *expires* further out, by the timeout. `heartbeat` works out
//! that timeout, and the interval of the pings. When the time passes, [`take_down`] makes the link suspected: it
//! carries no messages any longer, and is closed unless it recovers.
//!
//! The silence may also be a's own fault. If a's process was stopped or starved, b's answers lie unread in the socket.
//! So a late timer gives every link more time, and blames nobody.

use std::sync::Arc;
use std::time::{Duration, Instant};

use futures::future::{Either, select};
use overlay::{Overlay, Unreachable};
use tracing::info;

use crate::link::Link;
use crate::runtime;
use crate::shared::Shared;

/// The reason why the supervisor woke.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Wake {
    /// The next pings are due, or a link may have expired.
    Timer,
    /// A ping came in or an urgent multicast went out, and this member's pings can share that wake-up.
    Beat,
    /// The mesh has been closed.
    Closed,
}

/// Pings and checks the links until the mesh has been closed. It goes on while the mesh is closing, because a link
/// whose goodbye waits behind a long queue must keep proving itself.
pub(crate) async fn pulse(shared: Arc<Shared>) {
    let mut next_beat = Instant::now() + shared.heartbeat;
    loop {
        let links = shared.connections();
        shared.beat.set_size(links.len(), shared.with_overlay(|overlay| overlay.others()));
        let first_expiry = links.iter().map(|link| link.expires()).min();
        // A link that ends during the wait must not keep its socket open until the next beat.
        drop(links);
        let due = first_expiry.map_or(next_beat, |expiry| expiry.min(next_beat));
        let wake = wait(&shared, due).await;
        if wake == Wake::Closed {
            return;
        }

        let now = Instant::now();
        if wake == Wake::Beat || now >= next_beat {
            shared.update_overlay(|overlay| overlay.handle_timeout(now));
            let has_pinged = ping_links(&shared, now);
            // A beat that sent nothing leaves the timer alone, or it would put off the pings that are due next.
            if has_pinged || now >= next_beat {
                // This timer is a little slower than a leader's heartbeat, which so comes first and sets the rhythm.
                next_beat = now + shared.beat.ping_interval() + shared.heartbeat / 8;
            }
        }

        // The readers have their turn before any link is judged, because what has arrived may prove it alive. The
        // length of that turn shows how busy this machine is.
        runtime::yield_now().await;
        let lag = now.elapsed();
        shared.beat.set_lag(lag.min(shared.timeout));
        let lateness = now.saturating_duration_since(due).max(lag);
        take_down(&shared, lateness);
    }
}

/// Waits until `due`, until a beat, or until the mesh has been closed.
async fn wait(shared: &Shared, due: Instant) -> Wake {
    let rhythm = select(Box::pin(runtime::sleep_until(due)), Box::pin(shared.beat.next_beat()));
    match select(rhythm, shared.gone()).await {
        Either::Left((Either::Left(_), _)) => Wake::Timer,
        Either::Left((Either::Right(_), _)) => Wake::Beat,
        Either::Right(_) => Wake::Closed,
    }
}

/// Pings each link whose ping is due or nearly due. Returns true if there was one.
fn ping_links(shared: &Shared, now: Instant) -> bool {
    let table = shared.with_overlay(Overlay::table_hash);
    let mut has_pinged = false;
    for link in &shared.connections() {
        has_pinged |= link.ping_on_beat(table, now);
    }
    has_pinged
}

/// Takes down the links that are silent or stuck. `lateness` is how much later than planned this task got to run.
fn take_down(shared: &Shared, lateness: Duration) {
    let has_slept = lateness > shared.heartbeat;
    let now = Instant::now();
    for link in shared.connections() {
        if has_slept {
            // This process was stopped or starved, so the silence says nothing about the peer. It first reads what
            // waits in the socket.
            link.liveness().extend(now + shared.heartbeat * 2);
        }
        // One slow peer may delay the senders, but not for longer than the timeout.
        link.hold_no_longer_than(shared.timeout, now);
        let is_too_slow = !has_slept && is_stuck(&link, now);
        if link.expires() <= now {
            info!(peer = %link.peer.id, name = link.peer.name, "silent: the link is taken down");
            link.expire(now);
        } else if is_too_slow {
            info!(peer = %link.peer.id, name = link.peer.name, "too slow: the link is taken down");
            link.end(Unreachable::Slow);
        }
    }
}

/// Returns true if a link's queue is long, and has made no progress for as long as the link may be silent.
fn is_stuck(link: &Link, now: Instant) -> bool {
    let Some(since) = link.behind_since() else { return false };
    let adaptive_timeout = link.liveness().health(now).adaptive_timeout;
    now.saturating_duration_since(since) > adaptive_timeout
}

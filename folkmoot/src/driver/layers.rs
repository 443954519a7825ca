//! The parts that run beside the driver, which are called *layers* here.
//!
//! Some features need threads, files or the application's own code: the transfer of files, health checks, the
//! replicated state machine, and the guards that a program holds while it works as the leader or under a lock. The
//! member only decides what they do. When host a gets the lease, for example, its member emits `ServiceAction::Guard`,
//! and `Guards` wakes the program that waits in `Node::leading`.
//!
//! [`Shared`] is the part that other threads use too, without asking the driver.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, OnceLock};
use std::time::{Duration, Instant};

use chat::{Guests, RoomList};

use crate::presence::Presence;
use crate::services::checks::Checks;
use crate::services::leading::Guards;
use crate::services::lock::Locks;
use crate::services::machine;
use crate::settings::extras::{Concerns, PagerTask};
use crate::transfer::exchange::Exchange;
use crate::transfer::files::Files;

/// The further time for which a leaving member waits for a slow disk to store the records that
/// [delay its exit](group::Record::delays_exit), without which a once-key could be used up or missed unnoticed.
/// It gets the same time to finish erasing a text.
const EXIT_DELAY: Duration = Duration::from_secs(10);

/// What the driver shares with the member's other threads.
#[derive(Clone, Debug)]
pub(crate) struct Shared {
    /// Requests to other members and their answers, for the pieces of files and snapshots.
    pub(crate) exchange: Arc<Exchange>,
    pub(crate) files: Arc<Files>,
    /// The latest list of guests, who chat in a browser, so that checking a token costs the driver nothing.
    pub(crate) guests: Arc<Mutex<Arc<Guests>>>,
    /// The latest list of rooms, so that finding the room of a message costs the driver nothing.
    pub(crate) rooms: Arc<Mutex<Arc<RoomList>>>,
    /// True while the disk has work left that is worth the [`EXIT_DELAY`].
    pub(crate) delays_exit: Arc<AtomicBool>,
    /// The time until which a leaving voter may wait for a spare to take its seat, once it has found one.
    pub(crate) seat_deadline: Arc<OnceLock<Instant>>,
}

impl Shared {
    /// Returns how much longer than usual a departure may take.
    pub(crate) fn exit_delay(&self) -> Duration {
        if self.delays_exit.load(Ordering::Relaxed) { EXIT_DELAY } else { Duration::ZERO }
    }
}

/// The parts beside the driver.
pub(crate) struct Layers {
    pub(crate) shared: Shared,
    /// The guards of the leader's lease, and the callers that wait for one.
    pub(crate) guards: Guards,
    /// The guards of named locks, and the callers that wait for one.
    pub(crate) locks: Locks,
    /// The application's health checks.
    pub(crate) checks: Checks,
    /// The queue of the task that notifies people outside the chat, if this member does that.
    pub(crate) pager: Option<async_channel::Sender<PagerTask>>,
    /// Asks the program around this member for its own problems, which `doctor` reports too.
    pub(crate) concerns: Option<Concerns>,
    /// The way to the thread of the replicated state machine, if there is one.
    pub(crate) machine: Option<machine::Link>,
    /// This member's presence file, if it keeps one.
    pub(crate) presence: Option<Presence>,
}

impl Layers {
    /// Queues a task for the pager, unless there is none or its queue is full.
    pub(super) fn tell_pager(&self, task: PagerTask) {
        if let Some(pager) = &self.pager {
            let _ = pager.try_send(task);
        }
    }

    /// Ends the transfers, the guards of the lease and of locks, and the state machine.
    pub(super) fn close(&mut self) {
        self.shared.exchange.close();
        self.guards.extend(None);
        self.locks = Locks::default();
        self.machine = None;
    }
}

/// If the driver panics, it never calls `close`. The guards and the transfers must end in that case too.
impl Drop for Layers {
    fn drop(&mut self) {
        self.close();
    }
}

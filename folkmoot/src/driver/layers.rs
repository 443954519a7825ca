//! The parts beside the driver that serve the member's upper layers: transfers, guests, guards, checks and the state machine.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::{Duration, Instant};

use chat::{Guests, RoomList};
use group::extension::Extension;
use member::Output;

use crate::services::checks::Checks;
use crate::services::leading::Guards;
use crate::services::lock::Locks;
use crate::services::machine;
use crate::settings::extras::{Concerns, PagerTask};
use crate::transfer::exchange::Exchange;
use crate::transfer::files::Files;

/// The longest wait of a leaving member for records that [delay its exit](chat::Record::delays_exit).
const EXIT_DELAY: Duration = Duration::from_secs(10);

/// What the driver shares with the member's other threads.
#[derive(Clone, Debug)]
pub(crate) struct Shared {
    pub(crate) exchange: Arc<Exchange>,
    pub(crate) files: Arc<Files>,
    /// The latest guests, so that checking a token costs the driver nothing.
    pub(crate) guests: Arc<Mutex<Arc<Guests>>>,
    /// The latest rooms, so that neither does reading a message.
    pub(crate) rooms: Arc<Mutex<Arc<RoomList>>>,
    /// True while the disk lacks records that are worth the [`EXIT_DELAY`].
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

pub(crate) struct Layers {
    pub(crate) shared: Shared,
    pub(crate) guards: Guards,
    pub(crate) locks: Locks,
    pub(crate) checks: Checks,
    pub(crate) pager: Option<async_channel::Sender<PagerTask>>,
    pub(crate) concerns: Option<Concerns>,
    pub(crate) machine: Option<machine::Link>,
}

impl Layers {
    /// Carries out an output that is for one of these parts, and returns any other.
    pub(super) fn carry_out(&mut self, output: Output) -> Option<Output> {
        let Shared { exchange, files, guests, rooms, .. } = &self.shared;
        match output {
            Output::Send(to, tag, content) => exchange.send(&to, tag, &[&content]),
            Output::Extension(Extension::Envelope(from, tag, content)) => exchange.handle_envelope(from, tag, content),
            Output::Extension(ref change @ (Extension::Contact(peer) | Extension::Lost(peer))) => {
                exchange.handle_peer(peer, matches!(change, Extension::Contact(_)));
            }
            Output::DeleteFile(file) => files.remove(file),
            Output::PinFiles(needed) => files.pin(needed),
            Output::AuditFile(file) => files.request_audit(file),
            Output::Guests(latest) => *guests.lock().unwrap_or_else(PoisonError::into_inner) = latest,
            Output::Rooms(latest) => *rooms.lock().unwrap_or_else(PoisonError::into_inner) = latest,
            Output::Page(call) => _ = self.pager.as_ref()?.try_send(PagerTask::Page(call)),
            Output::CallsMissed => _ = self.pager.as_ref()?.try_send(PagerTask::ReportLoss),
            Output::OwnCall(news) => _ = self.pager.as_ref()?.try_send(PagerTask::Note(news)),
            Output::Guard(lease) => self.guards.issue(lease),
            Output::Lock(request, event) => self.locks.handle_event(request, event),
            Output::State(task) => self.machine.as_ref()?.run(task),
            Output::Submitted(request, id) => self.machine.as_mut()?.finish_write(request, id),
            Output::ReadIndex(request, index) => self.machine.as_mut()?.finish_read(request, index),
            other => return Some(other),
        }
        None
    }

    /// Ends the transfers, the guards and the state machine.
    pub(super) fn close(&mut self) {
        self.shared.exchange.close();
        self.guards.extend(None);
        (self.locks, self.machine) = Default::default();
    }
}

impl Drop for Layers {
    fn drop(&mut self) {
        self.close();
    }
}

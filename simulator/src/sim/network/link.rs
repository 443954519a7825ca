//! One TCP connection with both of its ends. It becomes a link when the dialler says so.

use std::collections::VecDeque;
use std::rc::Rc;
use std::time::Instant;

use overlay::{AdaptiveTimeout, Class, DialId, PeerId, PeerInfo};

use crate::sim::ids::Pid;
use crate::sim::payload::Payload;
use crate::sim::processes::Process;

#[derive(Debug)]
pub(super) struct Link {
    /// The dialler's end and the acceptor's, indexed by `Side`.
    pub(super) ends: [End; 2],
    /// The dial that opened it, until the dialler has learnt the outcome.
    pub(super) dial: Option<DialId>,
    pub(super) expected: Option<PeerId>,
    pub(super) adaptive_timeout: AdaptiveTimeout,
    /// True while heartbeats do not get through in time.
    pub(super) is_silent: bool,
    /// Counts changes of `is_silent`, to recognise stale timeouts.
    pub(super) generation: u32,
}

#[derive(Debug)]
pub(super) struct End {
    pub(super) pid: Pid,
    pub(super) info: Rc<PeerInfo>,
    /// True while the process uses the connection as its link.
    pub(super) is_up: bool,
    /// True once this end neither sends nor receives.
    pub(super) is_closed: bool,
    /// True once the connection is reset: only the end of the stream still arrives.
    pub(super) is_reset: bool,
    /// When the last payload in flight to this end arrives, by class.
    pub(super) busy: [Instant; 2],
    /// Payloads for this end that wait for a partition to heal.
    pub(super) stalled: VecDeque<(Class, Payload)>,
    /// How many of those, at the front, were in flight when the partition began.
    pub(super) caught: usize,
    /// True while a check of the backlog towards this end is scheduled.
    pub(super) is_backlogged: bool,
}

impl End {
    pub(super) fn new(process: &Process, now: Instant) -> Self {
        Self {
            pid: process.pid,
            info: process.info.clone(),
            is_up: false,
            is_closed: false,
            is_reset: false,
            busy: [now; 2],
            stalled: VecDeque::new(),
            caught: 0,
            is_backlogged: false,
        }
    }

    pub(super) fn take_stalled(&mut self) -> VecDeque<(Class, Payload)> {
        self.caught = 0;
        std::mem::take(&mut self.stalled)
    }

    /// Returns the number of bulk bytes queued towards this end on a line of `rate` bytes a second.
    pub(super) fn backlog(&self, rate: u64, now: Instant) -> u64 {
        self.busy[Class::Bulk as usize].saturating_duration_since(now).as_micros() as u64 * rate / 1_000_000
    }
}

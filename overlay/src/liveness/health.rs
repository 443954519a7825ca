//! The signs of trouble on a link that still works.
//!
//! A link over poor Wi-Fi stays up, because TCP repeats the lost packets, but everything on it stalls now and then. The
//! loss shows as pings whose echoes come late, so this file counts those, except when bulk traffic explains the delay.
//! It also remembers the suspicion that only small packets pass. Members report both, so that a diagnosis can name the
//! link.

use std::time::{Duration, Instant};

/// The delay beyond the usual round trip that suggests a retransmission, which takes TCP 200 ms or more.
const LATE: Duration = Duration::from_millis(150);

/// The number of late echoes among the last 128 that makes a link lossy.
const LOSSY: u32 = 3;

/// How long a suspected MTU black hole is reported.
const BLACK_HOLE_MEMORY: Duration = Duration::from_secs(120);

/// What the measurements say about a link.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct LinkHealth {
    /// The time that an answer over this link may take at present.
    pub adaptive_timeout: Duration,
    /// Its round trip when nothing is lost or queued; zero until that is measured.
    pub base_round_trip: Duration,
    /// True if it often loses or delays packets.
    pub is_lossy: bool,
    /// True if it seems to drop large packets only.
    pub has_black_hole: bool,
}

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Symptoms {
    /// The shortest round trip, which creeps up so that it follows a longer route.
    usual: Option<Duration>,
    /// One bit for each recent echo that was late.
    late: u128,
    /// The same for echoes that shared the link with bulk, which explains a delay.
    loaded: u8,
    black_hole_at: Option<Instant>,
}

impl Symptoms {
    pub(super) fn note_round_trip(&mut self, round_trip: Duration, is_loaded: bool) {
        let usual = self.usual.unwrap_or(round_trip);
        self.loaded = self.loaded << 1 | u8::from(is_loaded);
        let is_quiet = self.loaded.count_ones() < 2;
        // The echoes just before bulk shows may have waited behind it too.
        self.late = if is_quiet { self.late << 1 | u128::from(round_trip > usual + LATE) } else { self.late >> 4 << 5 };
        self.usual = Some(round_trip.min(if is_quiet { (usual * 31 + round_trip) / 32 } else { usual }));
    }

    pub(super) fn note_black_hole(&mut self, now: Instant) {
        self.black_hole_at = Some(now);
    }

    pub(super) fn judge(&self, adaptive_timeout: Duration, now: Instant) -> LinkHealth {
        // Late echoes in a row come from one stall.
        let stalls = self.late & !(self.late >> 1);
        let has_black_hole = self.black_hole_at.is_some_and(|at| now < at + BLACK_HOLE_MEMORY);
        LinkHealth {
            adaptive_timeout,
            base_round_trip: self.usual.unwrap_or_default(),
            is_lossy: stalls.count_ones() >= LOSSY,
            has_black_hole,
        }
    }
}

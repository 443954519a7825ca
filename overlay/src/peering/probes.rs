//! The reachable members that this peer cannot dial.
//!
//! A member behind NAT has links like any other, since it dials out. Only a *probe*, a dial beside such a link, shows that
//! nobody could call it back.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use crate::peer::PeerId;

/// The least pause between two probes.
const PAUSE: Duration = Duration::from_secs(2);

/// The time after which a member that could not be dialled is tried again.
const RETRY: Duration = Duration::from_secs(20);

/// The same for one that could.
const RECHECK: Duration = Duration::from_secs(30);

/// The pause after an answered probe, for each linked member. A probe is a whole handshake, so a large group that is well
/// must not make them at the full rate.
const ANSWERED_PAUSE: Duration = Duration::from_millis(500);

/// The pause between two probes of members that have answered before.
const RECHECK_PAUSE: Duration = Duration::from_secs(15);

/// The failed dials of each of its addresses after which a member counts as undialable.
const FAILURES: usize = 2;

#[derive(Debug, Default)]
pub(super) struct Probes {
    /// The next probe of each linked member, and whether it answered the last dial.
    due: BTreeMap<PeerId, (Instant, bool)>,
    /// The failed dials in a row of each reachable member.
    failures: BTreeMap<PeerId, usize>,
    /// The member that was probed last.
    probed: Option<PeerId>,
    paused_until: Option<Instant>,
    rechecks_paused_until: Option<Instant>,
}

impl Probes {
    pub(super) fn note_linked(&mut self, peer: PeerId, now: Instant) {
        self.due.insert(peer, (now + PAUSE * 2, false));
        self.failures.remove(&peer);
    }

    pub(super) fn forget(&mut self, peer: PeerId) {
        self.due.remove(&peer);
        self.failures.remove(&peer);
    }

    pub(super) fn note_answer(&mut self, peer: PeerId, now: Instant) {
        self.failures.remove(&peer);
        self.due.entry(peer).and_modify(|due| *due = (now + RECHECK, true));
        if self.probed.take_if(|probed| *probed == peer).is_some() {
            let pause = ANSWERED_PAUSE.saturating_mul(self.due.len().try_into().unwrap_or(u32::MAX));
            self.paused_until = self.paused_until.max(Some(now + pause.min(RECHECK_PAUSE - PAUSE)));
            self.rechecks_paused_until = Some(now + RECHECK_PAUSE);
        }
    }

    /// Counts a failed dial of a member that has this many `addresses`.
    pub(super) fn note_failure(&mut self, peer: PeerId, addresses: usize, now: Instant) {
        let failures = self.failures.entry(peer).or_default();
        *failures += 1;
        if *failures < FAILURES * addresses {
            self.due.entry(peer).and_modify(|due| *due = (now, false));
        }
    }

    /// Returns the member to probe now, and the number of its failures so far.
    pub(super) fn take_due(&mut self, now: Instant) -> Option<(PeerId, usize)> {
        let (_, _, peer) = self.next().filter(|(at, ..)| *at <= now)?;
        self.due.insert(peer, (now + RETRY, false));
        self.probed = Some(peer);
        self.paused_until = Some(now + PAUSE);
        Some((peer, self.failures.get(&peer).copied().unwrap_or(0)))
    }

    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        self.next().map(|(at, ..)| at)
    }

    /// Returns the time of the next probe, since when it is due, and its member.
    fn next(&self) -> Option<(Instant, Instant, PeerId)> {
        let turn = |(peer, &(due, has_answered)): (&PeerId, &(Instant, bool))| {
            let paused =
                if has_answered { self.paused_until.max(self.rechecks_paused_until) } else { self.paused_until };
            (paused.map_or(due, |until| until.max(due)), due, *peer)
        };
        self.due.iter().map(turn).min()
    }

    pub(super) fn undialable(&self, addresses: impl Fn(PeerId) -> usize) -> Vec<PeerId> {
        let failed = self.failures.iter().filter(|(peer, failures)| **failures >= FAILURES * addresses(**peer));
        failed.map(|(peer, _)| *peer).collect()
    }
}

#[cfg(test)]
mod tests {
    use uuid::Uuid;

    use super::*;

    fn id(peer: u128) -> PeerId {
        PeerId::new(Uuid::from_u128(peer))
    }

    /// Makes the probes of the next `seconds`, which all but peer 0 answer, and returns their number.
    fn run(probes: &mut Probes, now: &mut Instant, seconds: u32) -> usize {
        let probe = |_| {
            *now += Duration::from_secs(1);
            let (peer, _) = probes.take_due(*now)?;
            if peer == id(0) {
                probes.note_failure(peer, 1, *now)
            } else {
                probes.note_answer(peer, *now)
            }
            Some(peer)
        };
        (0..seconds).filter_map(probe).count()
    }

    #[test]
    fn a_healthy_group_costs_four_probes_a_minute_and_a_newcomer_behind_nat_is_still_found_soon() {
        for size in [4, 29] {
            let (mut probes, mut now) = (Probes::default(), testkit::start());
            (1..=size).for_each(|peer| probes.note_linked(id(peer), now));
            run(&mut probes, &mut now, 600);
            assert_eq!(run(&mut probes, &mut now, 60), 4);
            probes.note_linked(id(0), now);
            run(&mut probes, &mut now, 35);
            assert_eq!(probes.undialable(|_| 1), [id(0)]);
        }
    }
}

//! Failure detection. Link heartbeats are not simulated one by one: the network works out whether they would arrive.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use overlay::PeerId;

use super::Network;
use super::link::{End, Link};
use crate::sim::event::Event;
use crate::sim::ids::{LinkEnd, Side};
use crate::sim::plan::Verdict;
use crate::sim::processes::{Process, Processes};
use crate::sim::scheduler::Scheduler;
use crate::sim::timing::{HEARTBEAT, TIMEOUT};

impl Network {
    /// Starts a round of [`measure_links`](Self::measure_links). Returns false if no timeout can have changed.
    pub(crate) fn begin_measuring(&mut self) -> bool {
        std::mem::take(&mut self.is_patient)
            || !self.bottlenecks.is_empty()
            || self.routes.verdicts().any(|verdict| matches!(verdict, Verdict::Far(_)))
    }

    /// Measures the round trips of the links that a process dialled, and returns the timeouts of all its links.
    pub(crate) fn measure_links(&mut self, process: &Process, now: Instant) -> BTreeMap<PeerId, Duration> {
        for &end in process.links.values() {
            if end.side == Side::Dialler && !self.links[end.link].is_silent {
                self.measure(end, now);
            }
            self.is_patient |= self.adaptive_timeout(end, now) > TIMEOUT;
        }
        process.links.iter().map(|(peer, end)| (*peer, self.adaptive_timeout(*end, now))).collect()
    }

    pub(super) fn measure(&mut self, end: LinkEnd, now: Instant) {
        let (a, b) = self.route_to(end);
        let far =
            |from, to| if let Verdict::Far(time) = self.routes.verdict(from, to) { *time } else { Duration::ZERO };
        let queues = self.bottlenecks.values().flat_map(|it| end.both().map(|to| it.urgent_delay(to)));
        let round_trip = far(a, b) + far(b, a) + queues.sum::<Duration>();
        self.links[end.link].adaptive_timeout.measure(round_trip, now);
    }

    /// Re-evaluates whether a link has gone silent. If so, both ends will time out.
    pub(crate) fn update_health(&mut self, scheduler: &mut Scheduler, processes: &Processes, end: LinkEnd) {
        if self.links[end.link].ends.iter().all(|end| end.is_closed) {
            return;
        }
        let is_silent = self.misses_heartbeats(processes, end, scheduler.now());
        let link = &mut self.links[end.link];
        if std::mem::replace(&mut link.is_silent, is_silent) == is_silent {
            return;
        }
        link.generation += 1;
        for end in end.both() {
            // The last heartbeat arrived up to one interval ago.
            self.schedule_timeout(scheduler, end, self.adaptive_timeout(end, scheduler.now()) - HEARTBEAT);
        }
    }

    /// Makes one end time out within a heartbeat after `delay`, if the link is silent and stays so.
    pub(crate) fn schedule_timeout(&self, scheduler: &mut Scheduler, end: LinkEnd, delay: Duration) {
        let link = &self.links[end.link];
        if link.is_silent {
            let jitter = scheduler.between(Duration::ZERO..HEARTBEAT);
            scheduler.after(delay + jitter, Event::LinkTimeout(end, link.generation));
        }
    }

    /// Returns true if the link has been silent ever since a timeout of this generation was scheduled.
    pub(crate) fn has_timed_out(&self, end: LinkEnd, generation: u32) -> bool {
        self.links[end.link].generation == generation
    }

    /// Returns how long a link may be silent.
    pub(crate) fn adaptive_timeout(&self, end: LinkEnd, now: Instant) -> Duration {
        self.links[end.link].adaptive_timeout.at(TIMEOUT, now)
    }

    /// Returns true if no news of the topology has moved since `since`, and nobody relies on a silent link.
    pub(crate) fn is_stable(&self, processes: &Processes, since: Instant) -> bool {
        let is_trusted = |end: &End| end.is_up && processes.is_awake(end.pid);
        let is_doubtful = |link: &Link| link.is_silent && link.ends.iter().any(is_trusted);
        self.topology_in_flight == 0 && self.topology_changed_at <= since && !self.links.iter().any(is_doubtful)
    }

    fn misses_heartbeats(&self, processes: &Processes, end: LinkEnd, now: Instant) -> bool {
        let ((a, b), adaptive_timeout) = (self.route_to(end), self.adaptive_timeout(end, now));
        let delay = |from, to| match self.routes.verdict(from, to) {
            Verdict::Drop => adaptive_timeout,
            Verdict::Far(time) => *time,
            Verdict::Delay(range) => range.end,
            _ => Duration::ZERO,
        };
        !end.both().into_iter().all(|end| processes.is_awake(self.pid(end)))
            || delay(a, b) + delay(b, a) + HEARTBEAT >= adaptive_timeout
    }
}

//! The paths between hosts: their addresses, their latency, and the fault rules in force.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::ops::Range;
use std::time::{Duration, Instant};

use overlay::Address;

use crate::sim::event::Event;
use crate::sim::ids::HostId;
use crate::sim::plan::{Rule, Verdict};
use crate::sim::scheduler::Scheduler;

/// How long messages are in flight.
#[derive(Clone, Debug)]
pub struct Latency {
    /// The range for most messages.
    pub usual: Range<Duration>,
    /// The range for outliers.
    pub seldom: Range<Duration>,
    /// The share of messages that are outliers.
    pub share: f64,
}

impl Default for Latency {
    fn default() -> Self {
        let ms = Duration::from_millis;
        Self { usual: ms(0)..ms(4), seldom: ms(5)..ms(60), share: 0.02 }
    }
}

/// The IP layer, which knows nothing of connections.
#[derive(Debug, Default)]
pub(crate) struct Routes {
    latency: Latency,
    /// Current and future rules, each with the time in which it applies.
    scheduled: Vec<(Range<Instant>, Rule)>,
    active: Vec<Rule>,
    /// How often each host's IP address has changed.
    moves: BTreeMap<HostId, u8>,
    /// True if all hosts are ports of one machine.
    pub(crate) is_loopback: bool,
}

impl Routes {
    pub(crate) fn set_latency(&mut self, latency: Latency) {
        self.latency = latency;
    }

    /// Schedules a rule. It takes effect with the next `Network::apply_rules`.
    pub(crate) fn add_rule(&mut self, scheduler: &mut Scheduler, rule: Rule) {
        let during = scheduler.now() + rule.during.start..scheduler.now() + rule.during.end;
        scheduler.at(during.start, Event::RulesChange);
        scheduler.at(during.end, Event::RulesChange);
        self.scheduled.push((during, rule));
    }

    /// Drops all rules, as of the next `Network::apply_rules`.
    pub(crate) fn clear_rules(&mut self) {
        self.scheduled.clear();
    }

    pub(super) fn activate_rules(&mut self, now: Instant) {
        self.scheduled.retain(|(during, _)| during.end > now);
        let active = self.scheduled.iter().filter(|(during, _)| during.start <= now);
        self.active = active.map(|(_, rule)| rule.clone()).collect();
    }

    pub(crate) fn change_address(&mut self, host: HostId) {
        *self.moves.entry(host).or_default() += 1;
    }

    pub(crate) fn has_moved(&self, host: HostId) -> bool {
        self.moves.contains_key(&host)
    }

    pub(crate) fn socket_address(&self, host: HostId) -> SocketAddr {
        if self.is_loopback {
            return ([127, 0, 0, 1], host.port()).into();
        }
        ([10, 0, self.moves.get(&host).copied().unwrap_or(0), 1], host.port()).into()
    }

    pub(crate) fn resolve(&self, address: &Address) -> SocketAddr {
        address.as_str().parse().unwrap_or_else(|_| self.socket_address(HostId::of(address)))
    }

    /// Returns true if an address still leads to its host.
    pub(crate) fn is_current(&self, address: &Address) -> bool {
        self.resolve(address) == self.socket_address(HostId::of(address))
    }

    pub(crate) fn passes(&self, from: HostId, to: HostId) -> bool {
        *self.verdict(from, to) != Verdict::Drop
    }

    pub(crate) fn can_dial(&self, from: HostId, to: HostId) -> bool {
        let is_open = self.passes(from, to) && self.passes(to, from) && !self.resets(from, to);
        is_open && *self.verdict(from, to) != Verdict::NoDial
    }

    pub(super) fn resets(&self, a: HostId, b: HostId) -> bool {
        [self.verdict(a, b), self.verdict(b, a)].contains(&&Verdict::Reset)
    }

    pub(super) fn verdict(&self, from: HostId, to: HostId) -> &Verdict {
        self.active.iter().find(|rule| rule.fits(from, to)).map_or(&Verdict::Pass, |rule| &rule.verdict)
    }

    /// Returns the verdicts of all rules in force.
    pub(super) fn verdicts(&self) -> impl Iterator<Item = &Verdict> {
        self.active.iter().map(|rule| &rule.verdict)
    }

    /// Draws the time that one message is in flight.
    pub(crate) fn delay(&self, scheduler: &mut Scheduler, from: HostId, to: HostId) -> Duration {
        let base = if scheduler.chance(self.latency.share) { &self.latency.seldom } else { &self.latency.usual };
        let extra = match self.verdict(from, to) {
            Verdict::Delay(range) => range.clone(),
            Verdict::Far(time) => *time..*time,
            _ => Duration::ZERO..Duration::ZERO,
        };
        scheduler.between(base.clone()) + scheduler.between(extra)
    }
}

//! Fault rules, as data: what happens to the traffic between hosts, and when.

use std::ops::Range;
use std::time::Duration;

use crate::sim::ids::HostId;

/// The hosts that a rule is about.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Who {
    /// Everybody.
    All,
    /// One host.
    One(HostId),
    /// Any of these.
    Of(Vec<HostId>),
    /// Anybody but these.
    But(Vec<HostId>),
}

/// The fate of a transmission.
#[derive(Clone, PartialEq, Debug)]
pub enum Verdict {
    /// It arrives as if there were no further rule.
    Pass,
    /// It arrives so much later. Of one link and class nothing overtakes anything all the same.
    Delay(Range<Duration>),
    /// Packets are lost. What was sent waits at its sender's end, as TCP has it, and arrives if the rule ends while the
    /// link lasts.
    Drop,
    /// This share of bulk finds the queue full, and is lost for good.
    Lose(f64),
    /// So many bytes pass in a second.
    Throttle(u64),
    /// A firewall answers with resets: links end, and dials are refused.
    Reset,
    /// Dials get no answer and links carry on, as when the receiver is behind NAT.
    NoDial,
    /// The way takes this much longer. Unlike a sudden [`Delay`](Self::Delay), links measure it and adapt.
    Far(Duration),
}

/// A network fault. If several rules match, the first one applies.
#[derive(Clone, PartialEq, Debug)]
pub struct Rule {
    /// The senders.
    pub from: Who,
    /// The receivers.
    pub to: Who,
    /// The time in which the rule is in force, counted from the moment at which the world gets it.
    pub during: Range<Duration>,
    /// The fate of these transmissions.
    pub verdict: Verdict,
}

impl Who {
    fn fits(&self, host: HostId) -> bool {
        match self {
            Self::All => true,
            Self::One(one) => *one == host,
            Self::Of(hosts) => hosts.contains(&host),
            Self::But(hosts) => !hosts.contains(&host),
        }
    }
}

impl Rule {
    /// A rule for what one of `from` sends to one of `to`.
    pub fn new(from: Who, to: Who, during: Range<Duration>, verdict: Verdict) -> Self {
        Self { from, to, during, verdict }
    }

    /// Two rules that let nothing pass between two hosts, in either direction.
    pub fn cut(a: HostId, b: HostId, during: Range<Duration>) -> [Self; 2] {
        [(a, b), (b, a)].map(|(from, to)| Self::new(Who::One(from), Who::One(to), during.clone(), Verdict::Drop))
    }

    /// Two rules that let nothing pass between two sides.
    pub fn split(left: &[HostId], right: &[HostId], during: Range<Duration>) -> [Self; 2] {
        [(left, right), (right, left)]
            .map(|(from, to)| Self::new(Who::Of(from.to_vec()), Who::Of(to.to_vec()), during.clone(), Verdict::Drop))
    }

    /// Two rules for everything to and from one host.
    pub fn around(host: HostId, during: Range<Duration>, verdict: &Verdict) -> [Self; 2] {
        [(Who::One(host), Who::All), (Who::All, Who::One(host))]
            .map(|(from, to)| Self::new(from, to, during.clone(), verdict.clone()))
    }

    pub(crate) fn fits(&self, from: HostId, to: HostId) -> bool {
        self.from.fits(from) && self.to.fits(to)
    }
}

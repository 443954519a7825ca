//! Carries the messages by which a voter recovers whose disk may have lost writes.
//!
//! Suppose that voters a and b confirm an entry while c is down, and b's virtual machine is then reverted to a
//! snapshot. Together with c, b would be a majority that has never heard of the entry. So a voter that may have
//! forgotten is *in doubt*, and does not vote until these steps are complete:
//!
//! 1. b announces its doubt, with a fresh number.
//! 2. The leader takes a new Paxos ballot, and names it in an *inquiry* that repeats b's number.
//! 3. b promises that ballot, and its doubt ends once it has stored that leader's log.
//!
//! The [log](history::Log::handle_doubt) takes all these decisions. This module only keeps each peer informed, with a
//! [`DoubtReport`] of three parts: the sender's doubt, the receiver's doubt as the sender knows it, and any inquiry.
//! Reports can be lost, so members repeat them while they know of any doubt. A healthy group sends nothing.
//!
//! The fresh number shows that the ballot was chosen after the doubt began. That ballot is meant to outbid any promise
//! that b has forgotten. Merely announcing the doubt would not do, because the announcement can be lost.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use history::Log;
use overlay::PeerId;

use crate::envelope::{DoubtReport, Envelope};
use crate::group::context::Context;
use crate::group::members::Members;
use crate::message::Message;

/// The time after which an unchanged report is repeated, in case it was lost.
const INTERVAL: Duration = Duration::from_secs(1);

/// What this member has told its peers about doubts.
#[derive(Clone, Debug, Default)]
pub(super) struct Doubts {
    /// The last report to each peer, unless it was empty.
    sent: BTreeMap<PeerId, Sent>,
}

#[derive(Clone, Copy, Debug)]
struct Sent {
    report: DoubtReport,
    at: Instant,
}

impl Doubts {
    /// Passes a peer's report to the log, and corrects the peer if it wrongly takes this member to be in doubt.
    pub(super) fn handle_report(&mut self, from: PeerId, theirs: DoubtReport, cx: &mut Context) {
        let history = cx.timeline.history_mut();
        if let Some(inquiry) = theirs.inquiry {
            history.log_mut().handle_inquiry(from, inquiry);
        }
        history.handle_doubt(from, theirs.own, cx.now.instant);
        let report = report_to(from, history.log());
        // The empty report that ends a doubt is sent only once. If that was lost, the peer would doubt this member for
        // ever.
        if theirs.yours.is_some() && report.own.is_none() {
            self.send(from, report, cx);
        }
    }

    /// Forgets what a peer was told, so that it is told again as soon as it returns.
    pub(super) fn handle_unreachable(&mut self, peer: PeerId) {
        self.sent.remove(&peer);
    }

    /// Sends each reachable peer its report, if that has changed or is due to be repeated.
    pub(super) fn review(&mut self, members: &Members, cx: &mut Context) {
        let log = cx.timeline.history().log();
        // An entry in `sent` outlasts the last doubt until its peer has been told that the doubt has ended.
        if self.sent.is_empty() && log.doubted().next().is_none() {
            return;
        }
        for peer in members.peers().reachable() {
            let report = report_to(peer, cx.timeline.history().log());
            let is_due = match self.sent.get(&peer) {
                Some(last) => last.report != report || last.at + INTERVAL <= cx.now.instant,
                None => report != DoubtReport::default(),
            };
            if is_due {
                self.send(peer, report, cx);
            }
        }
    }

    fn send(&mut self, to: PeerId, report: DoubtReport, cx: &mut Context) {
        cx.outbox.send(to, Message::Envelope(Envelope::Doubt(report)));
        if report == DoubtReport::default() {
            self.sent.remove(&to);
        } else {
            self.sent.insert(to, Sent { report, at: cx.now.instant });
        }
    }
}

/// Returns what a peer should know at the moment. The report is empty if neither of the two is in doubt.
fn report_to(peer: PeerId, log: &Log<PeerId>) -> DoubtReport {
    DoubtReport { own: log.doubt_of(log.me()), yours: log.doubt_of(peer), inquiry: log.inquiry(peer) }
}

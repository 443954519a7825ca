//! Questions about what only another member knows: the findings about its host, its clock, and why somebody does not lead.
//!
//! They are asked when a person wants to know, so an idle group pays nothing. All go out at once, under one deadline.

mod absentees;

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use group::delay::Delay;
use group::layer::LayerInput;
use group::rpc::{Ended, Requester, Rpc};
use group::tags::TAG_INQUIRY;
use group::{Event, Group, Name, Now, Timestamp};
use overlay::PeerId;
use serde::{Deserialize, Serialize};
use services::work::{Work, shorten};

use self::absentees::Absentees;
use crate::output::{Answer, AppAction, Outbox, Output};
use crate::reports::{ClockOffsets, HostAnswer, HostReport, PassedOver};

/// The longest wait for a report. A host takes up to 2 s over it, and the shell waits for 7 s.
const REPORT_TIMEOUT: Duration = Duration::from_secs(4);

/// The longest wait for a delay, which is short because `status` waits too.
const DELAY_TIMEOUT: Duration = Duration::from_millis(400);

/// The longest wait for a host's clock, which is also the greatest error of the comparison.
const CLOCK_TIMEOUT: Duration = Duration::from_secs(2);

/// The longest delay that a peer can report. Real ones last an hour at most.
const MAX_DELAY: Duration = Duration::from_secs(24 * 3600);

/// The most peers' requests that wait for one examination. Further ones go unanswered.
const MAX_REQUESTERS: usize = 256;

/// The order of the variants is part of the protocol.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
enum Question {
    /// The answer is a [`HostReport`].
    Findings,
    /// What keeps this member from the lead? The answer is a [`Waiting`].
    Delay(PeerId),
    /// What time is it? The answer is a [`Timestamp`].
    Clock,
}

/// The reason of a delay and the time that is left of it, if there is one.
type Waiting = Option<(String, Option<Duration>)>;

#[derive(Clone, Debug)]
pub(crate) struct Inquiries {
    rpc: Rpc<u64>,
    /// By the numbers of their requests.
    open: BTreeMap<u64, Inquiry>,
    /// The peers that wait for the driver to examine this host.
    requesters: Vec<Requester>,
    absentees: Absentees,
    /// True if the members or the contacts have changed since the absentees were reviewed.
    needs_review: bool,
}

#[derive(Clone, Debug)]
struct Inquiry {
    unanswered: BTreeMap<PeerId, Name>,
    subject: Subject,
}

#[derive(Clone, Debug)]
enum Subject {
    Hosts(BTreeMap<Name, HostAnswer>),
    Lead { name: Name, delay: Option<Delay>, otherwise: &'static str },
    Clocks(ClockOffsets),
}

impl Inquiries {
    pub(crate) fn new(seed: u64) -> Self {
        Self {
            rpc: Rpc::new(TAG_INQUIRY, seed),
            open: BTreeMap::new(),
            requesters: Vec::new(),
            absentees: Absentees::default(),
            needs_review: false,
        }
    }

    /// Asks every member but the observers for the findings about its host.
    pub(crate) fn ask_hosts(&mut self, request: u64, group: &Group, outbox: &mut Outbox, now: Instant) {
        self.absentees.review(group, |peer| self.rpc.reaches(peer), now);
        let mut voters = group.history().log().missing_voters();
        // Nobody expects an answer from a closed laptop or a removed member. The findings about the quorum name them.
        voters.retain(|voter| !group.voter_view().is_among_laptops() && !group.register().is_barred(*voter));
        let expected = self.absentees.names(group).chain(voters.into_iter().map(|voter| group.name_of(voter)));
        // A voter whose disk has failed counts as missing. Its answer replaces this entry.
        let mut answers: BTreeMap<_, _> = expected.map(|name| (name, HostAnswer::Silent)).collect();
        answers.remove(group.name());
        let mut unanswered = BTreeMap::new();
        for (peer, name) in hosts(group).map(|host| (host.rank.peer, host.name.clone())) {
            if peer != group.me().id {
                self.rpc.ask(peer, &Question::Findings, request, now + REPORT_TIMEOUT, outbox);
                unanswered.insert(peer, name);
            }
        }
        self.open.insert(request, Inquiry { unanswered, subject: Subject::Hosts(answers) });
    }

    /// Asks every member but the laptops for the time. Those that do not answer are left out.
    pub(crate) fn ask_clocks(&mut self, request: u64, group: &Group, outbox: &mut Outbox, now: Instant) {
        let mut offsets = ClockOffsets::new();
        let mut unanswered = BTreeMap::new();
        for host in in_reach(group) {
            let peer = host.rank.peer;
            // A headless observer may run once-keys from cron, so its clock matters as much as a voter's.
            if group.is_observer(peer) && !group.is_headless(peer) {
                continue;
            }
            if peer == group.me().id {
                offsets.insert(host.name.clone(), 0);
            } else {
                self.rpc.ask(peer, &Question::Clock, request, now + CLOCK_TIMEOUT, outbox);
                unanswered.insert(peer, host.name.clone());
            }
        }
        self.open.insert(request, Inquiry { unanswered, subject: Subject::Clocks(offsets) });
    }

    /// Finds out why the highest rank does not lead. That member may be waiting, or the leader may refuse to yield.
    pub(crate) fn ask_lead(&mut self, request: u64, work: &Work, group: &Group, outbox: &mut Outbox, now: Instant) {
        let both = hosts(group).max_by_key(|host| host.rank).zip(group.leader());
        let Some((first, leader)) = both.filter(|(first, leader)| first.rank.peer != leader.id) else {
            return outbox.push_back(Output::Answer(request, Answer::LeadExplained(None)));
        };
        let otherwise = "it is still proving itself, or waits for the leader's work to start or stop";
        let mut unanswered = BTreeMap::new();
        for peer in [first.rank.peer, leader.id] {
            if peer != group.me().id {
                self.rpc.ask(peer, &Question::Delay(first.rank.peer), request, now + DELAY_TIMEOUT, outbox);
                unanswered.insert(peer, group.name_of(peer));
            }
        }
        let delay = work.delay_of(first.rank.peer, group, now);
        let subject = Subject::Lead { name: first.name.clone(), delay, otherwise };
        self.open.insert(request, Inquiry { unanswered, subject });
    }

    pub(crate) fn handle_event(&mut self, event: &Event, now: Instant) {
        self.needs_review |= matches!(event, Event::Joined { .. } | Event::Renamed { .. });
        self.absentees.handle_event(event, now);
    }

    /// Returns true if the input concerns nobody else.
    pub(crate) fn handle_input(
        &mut self,
        input: &LayerInput,
        work: &Work,
        group: &Group,
        outbox: &mut Outbox,
        now: Now,
    ) -> bool {
        let LayerInput::Envelope(from, TAG_INQUIRY, content) = input else {
            self.needs_review |= matches!(input, LayerInput::Contact(_));
            return self.rpc.handle_input(input);
        };
        match Requester::read(*from, content) {
            Some((requester, Question::Findings)) if self.requesters.len() < MAX_REQUESTERS => {
                if self.requesters.is_empty() {
                    outbox.push_back(Output::App(AppAction::ExamineHost));
                }
                self.requesters.push(requester);
            }
            Some((requester, Question::Delay(peer))) => {
                let now = now.instant;
                let delay = work.delay_of(peer, group, now);
                let waiting: Waiting = delay.map(|delay| (delay.reason.into(), delay.until.map(|end| end - now)));
                requester.answer(&waiting, outbox);
            }
            Some((requester, Question::Clock)) => requester.answer(&now.wall, outbox),
            _ => {}
        }
        true
    }

    pub(crate) fn handle_report(&mut self, report: HostReport, outbox: &mut Outbox) {
        let report = report.bounded();
        for requester in self.requesters.drain(..) {
            requester.answer(&report, outbox);
        }
    }

    pub(crate) fn is_idle(&self) -> bool {
        !self.needs_review && self.open.is_empty() && self.rpc.is_idle()
    }

    /// Returns true if an inquiry has ended.
    pub(crate) fn poll(&mut self, group: &Group, outbox: &mut Outbox, now: Now) -> bool {
        if std::mem::take(&mut self.needs_review) {
            self.absentees.review(group, |peer| self.rpc.reaches(peer), now.instant);
        }
        while let Some(ended) = self.rpc.poll(now.instant) {
            if let Some(inquiry) = self.open.get_mut(&ended.purpose) {
                inquiry.handle_answer(&ended, now);
            }
        }
        self.open.retain(|request, inquiry| {
            if inquiry.unanswered.is_empty() {
                outbox.push_back(inquiry.subject.clone().into_output(*request, now));
            }
            !inquiry.unanswered.is_empty()
        });
        !outbox.is_empty()
    }

    pub(crate) fn poll_timeout(&self) -> Option<Instant> {
        self.rpc.poll_timeout()
    }
}

impl Inquiry {
    fn handle_answer(&mut self, ended: &Ended<u64>, now: Now) {
        let Some(name) = self.unanswered.remove(&ended.peer) else { return };
        match &mut self.subject {
            Subject::Hosts(answers) => {
                let report = ended.answer().map(HostReport::bounded);
                answers.insert(name, report.map_or(HostAnswer::Silent, HostAnswer::Report));
            }
            Subject::Lead { delay, otherwise, .. } => match ended.answer::<Waiting>() {
                Some(Some((mut reason, left))) => {
                    shorten(&mut reason);
                    let until = left.map(|left| now.instant + left.min(MAX_DELAY));
                    let theirs = Delay { reason: reason.into(), until };
                    *delay = Delay::longest([delay.take(), Some(theirs)]);
                }
                Some(None) => {}
                None => *otherwise = "it or the leader did not answer in time",
            },
            Subject::Clocks(offsets) => {
                if let Some(theirs) = ended.answer::<Timestamp>() {
                    let ahead_ms = i128::from(theirs.as_millis()) - i128::from(now.wall.as_millis());
                    offsets.insert(name, ahead_ms);
                }
            }
        }
    }
}

impl Subject {
    fn into_output(self, request: u64, now: Now) -> Output {
        match self {
            Self::Hosts(answers) => Output::Answer(request, Answer::HostsAnswered(answers)),
            Self::Clocks(offsets) => Output::Answer(request, Answer::ClocksCompared(offsets)),
            Self::Lead { name, delay, otherwise } => {
                let Delay { reason, until } = delay.unwrap_or(Delay { reason: otherwise.into(), until: None });
                let left = until.map(|end| end.saturating_duration_since(now.instant).as_millis() as u64);
                let until = left.map(|left| Timestamp::from_millis(now.wall.as_millis() + left));
                Output::Answer(request, Answer::LeadExplained(Some(PassedOver { name, reason: reason.into(), until })))
            }
        }
    }
}

/// Returns this member and those in reach, without the observers.
fn hosts(group: &Group) -> impl Iterator<Item = group::Listed<'_>> {
    in_reach(group).filter(|member| !group.is_observer(member.rank.peer))
}

fn in_reach(group: &Group) -> impl Iterator<Item = group::Listed<'_>> {
    group.roster().filter(|member| group.is_in_reach(member.rank.peer))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn questions_keep_their_bytes() {
        assert_eq!(overlay::encode(&Question::Findings).unwrap(), [0; 4]);
        assert_eq!(overlay::encode(&Question::Clock).unwrap(), [0, 0, 0, 2]);
        let peer = PeerId::new(uuid::Uuid::max());
        assert_eq!(overlay::encode(&Question::Delay(peer)).unwrap(), overlay::encode(&(1_u32, peer)).unwrap());
    }
}

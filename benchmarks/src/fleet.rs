//! The processes of one side, and what they report.

use std::path::Path;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use mesh_tests::{Bell, Process, ports};
use rustix::process::Signal;

use crate::clock::now_ns;
use crate::contract::Go;
use crate::footprint;
use crate::report::Report;
use crate::side::Side;

/// The longest time for a step that has no limit of its own.
pub(crate) const PATIENCE: Duration = Duration::from_secs(20);

/// The number of members of each side, unless the benchmark varies it.
pub(crate) const MEMBERS: u16 = 5;

/// The longest time for another program to name a leader, or to answer the first order of a kind that it may not know.
pub(crate) const TRIAL: Duration = Duration::from_secs(5);

/// The members of one side. They are ended when this is dropped.
pub(crate) struct Fleet {
    side: Side,
    bell: Arc<Bell>,
    members: Vec<Member>,
    base_port: u16,
    phases: u32,
}

struct Member {
    process: Process,
    reports: Arc<Mutex<Vec<Report>>>,
}

/// The reason why another program has no number in a row, in two words: `no DONE`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Missing(pub(crate) String);

impl Member {
    fn start(side: &Side, (id, count): (u16, u16), base_port: u16, data_dir: Option<&Path>, bell: &Arc<Bell>) -> Self {
        let label = format!("{} m{id}", side.name());
        let reports = Arc::<Mutex<Vec<Report>>>::default();
        let reported = Arc::clone(&reports);
        let mut command = side.command();
        command.args([id, count, base_port].map(|number| number.to_string()));
        command.args(data_dir.map(|directory| directory.join(format!("m{id}"))));
        // Other programs may print more than the contract has.
        let process = Process::start(&label, &mut command, Arc::clone(bell), move |line| {
            if let Ok(report) = line.parse() {
                reported.lock().unwrap_or_else(PoisonError::into_inner).push(report);
            }
        });
        Self { process, reports }
    }

    /// The last thing it reported of which `wanted` makes something.
    fn last<T>(&self, wanted: impl FnMut(&Report) -> Option<T>) -> Option<T> {
        self.reports.lock().unwrap_or_else(PoisonError::into_inner).iter().rev().find_map(wanted)
    }
}

/// No method fails for five members of a side of ours: it panics then, and what the members wrote is printed.
impl Fleet {
    /// Starts five members, and waits until they are linked and, where there is a leader, agree on it.
    pub(crate) fn start(side: &Side) -> Result<Self, Missing> {
        Self::start_in(side, None)
    }

    /// The same, of members that keep their histories below a directory.
    pub(crate) fn start_in(side: &Side, data_dir: Option<&Path>) -> Result<Self, Missing> {
        let fleet = Self::start_many(side, MEMBERS, data_dir, PATIENCE)?;
        if side.has_leader() {
            fleet.leader(PATIENCE)?;
        } else if side.is_other() {
            // It may need one before it delivers anything, and it may have none.
            fleet.bell.wait(TRIAL, || fleet.agreed(&fleet.others(None), 0));
        }
        Ok(fleet)
    }

    /// Starts so many members, and waits until they are linked.
    pub(crate) fn start_many(
        side: &Side,
        count: u16,
        data_dir: Option<&Path>,
        limit: Duration,
    ) -> Result<Self, Missing> {
        // One more, for a newcomer.
        let base_port = ports::free_row(count + 1);
        let bell = Arc::<Bell>::default();
        let members = (0..count).map(|id| Member::start(side, (id, count), base_port, data_dir, &bell)).collect();
        let fleet = Self { side: side.clone(), bell, members, base_port, phases: 0 };
        for id in 0..count {
            fleet.await_long("READY", limit, id, |report| match report {
                Report::Ready => Some(Ok(())),
                Report::Diskless => Some(Err(Missing("n/a".into()))),
                _ => None,
            })??;
        }
        Ok(fleet)
    }

    /// Starts one member more, without a directory: when, in ns of the common clock, and its number.
    pub(crate) fn join(&mut self) -> Result<(u64, u16), Missing> {
        let (at, id) = (now_ns(), self.members.len() as u16);
        self.members.push(Member::start(&self.side, (id, id + 1), self.base_port, None, &self.bell));
        self.await_report("READY", id, |report| (*report == Report::Ready).then_some(()))?;
        Ok((at, id))
    }

    /// The side of the members.
    pub(crate) fn side(&self) -> &Side {
        &self.side
    }

    /// The process ids.
    pub(crate) fn pids(&self) -> Vec<i32> {
        self.members.iter().map(|member| member.process.pid()).collect()
    }

    /// The processor time that all members have had so far, in seconds.
    pub(crate) fn processor_seconds(&self) -> f64 {
        footprint::processor_seconds(&self.pids())
    }

    /// The number of the next phase: no two of a fleet are alike.
    pub(crate) fn next_phase(&mut self) -> u32 {
        self.phases += 1;
        self.phases
    }

    /// Gives a member an order, in the words that its side knows.
    pub(crate) fn order(&self, id: u16, go: Go) {
        let go = Go { kind: self.side.kind(go.kind), ..go };
        self.member(id).process.write(format!("{go}\n").as_bytes());
    }

    /// Sends a signal to one of them; when, in ns of the common clock.
    pub(crate) fn signal(&self, id: u16, signal: Signal) -> Result<u64, Missing> {
        let at = now_ns();
        let sent = self.member(id).process.signal(signal);
        self.found(sent.then_some(at), || (format!("m{id} has ended by itself"), "ended".into()))
    }

    /// Every member but one.
    pub(crate) fn others(&self, than: Option<u16>) -> Vec<u16> {
        (0..self.members.len() as u16).filter(|id| Some(*id) != than).collect()
    }

    /// Waits until all members agree on a leader.
    pub(crate) fn leader(&self, limit: Duration) -> Result<u16, Missing> {
        let all = self.others(None);
        self.wait("LEADER", limit, || self.agreed(&all, 0).map(|(leader, _)| leader))
    }

    /// Returns the leader on which all members agree at this moment, or else the first member.
    pub(crate) fn leader_or_first(&self) -> u16 {
        self.agreed(&self.others(None), 0).map_or(0, |(leader, _)| leader)
    }

    /// Signals the leader, and waits until all others agree on the next: from when to when.
    pub(crate) fn replace_leader(&self, signal: Signal, limit: Duration) -> Result<(u64, u64), Missing> {
        // Another program had its time when it started.
        let leader = self.leader(if self.side.is_other() { Duration::ZERO } else { limit })?;
        let others = self.others(Some(leader));
        let signalled = self.signal(leader, signal)?;
        let agreed = || self.agreed(&others, signalled).filter(|(next, _)| *next != leader);
        let (_, at) = self.wait("next LEADER", limit, agreed)?;
        Ok((signalled, at))
    }

    /// The leader that all of `members` last reported, and when the last of them did, if none of them did before
    /// `since`.
    fn agreed(&self, members: &[u16], since: u64) -> Option<(u16, u64)> {
        let reports: Option<Vec<_>> = members.iter().map(|id| self.member(*id).last(leader)).collect();
        let reports = reports?;
        let (_, first) = *reports.first()?;
        let agreed = reports.iter().all(|(at, leader)| *at >= since && *leader == first);
        agreed.then_some((first, reports.iter().map(|(at, _)| *at).max()?))
    }

    /// Waits until a member prints such a word, and `wanted` makes something of it.
    pub(crate) fn await_report<T>(
        &self,
        word: &str,
        id: u16,
        wanted: impl Fn(&Report) -> Option<T>,
    ) -> Result<T, Missing> {
        self.await_long(word, PATIENCE, id, wanted)
    }

    /// The same, of something that may take longer, or must not take as long.
    pub(crate) fn await_long<T>(
        &self,
        word: &str,
        limit: Duration,
        id: u16,
        wanted: impl Fn(&Report) -> Option<T>,
    ) -> Result<T, Missing> {
        let member = self.member(id);
        let look = || {
            // A member that has ended prints no more.
            let ended = member.process.ended().is_some();
            member.last(&wanted).map(Some).or(ended.then_some(None))
        };
        let found = self.bell.wait(limit, look).flatten();
        self.found(found, || (format!("m{id} ended, or printed no {word} within {limit:?}"), format!("no {word}")))
    }

    fn wait<T>(&self, word: &str, limit: Duration, look: impl FnMut() -> Option<T>) -> Result<T, Missing> {
        let found = self.bell.wait(limit, look);
        self.found(found, || (format!("not all printed the same {word} within {limit:?}"), format!("no {word}")))
    }

    /// The one place where a side of ours panics, and another does not.
    fn found<T>(&self, found: Option<T>, reasons: impl FnOnce() -> (String, String)) -> Result<T, Missing> {
        found.ok_or_else(|| {
            let (sentence, words) = reasons();
            let sentence = format!("{}: {sentence}", self.side.name());
            // A hundred members may be too much for a small machine, and the other rows still count.
            let may_fail = self.side.is_other() || self.members.len() > usize::from(MEMBERS) + 1;
            assert!(may_fail, "{sentence}");
            eprintln!("{sentence}");
            Missing(words)
        })
    }

    fn member(&self, id: u16) -> &Member {
        &self.members[usize::from(id)]
    }
}

fn leader(report: &Report) -> Option<(u64, u16)> {
    match report {
        Report::Leader { at, member } => Some((*at, *member)),
        _ => None,
    }
}

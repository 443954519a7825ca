//! What a test can ask about a world, and waiting for it to settle.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use chat::{Bearer, Token};
use group::{Group, Name};
use history::MessageId;
use overlay::PeerId;

use super::World;
use crate::invariants::convergence::{Confirmed, Stand};
use crate::invariants::{Coverage, Invariants, Verdict};
use crate::sim::disks::Disk;
use crate::sim::ids::{HostId, LinkEnd};
use crate::sim::network::Counters;
use crate::sim::observer::{self, Survey, Trace};
use crate::sim::processes::Process;
use crate::sim::timing::HEARTBEAT;

/// The longest time that a group needs to settle.
const SETTLING: Duration = Duration::from_secs(30);

/// The longest time for which a higher-ranked member that crashed often is kept from leading.
const LONGEST_HOLD: Duration = Duration::from_secs(65);

impl World {
    /// Runs until the group has agreed for a whole heartbeat. Returns when that began, or `None` if it never does.
    pub fn settle(&mut self) -> Option<Duration> {
        let (begin, limit) = (self.elapsed(), SETTLING + LONGEST_HOLD);
        let leader = |process: &Process| process.group().leader().map(|leader| (leader.id, leader.epoch));
        let leaders = |world: &Self| world.processes.iter().map(leader).collect::<Vec<_>>();
        while self.elapsed() - begin < limit {
            let left = limit.saturating_sub(self.elapsed() - begin);
            self.run_until(left, HEARTBEAT / 5, |world| world.agreed().is_ok())?;
            let (took, before) = (self.elapsed() - begin, leaders(self));
            self.run(HEARTBEAT);
            if self.agreed().is_ok() && leaders(self) == before {
                return Some(took);
            }
        }
        None
    }

    /// Like [`settle`](Self::settle), and checks that nothing changes for five more seconds.
    ///
    /// # Panics
    ///
    /// If the group does not settle, or does not stay settled.
    pub fn must_settle(&mut self) -> Duration {
        let Some(took) = self.settle() else {
            self.fail(&format!("no rest: {}", self.agreed().err().unwrap_or_default()));
        };
        // The log may still grow, because changes of the voters take longer. A job may still wait for its lease.
        let at_rest = |process: &Process| Stand { log: Confirmed::default(), is_working: false, ..process.stand() };
        let stands = |world: &Self| world.processes.iter().map(at_rest).collect::<Vec<_>>();
        let before = stands(self);
        self.run(Duration::from_secs(5));
        if let Some((before, after)) = before.iter().zip(&stands(self)).find(|(before, after)| before != after) {
            self.fail(&format!("what was at rest moved, from {before:?} to {after:?}"));
        }
        took
    }

    /// Runs until retractions, guests, waiting messages and claims have come to rest.
    ///
    /// # Panics
    ///
    /// If they do not.
    pub fn must_settle_layers(&mut self) {
        let check =
            |world: &Self| Survey::new(&world.processes, &world.network, &world.disks).check_layers(world.invariants());
        self.run_until(SETTLING, HEARTBEAT, |world| check(world).is_ok());
        check(self).unwrap_or_else(|what| self.fail(&what));
    }

    /// Resets the traffic counters.
    pub fn forget_counts(&mut self) {
        self.network.reset_counters();
    }

    /// Checks that the running processes have converged.
    ///
    /// # Errors
    ///
    /// Says what is still missing.
    pub fn agreed(&self) -> Verdict {
        Survey::new(&self.processes, &self.network, &self.disks).check_converged(self.invariants())
    }

    /// Checks that every message was delivered wherever it had to be.
    ///
    /// # Errors
    ///
    /// Names a message that was not.
    pub fn all_heard(&self) -> Verdict {
        Survey::new(&self.processes, &self.network, &self.disks).check_delivered(self.invariants())
    }

    /// Returns the number of guests whose tokens a member admits.
    pub fn guests(&self, host: HostId) -> usize {
        let admits = |token: &Token| self.processes.get(host)?.application.guests.admit(*token);
        let bearers = self.invariants().revocations.tokens();
        bearers.iter().filter(|token| matches!(admits(token), Some(Bearer::Guest(_)))).count()
    }

    /// Returns the simulated time since the start.
    pub fn elapsed(&self) -> Duration {
        self.scheduler.elapsed()
    }

    /// Returns the trace.
    pub fn trace(&self) -> &Trace {
        self.observer.trace()
    }

    /// Returns the number of batches that the log on a host has given its disk so far.
    pub fn commits(&self, host: HostId) -> u64 {
        self.group(host).and_then(|group| self.disks.get(group.me().id)).map_or(0, |disk| disk.commits)
    }

    /// Returns the traffic counters.
    pub fn counters(&self) -> &Counters {
        self.network.counters()
    }

    /// Returns how many messages of these kinds were sent.
    pub fn sent(&self, kinds: &[&str]) -> u64 {
        kinds.iter().filter_map(|kind| self.counters().messages.get(kind)).sum()
    }

    /// Returns what the invariants have recorded.
    pub fn invariants(&self) -> &Invariants {
        self.observer.invariants()
    }

    /// Returns how often each rare event has happened.
    pub fn coverage(&self) -> Coverage {
        let duplicates = self.processes.iter().map(|process| process.group().duplicates()).sum();
        Coverage { duplicates, ..self.invariants().coverage }
    }

    /// Returns how many departures and leader changes each process has reported.
    pub fn commotion(&self) -> BTreeMap<HostId, (u32, u32)> {
        self.processes.iter().map(|it| (it.pid.host, self.invariants().owners.commotion(it.pid.run))).collect()
    }

    /// Returns how often a process has reported that a confirmed message was rolled back.
    pub fn unconfirmed(&self, host: HostId) -> u32 {
        self.processes.get(host).and_then(|it| self.invariants().unconfirmed.get(&it.pid.run)).map_or(0, |count| *count)
    }

    /// Returns the hosts on which a process runs.
    pub fn running(&self) -> Vec<HostId> {
        self.processes.iter().map(|process| process.pid.host).collect()
    }

    /// Returns the state machine of the process on a host.
    pub fn group(&self, host: HostId) -> Option<&Group> {
        self.processes.get(host).map(Process::group)
    }

    /// Returns the host on which a peer runs.
    pub fn host_of(&self, id: PeerId) -> Option<HostId> {
        self.processes.iter().find(|process| process.info.id == id).map(|process| process.pid.host)
    }

    /// Returns the leader according to one process.
    pub fn leader_of(&self, host: HostId) -> Option<HostId> {
        self.host_of(self.group(host)?.leader()?.id)
    }

    /// Returns the leader, if all processes agree on one.
    pub fn leader(&self) -> Option<HostId> {
        let mut leaders: BTreeSet<_> = self.running().into_iter().map(|host| self.leader_of(host)).collect();
        leaders.pop_first().filter(|_| leaders.is_empty())?
    }

    /// Returns the greatest epoch that a process knows.
    pub fn epoch(&self, host: HostId) -> u64 {
        self.group(host).map_or(0, Group::epoch)
    }

    /// Returns true if a process would answer yes on `/leader`.
    pub fn holds_lease(&self, host: HostId) -> bool {
        self.processes.get(host).is_some_and(|it| observer::holds_lease(it, &self.mutations, self.scheduler.now()))
    }

    /// Returns the index that a process's state has reached, and whether it runs the job.
    pub fn application(&self, host: HostId) -> Option<(u64, bool)> {
        let process = self.processes.get(host)?;
        let progress = process.member().keyspace().map_or(&process.application.state.progress, |image| &image.progress);
        Some((progress.position().index(), process.application.job.is_some()))
    }

    /// Returns the admitted gateway users of unpaused members, each with the host of its gateway.
    pub fn users(&self) -> Vec<(HostId, PeerId)> {
        let gateways = self.processes.iter().filter(|process| process.is_active());
        let users = gateways.flat_map(|process| process.group().own_users().map(|user| (process.pid.host, user)));
        users.filter(|user| self.user_name(*user).is_some()).collect()
    }

    /// Returns a gateway user's name according to its gateway.
    pub fn user_name(&self, (host, user): (HostId, PeerId)) -> Option<String> {
        self.group(host)?.user_name(user).map(Name::to_string)
    }

    /// Returns true if one process believes that it can reach another.
    pub fn reaches(&self, from: HostId, to: HostId) -> bool {
        let both = self.processes.get(from).zip(self.processes.get(to));
        both.is_some_and(|(from, to)| from.overlay.is_reachable(to.info.id))
    }

    /// Returns true if two processes have a link that is up at both ends.
    pub fn is_linked(&self, a: HostId, b: HostId) -> bool {
        self.link(a, b).is_some_and(|end| self.link(b, a) == Some(end.other()))
    }

    /// Returns true if a process has a disk.
    pub fn has_disk(&self, host: HostId) -> bool {
        self.disk(host).is_some()
    }

    /// Returns the index after which the log on a process's disk begins.
    pub fn stored_base(&self, host: HostId) -> Option<u64> {
        Some(self.disk(host)?.contents().log.base)
    }

    /// Returns the messages in the archive and the log on a process's disk, by their indexes.
    pub fn stored_messages(&self, host: HostId) -> BTreeMap<u64, MessageId> {
        let mut messages = BTreeMap::new();
        for (index, entry) in self.disk(host).into_iter().flat_map(|disk| disk.contents().stored_entries()) {
            if let history::Entry::Record(record) = &*entry
                && group::body::Body::is_line(&record.body)
            {
                messages.insert(index, record.id);
            }
        }
        messages
    }

    /// Returns true if a process knows that a message is retracted.
    pub fn knows_as_retracted(&self, host: HostId, id: MessageId) -> bool {
        let process = self.processes.get(host);
        process.is_some_and(|process| process.member().chat().is_retracted(id, &chat::Annotation::default()))
    }

    /// Returns true if the archive or the log on a process's disk has a message, and not only its tombstone.
    pub fn stores_text_of(&self, host: HostId, id: MessageId) -> bool {
        let mut entries = self.disk(host).into_iter().flat_map(|disk| disk.contents().stored_entries());
        entries.any(|(_, entry)| match &*entry {
            history::Entry::Record(record) => record.id == id && !history::is_tombstone(&record.body),
            _ => false,
        })
    }

    /// Returns true if a process has a disk with no pending jobs.
    pub fn has_idle_disk(&self, host: HostId) -> bool {
        self.disk(host).is_some_and(Disk::is_idle)
    }

    pub(crate) fn processes(&self) -> impl Iterator<Item = &Process> {
        self.processes.iter()
    }

    pub(super) fn link(&self, from: HostId, to: HostId) -> Option<LinkEnd> {
        self.processes.get(from)?.links.get(&self.processes.get(to)?.info.id).copied()
    }

    fn disk(&self, host: HostId) -> Option<&Disk> {
        self.disks.get(self.processes.get(host)?.info.id)
    }
}

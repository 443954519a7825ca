//! Decides when a group without fixed voters rises to level 4, which shuts version 0.1.6 out for good (pure).
//!
//! Such a group has no operator who could say when the way back may end. So it keeps that way open until somebody
//! needs the level, for example to have a retracted text erased. From then on the rise is *wanted*, and happens as soon
//! as it would lock nobody out.
//!
//! Suppose that Ana and Ben run 0.2.0, and that Cy's laptop has been closed since it ran 0.1.6:
//!
//! 1. Ana retracts a password. Her member knows of Cy, so the text is only hidden, and Ana is told whom that is due to.
//! 2. Her member stores that the rise is wanted, and tells Ben's, because she may be away when Cy returns.
//! 3. Cy returns with 0.2.0, or somebody removes her. The first member that finds nobody in the way rises, and each of
//!    the others follows when it meets one that has.
//!
//! Only a member with a disk can be absent, because one without comes back as somebody else. Members remember the
//! version with which each disk was last seen, and tell each other. Otherwise a newcomer could not raise the level
//! before it had met everybody. `docs/decisions/024-levels.md` has the alternatives.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use overlay::{Incarnation, PeerId, Unreachable};
use serde::{Deserialize, Serialize};

use super::level::Level;
use crate::name::Name;
use crate::register::Register;

/// How long the rise waits for members of 0.1.6 that may be running out of reach. They dial again several times
/// meanwhile.
const GRACE: Duration = Duration::from_secs(60);

/// The most members with a disk that are remembered, twice as many as a register has names. Further ones are ignored.
const MAX_KNOWN: usize = 2_048;

/// The last run of a member that anybody is known to have seen. Of two, the greater counts.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub(crate) struct Sighting {
    pub(crate) run: Incarnation,
    pub(crate) understands_level_4: bool,
}

/// What is known about a member with a disk.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(crate) struct KnownMember {
    /// `None` for a member that only a register has told of, since that has just the hashes of names.
    pub(crate) name: Option<Name>,
    /// `None` unless a member of 0.2.0 has met it.
    pub(crate) sighting: Option<Sighting>,
}

/// What a member tells its peers while the group is below level 4.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(crate) struct UpgradeReport {
    /// If the rise is wanted, the time for which it must still wait for a founder's first minute to end.
    pub(crate) wanted_in: Option<Duration>,
    pub(crate) members: Vec<(PeerId, KnownMember)>,
}

/// What the disk of a member without fixed voters keeps about the level.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct UpgradeRecord {
    /// The level that the member has reached. Earlier releases must refuse the disk from then on.
    pub level: Level,
    is_wanted: bool,
    members: BTreeMap<PeerId, KnownMember>,
}

/// One member's part in the rise of a group without fixed voters.
#[derive(Clone, Debug, Default)]
pub(crate) struct AutoUpgrade {
    /// The time from which this member may rise, once that is wanted.
    wanted_from: Option<Instant>,
    /// The end of this member's first minute, if it has founded its group without a disk.
    first_minute_ends: Option<Instant>,
    /// The other members that have a disk, whether or not they are here.
    members: BTreeMap<PeerId, KnownMember>,
    /// The peers of 0.1.6 that have lost their links and may still be running, each with the end of its [`GRACE`].
    cut_off: BTreeMap<PeerId, Instant>,
    /// The level in the disk's record.
    stored_level: Level,
    /// True while the disk lacks a change.
    has_changed: bool,
}

impl UpgradeRecord {
    /// Returns the record of a member that is at level 4, and so needs to remember nothing else.
    pub fn at_level_4() -> Self {
        Self { level: Level::FOUR, ..Self::default() }
    }
}

impl AutoUpgrade {
    /// Takes what the disk has kept.
    pub(crate) fn recover(&mut self, record: UpgradeRecord, now: Instant) {
        self.stored_level = record.level;
        self.members.extend(record.members);
        if record.is_wanted {
            self.wanted_from = Some(now);
        }
    }

    /// Notes that this member has founded a group without a disk. It may in fact have restarted and forgotten its
    /// group, whose members of 0.1.6 are about to dial it.
    pub(crate) fn handle_founded_without_disk(&mut self, now: Instant) {
        self.first_minute_ends = Some(now + GRACE);
    }

    /// Notes that the rise is wanted from some time on. Returns true if it was not wanted before.
    pub(crate) fn want(&mut self, from: Instant) -> bool {
        let from = self.first_minute_ends.map_or(from, |end| end.max(from));
        let is_news = self.wanted_from.is_none();
        self.wanted_from = Some(self.wanted_from.map_or(from, |earlier| earlier.min(from)));
        self.has_changed |= is_news;
        is_news
    }

    /// Adds to what is known about a member with a disk.
    pub(crate) fn learn(&mut self, peer: PeerId, news: KnownMember) {
        if !self.members.contains_key(&peer) {
            if self.members.len() < MAX_KNOWN {
                self.members.insert(peer, news);
                self.has_changed = true;
            }
            return;
        }
        let known = self.members.entry(peer).or_default();
        // The later run counts, and not the later version, because a member may go back to 0.1.6.
        let name = if known.sighting <= news.sighting {
            news.name.or(known.name.clone())
        } else {
            known.name.clone().or(news.name)
        };
        let merged = KnownMember { name, sighting: known.sighting.max(news.sighting) };
        self.has_changed |= *known != merged;
        *known = merged;
    }

    /// Takes a peer's report.
    pub(crate) fn handle_report(&mut self, report: UpgradeReport, me: PeerId, now: Instant) {
        if let Some(wait) = report.wanted_in {
            self.want(now + wait.min(GRACE));
        }
        for (peer, member) in report.members {
            if peer != me {
                self.learn(peer, member);
            }
        }
    }

    /// Learns the members that a register names, and forgets those that will not return.
    ///
    /// The register alone would not do, because a merge of two groups keeps only the names of one.
    pub(crate) fn handle_register(&mut self, register: &Register, me: PeerId) {
        let holders: BTreeSet<PeerId> = register.holders().collect();
        let removed: BTreeSet<PeerId> = register.barred().map(|barred| barred.id).collect();
        for peer in &holders {
            if *peer != me && !removed.contains(peer) {
                self.learn(*peer, KnownMember::default());
            }
        }
        // Somebody who starts again with an empty directory gets a new id under the same name. The old one would hold
        // the group back for good.
        let is_replaced = |peer: &PeerId, member: &KnownMember| {
            !holders.contains(peer)
                && member.name.as_ref().is_some_and(|name| register.last_holder(name.as_str()).is_some())
        };
        let before = self.members.len();
        self.members.retain(|peer, member| !removed.contains(peer) && !is_replaced(peer, member));
        self.has_changed |= self.members.len() != before;
    }

    /// Forgets a member whose removal the leader has just confirmed. The register may show that only a moment later.
    pub(crate) fn forget(&mut self, peer: PeerId) {
        let known = self.members.remove(&peer);
        self.has_changed |= known.is_some();
    }

    /// Makes the rise wait for a peer of 0.1.6 that has lost its links.
    ///
    /// One without a disk may only be cut off for a moment. One that was removed learns of that from the refusal of its
    /// next dials, and at level 4 those would fail earlier, because of their version.
    pub(crate) fn handle_cut_off(&mut self, peer: PeerId, now: Instant) {
        self.cut_off.retain(|_, until| now < *until);
        if self.cut_off.len() < MAX_KNOWN {
            self.cut_off.insert(peer, now + GRACE);
        }
    }

    /// Ends that wait if the reason for the loss shows that the peer's process has ended.
    pub(crate) fn handle_unreachable(&mut self, peer: PeerId, why: Unreachable) {
        if matches!(why, Unreachable::Left | Unreachable::Gone | Unreachable::Restarted) {
            self.cut_off.remove(&peer);
        }
    }

    /// Ends that wait, because the peer is back.
    pub(crate) fn handle_reachable(&mut self, peer: PeerId) {
        self.cut_off.remove(&peer);
    }

    /// Returns the record to store for a member at this level, if it has changed since the last call.
    pub(crate) fn poll_record(&mut self, level: Level) -> Option<UpgradeRecord> {
        if Level::FOUR <= self.stored_level {
            return None;
        }
        if Level::FOUR <= level {
            self.stored_level = level;
            return Some(UpgradeRecord::at_level_4());
        }
        if !self.has_changed {
            return None;
        }
        self.has_changed = false;
        Some(UpgradeRecord { level, is_wanted: self.is_wanted(), members: self.members.clone() })
    }

    pub(crate) fn is_wanted(&self) -> bool {
        self.wanted_from.is_some()
    }

    pub(crate) fn is_cut_off(&self, peer: PeerId) -> bool {
        self.cut_off.contains_key(&peer)
    }

    /// Returns how long the rise must wait, even if no member is known to be in the way.
    pub(crate) fn wait(&self, now: Instant) -> Duration {
        let end = self.cut_off.values().copied().chain(self.wanted_from).max();
        end.map_or(Duration::ZERO, |end| end.saturating_duration_since(now))
    }

    /// Returns the other members that have a disk.
    pub(crate) fn members(&self) -> impl Iterator<Item = PeerId> {
        self.members.keys().copied()
    }

    /// Returns the members with a disk that may run 0.1.6, each with its name if that is known.
    pub(crate) fn doubtful(&self) -> impl Iterator<Item = (PeerId, Option<&Name>)> {
        let is_doubtful = |member: &KnownMember| member.sighting.is_none_or(|seen| !seen.understands_level_4);
        let doubtful = self.members.iter().filter(move |(_, member)| is_doubtful(member));
        doubtful.map(|(peer, member)| (*peer, member.name.as_ref()))
    }

    /// Returns a report with the members that `is_included` selects, unless it would be empty.
    pub(crate) fn report(&self, is_included: impl Fn(PeerId) -> bool, now: Instant) -> Option<UpgradeReport> {
        let included = self.members.iter().filter(|(peer, _)| is_included(**peer));
        let report = UpgradeReport {
            wanted_in: self.wanted_from.map(|from| from.saturating_duration_since(now)),
            members: included.map(|(peer, member)| (*peer, member.clone())).collect(),
        };
        if report == UpgradeReport::default() { None } else { Some(report) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn seen(run: u64, understands_level_4: bool) -> KnownMember {
        KnownMember {
            name: "ben".parse().ok(),
            sighting: Some(Sighting { run: Incarnation(run), understands_level_4 }),
        }
    }

    fn doubtful(upgrade: &AutoUpgrade) -> Vec<PeerId> {
        upgrade.doubtful().map(|(peer, _)| peer).collect()
    }

    #[test]
    fn the_latest_run_of_a_member_counts_in_whatever_order_the_news_comes() {
        let ben = PeerId::random();
        for is_latest_new in [true, false] {
            let news = [KnownMember::default(), seen(1, !is_latest_new), seen(2, is_latest_new)];
            for order in [[0, 1, 2], [2, 1, 0], [1, 2, 0], [2, 0, 1]] {
                let mut upgrade = AutoUpgrade::default();
                for at in order {
                    upgrade.learn(ben, news[at].clone());
                }
                assert_eq!(doubtful(&upgrade).is_empty(), is_latest_new, "{order:?}");
            }
        }
    }

    #[test]
    fn a_member_outlasts_a_register_that_lacks_it_until_another_disk_has_its_name() {
        let [me, ben, reinstalled] = [(); 3].map(|()| PeerId::random());
        let mut upgrade = AutoUpgrade::default();
        upgrade.learn(ben, seen(1, false));
        let mut register = Register::default();
        upgrade.handle_register(&register, me);
        assert_eq!(doubtful(&upgrade), [ben]);

        register.note_holder(&"ben".parse().unwrap(), reinstalled, 1, |_| false);
        upgrade.handle_register(&register, me);
        assert_eq!(doubtful(&upgrade), [reinstalled]);
    }

    #[test]
    fn a_restart_keeps_the_members_and_that_the_rise_is_wanted() {
        let now = testkit::start();
        let ben = PeerId::random();
        let mut upgrade = AutoUpgrade::default();
        upgrade.learn(ben, seen(1, false));
        upgrade.want(now);
        let record = upgrade.poll_record(Level::ONE).unwrap();
        upgrade.learn(ben, seen(1, false));
        upgrade.want(now);
        assert_eq!(upgrade.poll_record(Level::ONE), None, "only a change is stored");

        let mut restarted = AutoUpgrade::default();
        restarted.recover(record, now);
        assert!(restarted.is_wanted());
        assert_eq!(doubtful(&restarted), [ben]);
    }

    #[test]
    fn a_report_can_neither_delay_the_rise_for_long_nor_fill_the_memory() {
        let now = testkit::start();
        let members = (0..=MAX_KNOWN).map(|_| (PeerId::random(), KnownMember::default())).collect();
        let mut upgrade = AutoUpgrade::default();
        upgrade.handle_report(UpgradeReport { wanted_in: Some(Duration::MAX), members }, PeerId::random(), now);
        assert_eq!(upgrade.wait(now), GRACE);
        assert_eq!(doubtful(&upgrade).len(), MAX_KNOWN);
    }
}

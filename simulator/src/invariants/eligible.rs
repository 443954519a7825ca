//! A history is given up only for one that has a quorum: the dead never outrank the living. The one
//! exception is a founder whose log has never had a line or a second voter.
//!
//! A leader may act on something that it saw a while ago. So a quorum counts for a while after it was last there.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use history::{Config, HistoryId};
use overlay::PeerId;

use super::Verdict;

/// The time for which a member may still go over to a history that has lost its quorum.
const STALE: Duration = Duration::from_secs(10);

/// A process that is awake.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct Member {
    id: PeerId,
    /// The history of what it knows to be decided, and of what it accepted.
    of: [Option<HistoryId<PeerId>>; 2],
}

/// The history of each process, and the time at which each history last had a quorum.
#[derive(Debug, Default)]
pub struct Eligible {
    members: BTreeMap<u32, Member>,
    /// The last configuration of each history, with its place.
    configs: BTreeMap<HistoryId<PeerId>, (u64, Config<PeerId>)>,
    /// The time at which each history last had a quorum.
    had: BTreeMap<HistoryId<PeerId>, Instant>,
    /// The stopped processes.
    asleep: BTreeMap<u32, Member>,
    woke: BTreeMap<u32, Instant>,
    /// The processes whose log was an unused foundation of their own at the last look.
    unused: BTreeSet<u32>,
}

impl Eligible {
    /// A process is of this history, and its accepted log of the other; who has to agree in the former.
    pub fn note(
        &mut self,
        run: u32,
        id: PeerId,
        of: [Option<HistoryId<PeerId>>; 2],
        config: Option<(u64, &Config<PeerId>)>,
        now: Instant,
    ) {
        let member = Member { id, of };
        let newer = |history_id, at| self.configs.get(&history_id).is_none_or(|(known, _)| *known < at);
        let news = of[0].zip(config).filter(|(history_id, (at, _))| newer(*history_id, *at));
        if self.members.get(&run) == Some(&member) && news.is_none() {
            return;
        }
        self.count(now);
        if let Some((history_id, (at, config))) = news {
            self.configs.insert(history_id, (at, config.clone()));
        }
        self.members.insert(run, member);
        self.count(now);
    }

    /// Notes whether a process is the founder and only voter ever of a log without lines.
    pub fn note_unused(&mut self, run: u32, is_unused: bool) {
        _ = if is_unused { self.unused.insert(run) } else { self.unused.remove(&run) };
    }

    /// A process is stopped, or goes on.
    pub fn paused(&mut self, run: u32, paused: bool, now: Instant) {
        self.count(now);
        let (from, to) = match paused {
            true => (&mut self.members, &mut self.asleep),
            false => (&mut self.asleep, &mut self.members),
        };
        to.extend(from.remove_entry(&run));
        self.woke.insert(run, now);
    }

    /// A process has ended.
    pub fn ended(&mut self, run: u32, now: Instant) {
        self.count(now);
        self.members.remove(&run);
        self.asleep.remove(&run);
        self.woke.remove(&run);
    }

    /// A process gives its history up for this one.
    ///
    /// # Errors
    ///
    /// That has had no quorum for long.
    pub fn note_given_up(&mut self, run: u32, to: HistoryId<PeerId>, now: Instant) -> Verdict {
        self.count(now);
        let is_old = |at: &Instant| now.saturating_duration_since(*at) > STALE;
        // Whoever was stopped acts on what came before.
        let was_awake = self.woke.get(&run).is_none_or(is_old);
        if was_awake && !self.unused.contains(&run) && self.had.get(&to).is_none_or(is_old) {
            return Err(format!("it gives its history up for {to:?}, which has no quorum"));
        }
        Ok(())
    }

    /// Notes which histories have a quorum.
    fn count(&mut self, now: Instant) {
        for (history_id, (_, config)) in &self.configs {
            let is_of = |voter: &&PeerId| {
                self.members.values().any(|member| member.id == **voter && member.of.contains(&Some(*history_id)))
            };
            let (here, all) = (config.voters.iter().filter(is_of).count(), config.voters.len());
            if 2 * here > all || 2 * here == all && is_of(&&config.tie_breaker) {
                self.had.insert(*history_id, now);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::forged::{history_id, peer, start};
    use super::*;

    /// 1 is left of a group of three; 4 and 5 are a group.
    fn story() -> (Eligible, Instant) {
        let (mut story, now) = (Eligible::default(), start());
        let config = |voters: &[u128]| {
            let voters: Vec<_> = voters.iter().copied().map(peer).collect();
            Config { tie_breaker: voters[0], voters, fork: None }
        };
        for (run, founder, voters) in [(1, 1, &[1, 2, 3][..]), (4, 4, &[4, 5]), (5, 4, &[4, 5])] {
            let of = [Some(history_id(founder)), None];
            story.note(run, peer(run.into()), of, Some((3, &config(voters))), now);
        }
        (story, now)
    }

    #[test]
    fn a_history_that_is_given_up_for_one_without_a_quorum_is_seen() {
        let (mut eligible, now) = story();
        eligible.note_given_up(1, history_id(4), now).unwrap();
        assert!(eligible.note_given_up(4, history_id(1), now).is_err());
    }

    #[test]
    fn a_quorum_of_which_the_tie_breaker_ended_or_is_stopped_counts_for_a_while() {
        type End = fn(&mut Eligible, Instant);
        for end in [(|eligible, now| eligible.ended(4, now)) as End, |eligible, now| eligible.paused(4, true, now)] {
            let (mut eligible, now) = story();
            end(&mut eligible, now);
            eligible.note_given_up(1, history_id(4), now + STALE).unwrap();
            assert!(eligible.note_given_up(1, history_id(4), now + STALE * 2).is_err());
        }
    }
}

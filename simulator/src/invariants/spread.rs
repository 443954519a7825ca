//! A line is shown at every unpaused member that could reach a holder for 3 s without a break.
//!
//! Three seconds are enough where somebody offers it over a link: its author to all, and whoever comes in reach to the
//! other. Where it was lost, because neighbours that should have passed it on disagreed for a moment, its author ended
//! in the middle of saying it or a queue was full, it spreads from one member to a random other each second, which
//! takes a few seconds more.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use history::MessageId;
use overlay::PeerId;

use super::Verdict;

/// The longest time for a line to spread, with the lateness of timers and of messages.
const WITHIN: Duration = Duration::from_millis(3200);

/// The additional time for a line that may follow another, which its hearer lacks. A member shows no answer before the
/// line that it answers.
const HOLD: Duration = Duration::from_secs(5);

/// The additional time for a line that nobody offers: each member asks one other a second.
const GOSSIP: Duration = Duration::from_secs(7);

/// The time after which a line that nobody offers is reported as lost.
const GIVE_UP: Duration = Duration::from_secs(3);

/// The number of processes that are followed; those that start later are not.
const FOLLOWED: u32 = 128;

/// A set of the processes that are followed.
type Runs = u128;

/// The facts about one line.
#[derive(Debug)]
struct Line {
    id: MessageId,
    said: Instant,
    author: u32,
    /// The members at the time when it was said.
    hearers: Runs,
    shown: Runs,
    /// The time at which the last of its holders got it.
    last_shown: Instant,
    /// The processes that can give it to others, each with the time since when.
    since: BTreeMap<u32, Instant>,
}

/// The way from one process to another.
#[derive(Clone, Copy, Debug)]
struct Way {
    /// The time since which it has lasted without a break. A change of path is a break.
    since: Instant,
    /// Over a link of their own.
    direct: bool,
    /// It was out of reach before: the two have compared what they have.
    met: bool,
}

/// All lines, with those who said and saw them, and who could reach whom.
#[derive(Debug, Default)]
pub struct Spread {
    lines: Vec<Line>,
    ids: BTreeMap<PeerId, u32>,
    living: Runs,
    /// The time since which each process has been running, unpaused.
    awake: BTreeMap<u32, Instant>,
    member: Runs,
    /// The way from each process to each other that it can reach.
    reach: BTreeMap<(u32, u32), Way>,
    /// The time at which each process last met a log of another history, whose beginning some member no longer has in
    /// memory.
    apart: BTreeMap<u32, Instant>,
    /// The number of lines that each process has reported as missed.
    skipped: BTreeMap<u32, u64>,
    /// The time of the first proposal or vote. Members say them as they say lines, and lines may follow them. This
    /// check does not follow who has them.
    proposed_at: Option<Instant>,
    /// The time until which messages were lost.
    lossy_until: Option<Instant>,
    lossy: bool,
}

fn bit(run: u32) -> Runs {
    if run < FOLLOWED { 1 << run } else { 0 }
}

fn runs(mut set: Runs) -> impl Iterator<Item = u32> {
    std::iter::from_fn(move || {
        let run = (set != 0).then(|| set.trailing_zeros())?;
        set &= set - 1;
        Some(run)
    })
}

impl Spread {
    /// A process has started.
    pub fn note_started(&mut self, run: u32, id: PeerId, now: Instant) {
        self.ids.insert(id, run);
        self.living |= bit(run);
        self.awake.insert(run, now);
    }

    /// It has ended.
    pub fn note_ended(&mut self, run: u32) {
        self.living &= !bit(run);
        self.awake.remove(&run);
    }

    /// It is stopped, or goes on.
    pub fn note_paused(&mut self, run: u32, paused: bool, now: Instant) {
        if paused {
            self.awake.remove(&run)
        } else {
            self.awake.insert(run, now)
        };
    }

    /// It is a member.
    pub fn note_member(&mut self, run: u32, _now: Instant) {
        self.member |= bit(run);
    }

    /// It can reach a peer, over a link or not; or by another way than before.
    pub fn note_reached(&mut self, run: u32, peer: PeerId, direct: bool, now: Instant) {
        if let Some(pair) = self.pair(run, peer) {
            let met = !self.reach.contains_key(&pair);
            self.reach.insert(pair, Way { since: now, direct, met });
        }
    }

    /// The peer that it has just reached is of another group. The two compare their lines once the groups are one.
    pub fn note_stranger(&mut self, run: u32, peer: PeerId) {
        if let Some(way) = self.pair(run, peer).and_then(|pair| self.reach.get_mut(&pair)) {
            way.met = false;
        }
    }

    /// It cannot reach a peer any longer.
    pub fn note_lost(&mut self, run: u32, peer: PeerId) {
        if let Some(pair) = self.pair(run, peer) {
            self.reach.remove(&pair);
        }
    }

    /// Returns the processes that a process has reached for so long without a break, itself included.
    pub fn reached_since(&self, run: u32, now: Instant, time: Duration) -> Vec<u32> {
        let is_long = |way: &Way| way.since + time <= now;
        let awake = |other: &u32| self.awake.get(other).is_some_and(|since| *since + time <= now);
        let reached = self.reach.range((run, 0)..=(run, u32::MAX)).filter(|(_, way)| is_long(way));
        reached.map(|((_, other), _)| *other).filter(awake).chain([run]).collect()
    }

    /// Returns true if queues lose messages, or did within the time that a repeated hello may take.
    pub fn was_lossy(&self, now: Instant) -> bool {
        self.lossy || self.lossy_until.is_some_and(|until| now < until + WITHIN)
    }

    /// Returns the processes that one reaches, each with the time since which it does.
    pub fn reached(&self, run: u32) -> Vec<(u32, Instant)> {
        self.reach.range((run, 0)..=(run, u32::MAX)).map(|((_, other), way)| (*other, way.since)).collect()
    }

    fn pair(&self, run: u32, peer: PeerId) -> Option<(u32, u32)> {
        let other = *self.ids.get(&peer)?;
        (bit(run) != 0 && bit(other) != 0).then_some((run, other))
    }

    /// A process meets a log of another history, of which nobody may have the beginning in memory: that comes when one
    /// gives way.
    pub fn note_apart(&mut self, run: u32, now: Instant) {
        self.apart.insert(run, now);
    }

    /// Messages find full queues from here on, or no longer: what must be within its bounds is not.
    pub fn note_loss(&mut self, lossy: bool, now: Instant) {
        if self.lossy || lossy {
            self.lossy_until = Some(now);
        }
        self.lossy = lossy;
    }

    /// True while messages find full queues.
    pub fn is_lossy(&self) -> bool {
        self.lossy
    }

    /// A process says a line, while these are members.
    pub fn note_said(&mut self, id: MessageId, by: u32, members: &[u32], now: Instant) {
        let hearers = members.iter().fold(0, |hearers, run| hearers | bit(*run));
        let line = Line {
            id,
            said: now,
            author: by,
            hearers,
            shown: bit(by),
            last_shown: now,
            since: BTreeMap::from([(by, now)]),
        };
        self.lines.push(line);
    }

    /// A proposal or a vote is said.
    pub fn note_proposed(&mut self, now: Instant) {
        self.proposed_at.get_or_insert(now);
    }

    /// A line is shown.
    pub fn note_shown(&mut self, id: MessageId, run: u32, now: Instant) {
        if let Some(line) = self.lines.iter_mut().rev().find(|line| line.id == id)
            && line.shown & bit(run) == 0
        {
            line.shown |= bit(run);
            line.last_shown = now;
            line.since.insert(run, now);
        }
    }

    /// A process went on from a snapshot, or began its log anew: what is in there and was not shown is not shown any
    /// more.
    pub fn note_snapshot_install(&mut self, run: u32) {
        for line in &mut self.lines {
            line.hearers &= !bit(run);
        }
    }

    /// A process was told that it missed lines, which nobody had any longer.
    pub fn note_skipped(&mut self, run: u32, lines: u64) {
        *self.skipped.entry(run).or_default() += lines;
        // A pool that skips part of a session drops what it had of it, so the process may no longer hold what it showed.
        // Those who lack such a line must still be shown it or told so at rest.
        self.lines.iter_mut().for_each(|line| _ = line.since.remove(&run));
    }

    /// Looks whether everybody has what it must have.
    ///
    /// # Errors
    ///
    /// Somebody lacks a line.
    pub fn check(&self, now: Instant) -> Verdict {
        if self.lossy {
            return Ok(());
        }
        // For each process, when the first line that it lacks was said.
        let mut first_lacking = BTreeMap::new();
        for line in &self.lines {
            let lacking = line.hearers & self.living & !line.shown;
            if lacking == 0 || now.saturating_duration_since(line.said) <= WITHIN {
                continue;
            }
            for run in runs(lacking) {
                let first = first_lacking.entry(run).or_insert_with(|| {
                    self.lines.iter().filter(|other| other.shown & bit(run) == 0).map(|other| other.said).min()
                });
                let follows =
                    self.proposed_at.is_some_and(|at| at <= line.said) || first.is_some_and(|at| at < line.said);
                self.check_one(line, run, if follows { WITHIN + HOLD } else { WITHIN }, now)?;
            }
        }
        Ok(())
    }

    fn check_one(&self, line: &Line, run: u32, within: Duration, now: Instant) -> Verdict {
        let Some(awake) = self.awake.get(&run) else { return Ok(()) };
        for holder in runs(line.shown & self.living) {
            let since = || {
                let (there, back) = (self.reach.get(&(run, holder))?, self.reach.get(&(holder, run))?);
                let (reached, held) = (there.since.max(back.since), *line.since.get(&holder)?);
                let sent = holder == line.author && reached <= line.said;
                let compared = there.met && back.met && there.since.min(back.since) >= held;
                let offered = there.direct && back.direct && (sent || compared);
                let lossy = self.lossy_until.filter(|until| line.said <= *until);
                // What a history had that was given up may be in nobody's memory any more.
                let apart = self.apart.get(&run).map_or(held, |at| *at + GIVE_UP);
                let since =
                    reached.max(held).max(apart).max(*awake).max(*self.awake.get(&holder)?).max(lossy.unwrap_or(held));
                Some(if offered && lossy.is_none() { since } else { since + GOSSIP })
            };
            let late = since().is_some_and(|since| now.saturating_duration_since(since) > within);
            if late && !self.skipped.contains_key(&run) {
                return Err(format!(
                    "process {run} has reached process {holder} for long, and was not shown line {}",
                    line.id
                ));
            }
        }
        Ok(())
    }

    /// Looks, at the end, whether those of one group that were members were shown what any of them has, save what they
    /// were told to have missed.
    ///
    /// # Errors
    ///
    /// Somebody missed a line.
    pub fn check_at_rest(&self, group: &[u32]) -> Verdict {
        let group = group.iter().fold(0, |group, run| group | bit(*run));
        let mut missed: BTreeMap<u32, Vec<MessageId>> = BTreeMap::new();
        for line in self.lines.iter().filter(|line| line.shown & group != 0) {
            for run in runs(line.hearers & group & !line.shown) {
                missed.entry(run).or_default().push(line.id);
            }
        }
        let told = |run: &u32| self.skipped.get(run).copied().unwrap_or(0);
        match missed.iter().find(|(run, missed)| missed.len() as u64 > told(run)) {
            Some((run, missed)) => {
                Err(format!("process {run} was told of {} lines that it missed: {missed:?}", told(run)))
            }
            None => Ok(()),
        }
    }

    /// Returns true if the latest process of a peer has shown a line.
    pub fn was_shown(&self, id: MessageId, peer: PeerId) -> bool {
        let run = self.ids.get(&peer).map_or(0, |run| bit(*run));
        self.lines.iter().rev().any(|line| line.id == id && line.shown & run != 0)
    }
}

#[cfg(test)]
mod tests {
    use super::super::forged::{line, peer, start};
    use super::*;

    /// Two members that reach each other; the first says a line.
    fn story(tell: impl FnOnce(&mut Spread, Instant)) -> (Spread, Instant) {
        let (mut spread, now) = (Spread::default(), start());
        for run in [1, 2] {
            spread.note_started(run, peer(run.into()), now);
            spread.note_member(run, now);
        }
        spread.note_reached(1, peer(2), true, now);
        spread.note_reached(2, peer(1), true, now);
        spread.note_said(line(0), 1, &[1, 2], now);
        tell(&mut spread, now);
        (spread, now)
    }

    #[test]
    fn a_line_that_a_reachable_member_lacks_is_seen_after_three_seconds() {
        let (spread, now) = story(|_, _| {});
        spread.check(now + WITHIN).unwrap();
        assert!(spread.check(now + WITHIN * 2).is_err());
        assert!(spread.check_at_rest(&[1, 2]).is_err());
        let (spread, now) = story(|spread, now| spread.note_shown(line(0), 2, now));
        spread.check(now + WITHIN * 2).unwrap();
        spread.check_at_rest(&[1, 2]).unwrap();
    }

    #[test]
    fn a_line_that_may_follow_a_proposal_has_five_seconds_more() {
        let (mut spread, now) = story(|_, _| {});
        spread.note_proposed(now);
        spread.check(now + WITHIN + HOLD).unwrap();
        assert!(spread.check(now + WITHIN * 2 + HOLD).is_err());
    }

    #[test]
    fn whoever_was_stopped_or_out_of_reach_has_three_seconds_from_then_on() {
        let (mut spread, now) = story(|spread, _| spread.note_lost(2, peer(1)));
        spread.check(now + WITHIN * 2).unwrap();
        spread.note_reached(2, peer(1), true, now + WITHIN * 2);
        spread.check(now + WITHIN * 3).unwrap();
        assert!(spread.check(now + WITHIN * 3 + GOSSIP * 2).is_err());
        let (mut spread, now) = story(|spread, now| spread.note_paused(2, true, now));
        spread.check(now + WITHIN * 2).unwrap();
        spread.note_paused(2, false, now + WITHIN * 2);
        assert!(spread.check(now + WITHIN * 4).is_err());
    }

    #[test]
    fn a_stranger_offers_its_lines_once_the_groups_are_one() {
        let (spread, now) = story(|spread, now| {
            spread.note_lost(2, peer(1));
            spread.note_lost(1, peer(2));
            spread.note_reached(1, peer(2), true, now + WITHIN);
            spread.note_reached(2, peer(1), true, now + WITHIN);
            spread.note_stranger(2, peer(1));
        });
        spread.check(now + WITHIN * 2 + GOSSIP).unwrap();
        assert!(spread.check(now + WITHIN * 3 + GOSSIP).is_err());
    }

    #[test]
    fn what_another_history_has_no_longer_in_memory_may_come_when_one_gives_way() {
        let (spread, now) = story(|spread, now| spread.note_apart(2, now + WITHIN * 2));
        spread.check(now + WITHIN * 3 + GIVE_UP).unwrap();
        assert!(spread.check(now + WITHIN * 4 + GIVE_UP).is_err());
    }

    #[test]
    fn what_was_lost_in_full_queues_is_to_be_repaired_once_they_are_not() {
        let (mut spread, now) = story(|spread, now| spread.note_loss(true, now));
        spread.check(now + WITHIN * 2).unwrap();
        spread.note_loss(false, now + WITHIN * 2);
        spread.check(now + WITHIN * 3 + GOSSIP).unwrap();
        assert!(spread.check(now + WITHIN * 4 + GOSSIP).is_err());
    }
}

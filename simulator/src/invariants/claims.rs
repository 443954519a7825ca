//! A key runs once: within one history, only one claim of it wins, unless that was withdrawn. A key is held only by a
//! claim that won, and the recorded end of a run is the real one.

use std::collections::{BTreeMap, BTreeSet};

use group::service::{Run, RunKey, RunState};
use history::{Lineage, MessageId};
use overlay::PeerId;

use super::{History, Verdict};

/// The claims of a run.
#[derive(Debug, Default)]
pub struct Claims {
    keys: BTreeSet<RunKey>,
    /// The claim that holds each key in each history, and how its run has ended.
    winners: BTreeMap<(History, RunKey), (u64, Option<RunState>)>,
    /// The last index that the member of each winning claim had confirmed when it won.
    won_at: BTreeMap<u64, u64>,
    /// The entries of all claims that have won.
    entries: BTreeSet<MessageId>,
    /// The number of claims that have won.
    pub won: u64,
    /// The number of claims that found their key taken.
    pub taken: u64,
}

impl Claims {
    /// Notes that somebody claims a key.
    pub fn note_claimed(&mut self, key: RunKey) {
        self.keys.insert(key);
    }

    /// Returns every key that was claimed.
    pub fn keys(&self) -> impl Iterator<Item = RunKey> {
        self.keys.iter().copied()
    }

    /// Notes that a claim has won.
    ///
    /// # Errors
    ///
    /// Another has won the key, and has not withdrawn.
    pub fn note_won(&mut self, history: History, key: RunKey, (claim, id): (u64, MessageId)) -> Verdict {
        self.won += 1;
        self.entries.insert(id);
        match self.winners.insert((history, key), (claim, None)) {
            Some((first, _)) => Err(format!("single runner: claims {first} and {claim} have both won {key:?}")),
            None => Ok(()),
        }
    }

    /// Notes where in a log a claim has won.
    ///
    /// # Errors
    ///
    /// Another claim won the key in an earlier history, before this one forked from it.
    pub fn note_place(&mut self, key: RunKey, claim: u64, lineage: &Lineage<PeerId>, index: u64) -> Verdict {
        self.won_at.insert(claim, index);
        for ((history, won), (first, ..)) in &self.winners {
            let is_inherited = || self.won_at.get(first).is_some_and(|index| lineage.at(*index) == *history);
            if *won == key && *history != lineage.history_id() && is_inherited() {
                return Err(format!("single runner: claim {claim} wins {key:?}, which {first} won before the fork"));
            }
        }
        Ok(())
    }

    /// Notes that a claim has found its key taken.
    ///
    /// # Errors
    ///
    /// It is told of a run whose claim has not won, although that claim was confirmed at level 2, which records beginnings.
    pub fn note_taken(&mut self, run: &Run, records_beginning: bool) -> Verdict {
        self.taken += 1;
        if records_beginning && !self.entries.contains(&run.claim) {
            return Err(format!("honest verdicts: a claim has lost to {run:?}, which has not won"));
        }
        Ok(())
    }

    /// Notes how the run of a claim has ended. Without a state it never began.
    pub fn note_ended(&mut self, claim: u64, state: Option<RunState>) {
        self.winners.retain(|_, (winner, end)| {
            *end = end.or(state.filter(|_| *winner == claim));
            *winner != claim || state.is_some()
        });
    }

    /// Checks a key's run at rest, as the process that claimed it sees it.
    ///
    /// # Errors
    ///
    /// No caller was told that it has won, or the run has ended otherwise.
    pub fn check_at_rest(&self, key: RunKey, run: &Run) -> Verdict {
        let mut winners = self.winners.iter().filter(|((_, won), _)| *won == key);
        if winners.any(|(_, (_, end))| end.unwrap_or(RunState::Running) == run.state) {
            return Ok(());
        }
        Err(format!("recorded runs: {key:?} is held as {run:?}, and no such run has taken place"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_second_winner_is_noticed_unless_the_first_has_withdrawn() {
        let (mut claims, key) = (Claims::default(), "backup".parse().unwrap());
        let won = |claim: u64| (claim, format!("{}:{claim}", uuid::Uuid::nil()).parse().unwrap());
        claims.note_won(None, key, won(1)).unwrap();
        claims.note_ended(1, None);
        claims.note_won(None, key, won(2)).unwrap();
        claims.note_ended(2, Some(RunState::Lost));
        assert!(claims.note_won(None, key, won(3)).is_err());
    }
}

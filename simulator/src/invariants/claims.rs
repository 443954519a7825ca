//! A key runs once: within one history, only one claim of it wins, unless that was withdrawn. A key is held only by a
//! claim that won, and the recorded end of a run is the real one.

use std::collections::{BTreeMap, BTreeSet};

use group::service::{Run, RunKey, RunState};
use history::Regime;
use overlay::PeerId;

use super::Verdict;

type History = Option<Regime<PeerId>>;

/// The claims of a run.
#[derive(Debug, Default)]
pub struct Claims {
    keys: BTreeSet<RunKey>,
    /// The claim that holds each key in each history, and how its run has ended.
    winners: BTreeMap<(History, RunKey), (u64, Option<RunState>)>,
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
    pub fn note_won(&mut self, history: History, key: RunKey, claim: u64) -> Verdict {
        self.won += 1;
        match self.winners.insert((history, key), (claim, None)) {
            Some((first, _)) => Err(format!("single runner: claims {first} and {claim} have both won {key:?}")),
            None => Ok(()),
        }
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
        claims.note_won(None, key, 1).unwrap();
        claims.note_ended(1, None);
        claims.note_won(None, key, 2).unwrap();
        claims.note_ended(2, Some(RunState::Lost));
        assert!(claims.note_won(None, key, 3).is_err());
    }
}

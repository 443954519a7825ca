//! Checks the tokens of a gateway's clients, and limits their guesses (pure).
//!
//! A wrong token ends its connection, but a guesser could open many. So wrong tokens are also counted for the *source*,
//! the address from which they come. After ten in a minute, even the right one is refused from there until that minute
//! is over, so further guesses reveal nothing.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::time::{Duration, Instant};

use transport::Source;

use crate::admission::gateway_token::GatewayToken;

/// The wrong tokens from one source in [`WINDOW`]. Then the gateway refuses every token from there.
const MAX_WRONG: u32 = 10;

/// The time after which a source may guess again.
const WINDOW: Duration = Duration::from_secs(60);

/// The most sources with wrong tokens that a gateway remembers.
const MAX_SOURCES: usize = 1024;

/// The guard: the token, and the sources of wrong ones.
#[derive(Debug, Default)]
pub(super) struct Guard {
    token: Option<GatewayToken>,
    /// The sources of wrong tokens: the time of the first one, and their number since.
    wrong: BTreeMap<Source, (Instant, u32)>,
}

impl Guard {
    pub(super) fn new(token: Option<GatewayToken>) -> Self {
        Self { token: token.filter(|token| !token.is_waived()), wrong: BTreeMap::new() }
    }

    /// Returns true if clients must say a token before they join.
    pub(super) fn asks(&self) -> bool {
        self.token.is_some()
    }

    /// Checks a token. Returns false if it is wrong, or if too many wrong ones came from there. Without a token of its
    /// own, a gateway takes any.
    pub(super) fn handle_token(&mut self, given: &[u8], from: IpAddr, now: Instant) -> bool {
        let Some(token) = &self.token else { return true };
        let source = Source::from(from);
        self.wrong.retain(|_, (since, _)| now < *since + WINDOW);
        if self.wrong.get(&source).is_some_and(|(_, count)| *count >= MAX_WRONG) {
            return false;
        }
        let is_right = token.is(given);
        if !is_right {
            self.count(source, now);
        }
        is_right
    }

    /// Counts a wrong token. If the table is full, the source with the oldest entry is forgotten.
    fn count(&mut self, source: Source, now: Instant) {
        if self.wrong.len() == MAX_SOURCES && !self.wrong.contains_key(&source) {
            let earliest = self.wrong.iter().min_by_key(|(_, (since, _))| *since).map(|(source, _)| *source);
            if let Some(earliest) = earliest {
                self.wrong.remove(&earliest);
            }
        }
        self.wrong.entry(source).or_insert((now, 0)).1 += 1;
    }
}

#[cfg(test)]
#[path = "guard_tests.rs"]
mod tests;

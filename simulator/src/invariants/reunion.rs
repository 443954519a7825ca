//! Members that could reach each other for 30 s are one group, if one has the other's valid address among its voters or
//! latest peers and neither was removed.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use overlay::PeerId;

use super::Verdict;

/// The number of latest peers that a member must keep dialling.
pub const LATEST: usize = 16;

const WITHIN: Duration = Duration::from_secs(30);

/// The time since which each such pair has been apart.
#[derive(Debug, Default)]
pub struct Reunion(BTreeMap<(PeerId, PeerId), Instant>);

impl Reunion {
    /// Takes the pairs that are apart at this moment.
    ///
    /// # Errors
    ///
    /// One has been apart for too long.
    pub fn check(&mut self, apart: Vec<(PeerId, PeerId)>, now: Instant) -> Verdict {
        self.0 = apart.into_iter().map(|pair| (pair, self.0.get(&pair).copied().unwrap_or(now))).collect();
        let late = self.0.iter().find(|(_, since)| **since + WITHIN < now);
        late.map_or(Ok(()), |((one, other), _)| Err(format!("{one} could reach {other} for 30 s, and they stay apart")))
    }
}

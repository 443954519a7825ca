//! The settings of an election: how often a leader sends heartbeats, and how long the others wait for them.
//!
//! Shorter times replace a hung leader sooner, but mistake more pauses for failures. By default, a leader that hangs is
//! doubted after one second, which is four heartbeats. The other waits are derived from these settings here.

use std::time::Duration;

/// The number of highest-ranked peers that ask each other about a silent leader.
///
/// If all peers asked all, a hundred peers would send twenty thousand messages just when one of them is in trouble.
/// Seven are enough: if a majority of them hears no leader, the fault is the leader's and not their own. The leader's
/// successor is among them unless seven fail at once. A round costs at most 2 * 7 * 6 messages in a group of any size.
pub(crate) const MAX_PROBED: usize = 7;

/// The time that a member must be reachable without a break to add to a leader's weight.
///
/// Two leaders that meet compare how many members each brings. Members that have just met both count for neither. Two
/// seconds are longer than the meeting takes, and shorter than the time after which people call a group stable.
pub(crate) const WEIGHT_WINDOW: Duration = Duration::from_secs(2);

/// What a majority of the fixed voters adds to a leader's weight. It is more than any group has members, because only
/// the leader with that majority can be running the group's work.
pub(crate) const MAJORITY_WEIGHT: u32 = 1 << 16;

/// The longest time from the end of a hold to a fall that doubles it.
///
/// A flapping link fails several times a minute. A machine that reboots twice a day must not pay for it.
pub(crate) const FLAP_WINDOW: Duration = Duration::from_secs(60);

/// The settings of an election, the same for all members of a group.
///
/// Members with different settings still elect safely, but the least patient one sets the pace of the trouble.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Config {
    /// The interval of a leader's heartbeats. Default 250 ms.
    ///
    /// A longer interval saves n - 1 small messages a beat, and delays what depends on beats. A peer whose own link to
    /// the leader has ended waits for two beats. A newcomer waits for at most one beat to learn the leader.
    pub heartbeat: Duration,
    /// The longest silence of a reachable leader before its followers doubt it. Default 1 s, at least two heartbeats.
    ///
    /// A longer timeout delays the replacement of a leader that hangs. (The others replace a killed leader at once,
    /// whatever the timeout.) If it is shorter than the pauses of the slowest machine, each pause causes a round of
    /// questions. Four heartbeats forgive three lost ones. A fifth of the timeout is the wait for any one answer.
    pub timeout: Duration,
    /// The time that a higher-ranked arrival stays reachable before it asks to take over. Default 2 s.
    ///
    /// A longer hold keeps a leader longer that is not the highest-ranked. A shorter one lets a flapping link move the
    /// leadership to and fro.
    pub hold: Duration,
    /// The limit of `hold`, which doubles for each fall within a minute of the last hold's end. Default 60 s.
    ///
    /// A higher limit spares the group more of a flapping peer, and keeps a cured one waiting for longer.
    pub hold_max: Duration,
}

impl Default for Config {
    fn default() -> Self {
        Self {
            heartbeat: Duration::from_millis(250),
            timeout: Duration::from_secs(1),
            hold: Duration::from_secs(2),
            hold_max: Duration::from_secs(60),
        }
    }
}

impl Config {
    /// Returns the longest wait for an answer, or for a `Coordinator` that is due: a fifth of the timeout.
    pub fn answer_timeout(&self) -> Duration {
        self.timeout / 5
    }

    /// Returns the greatest age at which one peer's news of the leader calms another that asks.
    ///
    /// The last beat of a living leader is at most half a timeout old. That of a leader that fell silent is a whole
    /// timeout old. Three quarters lie between. So peers that heard the same last beat, some milliseconds apart, do not
    /// calm each other.
    pub(crate) fn fresh(&self) -> Duration {
        self.timeout * 3 / 4
    }

    /// Returns the silence that casts doubt on a leader without proving anything.
    pub(crate) fn two_heartbeats(&self) -> Duration {
        self.heartbeat.saturating_mul(2).min(self.timeout)
    }
}

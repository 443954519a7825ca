//! The limits that can fill up, and the reasons for a refusal.
//!
//! `Full` tells a caller why it was refused, for example because a guest's upload exceeds their quota. `Capacity` names
//! the limits whose usage a member reports, so that an operator can act before one is reached. `Shares` limits the rate
//! of each sender separately, so that one who floods does not hold up the others.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use secure::TokenBucket;
use thiserror::Error;

use crate::file::size;

/// The most guests since the URL was last replaced. A member takes twice as many from others, so that members who
/// filled the last places at the same time still agree.
pub(crate) const MAX_GUESTS: usize = 10_000;

/// The group has recorded as much as it can, or a guest has used up their share.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Error)]
#[non_exhaustive]
pub enum Full {
    /// There is no room for another guest.
    #[error("{MAX_GUESTS} guests have used this URL: a member can replace it with @web new")]
    Guests,
    /// A guest has sent files and retracted messages too often.
    #[error("you have sent files, and edited or retracted messages too often: try again in a minute, or ask a member")]
    Share,
    /// A file does not fit into what is left of a guest's quota.
    #[error("your file does not fit: {} of your {} are free: retract earlier files", size(*free), size(*quota))]
    GuestQuota {
        /// The part of the quota that is free, in bytes.
        free: u64,
        /// The quota.
        quota: u64,
    },
}

/// Something that fills up and does not empty by itself within minutes.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
#[non_exhaustive]
pub enum Capacity {
    /// The bytes of the files that this member holds.
    Files,
    /// The guests of the present URL.
    Guests,
    /// The private messages that wait at this member for their recipients.
    Waiting,
    /// The private messages that this member keeps until its reader has seen them.
    Unseen,
    /// The group's decisions about removed members.
    Removals,
    /// The keys of `--locks`, by their number or their bytes.
    Keys,
    /// The sessions of `--locks`, including the holders and waiters of named locks.
    Sessions,
    /// The keys that `run --once` has claimed within the last hour.
    OnceKeys,
    /// The unread private messages that this member keeps for one guest, or for all.
    Unread,
    /// The messages that wait for a quorum, by their number or their bytes.
    Unconfirmed,
    /// The bytes of the file system that holds this member's data directory, whoever has written them.
    Disk,
}

/// Returns the part of a limit that is used.
pub(crate) fn ratio(used: usize, most: usize) -> f64 {
    used as f64 / most as f64
}

/// A token bucket for each key.
#[derive(Clone, Debug)]
pub(crate) struct Shares<K> {
    burst: u32,
    interval: Duration,
    /// A key that has taken nothing lately needs none.
    buckets: BTreeMap<K, TokenBucket>,
}

impl<K: Ord> Shares<K> {
    /// Each key may take `burst` at once, and then one in each `interval`.
    pub(crate) fn new((burst, interval): (u32, Duration)) -> Self {
        Self { burst, interval, buckets: BTreeMap::new() }
    }

    /// Takes one out of a share. Returns false if that is used up.
    pub(crate) fn take(&mut self, key: K, now: Instant) -> bool {
        // Tidying up only at these sizes keeps the cost of a call constant on average.
        if self.buckets.len().is_power_of_two() {
            self.buckets.retain(|_, bucket| !bucket.is_full(now));
        }
        self.buckets.entry(key).or_insert(TokenBucket::with_interval(self.interval, self.burst, now)).try_take(now)
    }
}

//! Decides which old once-keys a group still remembers, although a thousand later ones have pushed them out.
//!
//! A once-key such as `backup-2026-12-29` keeps its job from running twice only while the group remembers it, and the
//! ordinary record holds 1,000. A job that runs every minute fills that in 17 hours, and would let the daily backup run
//! again on the same day. So at level 3 of the group's rules, a key that is pushed out moves to a *reserve*.
//!
//! The reserve is limited too, and gives up the keys that are least likely to be claimed again. It judges by a key's
//! family, which is its text without the digits: all `poll-…` keys are one family, and all `backup-…` keys another.
//!
//! These rules decide who wins a claim, so all members must apply the same ones, and changing them needs a new level.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::RunKey;
use super::name::Family;

/// The most keys in the reserve. With the longest names of runners they take 90 KiB of a snapshot.
pub(super) const MAX_RESERVED: usize = 400;

/// A key leaves the reserve once its family has this many newer ones, even if there is room.
const MAX_PER_FAMILY: usize = 64;

/// A key's family, and whether the key has moved to the reserve.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct Kinship {
    pub(super) family: Family,
    pub(super) is_reserved: bool,
}

/// How much a key deserves its place in the reserve, the least first. The number is that of the newer keys in its
/// family.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Worth {
    /// Its job has run at least twice since.
    Superseded(Reverse<usize>),
    /// It has no relatives, as happens to each key with a random id. A flood of those must not push out a recurring
    /// job.
    Single,
    /// It is the second newest or the newest of a recurring job.
    Recent(Reverse<usize>),
}

/// Returns the keys that must leave the reserve. It takes all keys that have a family, the oldest first. That includes
/// those of the ordinary record, which count as newer relatives but are never returned.
pub(super) fn surplus(keys: &[(RunKey, Kinship)]) -> Vec<RunKey> {
    let mut sizes = BTreeMap::<Family, usize>::new();
    for (_, kinship) in keys {
        *sizes.entry(kinship.family).or_default() += 1;
    }
    // The keys come oldest first, so the relatives that the loop has not seen yet are the newer ones.
    let mut unseen = sizes.clone();
    let mut reserved = Vec::new();
    for (key, Kinship { family, is_reserved }) in keys {
        let newer = unseen.entry(*family).or_default();
        *newer -= 1;
        let worth = match *newer {
            0 if sizes[family] == 1 => Worth::Single,
            0 | 1 => Worth::Recent(Reverse(*newer)),
            _ => Worth::Superseded(Reverse(*newer)),
        };
        if *is_reserved {
            reserved.push((worth, *key));
        }
    }
    // The sort is stable, so the oldest of equal worth goes first.
    reserved.sort_by_key(|(worth, _)| *worth);
    // `Reverse` makes more newer relatives mean less worth, so these keys have at least `MAX_PER_FAMILY` of them.
    let outdated = reserved.partition_point(|(worth, _)| *worth <= Worth::Superseded(Reverse(MAX_PER_FAMILY)));
    let excess = reserved.len().saturating_sub(MAX_RESERVED);
    // Both the outdated keys and the excess are at the front, so what remains here is what must leave.
    reserved.truncate(outdated.max(excess));
    reserved.into_iter().map(|(_, key)| key).collect()
}

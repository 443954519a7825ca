//! The keys that stay on record at level 3 although a thousand later ones have pushed them out.
//!
//! One minutely job fills the record in 17 hours, and would let a daily one run twice. So the newest keys of each
//! family move to a reserve. These rules decide who wins a claim, and changing them needs a new level.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::RunKey;
use super::name::Family;

/// The most keys in the reserve. With the longest names of runners they take 90 KiB of a snapshot.
pub(super) const MAX_RESERVED: usize = 400;

/// A key leaves the reserve once its family has this many newer ones.
const MAX_PER_FAMILY: usize = 64;

/// What level 3 knows of a key.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct Kinship {
    pub(super) family: Family,
    pub(super) is_reserved: bool,
}

/// How much a key deserves its place, the least first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Worth {
    /// Its family has so many newer keys.
    Superseded(Reverse<usize>),
    /// It has no relatives, as happens to each key with a random id.
    Single,
    /// It is the second newest or the newest of a recurring job.
    Recent(Reverse<usize>),
}

/// Returns the keys that must leave the reserve. It takes all keys that have a family, the oldest first.
pub(super) fn surplus(keys: &[(RunKey, Kinship)]) -> Vec<RunKey> {
    let mut unseen = BTreeMap::<Family, usize>::new();
    for (_, kinship) in keys {
        *unseen.entry(kinship.family).or_default() += 1;
    }
    let sizes = unseen.clone();
    let mut reserved = Vec::new();
    for (key, Kinship { family, is_reserved }) in keys {
        let newer = *unseen.entry(*family).and_modify(|count| *count -= 1).or_default();
        let worth = match newer {
            _ if sizes[family] == 1 => Worth::Single,
            0 | 1 => Worth::Recent(Reverse(newer)),
            _ => Worth::Superseded(Reverse(newer)),
        };
        reserved.extend(is_reserved.then_some((worth, *key)));
    }
    // The sort is stable, so the oldest of equal worth goes first.
    reserved.sort_by_key(|(worth, _)| *worth);
    let outdated = reserved.partition_point(|(worth, _)| *worth <= Worth::Superseded(Reverse(MAX_PER_FAMILY)));
    reserved.truncate(outdated.max(reserved.len().saturating_sub(MAX_RESERVED)));
    reserved.into_iter().map(|(_, key)| key).collect()
}

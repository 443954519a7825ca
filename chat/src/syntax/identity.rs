//! Decides whether two messages from a webhook are about the same alert.
//!
//! A resolution must end the alert that it is about and no other, although the two texts differ. So the parser reduces
//! each alert to an [`Identity`]: a *scope*, which stands for the hook and the alert's name or group, and a set of
//! *traits*, which tell alerts within that scope apart. Both are kept as hashes.
//!
//! A resolution ends an alert if their scopes are equal and the traits of one include all traits of the other:
//!
//! | text | scope | traits | ends the first row? |
//! | --- | --- | --- | --- |
//! | `[FIRING:1] DiskFull (db1 critical)` | `DiskFull` | `db1`, `critical` | |
//! | `[RESOLVED] DiskFull (db1)` | `DiskFull` | `db1` | yes |
//! | `[RESOLVED] DiskFull` | `DiskFull` | none | yes |
//! | `[RESOLVED] DiskFull (db2)` | `DiskFull` | `db2` | no |
//!
//! Members store identities and exchange their ids, so the hashes must never change.

use serde::{Deserialize, Serialize};

use crate::id::AlertId;

/// The most traits that an identity keeps. If there are more, one hash of them all takes their place.
const MAX_TRAITS: usize = 32;

/// Identifies an alert, or the alerts that a resolution ends.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Identity {
    /// The hash of the hook, and of a series or a name. Posts in different scopes never affect each other.
    pub scope: u64,
    /// The id under which people and other members refer to the alert.
    pub id: AlertId,
    /// The sorted hashes of what tells it apart within its scope. Without any, it stands for the whole scope.
    traits: Vec<u64>,
}

/// Tells apart the senders that post groups of alerts to one hook. It is the hash of their `externalURL`, if any.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Source(Option<u64>);

impl Source {
    pub(super) fn new(address: Option<&str>) -> Self {
        Self(address.map(|address| hash(&[address.as_bytes()])))
    }

    /// Returns true if the sender gives its address. Those that do not may be any number of different ones.
    pub fn is_named(self) -> bool {
        self.0.is_some()
    }
}

impl Identity {
    /// Returns the identity that stands for all alerts of a scope.
    pub fn of_scope(scope: u64) -> Self {
        Self::new(scope, [])
    }

    /// Creates an identity. The order of the traits does not matter, and neither do repeats among them.
    pub(super) fn new<'a>(scope: u64, traits: impl IntoIterator<Item = &'a str>) -> Self {
        let mut trait_hashes = Vec::new();
        for text in traits {
            trait_hashes.push(hash(&[text.as_bytes()]));
        }
        trait_hashes.sort_unstable();
        trait_hashes.dedup();

        let trait_bytes: Vec<u8> = trait_hashes.iter().flat_map(|hash| hash.to_be_bytes()).collect();
        let id = hash(&[&scope.to_be_bytes(), &trait_bytes]);
        if trait_hashes.len() > MAX_TRAITS {
            // The id depends on all traits, so equal sets still match. A subset of them does not.
            trait_hashes = vec![id];
        }
        Self { scope, id: AlertId(id), traits: trait_hashes }
    }

    /// Returns an identity with another id but the same scope and traits, so that the same resolutions end it.
    pub(super) fn variant(&self, name: &str) -> Self {
        let id = hash(&[&self.id.0.to_be_bytes(), name.as_bytes()]);
        Self { id: AlertId(id), ..self.clone() }
    }

    /// Returns its trait, if it has exactly one. For an alert in a group that is the hash of its name and labels, which
    /// is the same in every group.
    pub fn sole_trait(&self) -> Option<u64> {
        if let [only] = self.traits[..] { Some(only) } else { None }
    }

    /// Returns true if the resolution of either ends the other.
    pub fn overlaps(&self, other: &Self) -> bool {
        self.scope == other.scope && (self.has_all_traits_of(other) || other.has_all_traits_of(self))
    }

    fn has_all_traits_of(&self, other: &Self) -> bool {
        other.traits.iter().all(|hash| self.traits.contains(hash))
    }
}

/// Returns the first 8 bytes of the BLAKE3 hash of some byte strings.
pub(super) fn hash(parts: &[&[u8]]) -> u64 {
    let mut hasher = blake3::Hasher::new();
    for part in parts {
        // Without the lengths, `ab` and `c` would have the same hash as `a` and `bc`.
        hasher.update(&(part.len() as u64).to_be_bytes());
        hasher.update(part);
    }
    let digest = hasher.finalize();
    u64::from_be_bytes(*digest.as_bytes().first_chunk().expect("a hash has 32 bytes"))
}

//! What makes two posts be about the same alert.

use serde::{Deserialize, Serialize};

use crate::id::AlertId;

/// The most traits of an identity. Any more count as one.
const MAX_TRAITS: usize = 32;

/// An alert, or the alerts that a resolution ends.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Identity {
    /// The hash of the hook, and of a series or a name. Posts in different scopes never affect each other.
    pub scope: u64,
    /// Its id.
    pub id: AlertId,
    /// The hashes of what tells it apart within its scope, in order. Without any, it stands for the whole scope.
    traits: Vec<u64>,
}

impl Identity {
    pub(super) fn new<'a>(scope: u64, traits: impl IntoIterator<Item = &'a str>) -> Self {
        let mut traits: Vec<_> = traits.into_iter().map(|it| hash(&[it.as_bytes()])).collect();
        traits.sort_unstable();
        traits.dedup();
        let bytes: Vec<_> = traits.iter().flat_map(|it| it.to_be_bytes()).collect();
        let id = hash(&[&scope.to_be_bytes(), &bytes]);
        Self { scope, id: AlertId(id), traits: if traits.len() > MAX_TRAITS { vec![id] } else { traits } }
    }

    /// Returns another alert, which the same resolutions end.
    pub(super) fn variant(&self, name: &str) -> Self {
        Self { id: AlertId(hash(&[&self.id.0.to_be_bytes(), name.as_bytes()])), ..self.clone() }
    }

    /// Returns true if the resolution of either ends the other.
    pub fn overlaps(&self, other: &Self) -> bool {
        let includes = |all: &Self, some: &Self| some.traits.iter().all(|it| all.traits.contains(it));
        self.scope == other.scope && (includes(self, other) || includes(other, self))
    }
}

pub(super) fn hash(parts: &[&[u8]]) -> u64 {
    let mut hasher = blake3::Hasher::new();
    for part in parts {
        hasher.update(&(part.len() as u64).to_be_bytes()).update(part);
    }
    u64::from_be_bytes(*hasher.finalize().as_bytes().first_chunk().expect("a hash has 32 bytes"))
}

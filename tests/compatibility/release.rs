//! The releases that `scripts/compatibility` has built.

use std::env;
use std::path::PathBuf;

/// A release, by its commit.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Release(&'static str);

pub(crate) const V0_1_0: Release = Release("ccda346");
pub(crate) const V0_1_1: Release = Release("73ed25f");
pub(crate) const V0_1_2: Release = Release("cfab34b");

/// The oldest comes first.
const RELEASES: [Release; 3] = [V0_1_0, V0_1_1, V0_1_2];

impl Release {
    /// Returns this release and all later ones, so that a test names only the first that has its feature.
    pub(crate) fn and_later(self) -> impl Iterator<Item = Self> {
        RELEASES.into_iter().skip_while(move |release| *release != self)
    }

    /// Returns a path in the release's sources.
    pub(crate) fn path(self, path: &str) -> PathBuf {
        let releases = env::var_os("MESH_RELEASES").expect("`scripts/check compatibility` sets MESH_RELEASES");
        PathBuf::from(releases).join(self.0).join(path)
    }

    pub(crate) fn node(self) -> PathBuf {
        self.path("bin/node")
    }

    pub(crate) fn kv(self) -> PathBuf {
        self.path("bin/kv")
    }
}

//! The releases that `scripts/compatibility` has built.

use std::env;
use std::path::{Path, PathBuf};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Release {
    commit: &'static str,
    /// The highest level that it knows, at which it also founds a group. It is 0 if the release lacks `--voters`.
    pub(crate) level: u8,
}

pub(crate) const V0_1_0: Release = Release { commit: "ccda346", level: 0 };
pub(crate) const V0_1_1: Release = Release { commit: "73ed25f", level: 1 };
pub(crate) const V0_1_2: Release = Release { commit: "cfab34b", level: 2 };
pub(crate) const V0_1_3: Release = Release { commit: "b3d5b3bc", level: 3 };
pub(crate) const V0_1_4: Release = Release { commit: "d83d7e42", level: 3 };

/// The oldest comes first.
const RELEASES: [Release; 5] = [V0_1_0, V0_1_1, V0_1_2, V0_1_3, V0_1_4];

impl Release {
    /// Returns this release and all later ones, so that a test names only the first that has its feature.
    ///
    /// Unless `MESH_ALL_RELEASES` is 1, it returns only the latest. The result is never empty.
    pub(crate) fn and_later(self) -> impl Iterator<Item = Self> {
        let position = RELEASES.iter().position(|release| *release == self).expect("RELEASES lists every release");
        let wants_all = env::var_os("MESH_ALL_RELEASES").is_some_and(|value| value == "1");
        RELEASES.into_iter().skip(if wants_all { position } else { RELEASES.len() - 1 })
    }

    /// Returns a path in the release's sources.
    pub(crate) fn path(self, path: &str) -> PathBuf {
        let releases = env::var_os("MESH_RELEASES").expect("`scripts/check compatibility` sets MESH_RELEASES");
        let folder = PathBuf::from(releases).join(self.commit);
        assert!(folder.exists(), "{} is missing: run `scripts/compatibility --all --build`", folder.display());
        folder.join(path)
    }

    pub(crate) fn node(self) -> PathBuf {
        self.path("bin/node")
    }

    /// Returns true for this release's program, which need not be built.
    pub(crate) fn is_node(self, program: &Path) -> bool {
        program.ends_with(Path::new(self.commit).join("bin/node"))
    }

    pub(crate) fn kv(self) -> PathBuf {
        self.path("bin/kv")
    }
}

//! The release that `scripts/compatibility` has built.

use std::env;
use std::path::PathBuf;

/// The releases, the latest first. The file explains its lines.
const LIST: &str = include_str!("../releases.txt");

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Release {
    commit: &'static str,
}

impl Release {
    pub(crate) fn latest() -> Self {
        let line = LIST.lines().find(|line| !line.is_empty() && !line.starts_with('#')).expect("there is a release");
        Self { commit: line.split_whitespace().nth(1).expect("a line has a version and a commit") }
    }

    /// Returns a path in the release's sources.
    pub(crate) fn path(self, path: &str) -> PathBuf {
        let releases = env::var_os("MESH_RELEASES").expect("`scripts/check compatibility` sets MESH_RELEASES");
        let folder = PathBuf::from(releases).join(self.commit);
        assert!(folder.exists(), "{} is missing: run `scripts/compatibility --build`", folder.display());
        folder.join(path)
    }

    pub(crate) fn node(self) -> PathBuf {
        self.path("bin/node")
    }

    pub(crate) fn kv(self) -> PathBuf {
        self.path("bin/kv")
    }
}

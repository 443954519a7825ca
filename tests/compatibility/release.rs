//! The releases that `scripts/compatibility` has built.

use std::env;
use std::path::{Path, PathBuf};

/// The releases, the latest first. The file explains its lines.
const LIST: &str = include_str!("../releases.txt");

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Release {
    version: &'static str,
}

// A release needs a name here only if a test singles it out.
pub(crate) const V0_1_0: Release = Release { version: "0.1.0" };
pub(crate) const V0_1_1: Release = Release { version: "0.1.1" };
pub(crate) const V0_1_2: Release = Release { version: "0.1.2" };
pub(crate) const V0_1_3: Release = Release { version: "0.1.3" };
pub(crate) const V0_1_4: Release = Release { version: "0.1.4" };
pub(crate) const V0_1_5: Release = Release { version: "0.1.5" };

/// One line of the list.
struct Entry {
    release: Release,
    commit: &'static str,
    level: u8,
}

impl Release {
    pub(crate) fn latest() -> Self {
        entries()[0].release
    }

    /// Returns this release and all later ones, so that a test names only the first that has its feature.
    ///
    /// Unless `MESH_ALL_RELEASES` is 1, it returns only the latest. The result is never empty.
    pub(crate) fn and_later(self) -> impl Iterator<Item = Self> {
        let mut releases: Vec<_> = entries().iter().map(|entry| entry.release).collect();
        let position = releases.iter().position(|release| *release == self).expect("the list has every release");
        let wants_all = env::var_os("MESH_ALL_RELEASES").is_some_and(|value| value == "1");
        releases.truncate(if wants_all { position + 1 } else { 1 });
        releases.into_iter().rev()
    }

    /// Returns the highest level that it knows, at which it also founds a group. That is 0 if it lacks `--voters`.
    pub(crate) fn level(self) -> u8 {
        self.entry().level
    }

    /// Returns a path in the release's sources.
    pub(crate) fn path(self, path: &str) -> PathBuf {
        let releases = env::var_os("MESH_RELEASES").expect("`scripts/check compatibility` sets MESH_RELEASES");
        let folder = PathBuf::from(releases).join(self.entry().commit);
        assert!(folder.exists(), "{} is missing: run `scripts/compatibility --all --build`", folder.display());
        folder.join(path)
    }

    pub(crate) fn node(self) -> PathBuf {
        self.path("bin/node")
    }

    /// Returns true for this release's program, which need not be built.
    pub(crate) fn is_node(self, program: &Path) -> bool {
        program.ends_with(Path::new(self.entry().commit).join("bin/node"))
    }

    pub(crate) fn kv(self) -> PathBuf {
        self.path("bin/kv")
    }

    fn entry(self) -> Entry {
        entries().into_iter().find(|entry| entry.release == self).expect("the list has every release")
    }
}

fn entries() -> Vec<Entry> {
    let mut entries = Vec::new();
    for line in LIST.lines().filter(|line| !line.is_empty() && !line.starts_with('#')) {
        let words: Vec<_> = line.split_whitespace().collect();
        let [version, commit, level] = words[..] else { panic!("`{line}` is not a version, a commit and a level") };
        entries.push(Entry { release: Release { version }, commit, level: level.parse().unwrap() });
    }
    entries
}

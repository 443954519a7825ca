//! A directory that can lose power. `disk.c` records what the syncs of a program have made durable in it.
//!
//! It promises no more than POSIX: a file's sync saves its content, and only its directory's sync saves its name.

use std::fs::{self, DirBuilder, File};
use std::io::Write as _;
use std::os::unix::fs::{DirBuilderExt as _, MetadataExt as _, OpenOptionsExt as _, symlink};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::OnceLock;

use mesh_tests::program;

use crate::preload;

pub(super) struct Disk {
    root: PathBuf,
    record: PathBuf,
}

/// What is left of a file or a directory.
enum Remains {
    File(Vec<u8>),
    Directory(Vec<(String, Remains)>),
}

impl Disk {
    /// Creates an empty disk, with its record beside it.
    pub(super) fn new(root: PathBuf) -> Self {
        let disk = Self { record: root.with_extension("record"), root };
        fs::create_dir(&disk.record).unwrap();
        disk.restore(&disk.root, Remains::Directory(Vec::new()));
        disk
    }

    /// Returns a command whose syncs are recorded.
    pub(super) fn command(&self, program: &Path) -> Command {
        let mut command = program::clean(program);
        command.env("LD_PRELOAD", library()).env("DISK_RECORD", &self.record);
        command
    }

    /// Lets syncs succeed without any effect, if their absolute paths match a shell pattern.
    pub(super) fn ignore(&self, pattern: &str) {
        symlink(format!("ignore {pattern}"), self.record.join("flaw")).unwrap();
    }

    /// Has the program killed just before a sync of such a path. The next one has the number 1.
    pub(super) fn kill_at(&self, number: usize, pattern: &str) {
        symlink(format!("kill {number} {pattern}"), self.record.join("flaw")).unwrap();
    }

    /// Ends either flaw.
    pub(super) fn mend(&self) {
        let _ = fs::remove_file(self.record.join("flaw"));
    }

    /// Takes each file and directory back to its last sync, unless the system `has_flushed` it of its own accord. No
    /// program may be using the disk.
    pub(super) fn lose_power(&self, has_flushed: &mut dyn FnMut(&Path) -> bool) {
        let remains = self.remains(&self.root, &key_of(&self.root).unwrap(), has_flushed);
        fs::remove_dir_all(&self.root).unwrap();
        fs::remove_dir_all(&self.record).unwrap();
        fs::create_dir(&self.record).unwrap();
        self.restore(&self.root, remains);
    }

    fn remains(&self, path: &Path, key: &str, has_flushed: &mut dyn FnMut(&Path) -> bool) -> Remains {
        let is_current = key_of(path).as_deref() == Some(key) && has_flushed(path);
        let synced = || fs::read(self.record.join(key)).unwrap_or_default();
        if key.starts_with('f') {
            return Remains::File(if is_current { fs::read(path).unwrap() } else { synced() });
        }
        let list = if is_current { list(path) } else { String::from_utf8(synced()).unwrap() };
        let entries = list.lines().map(|line| line.split_once(' ').unwrap());
        let entries = entries.map(|(key, name)| (name.into(), self.remains(&path.join(name), key, has_flushed)));
        Remains::Directory(entries.collect())
    }

    /// Creates a file or a directory, and records it as synced.
    fn restore(&self, path: &Path, remains: Remains) {
        let synced = match remains {
            Remains::File(bytes) => {
                File::options().write(true).create_new(true).mode(0o600).open(path).unwrap().write_all(&bytes).unwrap();
                fs::hard_link(path, self.record.join(format!("pin-{}", key_of(path).unwrap()))).unwrap();
                bytes
            }
            Remains::Directory(entries) => {
                DirBuilder::new().mode(0o700).create(path).unwrap();
                entries.into_iter().for_each(|(name, remains)| self.restore(&path.join(name), remains));
                list(path).into()
            }
        };
        fs::write(self.record.join(key_of(path).unwrap()), synced).unwrap();
    }
}

/// Returns the name that a file or a directory has in the record.
fn key_of(path: &Path) -> Option<String> {
    let found = path.symlink_metadata().ok().filter(|found| found.is_file() || found.is_dir())?;
    Some(format!("{}{}", if found.is_file() { 'f' } else { 'd' }, found.ino()))
}

/// Lists a directory in the format of the record.
fn list(directory: &Path) -> String {
    let line = |path: PathBuf| Some(format!("{} {}\n", key_of(&path)?, path.file_name()?.to_str()?));
    fs::read_dir(directory).unwrap().filter_map(|entry| line(entry.unwrap().path())).collect()
}

fn library() -> &'static Path {
    static LIBRARY: OnceLock<PathBuf> = OnceLock::new();
    LIBRARY.get_or_init(|| preload::compile("power/disk.c"))
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn a_disk_keeps_exactly_what_was_synced() {
    for (script, expected) in [
        ("printf a >d/f; sync d/f d .", Some("a")),
        ("printf a >d/f; sync d/f d", None),
        ("printf a >d/f; sync d/f .", None),
        ("printf a >d/f; sync d .", Some("")),
        ("printf a >d/f; sync d/f d .; printf b >>d/f", Some("a")),
        ("printf aa >d/f; sync d/f d .; printf b >d/f; sync -d d/f", Some("b")),
        ("printf a >d/f; sync d/f d .; rm d/f; printf b >d/f; sync d/f", Some("a")),
        ("printf a >d/f; sync d/f d .; printf b >d/g; mv d/g d/f; sync d", Some("")),
        ("printf a >d/g; sync d/g; mv d/g d/f; sync d .", Some("a")),
    ] {
        let home = tempfile::tempdir().unwrap();
        let disk = Disk::new(home.path().join("disk"));
        fs::create_dir(disk.root.join("d")).unwrap();
        let mut shell = disk.command(Path::new("sh"));
        assert!(shell.current_dir(&disk.root).args(["-ec", script]).status().unwrap().success());
        for _ in 0..2 {
            disk.lose_power(&mut |_| false);
            assert_eq!(fs::read_to_string(disk.root.join("d/f")).ok().as_deref(), expected, "{script}");
        }
    }
}

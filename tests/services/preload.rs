//! Small libraries for `LD_PRELOAD`, which stand in for faulty disks and clocks.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::LazyLock;

use mesh_tests::program;

/// With this, each sync takes as many milliseconds as the file named by `SYNC_TIME` has bytes.
pub(crate) static SLOW_DISK: LazyLock<PathBuf> = LazyLock::new(|| compile("work/slow.c"));

/// With this, the wall clock is an hour behind.
pub(crate) static SLOW_CLOCK: LazyLock<PathBuf> = LazyLock::new(|| compile("disks/clock.c"));

/// Compiles a C file of this folder. Call it once in a process.
pub(crate) fn compile(source: &str) -> PathBuf {
    let source = program::root().join("tests/services").join(source);
    let library = Path::new(env!("CARGO_TARGET_TMPDIR")).join(source.file_name().unwrap()).with_extension("so");
    // Another run of the tests may be using the library, so it is replaced in one step.
    let draft = library.with_extension(std::process::id().to_string());
    fs::create_dir_all(env!("CARGO_TARGET_TMPDIR")).unwrap();
    let mut compiler = Command::new("cc");
    compiler.args("-std=c11 -Wall -Wextra -Werror -shared -fPIC -pthread -o".split(' ')).arg(&draft);
    assert!(compiler.arg(source).status().unwrap().success());
    fs::rename(draft, &library).unwrap();
    library
}

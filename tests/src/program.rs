//! The program under test, built before it is run.
//!
//! Cargo builds no binary for another package's tests, and one that lies about may be stale; so the first test of each
//! test program has cargo build it, in the same profile and target directory. Cargo decides what there is to do.

use std::collections::BTreeMap;
use std::env;
use std::ffi::OsStr;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::OnceLock;

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use serde_json::Value;

/// Returns the path of the `node` of this working tree. `MESH_PROGRAM` names another build, such as an optimised one.
///
/// # Panics
///
/// If it cannot be built; cargo's complaint stands above.
pub fn node() -> &'static Path {
    built("node")
}

/// A command without what the environment of the tests would tell a member: options, and a place for control sockets.
pub fn clean(program: impl AsRef<OsStr>) -> Command {
    let mut command = Command::new(program);
    let names = env::vars_os().map(|(name, _)| name);
    for name in names.filter(|name| name.to_string_lossy().starts_with("FOLKMOOT_")) {
        command.env_remove(name);
    }
    // Nor may a test talk to the saved groups of the person who runs it.
    command.env_remove("XDG_RUNTIME_DIR").env("XDG_DATA_HOME", "/dev/null");
    if cfg!(target_os = "macos") {
        // Without the variable, the members of all tests would have their sockets in the person's temporary directory.
        command.env("XDG_RUNTIME_DIR", "");
    }
    command
}

/// Returns a [`clean`] command that runs the program under test with these arguments.
///
/// Use [`Home::node`](crate::Home::node) instead if the arguments have relative paths.
pub fn command(arguments: impl IntoIterator<Item = impl AsRef<OsStr>>) -> Command {
    let mut command = clean(node());
    command.args(arguments);
    command
}

/// Removes the variables about the running test. Build scripts would see them change, and cargo would build everything again.
pub fn forget_package(command: &mut Command) {
    let of_the_test = |name: &String| name.starts_with("CARGO_PKG_") || name.starts_with("CARGO_MANIFEST_");
    env::vars().map(|(name, _)| name).filter(of_the_test).for_each(|name| _ = command.env_remove(name));
}

/// Returns the path of an example of the library.
///
/// # Panics
///
/// As [`node()`] does.
pub fn example(name: &str) -> &'static Path {
    built(name)
}

/// The top of the working tree, where `scripts/` is.
pub fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().expect("the package lies in the workspace")
}

fn built(name: &str) -> &'static Path {
    static PROGRAMS: OnceLock<BTreeMap<String, PathBuf>> = OnceLock::new();
    PROGRAMS.get_or_init(build).get(name).unwrap_or_else(|| panic!("cargo built no {name}"))
}

/// Builds the program and all examples, and returns their paths by name.
fn build() -> BTreeMap<String, PathBuf> {
    // Some tests open a thousand connections, and most systems start a process with room for 1,024 files.
    let files = getrlimit(Resource::Nofile);
    // macOS names no maximum, but refuses more than this.
    let _ = setrlimit(Resource::Nofile, Rlimit { current: files.maximum.or(Some(10_240)), ..files });
    let mut programs = match env::var_os("MESH_PROGRAM") {
        // Cargo runs each test in the folder of its package, which is not where a person has typed the path.
        Some(program) => BTreeMap::from([("node".to_owned(), root().join(program))]),
        // This is what `scripts/spawn_mesh.sh` builds, so the tests and the mesh share one program.
        None => cargo_build(&["--package", "node", "--bin", "node"]),
    };
    // This selection has the features of `cargo test --workspace`, which has therefore built the dependencies.
    programs.extend(cargo_build(&["--workspace", "--bin", "kv", "--examples"]));
    programs
}

fn cargo_build(targets: &[&str]) -> BTreeMap<String, PathBuf> {
    let (target, profile) = place();
    let cargo = env::var_os("CARGO").unwrap_or_else(|| "cargo".into());
    let mut command = Command::new(cargo);
    forget_package(&mut command);
    let output = command
        .args(["build", "--message-format", "json-render-diagnostics", "--profile", &profile])
        .args(targets)
        .arg("--target-dir")
        .arg(target)
        .arg("--manifest-path")
        .arg(root().join("Cargo.toml"))
        .stdin(Stdio::null())
        .stderr(Stdio::inherit())
        .output()
        .expect("cargo can be run");
    assert!(output.status.success(), "cargo could not build the program under test");
    String::from_utf8_lossy(&output.stdout).lines().filter_map(executable).collect()
}

/// The target directory and the profile of the running test: it is `<target>/<profile's directory>/deps/<test>`.
fn place() -> (PathBuf, String) {
    let test = env::current_exe().expect("the test program has a path");
    let directory = test.ancestors().nth(2).expect("the test program lies in deps");
    let target = directory.parent().expect("a profile's directory lies in the target directory");
    let profile = match directory.file_name().and_then(|name| name.to_str()) {
        Some("debug") | None => "dev",
        Some(other) => other,
    };
    (target.to_owned(), profile.to_owned())
}

/// Returns the name and the path of an executable from a message of cargo.
fn executable(message: &str) -> Option<(String, PathBuf)> {
    let message: Value = serde_json::from_str(message).ok()?;
    Some((message["target"]["name"].as_str()?.to_owned(), message["executable"].as_str()?.into()))
}

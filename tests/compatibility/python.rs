//! The released Python client passes its released tests with the current program. `scripts/api/python_api.py` compares
//! the clients themselves.

use std::os::unix::fs::symlink;
use std::path::Path;
use std::process::Command;

use mesh_tests::{PATIENCE, Process, ports, program};

use crate::release::Release;

/// Runs the modules that its arguments name, without the test that compares the wheel's version with its program's.
///
/// The released tests pick ephemeral ports, which any other process may be given before a member listens there. So they
/// get ports from outside that range.
///
/// One released test keeps a member away while it posts 2,000 messages. On a busy machine, that takes longer than the
/// 15 s for which the client waits for a member. The test is not about that limit, so its client waits longer.
const RUN_TESTS: &str = r#"
import os, sys, unittest, unittest.mock, test_client
ports = os.environ["FREE_PORTS"].split()
test_client.free_port = lambda: int(ports.pop())
del test_client.ClientTest.test_the_package_carries_its_own_version_of_the_program
if "test_resuming" in sys.argv:
    from test_resuming import ResumingTest
    name = "test_no_missed_message_is_skipped_while_the_member_is_still_catching_up"
    patiently = unittest.mock.patch("folkmoot._restarts.RESTART_SECONDS", 3600)
    setattr(ResumingTest, name, patiently(getattr(ResumingTest, name)))
unittest.main(module=None, verbosity=2)
"#;

#[test]
fn the_released_client_passes_its_tests_with_the_current_program() {
    run_tests(&["test_client"]);
}

#[test]
fn the_released_client_passes_its_tests_of_restarts_and_rooms_with_the_current_program() {
    run_tests(&["test_restarts", "test_rooms"]);
}

#[test]
fn the_released_client_passes_its_tests_of_listeners_with_the_current_program() {
    run_tests(&["test_listeners"]);
}

#[test]
fn the_released_client_passes_its_tests_of_resuming_with_the_current_program() {
    run_tests(&["test_resuming"]);
}

fn run_tests(modules: &[&str]) {
    let release = Release::latest();
    // One test starts Python with an empty environment, so the client has to be installed.
    let home = tempfile::tempdir().unwrap();
    run(Command::new("python3").args(["-m", "venv", "--without-pip"]).arg(home.path()));
    let python = || program::clean(home.path().join("bin/python"));
    let packages = run(python().args(["-c", "import site; print(site.getsitepackages()[0])"]));
    let packages = Path::new(&packages);
    symlink(release.path("clients/python/src/folkmoot"), packages.join("folkmoot")).unwrap();
    // This is where the client looks after `pip install --target`.
    std::fs::create_dir(packages.join("bin")).unwrap();
    symlink(program::node(), packages.join("bin/folkmoot")).unwrap();
    let ports = [(); 100].map(|()| ports::free().to_string()).join(" ");
    let tests = release.path("clients/python/tests");
    run(python().args(["-B", "-c", RUN_TESTS]).args(modules).env("FREE_PORTS", ports).current_dir(tests));
}

/// Runs a command that must succeed, and returns its output.
fn run(command: &mut Command) -> String {
    let process = Process::spawn("python", command);
    assert_eq!(process.exit_code_within(3 * PATIENCE), 0);
    process.stdout().concat()
}

//! Each way to install the program, tried outside the checkout.

#![cfg(test)]

mod cargo;
mod debian;
mod windows;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::OnceLock;

use mesh_tests::places::{place_of, until_voters};
use mesh_tests::{Cluster, program};

/// Runs a command that must succeed, however long it takes, and returns its stdout.
fn run(command: &mut Command) -> String {
    let output = command.output().unwrap_or_else(|error| panic!("{command:?}: {error}"));
    let [stdout, stderr] = [output.stdout, output.stderr].map(|bytes| String::from_utf8_lossy(&bytes).into_owned());
    assert!(output.status.success(), "{command:?}: {}\n{stdout}{stderr}", output.status);
    stdout
}

fn shell(script: &str, directory: &Path) -> String {
    run(program::clean("bash").args(["-euo", "pipefail", "-c", script]).current_dir(directory))
}

/// Packages the program under test.
fn package() -> PathBuf {
    let output = Path::new(env!("CARGO_TARGET_TMPDIR")).join("dist");
    let _ = fs::remove_dir_all(&output);
    let mut script = Command::new(program::root().join("scripts/package"));
    run(script.arg("--program").arg(program::node()).arg("--output").arg(&output));
    output
}

fn dist() -> &'static Path {
    static DIST: OnceLock<PathBuf> = OnceLock::new();
    DIST.get_or_init(package)
}

/// Runs three members of an installed program, and kills their leader.
fn survives_its_leader(installed: &Path) {
    let mut mesh = Cluster::empty();
    for name in ["alice", "bob", "carol"] {
        mesh.start(mesh.through_first(name).using(installed)).ready();
    }
    until_voters(&mesh, 3);
    mesh.peer(&mesh.agree().name).kill();
    assert_eq!(mesh.agree().name, "bob");
    place_of(mesh.peer("bob"), &mesh.peer("carol").say("still here"));
}

#[test]
fn the_tarball_has_a_working_program_with_its_manual_and_completions() {
    assert_eq!(shell("sha256sum --check SHA256SUMS", dist()).lines().count(), 3);
    let home = tempfile::tempdir().unwrap();
    shell(&format!("tar -xf {}/*.tar.gz --strip-components 1", dist().display()), home.path());
    assert_eq!(shell("ls bin", home.path()), "folkmoot\n");
    let manual = fs::read_to_string(home.path().join("share/man/man1/folkmoot.1")).unwrap();
    let parts = [".SH OPTIONS", r"\-\-voters", r#".SH "EXIT CODES""#];
    assert!(parts.iter().all(|part| manual.contains(part)), "{manual}");
    let complete = |words: &str| {
        let ask =
            format!("COMP_WORDS=({words}); COMP_CWORD=$((${{#COMP_WORDS[@]}} - 1)); _folkmoot; echo ${{COMPREPLY[*]}}");
        shell(&format!("source share/bash-completion/completions/folkmoot; {ask}"), home.path())
    };
    assert_eq!(
        ["folkmoot --vot", "folkmoot step", "folkmoot run --on-", "folkmoot secret pro"].map(complete),
        ["--voters\n", "step-down\n", "--on-leader\n", "promote\n"]
    );
    survives_its_leader(&home.path().join("bin/folkmoot"));
}

#[test]
fn the_wheel_is_a_whole_installation() {
    let home = tempfile::tempdir().unwrap();
    shell(
        &format!("python3 -m venv clean; clean/bin/pip install --quiet --no-index {}/*.whl", dist().display()),
        home.path(),
    );
    survives_its_leader(&home.path().join("clean/bin/folkmoot"));
    shell(
        &format!("clean/bin/pip install --quiet --no-index --target clean/a/b {}/*.whl", dist().display()),
        home.path(),
    );
    // pip records the program as ../../bin/folkmoot, which here belongs to the first installation.
    let found = shell("cd clean/a/b; python3 -c 'import folkmoot; print(folkmoot.program())'", home.path());
    assert!(found.ends_with("clean/a/b/bin/folkmoot\n"), "{found}");
    let tests = program::root().join("clients/python/tests");
    shell(&format!("clean/bin/python -B -m unittest discover --start-directory {}", tests.display()), home.path());
}

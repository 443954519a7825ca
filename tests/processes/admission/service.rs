//! A member works within the system call filter of the Debian unit.

use std::collections::BTreeSet;
use std::fs;
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _, chown};
use std::process::Command;

use mesh_tests::{Cluster, Home, Outcome, Process, program, write_private};
use serde_json::json;

use super::{node, secret_file, text};

/// Returns the system calls behind a name of systemd's, which may be that of a set.
fn calls(name: &str) -> BTreeSet<String> {
    if !name.starts_with('@') {
        return [name.to_owned()].into();
    }
    let listed = Outcome::of("systemd-analyze", Command::new("systemd-analyze").args(["syscall-filter", name])).stdout;
    let names = listed.iter().skip(1).map(|line| line.trim());
    names.filter(|name| !name.is_empty() && !name.starts_with('#')).flat_map(calls).collect()
}

/// Returns a command that runs the program. The calls that the unit forbids fail, and are listed in the file `refused`.
fn filtered(home: &Home) -> Option<Command> {
    if ["strace", "systemd-analyze"].iter().any(|tool| Command::new(tool).arg("--version").output().is_err()) {
        testkit::skip("strace or systemd-analyze is missing (apt-get install strace systemd)");
        return None;
    }
    let unit =
        fs::read_to_string(program::root().join("packaging/folkmoot@.service")).expect("the unit is in the repository");
    let mut allowed = BTreeSet::new();
    for filter in unit.lines().filter_map(|line| line.strip_prefix("SystemCallFilter=")) {
        let named = filter.trim_start_matches('~').split(' ').flat_map(calls).collect();
        allowed = if filter.starts_with('~') { &allowed - &named } else { &allowed | &named };
    }
    // The question mark excuses a call that this architecture lacks.
    let others = format!("!?{}", Vec::from_iter(allowed).join(",?"));
    let mut command = program::clean("strace");
    command.args(["-fqqy", "--signal=none", "-o", text(&home.path("refused"))]);
    command.args([format!("--trace={others}"), format!("--inject={others}:error=EPERM")]).arg(program::node());
    Some(command)
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn a_service_saves_its_secret_and_its_tickets_without_a_forbidden_call() {
    let (home, mut mesh) = (Home::new(), Cluster::empty());
    let Some(mut command) = filtered(&home) else { return };
    let alice = mesh.start(mesh.launch("alice").with("--secret-file", secret_file(&home, "secret").path().display()));
    let (invitation, data_dir) = (home.path("invitation"), home.path("bob"));
    write_private(&invitation, alice.ask(json!({"do": "invite"})).text("invitation"));
    let bob = mesh.launch("bob").with("--invite-file", invitation.display()).with("--data-dir", data_dir.display());
    let bob = bob.with("--web", 0).with("--log-dir", home.path("logs").display());
    let bob = Process::spawn("bob", command.args(bob.json().get_args()));
    bob.line("it is ready", |line| line.contains(r#""event":"ready""#));
    let send = json!({"do": "send", "path": program::root().join("README.md")});
    let commands = [json!({"do": "invite"}), json!({"do": "invite"}), json!({"do": "web", "new": true}), send];
    for (number, mut command) in commands.into_iter().enumerate() {
        command["ref"] = format!("step {number}").into();
        bob.write(format!("{command}\n").as_bytes());
        let answer = bob.line("the answer", |line| line.contains(&format!("step {number}")));
        assert!(answer.contains(r#""event":"reply""#), "{answer}");
    }
    bob.close_stdin();
    assert_eq!(bob.exit_code(), 0);
    // SQLite passes on the owner of its files only as root, which the service is not.
    let refused = fs::read_to_string(home.path("refused")).unwrap();
    assert!(refused.lines().all(|call| !call.contains("</") || call.contains(".db")), "{refused}");
    assert!(refused.lines().all(|call| call.contains("fchown") || call.contains("???")), "{refused}");
    assert!(data_dir.join("secret").exists() && data_dir.join("tickets").exists());
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn a_changed_secret_file_keeps_its_group_and_only_a_group_that_reads_it_is_worth_a_failure() {
    let home = Home::new();
    let path = secret_file(&home, "secret").path().to_owned();
    if chown(&path, None, Some(54321)).is_err() {
        return testkit::skip("only root can give a file to any group");
    }
    let (add, group) = (["secret", "add", text(&path)], || fs::metadata(&path).unwrap().gid());
    for (mode, is_saved) in [(0o640, false), (0o600, true)] {
        let Some(mut command) = filtered(&home) else { return };
        fs::set_permissions(&path, fs::Permissions::from_mode(mode)).unwrap();
        assert_eq!((node(&add).code, group()), (0, 54321));
        let outcome = Outcome::of("node", command.args(add));
        assert_eq!((outcome.code == 0, group() != 54321), (is_saved, is_saved), "{outcome:?}");
        write_private(&path, fs::read_to_string(secret_file(&home, &format!("{mode}")).path()).unwrap());
        chown(&path, None, Some(54321)).unwrap();
    }
}

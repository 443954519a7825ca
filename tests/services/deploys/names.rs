//! Members that are called after a host with a long name. The host's name is set in a namespace of its own.

use std::process::Command;

use mesh_tests::{Outcome, Process, program};

use crate::trio::{Trio, event, fails};

const POD: &str = "payment-reconciler-7d9f8b6c5d-x2k4q";

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn a_long_host_name_is_shortened_and_still_finds_its_member() {
    if !can_name_hosts() {
        return;
    }
    let trio = Trio::new();
    let member =
        Process::spawn("pod", on_pod(&trio).args(["--json", "--port=0", "--name", POD, "--group", &trio.group]));
    // A member's name is stored and shown, so the way to shorten it must never change.
    let short = "payment-reconcile-dfee6a0a-x2k4q";
    assert_eq!(event(&member, "ready")["name"], short);
    member.complaint("its name", |line| line.contains(&format!("so this one is called {short}")));
    assert_eq!(member.stderr().iter().filter(|line| line.contains("is called")).count(), 1);

    let status = Outcome::of("status", on_pod(&trio).args(["status", "--member", POD, "--group", &trio.group]));
    assert!(status.code == 0 && status.stdout[0].contains(short), "{status:?}");
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn any_other_long_name_is_refused_and_a_settings_file_cuts_the_host_name_as_before() {
    if !can_name_hosts() {
        return;
    }
    let trio = Trio::new();
    let other = POD.replace("x2k4q", "zzzzz");
    fails(
        &Process::spawn("other", on_pod(&trio).args(["--json", "--port=0", "--name", &other])),
        3,
        "at most 32 characters",
    );

    std::fs::write(trio.path("settings"), format!("FOLKMOOT_GROUP={}\nFOLKMOOT_PORT=0\n", trio.group)).unwrap();
    let member = Process::spawn("pod", on_pod(&trio).args(["--json", "--config", "settings"]));
    let ready = event(&member, "ready");
    assert_eq!(ready["name"], POD[..32]);

    // Another host whose name differs only at its end would get the same name.
    let leader = format!("--leader={}", ready["address"].as_str().unwrap());
    let twin =
        Process::spawn("twin", on_pod(&trio).args(["--json", "--config", "settings", "--control=none", &leader]));
    fails(&twin, 3, r#"--name "$(hostname)""#);
}

/// Returns the program's command on a host with the name [`POD`].
fn on_pod(trio: &Trio) -> Command {
    let mut command = trio.home.command("unshare");
    command.env("XDG_RUNTIME_DIR", trio.home.dir());
    command.args(["--uts", "sh", "-c", r#"hostname "$0" && exec "$@""#, POD]).arg(program::node());
    command
}

fn can_name_hosts() -> bool {
    let tried = Command::new("unshare").args(["--uts", "hostname", POD]).output();
    let is_possible = tried.is_ok_and(|output| output.status.success());
    if !is_possible {
        testkit::skip("a host name of its own needs root and unshare");
    }
    is_possible
}

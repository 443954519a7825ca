//! Members that are called after a host with a long name. The host's name is set in a namespace of its own.

use std::process::Command;

use folkmoot::Name;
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
        Process::spawn("pod", on_host(&trio, POD).args(["--json", "--port=0", "--name", POD, "--group", &trio.group]));
    // A member's name is stored and shown, so the way to shorten it must never change.
    let short = "payment-reconcile-dfee6a0a-x2k4q";
    assert_eq!(event(&member, "ready")["name"], short);
    member.complaint("its name", |line| line.contains(&format!("so this one is called {short}")));
    assert_eq!(member.stderr().iter().filter(|line| line.contains("is called")).count(), 1);

    let status = Outcome::of("status", on_host(&trio, POD).args(["status", "--member", POD, "--group", &trio.group]));
    assert!(status.code == 0 && status.stdout[0].contains(short), "{status:?}");
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn any_other_long_name_is_refused() {
    if !can_name_hosts() {
        return;
    }
    let trio = Trio::new();
    let other = POD.replace("x2k4q", "zzzzz");
    fails(
        &Process::spawn("other", on_host(&trio, POD).args(["--json", "--port=0", "--name", &other])),
        3,
        "at most 32 characters",
    );
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn hosts_whose_long_names_begin_alike_share_a_settings_file() {
    if !can_name_hosts() {
        return;
    }
    let trio = Trio::new();
    std::fs::write(trio.path("settings"), format!("FOLKMOOT_GROUP={}\nFOLKMOOT_PORT=0\n", trio.group)).unwrap();
    let options = ["--json", "--config", "settings", "--control=none"];
    let first = Process::spawn("first", on_host(&trio, &format!("{POD}.example.org")).args(options));
    let ready = event(&first, "ready");
    assert_eq!(ready["name"], "payment-reconcile-dfee6a0a-x2k4q");

    let leader = format!("--leader={}", ready["address"].as_str().unwrap());
    let sibling = POD.replace("x2k4q", "x2zzz");
    let second = Process::spawn("second", on_host(&trio, &sibling).args(options).arg(leader));
    assert_eq!(event(&second, "ready")["name"], Name::from_host_name(&sibling).unwrap().as_str());
}

/// Returns the program's command on a host with this name.
fn on_host(trio: &Trio, host: &str) -> Command {
    let mut command = trio.home.command("unshare");
    command.env("XDG_RUNTIME_DIR", trio.home.dir());
    command.args(["--uts", "sh", "-c", r#"hostname "$0" && exec "$@""#, host]).arg(program::node());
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

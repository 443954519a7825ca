//! How commands find a member that was started with `--config`.

#![cfg(test)]

use std::fs;

use mesh_tests::places::eventually;
use mesh_tests::{Outcome, Process, program};
use rustix::process::Signal;

use super::{OFFLINE, User, assert_says};

const SETTINGS: &str = "FOLKMOOT_NAME=alpha\nFOLKMOOT_PORT=0\nFOLKMOOT_BIND=127.0.0.1\nFOLKMOOT_HEADLESS=1\n";

#[test]
fn the_only_member_is_found_without_its_settings_even_after_a_logout() {
    let user = User::new();
    // The whole path of this socket is too long to connect to.
    let folder = user.home().join("deep".repeat(30));
    fs::create_dir(&folder).unwrap();
    fs::write(folder.join("ops.env"), SETTINGS).unwrap();
    let member = Process::spawn("alpha", user.command("--config ops.env").current_dir(&folder));
    eventually("it is found", || user.run("status").code == 0);
    assert_says(&user.run("status --group ops --json"), 0, r#""name":"alpha""#);
    assert_eq!(user.run("status --group other").code, 4);

    fs::rename(user.runtime(), user.home().join("deleted")).unwrap();
    eventually("it is found again", || user.run("status").code == 0);
    member.signal(Signal::TERM);
    assert_eq!(member.exit_code(), 0);
    assert_eq!(fs::read_dir(user.runtime().join("configured")).unwrap().count(), 0);
}

#[test]
fn a_lock_never_goes_to_dev_unasked_whether_the_member_runs_hangs_or_was_killed() {
    let user = User::new();
    let member = start_configured(&user, "ops");
    let _dev = user.start("dev --web 0 --consul 0");
    eventually("dev has locks", || user.run("lock a --group dev -- true").code == 0);
    assert_says(&user.run("lock a -- true"), 2, "alpha of ops");
    assert_says(&user.run("status --group ops --json"), 0, r#""group":"ops""#);

    member.stop();
    assert_says(&user.run("lock a -- true"), 2, "ops.sock");
    member.signal(Signal::KILL);
    eventually("it has ended", || !member.is_running());
    assert_says(&user.run("lock a -- true"), 4, "--group dev");
}

#[test]
fn beside_a_chat_or_another_configured_member_a_command_has_to_choose() {
    let user = User::new();
    let _ops = start_configured(&user, "ops");
    let chat = user.start(&format!("open crew --new --name ana {OFFLINE}"));
    chat.line("its start", |line| line.contains("now the leader"));
    assert_says(&user.run("say hello"), 2, "alpha of ops, ana of crew");
    assert_says(&user.run("status --member ana --json"), 0, r#""group":"crew""#);
    assert_says(&user.run("status --member alpha --json"), 0, r#""group":"ops""#);

    let _trial = start_configured(&user, "trial");
    assert_says(&user.run("status --member alpha"), 2, "alpha of ops, alpha of trial");
    assert_says(&user.run("status --group trial --json"), 0, r#""group":"trial""#);
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn beside_a_service_a_command_has_to_choose_unless_it_is_that_service() {
    let script = r#"mount -t tmpfs none /run
        start() { "$0" --config "$@" & until "$0" status --config "$1" >/dev/null 2>&1; do sleep 0.05; done; }
        try() { "$0" status "$@" >/dev/null; printf '%s ' $?; }
        { cat settings; echo FOLKMOOT_CONTROL=/run/folkmoot/ops/control; } >ops.env
        start ops.env; try; kill $!; wait $!
        "$0" --name beta --port 0 --bind 127.0.0.1 --headless --group prod --control /run/folkmoot/prod/control &
        until "$0" status --group prod >/dev/null 2>&1; do sleep 0.05; done
        cp settings trial.env; start trial.env; try; try --group trial; try --group prod"#;
    let user = User::new();
    fs::write(user.home().join("settings"), SETTINGS).unwrap();
    let unshare = |script| {
        let mut command = user.program("unshare");
        command.args(["-mpf", "--mount-proc", "--kill-child", "sh", "-c", script]).arg(program::node());
        Outcome::of("unshare", &mut command)
    };
    if unshare("true").code != 0 {
        return testkit::skip("namespaces need root");
    }
    let Outcome { stdout, stderr, .. } = unshare(script);
    assert_eq!(stdout, ["0 2 0 0 "], "{stderr:?}");
    assert!(stderr.concat().contains("alpha of trial, beta of prod"), "{stderr:?}");
}

fn start_configured(user: &User, group: &str) -> Process {
    fs::write(user.home().join(format!("{group}.env")), SETTINGS).unwrap();
    let member = user.start(&format!("--config {group}.env"));
    eventually("it has started", || user.run(&format!("status --config {group}.env")).code == 0);
    member
}

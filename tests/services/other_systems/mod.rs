//! The rules of macOS and Windows that Linux can imitate.

use std::fs;
use std::path::PathBuf;
use std::process::Command;
use std::sync::LazyLock;

use mesh_tests::places::{eventually, place_of};
use mesh_tests::{Cluster, Home, Outcome, Process, program};
use rustix::io::Errno;
use rustix::process::Signal;
use serde_json::json;

use crate::preload;

static MACOS: LazyLock<PathBuf> = LazyLock::new(|| preload::compile("other_systems/macos.c"));

/// Returns a command whose main thread has half the stack that it would have on Windows.
fn with_small_stack(home: &Home, arguments: &str) -> Command {
    let mut command = home.command("sh");
    command.args(["-c", r#"ulimit -s 512 && exec "$0" "$@""#]).arg(program::node()).args(arguments.split(' '));
    command
}

#[test]
fn a_small_stack_is_enough_for_a_chat() {
    let home = Home::new();
    for start in ["--group crew", "open crew --new --data-dir crew --bind=127.0.0.1 --discover=false"] {
        let arguments = format!("{start} --name alice --port 0 --control alice.sock");
        let alice = Process::spawn("alice", &mut with_small_stack(&home, &arguments));
        alice.line("her start", |line| line.contains("now the leader"));
        alice.write(b"hello\n");
        eventually("the history has her message", || {
            let history = Outcome::of("history", &mut with_small_stack(&home, "history --control alice.sock"));
            history.stdout.concat().contains("hello")
        });
        alice.close_stdin();
        assert_eq!(alice.exit_code(), 0);
    }
}

#[test]
fn a_small_stack_is_enough_for_a_job_and_the_commands_around_it() {
    let home = Home::new();
    fs::write(home.path("job"), "echo working; exec sleep 600").unwrap();
    let arguments = "run --on-leader --name alice --port 0 --voters 1 --data-dir alice --control alice.sock -- sh job";
    let alice = Process::spawn("alice", &mut with_small_stack(&home, arguments));
    alice.line("the job's output", |line| line.contains("working"));
    for arguments in [
        "status --control alice.sock",
        "run --once key --control alice.sock -- true",
        "backup copy --control alice.sock",
        "restore copy --data-dir restored",
    ] {
        let outcome = Outcome::of(arguments, &mut with_small_stack(&home, arguments));
        assert_eq!(outcome.code, 0, "{arguments}: {outcome:?}");
    }
    assert!(alice.signal(Signal::TERM));
    assert_eq!(alice.exit_code(), 128 + Signal::TERM.as_raw());
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn events_reads_the_last_lines_of_a_member_that_has_left() {
    let mesh = Cluster::durable(&["alice"]);
    let events = Process::spawn("events", mesh.shell("alice", &["events"]).env("LD_PRELOAD", &*MACOS));
    eventually("it follows the events", || {
        mesh.peer("alice").say("anybody?");
        !events.stdout().is_empty()
    });
    // The command goes on reading only after the member has closed the connection.
    assert!(events.stop());
    place_of(mesh.peer("alice"), &mesh.peer("alice").say("last words"));
    mesh.leave("alice");
    assert!(events.signal(Signal::CONT));
    events.line("the last message", |line| line.contains("last words"));
    assert_eq!(events.exit_code(), 0, "{:?}", events.stderr());
}

/// Runs the commands that write a file for the user, on a file system that answers each full sync with this error.
fn write_files(error: Errno) -> Vec<Outcome> {
    let mesh = Cluster::durable(&["alice"]);
    fs::write(mesh.path("notes"), "some text").unwrap();
    let sent = mesh.peer("alice").ask(json!({ "do": "send", "path": mesh.path("notes") }));
    let file = sent["file"]["id"].as_str().unwrap();
    let commands = [
        mesh.shell("alice", &["backup", "copy"]),
        mesh.shell("alice", &["fetch", file, "--output", "fetched"]),
        mesh.home().node(["secret", "new", "new-secret"]),
    ];
    let mut outcomes = Vec::new();
    for mut command in commands {
        command.env("LD_PRELOAD", &*MACOS).env("FULL_SYNC_ERROR", error.raw_os_error().to_string());
        outcomes.push(Outcome::of("a command that writes a file", &mut command));
    }
    outcomes
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn files_can_be_written_to_a_share_that_has_no_full_sync() {
    for refusal in [Errno::NOTSUP, Errno::INVAL, Errno::NOTTY] {
        for outcome in write_files(refusal) {
            assert_eq!(outcome.code, 0, "{refusal}: {outcome:?}");
        }
    }
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn a_full_sync_that_has_failed_is_not_repeated_as_a_plain_one() {
    for outcome in write_files(Errno::IO) {
        assert!(outcome.code != 0 && outcome.stderr.concat().contains("Input/output error"), "{outcome:?}");
    }
}

#[test]
fn a_saved_group_does_not_open_under_another_spelling() {
    let home = Home::new();
    let open = |words: &str| {
        let mut command = home.node(["open"]);
        command
            .args(words.split(' '))
            .args("--name alice --port 0 --control none --bind=127.0.0.1 --discover=false".split(' '));
        Outcome::of("open", command.env("XDG_DATA_HOME", home.dir()))
    };
    assert_eq!(open("crew --new").code, 0);
    // Where the file system tells the spellings apart, a link makes both lead to one folder.
    if !home.path("folkmoot/Crew").exists() {
        std::os::unix::fs::symlink("crew", home.path("folkmoot/Crew")).unwrap();
    }

    let refused = open("Crew");
    assert!(refused.code == 2 && refused.stderr.concat().contains("run `folkmoot open crew`"), "{refused:?}");
    let resumed = open("crew");
    assert!(resumed.code == 0 && resumed.stderr.concat().contains("resumed the group crew"), "{resumed:?}");
}

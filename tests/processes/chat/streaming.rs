//! `send`, `fetch` and `backup` read and write their own files, and stream them through the control socket.

use std::fs;
use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::os::unix::net::{UnixListener, UnixStream};
use std::process::{Command, Stdio};

use mesh_tests::places::{eventually, place_of};
use mesh_tests::{Cluster, Outcome, Process, program};
use rustix::process::Signal;
use serde_json::{Value, json};

use super::files::{create, has};

/// Runs a shell script in which `folkmoot` asks alice.
fn script(mesh: &Cluster, script: &str) -> Outcome {
    let function = format!("folkmoot() {{ '{}' --control alice.sock \"$@\"; }}", program::node().display());
    let mut bash = mesh.home().command("bash");
    Outcome::of("bash", bash.args(["-eo", "pipefail", "-c", &format!("{function}\n{script}")]))
}

fn line(from: &mut BufReader<&UnixStream>) -> Value {
    let line = from.lines().next().and_then(Result::ok).expect("a line arrives");
    serde_json::from_str(&line).expect("the line is JSON")
}

/// Starts a subcommand whose member is the test, and answers its first question.
fn against_a_mock(mesh: &Cluster, arguments: &[&str]) -> (Process, UnixStream) {
    let member = UnixListener::bind(mesh.path("mock.sock")).expect("the directory is ours");
    let process = Process::spawn(arguments[0], &mut mesh.shell("mock", arguments));
    let (socket, _) = member.accept().expect("it connects");
    assert_eq!(line(&mut BufReader::new(&socket))["do"], "leader");
    writeln!(&socket, "{}", json!({"event": "reply"})).expect("it waits");
    (process, socket)
}

#[test]
fn files_and_backups_pass_through_pipes() {
    let mesh = Cluster::durable(&["alice", "bob"]);
    let bytes = create(&mesh, "dump", (1 << 20) + 1);
    let piped =
        script(&mesh, "id=$(cat dump | folkmoot send - --name heap); folkmoot fetch $id --output - | cat >copy");
    assert!(piped.code == 0 && has(&mesh, "copy", &bytes), "{piped:?}");
    place_of(mesh.peer("alice"), &mesh.peer("bob").hears("file: heap (1.0 MiB)").text("id"));
    for (restored, from) in [("streamed", ""), ("direct", "--from alice")] {
        let outcome = script(
            &mesh,
            &format!(
                "mkdir -m 700 {restored}; folkmoot backup - {from} >{restored}/history.db; grep -c heap {restored}/*"
            ),
        );
        assert_eq!(outcome.code, 0, "{outcome:?}");
        assert_eq!(script(&mesh, &format!("folkmoot backup --from {restored} {restored}.db")).code, 0);
    }
    assert!(!mesh.path("alice/backup.unfinished").exists());
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn the_member_needs_no_access_to_the_files() {
    if !Command::new("unshare").args(["--mount", "true"]).output().is_ok_and(|output| output.status.success()) {
        return testkit::skip("a mount namespace needs root");
    }
    let mesh = Cluster::durable(&["alice"]);
    fs::create_dir(mesh.path("private")).unwrap();
    let commands = "mount -t tmpfs none private; mount -t tmpfs none alice; cd private; echo note >note
        export FOLKMOOT_CONTROL=../alice.sock
        $0 fetch $($0 send note) --output copy; cmp note copy
        $0 export --files saved >/dev/null; cmp note saved/*
        mkdir full; mount -t tmpfs -o size=4k none full; echo >full/filler; $0 say last
        if $0 export --files full >export; then exit 1; fi; grep -q last export
        $0 backup backup.db; grep -q note backup.db";
    let mut unshare = mesh.home().command("unshare");
    unshare.args(["--mount", "sh", "-ec", commands]).arg(program::node());
    let outcome = Outcome::of("unshare", &mut unshare);
    assert_eq!(outcome.code, 0, "{outcome:?}");
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn a_transfer_that_does_not_arrive_whole_is_no_success() {
    let mesh = Cluster::durable(&["alice"]);
    create(&mesh, "dump", 1 << 20);
    let id = mesh.output("alice", &["send", "dump"]);
    for (command, words) in [
        (format!("folkmoot fetch {id} --output - >/dev/full"), "No space"),
        (format!("folkmoot fetch {id} --output /dev/full"), "No space"),
        (format!("folkmoot fetch {id} --output missing/copy"), "No such file"),
        ("folkmoot backup - >/dev/full".into(), "No space"),
        ("folkmoot backup dump".into(), "exists"),
        ("true | folkmoot send -".into(), "stdin is empty"),
        ("folkmoot send /dev/zero".into(), "more than 100"),
        ("folkmoot send alice".into(), "directory"),
    ] {
        let outcome = script(&mesh, &command);
        assert!(outcome.code == 1 && outcome.stderr.concat().contains(words), "{command}: {outcome:?}");
    }
    let unread = script(&mesh, &format!("folkmoot fetch {id} --output - | true"));
    assert_eq!((unread.code, unread.stderr.len()), (141, 0));
    assert_eq!(mesh.peer("alice").count(|event| event.is("message")), 1);
}

#[test]
fn a_fetch_goes_on_where_it_stopped_unless_that_part_is_damaged() {
    let mesh = Cluster::durable(&["alice"]);
    let bytes = create(&mesh, "dump", 300_000);
    let id = mesh.output("alice", &["send", "dump"]);
    let partial = mesh.path(&format!(".folkmoot-{id:.16}.part"));
    for (copy, left) in [("resumed", &bytes[..100_001]), ("damaged", &bytes[1..9]), ("too long", &[0; 400_000])] {
        fs::write(&partial, left).unwrap();
        mesh.output("alice", &["fetch", &id, "--output", copy]);
        assert!(has(&mesh, copy, &bytes) && !partial.exists(), "{copy}");
    }
    let again: Value =
        serde_json::from_str(&mesh.output("alice", &["fetch", &id, "--output", "dump", "--json"])).unwrap();
    let output = mesh.path("dump").canonicalize().unwrap();
    assert_eq!((&again["output"], &again["size"]), (&json!(output), &json!(300_000)));
}

#[test]
fn an_upload_that_breaks_off_frees_its_space_and_refused_bytes_are_no_commands() {
    let mut mesh = Cluster::durable(&[]);
    mesh.start(mesh.diskless("alice").with("--file-quota", "1MiB")).ready();
    let upload = |size: usize, bytes: &[u8]| {
        let mut socket = UnixStream::connect(mesh.path("alice.sock")).unwrap();
        writeln!(socket, "{}", json!({"do": "upload", "name": "a", "size": size})).unwrap();
        socket.write_all(bytes).map(|()| socket).unwrap()
    };
    let command = b"{\"do\":\"say\",\"text\":\"from a file\"}\n".repeat(40_000);
    let refused = upload(command.len(), &[&command[..], b"{\"do\":\"leader\"}\n"].concat());
    let mut lines = BufReader::new(&refused);
    assert_eq!(line(&mut lines)["event"], "continue");
    assert_eq!(line(&mut lines)["code"], "quota");
    assert_eq!(line(&mut lines)["name"], "alice");

    let broken = upload(900 << 10, &[1; 899 << 10]);
    assert_eq!(line(&mut BufReader::new(&broken))["event"], "continue");
    drop(broken);
    create(&mesh, "whole", 900 << 10);
    eventually("there is room again", || mesh.run("alice", &["send", "whole"]).code == 0);
    mesh.peer("alice").hears("file: whole (900.0 KiB)");
    assert_eq!(mesh.peer("alice").count(|event| event.is("message")), 1);
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn a_growing_file_is_sent_as_it_was_but_a_rewritten_one_is_not() {
    for (is_rewritten, expected) in [(false, 4 << 20), (true, (4 << 20) - (64 << 10))] {
        let mesh = Cluster::durable(&[]);
        create(&mesh, "log", 4 << 20);
        let (send, socket) = against_a_mock(&mesh, &["send", "log"]);
        let mut commands = BufReader::new(&socket);
        assert_eq!(line(&mut commands)["size"], 4 << 20);
        let mut log = fs::File::options().write(true).append(!is_rewritten).open(mesh.path("log")).unwrap();
        log.write_all(b"more").and_then(|()| log.set_modified(std::time::UNIX_EPOCH)).unwrap();
        writeln!(&socket, "{}", json!({"event": "continue", "ref": "transfer"})).unwrap();
        assert_eq!(std::io::copy(&mut commands.take(4 << 20), &mut std::io::sink()).unwrap(), expected);
        let file = json!({"id": "0".repeat(64), "name": "log", "size": 4 << 20, "image": false});
        let stored = json!({"event": "reply", "ref": "transfer", "file": file, "message": "m", "copies": 1});
        let _ = writeln!(&socket, "{stored}");
        assert_eq!(send.exit_code(), i32::from(is_rewritten));
    }
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn a_transfer_ends_when_its_member_hangs() {
    let mesh = Cluster::durable(&["alice"]);
    create(&mesh, "dump", 4 << 20);
    let id = mesh.output("alice", &["send", "dump"]);
    let mut fetch = mesh.shell("alice", &["fetch", &id, "--output", "-"]).stdout(Stdio::piped()).spawn().unwrap();
    let mut output = fetch.stdout.take().unwrap();
    output.read_exact(&mut [0]).unwrap();
    mesh.peer("alice").stop();
    assert!(std::io::copy(&mut output, &mut std::io::sink()).unwrap() < 4 << 20);
    assert_eq!(fetch.wait().unwrap().code(), Some(4));
}

#[test]
fn a_signal_leaves_no_part_of_a_backup_and_shows_in_the_exit_code() {
    for (signal, code) in [(Signal::INT, 130), (Signal::TERM, 143)] {
        let mesh = Cluster::durable(&[]);
        let (backup, socket) = against_a_mock(&mesh, &["backup", "b.db"]);
        let mut commands = BufReader::new(&socket);
        assert_eq!(line(&mut commands)["do"], "status");
        writeln!(&socket, "{}", json!({"event": "reply", "disk": {"path": "/nonexistent", "fit": true}})).unwrap();
        assert_eq!(line(&mut commands)["do"], "backup");
        let files = || fs::read_dir(mesh.home()).unwrap().count();
        assert_eq!(files(), 2);
        backup.signal(signal);
        assert_eq!((backup.exit_code(), files()), (code, 1));
    }
}

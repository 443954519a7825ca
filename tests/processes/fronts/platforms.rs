//! What editors, containers, service managers and resource limits do to a member.

use std::fs::{self, Permissions};
use std::io::{BufRead as _, BufReader};
use std::net::TcpStream;
use std::os::unix::fs::PermissionsExt as _;
use std::os::unix::net::UnixStream;
use std::process::Stdio;
use std::thread;
use std::time::Duration;

use folkmoot::{Secret, SecretFile, Secrets};
use mesh_tests::places::eventually;
use mesh_tests::{Cluster, Launch, Process, ports, program};
use serde_json::json;

/// Starts a member under a `ulimit`, and waits until it is ready.
fn limited(limit: &str, launch: &Launch) -> Process {
    let mut command = program::clean("sh");
    command.args(["-c", &format!("ulimit {limit} && exec \"$0\" \"$@\"")]).arg(program::node());
    let process = Process::spawn(launch.name(), command.args(launch.json().get_args()));
    process.line("ready", |line| line.contains("ready"));
    process
}

fn utf16(text: &str) -> Vec<u8> {
    format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_le_bytes).collect()
}

#[test]
fn a_quoted_invitation_in_utf16_works_and_so_does_a_volume_with_fs_group() {
    let (home, mut mesh) = (tempfile::tempdir().unwrap(), Cluster::empty());
    let secret = SecretFile::create(home.path().join("secret"), Secrets::new(Secret::random())).unwrap();
    let alice = mesh.start(mesh.launch("alice").with("--secret-file", secret.path().display()));
    let invitation = alice.ask(json!({"do": "invite"})).text("invitation").to_uppercase();
    let (file, volume) = (home.path().join("invitation"), home.path().join("volume"));
    fs::write(&file, utf16(&format!("\r\n> “{invitation}”\r\n"))).unwrap();
    fs::set_permissions(&file, Permissions::from_mode(0o440)).unwrap();
    for _ in 0..2 {
        let bob =
            mesh.start(mesh.launch("bob").with("--invite-file", file.display()).with("--data-dir", volume.display()));
        bob.ready();
        bob.kill();
        fs::set_permissions(volume.join("secret"), Permissions::from_mode(0o660)).unwrap();
    }
}

#[test]
fn piped_utf16_is_read_as_text_and_piped_members_have_whole_ids() {
    let mesh = Cluster::of(["alice"]);
    let (alice, bob) = (mesh.peer("alice"), Process::spawn("bob", &mut mesh.through_first("bob").command()));
    bob.write(&utf16("@members\r\n@msg alice psst\r\n/var/log 👋\r\n"));
    assert_eq!(alice.wait("a message", |event| event.is("message")).text("text"), "/var/log 👋");
    bob.line("alice's id", |line| line.contains(&alice.id()));
}

#[test]
fn a_misspelt_variable_is_named_without_its_value() {
    let launch = Cluster::empty().launch("alice").env("FOLKMOOT_SECRET", "hunter2").env("FOLKMOOT_NO_COLOR", "True");
    let outcome = launch.env("FOLKMOOT_SERVICE_HOST", "192.0.2.1").run();
    assert_eq!((outcome.code, outcome.stderr.len()), (0, 1), "{outcome:?}");
    assert!(outcome.stderr[0].contains("FOLKMOOT_SECRET") && !outcome.stderr[0].contains("hunter2"));
}

#[test]
fn a_deleted_control_socket_comes_back() {
    let (home, mut mesh) = (tempfile::tempdir().unwrap(), Cluster::empty());
    let socket = home.path().join("run/control");
    mesh.start(mesh.launch("alice").with("--control", socket.display())).ready();
    fs::remove_dir_all(home.path().join("run")).unwrap();
    eventually("the socket is back", || UnixStream::connect(&socket).is_ok());
}

#[test]
fn logs_have_the_given_mode_and_a_size_limit_does_not_kill_the_member() {
    let (home, mesh) = (tempfile::tempdir().unwrap(), Cluster::of(["alice"]));
    let logs = home.path().join("logs");
    let bob = limited("-f 8", &mesh.through_first("bob").with("--log-dir", logs.display()).with("--log-mode", 640));
    assert_eq!(
        [logs.join("chat.log"), logs].map(|path| fs::metadata(path).unwrap().permissions().mode() & 0o777),
        [0o640, 0o750]
    );
    mesh.peer("alice").say(&"x".repeat(20_000));
    bob.complaint("the failed write", |line| line.contains("too large"));
    assert!(bob.is_running());
}

#[test]
fn idle_clients_leave_descriptors_for_members() {
    let (mut mesh, [port, web, gateway]) = (Cluster::empty(), [(); 3].map(|()| ports::free()));
    let _alice = limited("-n 128", &mesh.launch("alice").port(port).with("--web", web).with("--gateway", gateway));
    let _idle: Vec<_> =
        (0..128).flat_map(|_| [web, gateway]).map(|port| TcpStream::connect(("127.0.0.1", port)).unwrap()).collect();
    mesh.start(mesh.launch("bob").leader(format!("127.0.0.1:{port}"))).ready();
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn a_burst_does_not_end_a_member_whose_reader_is_merely_slow() {
    let mesh = Cluster::of(["alice"]);
    let alice = mesh.peer("alice");
    let mut bob = mesh.through_first("bob").json().stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
    let mut lines = BufReader::new(bob.stdout.take().unwrap()).lines().map_while(Result::ok);
    lines.next();
    thread::scope(|scope| {
        // JSON makes each of these six times as long.
        let burst = scope.spawn(|| {
            (0..80).for_each(|_| _ = alice.say(&"\u{1}".repeat(60_000)));
        });
        while !burst.is_finished() {
            lines.next();
            thread::sleep(Duration::from_millis(200));
        }
    });
    alice.say("the end");
    let is_complete = lines.any(|line| line.contains("the end"));
    drop(lines);
    assert!(bob.wait().unwrap().success() && is_complete);
}

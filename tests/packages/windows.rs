//! The Windows program under Wine, beside Linux members. `scripts/cross` builds it and runs this.

use std::fs::{self, Permissions};
use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;

use mesh_tests::places::{eventually, history, place_of, until_voters};
use mesh_tests::{Cluster, Outcome, Process, ports, program};
use serde_json::json;

use crate::run;

/// A Windows installation of its own, with a server that ends when this is dropped.
struct Wine {
    home: tempfile::TempDir,
    server: Process,
}

impl Wine {
    fn start() -> Self {
        let (home, exe) =
            (tempfile::tempdir().unwrap(), std::env::var("MESH_WINDOWS_PROGRAM").expect("scripts/cross sets it"));
        let (at, script) = (home.path().display(), home.path().join("wine"));
        // The libraries that are switched off would ask to download .NET and a browser.
        let settings =
            format!("cd {at}; export WINEPREFIX={at}/prefix WINEDEBUG=-all WINEDLLOVERRIDES=mscoree,mshtml=");
        fs::create_dir(home.path().join("prefix")).unwrap();
        fs::write(&script, format!("#!/bin/sh\n{settings}; exec wine {exe} \"$@\"\n")).unwrap();
        fs::set_permissions(&script, Permissions::from_mode(0o755)).unwrap();
        let shell = |command: &str| {
            let mut shell = Command::new("sh");
            shell.args(["-c", &format!("{settings}; {command}")]);
            shell
        };
        // Wine's helpers outlive the program that starts them, and must not keep its pipes open.
        let serve =
            "wineserver --persistent; wineboot >/dev/null 2>&1 </dev/null; echo up; read -r _; wineserver --kill";
        let server = Process::start("wine", &mut shell(&format!("{{ {serve}; }} 2>/dev/null")), Arc::default(), |_| ());
        mesh_tests::places::eventually_within(mesh_tests::PATIENCE * 2, "Wine is up", || !server.stdout().is_empty());
        Self { home, server }
    }

    fn program(&self) -> PathBuf {
        self.home.path().join("wine")
    }

    fn run(&self, words: &str) -> Outcome {
        Outcome::of(words, program::clean(self.program()).args(words.split(' ')))
    }
}

impl Drop for Wine {
    fn drop(&mut self) {
        self.server.close_stdin();
        self.server.exit_code();
    }
}

fn exchange(port: u16, request: &str) -> String {
    let (mut stream, mut answer) = (TcpStream::connect(("127.0.0.1", port)).unwrap(), String::new());
    stream.write_all(request.as_bytes()).unwrap();
    stream.read_to_string(&mut answer).unwrap();
    answer
}

#[test]
fn a_windows_member_joins_takes_the_lead_and_keeps_its_history() {
    let (wine, mut mesh, web) = (Wine::start(), Cluster::empty(), ports::free());
    let secret = wine.home.path().join("secret");
    for words in ["secret new secret", "secret add secret"] {
        assert_eq!(wine.run(words).code, 0, "{words}");
    }
    run(Command::new("chmod").arg("600").arg(&secret));
    let linux = |mesh: &Cluster, name| mesh.through_first(name).with("--secret-file", Path::display(&secret));
    mesh.start(linux(&mesh, "alice").with("--priority", 2)).ready();
    mesh.start(linux(&mesh, "carol")).ready();
    let windows = mesh.launch("bob").using(&wine.program()).with("--secret-file", "secret").with("--data-dir", "bob");
    let windows = windows.with("--log-dir", "logs").with("--priority", 1).with("--web", web).with("--gateway", 0);
    let windows = windows.switch("--gateway-no-token");
    mesh.start(windows.clone().leader(mesh.peer("alice").address())).ready();
    until_voters(&mesh, 3);
    place_of(mesh.peer("bob"), &mesh.peer("alice").say("from Linux"));

    mesh.peer("alice").kill();
    assert_eq!(mesh.agree().name, "bob");
    let bob = mesh.peer("bob");
    place_of(bob, &bob.say("from Windows: zoë 👋"));
    mesh.peer("carol").hears("from Windows: zoë 👋");
    let get =
        |path| exchange(web, &format!("GET {path} HTTP/1.1\r\nHost: localhost:{web}\r\nConnection: close\r\n\r\n"));
    eventually("it holds the lease", || get("/leader").starts_with("HTTP/1.1 200"));
    assert!(get("/").contains("<html"));
    let _client = mesh_tests::client::Client::join(bob, "dora");
    mesh.peer("carol").meets("dora");
    let file = bob.ask(json!({ "do": "send", "path": "wine" }))["file"]["id"].clone();
    let copy = wine.home.path().join("copy");
    mesh.peer("carol").ask(json!({ "do": "fetch", "file": file, "output": copy }));
    assert_eq!(fs::read(copy).unwrap(), fs::read(wine.program()).unwrap());

    for (words, code, why) in [
        ("status", 4, "Windows has no control socket"),
        ("--name dave --port 0 --control socket", 5, "Windows has none"),
        ("run --once key -- cmd", 126, "jobs need Linux or macOS"),
        ("run --on-leader --name dave -- cmd", 126, "jobs need Linux or macOS"),
        ("--name dave --port 0 --data-dir bob", 6, "is in use"),
        (&format!("--name dave --port {}", bob.port()), 5, "cannot listen"),
    ] {
        let refused = wine.run(words);
        assert!(refused.code == code && refused.stderr.concat().contains(why), "{words}: {refused:?}");
    }

    let (id, before) = (bob.id(), history(bob));
    bob.kill();
    mesh.peer("carol").kill();
    let bob = mesh.start(windows);
    assert_eq!((bob.id(), &history(bob)[..2]), (id, &before[..2]));

    let console = Process::spawn("console", &mut Cluster::empty().launch("erin").using(&wine.program()).command());
    console.write(b"@calc 6*7\r\n");
    console.line("the answer", |line| line.contains("42"));
}

#[test]
fn a_windows_member_shows_local_times() {
    let (wine, mesh) = (Wine::start(), Cluster::empty());
    let hour_in_tokyo = || {
        let date = Outcome::of("date", Command::new("date").env("TZ", "Asia/Tokyo").arg("+%H"));
        date.expect_success("date").trim().to_owned()
    };
    let launch = mesh.launch("alice").using(&wine.program()).env("TZ", "Asia/Tokyo");
    // Only a terminal gets local times.
    let mut command = launch.command();
    command.env("TERM", "xterm");
    let mut alice = rexpect::session::spawn_command(command, Some(30_000)).unwrap();
    alice.exp_string("alice>").unwrap();
    let before = hour_in_tokyo();
    alice.send("@topic weather\r").unwrap();
    alice.flush().unwrap();
    alice.exp_string("topic:").unwrap();
    alice.send("@topic\r").unwrap();
    alice.flush().unwrap();
    let (_, time) = alice.exp_regex(r"\d\d:\d\d\)").unwrap();
    assert!(time.starts_with(&before) || time.starts_with(&hour_in_tokyo()), "{time} is not {before} in Tokyo");
}

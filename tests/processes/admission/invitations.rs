//! Invitations: one line, pasted once.

use std::fs;
use std::process::Command;

use folkmoot::SecretFile;
use mesh_tests::places::eventually;
use mesh_tests::{Cluster, Home, Launch, PATIENCE, program, unique_group, write_private};
use rexpect::session::spawn_command;

use super::{node, secret_file, text};

/// A group of one member with a secret, and its file.
fn alice(home: &Home) -> (Cluster, SecretFile) {
    let (mut mesh, secret) = (Cluster::empty(), secret_file(home, "secret"));
    let alice = mesh.launch("alice").with("--secret-file", secret.path().display());
    let alice = alice.with("--data-dir", home.path("alice").display());
    mesh.start(alice.port(mesh_tests::ports::free())).ready();
    (mesh, secret)
}

/// Returns an invitation by alice.
fn invitation(home: &Home, mesh: &Cluster, secret: &SecretFile) -> String {
    let (path, address, data_dir) = (text(secret.path()), mesh.peer("alice").address(), home.path("alice"));
    let of_alice = ["--advertise", &address, "--data-dir", text(&data_dir), "--group", mesh.group()];
    let outcome = node(&[&["invite", "--secret-file", path][..], &of_alice].concat());
    assert_eq!((outcome.code, outcome.stdout.len()), (0, 1), "{outcome:?}");
    assert!(outcome.stderr.join("\n").contains("anybody with this line can join"), "{outcome:?}");
    outcome.stdout[0].clone()
}

/// Writes an invitation to a file of its own, for `--invite-file`.
fn file(home: &Home, line: &str) -> String {
    let path = home.path("invitation");
    write_private(&path, line);
    text(&path).to_owned()
}

#[test]
fn who_is_invited_joins_with_one_line_and_later_without_it() {
    let home = Home::new();
    let (mut mesh, secret) = alice(&home);
    let line = invitation(&home, &mesh, &secret);
    let data_dir = home.path("bob");
    // The invitation has the group and the address.
    let bob = mesh.launch("bob").with("--data-dir", data_dir.display());
    mesh.start(bob.clone().with("--invite-file", file(&home, &line))).ready();
    mesh.agree();
    let kept = SecretFile::open(data_dir.join("secret")).unwrap();
    assert_eq!(kept.secrets().first().id(), secret.secrets().first().id());
    mesh.peer("bob").tell("{\"do\":\"leave\"}");
    mesh.peer("bob").process().exit_code();
    mesh.start(bob).ready();
    mesh.agree();
}

/// A disk was damaged, the secret survived, and the service still starts with its first invitation.
#[test]
fn who_has_the_present_secret_joins_although_its_invitation_has_a_former_one() {
    let home = Home::new();
    let (mut mesh, secret) = alice(&home);
    let line = invitation(&home, &mesh, &secret_file(&home, "former"));
    let data_dir = home.path("bob");
    fs::create_dir(&data_dir).unwrap();
    fs::copy(secret.path(), data_dir.join("secret")).unwrap();
    let bob = mesh.launch("bob").with("--data-dir", data_dir.display());
    mesh.start(bob.with("--invite-file", file(&home, &line))).ready();
    mesh.agree();
}

#[test]
fn a_person_pastes_the_invitation_and_the_terminal_does_not_show_it() {
    let home = Home::new();
    let (mesh, secret) = alice(&home);
    let line = invitation(&home, &mesh, &secret);
    let mut command = Command::new(program::node());
    command.args(["join", "--name", "Bob", "--port", "0"]).env("TERM", "xterm").env("NO_COLOR", "1");
    let mut bob = spawn_command(command, Some(PATIENCE.as_millis() as u64)).expect("a terminal can be had");
    bob.exp_string("paste the invitation").unwrap();
    // A chat broke the line in two.
    let (start, end) = line.split_at(60);
    bob.send_line(start).unwrap();
    bob.send_line(end).unwrap();
    let shown = bob.exp_string("Bob> ").unwrap();
    assert!(!shown.contains(&start[20..]) && !shown.contains(&end[..20]), "{shown}");
    mesh.peer("alice").wait("joined", |event| event.is("joined") && event["name"] == "Bob");
}

#[test]
fn a_person_alone_behind_a_secret_reads_how_to_invite_others() {
    let home = Home::new();
    let secret = secret_file(&home, "secret");
    let alice = Launch::new("Alice", &unique_group()).with("--secret-file", secret.path().display());
    let mut command = alice.command();
    command.env("TERM", "xterm").env("NO_COLOR", "1");
    let mut alice = spawn_command(command, Some(PATIENCE.as_millis() as u64)).expect("a terminal can be had");
    let shown = alice.exp_string("@invite prints a line with which others join").unwrap();
    assert!(!shown.contains("--leader"), "{shown}");
}

#[test]
fn a_wrong_invitation_is_told_apart_from_a_wrong_inviter_and_joins_nothing() {
    let home = Home::new();
    let (mesh, secret) = alice(&home);
    let line = invitation(&home, &mesh, &secret);
    let join = |launch: Launch, line: &str| {
        let launch = launch.with("--invite-file", file(&home, line)).with("--join-timeout", 2);
        let outcome = launch.with("--data-dir", home.path("bob").display()).run();
        let why = outcome.stderr.into_iter().find(|line| !line.starts_with("looking for ")).unwrap_or_default();
        assert!(!why.contains(&line[20..40]), "{why}");
        (outcome.code, why)
    };
    let bob = || mesh.launch("bob");

    let other = if &line[30..31] == "a" { "b" } else { "a" };
    let mistyped = [&line[..30], other, &line[31..]].concat();
    let (code, why) = join(bob(), &mistyped);
    assert!(code == 2 && why.contains("a character is wrong"), "{code}: {why}");
    let (code, why) = join(Launch::new("bob", &unique_group()), &line);
    assert!(code == 2 && why.contains(&format!("to the group `{}`", mesh.group())), "{code}: {why}");

    // Another member with the same secret answers where alice was.
    let port = mesh.peer("alice").port();
    mesh.peer("alice").kill();
    let (code, why) = join(bob(), &line);
    assert!(code == 4 && why.contains("could not join"), "{code}: {why}");
    let mut others = Cluster::empty();
    let eve = Launch::new("eve", mesh.group()).port(port).with("--secret-file", secret.path().display());
    others.start(eve).ready();
    let (code, why) = join(bob(), &line);
    assert!(code == 4 && why.contains("eve answers at"), "{code}: {why}");
    assert!(!home.path("bob").join("secret").exists(), "a secret that let nobody in is not kept");
}

#[test]
fn an_invitation_needs_an_address_and_no_running_member() {
    let home = Home::new();
    let secret = secret_file(&home, "secret");
    let invite = ["invite", "--secret-file", text(secret.path())];
    let nowhere = node(&invite);
    assert_eq!((nowhere.code, nowhere.stdout.len(), nowhere.stderr.len()), (2, 0, 1), "{nowhere:?}");
    assert!(nowhere.stderr[0].contains("--advertise <HOST:PORT>"), "{nowhere:?}");
    let stranger = node(&[&invite[..], &["--advertise", "h:1", "--data-dir", text(&home.path("nobody"))]].concat());
    assert!(stranger.code == 2 && stranger.stderr[0].contains("identity"), "{stranger:?}");

    // Without a data directory the newcomer joins the member that answers there.
    let (mut mesh, port) = (Cluster::empty(), mesh_tests::ports::free());
    let group = ["--advertise", &format!("localhost:{port}"), "--group", mesh.group()];
    let invited = node(&[&invite[..], &group].concat());
    assert_eq!((invited.code, invited.stdout.len()), (0, 1), "{invited:?}");
    let alice = mesh.launch("alice").port(port).with("--secret-file", secret.path().display());
    mesh.start(alice).ready();
    let bob = mesh.launch("bob").with("--invite-file", file(&home, &invited.stdout[0]));
    mesh.start(bob).ready();
    mesh.agree();
}

#[test]
fn a_one_time_invitation_lets_one_in_and_tells_the_second_that_somebody_was_quicker() {
    let (home, mut mesh) = (Home::new(), Cluster::empty());
    let (secret, socket) = (secret_file(&home, "secret"), home.path("alice.sock"));
    let ask = ["invite", "--once", "--control", text(&socket)];
    let nobody = node(&ask);
    assert!(nobody.code == 4 && nobody.stderr[0].contains("no member listens at"), "{nobody:?}");

    let alice = mesh.launch("alice").with("--secret-file", secret.path().display()).with("--control", text(&socket));
    let alice = alice.with("--data-dir", home.path("alice").display()).port(mesh_tests::ports::free());
    mesh.start(alice.clone()).ready();
    let invited = node(&[&ask[..], &["--for", "30m"]].concat());
    assert_eq!((invited.code, invited.stdout.len()), (0, 1), "{invited:?}");
    assert!(invited.stderr[0].contains("it works on this machine alone"), "{invited:?}");
    assert!(invited.stderr[1].contains("the first person to use this line can join, within 30 min"), "{invited:?}");
    let line = invited.stdout[0].clone();

    // The ticket outlives a restart, and so does the memory of its use.
    let restart = |mesh: &mut Cluster| {
        mesh.peer("alice").tell("{\"do\":\"leave\"}");
        mesh.peer("alice").process().exit_code();
        mesh.start(alice.clone()).ready();
    };
    restart(&mut mesh);
    let join = |name: &str| {
        let launch = Launch::new(name, mesh.group()).with("--invite-file", file(&home, &line));
        launch.with("--data-dir", home.path(name).display())
    };
    let (bob, eve) = (join("bob"), join("eve"));
    // A start that fails later leaves the secret to the next one.
    let misnamed = Launch::new("alice", mesh.group()).with("--invite-file", file(&home, &line));
    let misnamed = misnamed.with("--data-dir", home.path("bob").display()).run();
    assert_eq!(misnamed.code, 3, "{misnamed:?}");
    mesh.start(bob).ready();
    mesh.agree();
    let kept = SecretFile::open(home.path("bob").join("secret")).unwrap();
    assert_eq!(kept.secrets().first().id(), secret.secrets().first().id());
    mesh.peer("bob").tell("{\"do\":\"leave\"}");
    mesh.peer("bob").process().exit_code();
    for _ in 0..2 {
        let late = eve.run();
        let why = late.stderr.join("\n");
        assert!(late.code == 4 && why.contains("somebody used this invitation already: ask for a new one"), "{late:?}");
        restart(&mut mesh);
    }
}

#[test]
fn a_one_time_invitation_admits_only_one_although_its_issuer_cannot_write_and_crashes() {
    let (home, mut mesh) = (Home::new(), Cluster::empty());
    let (secret, socket, data_dir) = (secret_file(&home, "secret"), home.path("alice.sock"), home.path("alice"));
    let alice = mesh.launch("alice").with("--secret-file", secret.path().display()).with("--control", text(&socket));
    let alice = alice.with("--data-dir", data_dir.display()).port(mesh_tests::ports::free()).with("--join-timeout", 2);
    mesh.start(alice.clone()).ready();
    let invitation = file(&home, &node(&["invite", "--once", "--control", text(&socket)]).stdout[0]);
    let [bob, eve] = ["bob", "eve"]
        .map(|name| mesh.launch(name).with("--invite-file", &invitation).with("--data-dir", home.path(name).display()));
    eventually("the ticket is saved", || fs::metadata(data_dir.join("tickets")).is_ok_and(|found| found.len() > 0));
    // A directory in the place of the temporary file makes every write fail.
    let obstacle = data_dir.join(".tickets.unfinished");
    eventually("no write is under way", || fs::create_dir(&obstacle).is_ok());
    bob.with("--join-timeout", 2).run();

    mesh.peer("alice").kill();
    fs::remove_dir(&obstacle).unwrap();
    mesh.start(alice).ready();
    let has_secret = |name: &str| home.path(name).join("secret").exists();
    eventually("the invitation is open again", || eve.run().code == 0 && has_secret("eve"));
    assert!(!has_secret("bob"), "two newcomers got the secret");
}

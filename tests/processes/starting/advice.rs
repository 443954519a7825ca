//! What the program says to somebody who does not know it yet.

use std::fs;
use std::os::unix::fs::symlink;

use mesh_tests::places::eventually;
use mesh_tests::{Cluster, ports, program};

use super::{User, assert_says, start};

#[test]
fn a_mistyped_word_gets_a_suggestion() {
    let user = User::new();
    for (typed, meant) in [
        ("--name bob --join localhost:1", "--leader, or the command `join`"),
        ("--join=localhost:1", "--leader"),
        ("--nmae bob", "--name"),
        ("-name bob", "--name"),
        ("--datadir x", "--data-dir"),
        ("stauts", "`status`"),
        ("--group a Doctor", "`doctor`"),
        ("help stauts", "`status`"),
        ("verison", "`version`"),
        ("people list", "`person`"),
        ("opne crew", "`open`"),
        ("open crew --invite x", "--invite-file"),
        ("leader --chekc", "--check"),
        ("secret nwe x", "`new`"),
        ("lock a --nowait -- true", "--no-wait"),
        ("init ops a --lock", "--locks"),
    ] {
        assert_says(&user.run(typed), 2, &format!("did you mean {meant}"));
    }
    for typed in ["xyzzy", "restart", "revoke", "import", "--xyzzy", "status --nmae"] {
        let outcome = user.run(typed);
        assert!(outcome.code == 2 && !outcome.stderr.concat().contains("did you mean"), "{outcome:?}");
    }
}

#[test]
fn a_founder_that_names_only_itself_is_told_what_to_type() {
    let port = ports::free();
    let founder = Cluster::empty().launch("ana").port(port).leader(format!("localhost:{port}"));
    assert_says(&founder.run(), 4, "run the same command without --leader");
}

#[test]
fn the_short_help_fits_a_screen_and_begins_with_the_first_tasks() {
    let user = User::new();
    for arguments in ["-h", "open -h", "dev -h", "join -h"] {
        let lines = user.run(arguments).stdout;
        assert!((5..=40).contains(&lines.len()) && lines.iter().all(|line| line.len() <= 80), "{lines:#?}");
    }
    let top = user.run("-h").stdout[..16].concat();
    assert!(["folkmoot open", "folkmoot dev", "folkmoot init"].iter().all(|task| top.contains(task)), "{top}");
}

#[test]
fn a_newcomer_without_the_secret_is_told_of_a_command_that_lets_them_in() {
    let user = User::new();
    let mut mesh = Cluster::empty();
    user.run("secret new secret");
    let secret = user.home().join("secret");
    let control = user.home().join("control");
    mesh.start(mesh.launch("alice").with("--secret-file", secret.display()).with("--control", control.display()))
        .ready();
    let refused = mesh.through_first("bob").run();
    assert_says(&refused, 4, "`folkmoot invite`");
    assert!(!refused.stderr.concat().contains("check --leader"), "{refused:?}");

    let invitation = user.receive(&user.run("invite --control control").stdout.concat());
    for name in ["bob", "carol"] {
        mesh.start(mesh.launch(name).with("--invite-file", &invitation)).ready();
    }
    mesh.say_to_all("carol", "one invitation for both");
}

#[test]
fn invite_says_how_to_join_a_group_without_a_secret() {
    let user = User::new();
    let mut mesh = Cluster::empty();
    let address = mesh.start(mesh.launch("alice").with("--control", user.home().join("control").display())).address();
    assert_says(&user.run("invite --control control"), 0, &format!("--leader {address}"));
}

#[test]
fn the_steps_of_init_give_a_group_with_locks_without_the_package() {
    let user = User::new();
    let steps = user.run(&format!("init ops localhost --locks --port {}", ports::free())).stdout;
    let step = steps.iter().find(|line| line.contains("--headless")).unwrap();
    let settings = user.home().join("ops.env");
    fs::write(&settings, fs::read_to_string(&settings).unwrap().replace("0.0.0.0", "127.0.0.1")).unwrap();
    symlink(program::node(), user.home().join("folkmoot")).unwrap();
    let _member = start(user.program("sh").args(["-c", &format!("PATH=$HOME:$PATH; exec {step}")]));
    eventually("it leads", || user.run("leader --check --config ops.env").code == 0);
    assert_says(&user.run("lock a --config ops.env -- echo held"), 0, "held");
}

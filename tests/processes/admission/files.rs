//! Secret files: what is wrong with one, and the command that makes and changes them.

use std::fs;
use std::os::unix::fs::{PermissionsExt as _, chown};
use std::process::Command;

use folkmoot::{Secret, SecretFile};
use mesh_tests::{Cluster, Home, Launch, Outcome, unique_group, write_private};
use rustix::process::Signal;

use super::{code, node, secret_file, text};

#[test]
fn a_secret_file_that_is_not_usable_ends_the_program_with_2_and_is_not_quoted() {
    let home = Home::new();
    let good = secret_file(&home, "good");
    let (line, secret) = (good.secrets().to_text(), code(good.secrets().first()));
    let five: String = (0..5).map(|_| format!("{}\n", *Secret::random().to_text())).collect();
    let half = &line[..line.len() - 20];
    for (name, content) in
        [("half", half), ("empty", ""), ("five", &five), ("open", &line), ("foreign", &line), ("huge", "")]
    {
        write_private(&home.path(name), content);
    }
    fs::set_permissions(home.path("open"), fs::Permissions::from_mode(0o644)).unwrap();
    fs::File::options().write(true).open(home.path("huge")).unwrap().set_len(1 << 30).unwrap();
    assert!(Command::new("mkfifo").arg(home.path("pipe")).status().unwrap().success());
    let mut cases = vec![
        ("half", "line 3: this is not a secret"),
        ("empty", "no secret in the file"),
        ("five", "more than 4 secrets"),
        ("open", "chmod 600 "),
        ("huge", "more than 4096 bytes"),
        ("pipe", "no secret in the file"),
        ("missing", "No such file"),
        ("", "is a directory"),
    ];
    // Only root can give a file away.
    if chown(home.path("foreign"), Some(12_345), None).is_ok() {
        cases.push(("foreign", "belongs to user 12345"));
    }
    for (name, says) in cases {
        let outcome = Launch::new("alice", &unique_group()).with("--secret-file", home.path(name).display()).run();
        assert_eq!((outcome.code, outcome.stdout.len(), outcome.stderr.len()), (2, 0, 1), "{name}: {outcome:?}");
        let why = &outcome.stderr[0];
        assert!(why.contains(says) && why.contains(text(&home.path(name))), "{name}: {why}");
        assert!(!secret.as_bytes().windows(8).any(|part| why.contains(&*String::from_utf8_lossy(part))), "{why}");
    }
}

#[test]
fn a_running_member_keeps_its_secrets_while_its_file_is_spoilt() {
    let (home, mut mesh) = (Home::new(), Cluster::empty());
    let (hers, his) = (secret_file(&home, "hers"), home.path("his"));
    fs::copy(hers.path(), &his).unwrap();
    let alice = mesh.launch("alice").with("--secret-file", hers.path().display());
    mesh.start(alice).ready();
    let whole = fs::read(hers.path()).unwrap();
    fs::write(hers.path(), &whole[..whole.len() / 2]).unwrap();
    mesh.peer("alice").process().complaint("about the file", |line| line.contains("the secrets stay as they were"));
    let bob = mesh.through_first("bob").with("--secret-file", his.display());
    mesh.start(bob).ready();
    mesh.agree();
}

#[test]
fn a_hangup_makes_a_headless_member_read_its_file_and_does_not_end_it() {
    let (home, mut mesh) = (Home::new(), Cluster::empty());
    let mut file = secret_file(&home, "secret");
    let alice = mesh.launch("alice").with("--secret-file", file.path().display()).switch("-v").switch("--headless");
    mesh.start(alice).ready();
    let mut more = file.secrets().clone();
    more.add(Secret::random()).unwrap();
    file.write(more).unwrap();
    let process = mesh.peer("alice").process();
    process.signal(Signal::HUP);
    process.complaint("about the file", |line| line.contains("other secrets"));
    assert!(process.is_running());
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn a_hangup_does_not_end_a_headless_member_that_has_yet_to_join() {
    use mesh_tests::{Process, places, program};

    let home = Home::new();
    let mut command = program::command("join --headless --name alice --port 0 --secret-file".split(' '));
    command.arg(home.path("secret"));
    let alice = Process::spawn("alice", &mut command);
    places::eventually("she waits for the invitation", || {
        let mut threads = fs::read_dir(format!("/proc/{}/task", alice.pid())).unwrap().flatten();
        threads.any(|thread| fs::read_to_string(thread.path().join("comm")).is_ok_and(|name| name == "stdin\n"))
    });
    assert!(alice.signal(Signal::HUP));
    alice.close_stdin();
    assert_eq!(alice.exit_code(), 2);
}

#[test]
fn the_command_makes_a_file_changes_it_and_overwrites_none() {
    let home = Home::new();
    let path = home.path("secret");
    let path = text(&path);
    let told = |arguments: &[&str]| {
        let outcome = node(&[&["secret"], arguments].concat());
        assert_eq!((outcome.code, outcome.stderr.len()), (0, 0), "{arguments:?}: {outcome:?}");
        outcome.stdout
    };
    let refused = |arguments: &[&str], says: &str| {
        let outcome = node(&[&["secret"], arguments].concat());
        assert_eq!((outcome.code, outcome.stdout.len(), outcome.stderr.len()), (2, 0, 1), "{arguments:?}: {outcome:?}");
        assert!(outcome.stderr[0].contains(says), "{arguments:?}: {outcome:?}");
    };
    let old = told(&["new", path]);
    assert_eq!(fs::metadata(path).unwrap().permissions().mode() & 0o777, 0o600);
    refused(&["new", path], "already");
    refused(&["drop", path, &old[0]], "is the only secret");
    let new = told(&["add", path]);
    assert_eq!(told(&["id", path]), [&old[..], &new].concat());
    let promoted = node(&["secret", "promote", path]);
    assert!(promoted.code == 0 && promoted.stderr.concat().contains("person confirm --all"), "{promoted:?}");
    assert_eq!(told(&["id", path]), [&new[..], &old].concat());
    let words = told(&["words", path]);
    assert_eq!(words[0].split(' ').count(), 24);
    let dropped = node(&["secret", "drop", path, &old[0]]);
    assert_eq!((dropped.code, dropped.stderr.len()), (0, 1), "{dropped:?}");
    assert!(dropped.stderr[0].contains("signs out all guests and accounts"), "{dropped:?}");
    refused(&["drop", path, &old[0]], "there is no secret");
    assert_eq!(told(&["id", path]), new);
    refused(&["id"], "see node secret --help");
    refused(&[], "see node secret --help");
    assert!(told(&["--help"]).join("\n").contains("folkmoot secret promote PATH"));
}

#[test]
fn a_dictated_secret_is_the_same_one() {
    let home = Home::new();
    let secret = secret_file(&home, "here").secrets().first().clone();
    let words = secret.to_words().replacen(' ', "\n", 5);
    let there = home.path("there");
    let mut command = Command::new("sh");
    let program = mesh_tests::program::node();
    command.args(["-c", "printf '%s\\n' \"$1\" | \"$0\" secret new --words \"$2\""]);
    let outcome = Outcome::of("sh", command.arg(program).arg(words).arg(&there));
    assert_eq!((outcome.code, &outcome.stdout[..]), (0, &[secret.id().to_string()][..]), "{outcome:?}");
    assert_eq!(SecretFile::open(there).unwrap().secrets().first().id(), secret.id());
}

#[test]
fn a_secret_among_the_arguments_is_refused_and_not_quoted() {
    let secret = Secret::random();
    let (line, code) = (secret.to_text(), code(&secret));
    let of_a_file = format!("--secret-file={}", *line);
    for arguments in [
        &["--name", "al", "--secret-file", &line][..],
        &["--name", "al", &of_a_file],
        &["--name", "al", "--secret-file", "folksecret1", &code],
        &["join", &line.replace("folksecret1 ", "folkinvite1")],
        &["secret", "id", &line],
    ] {
        let outcome = node(arguments);
        assert_eq!((outcome.code, outcome.stdout.len(), outcome.stderr.len()), (2, 0, 1), "{outcome:?}");
        let why = &outcome.stderr[0];
        assert!(why.contains("all users of this machine can see") && !why.contains(&code[..8]), "{why}");
    }
}

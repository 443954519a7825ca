//! `--config FILE`.

#![cfg(test)]

use std::fs;
use std::process::Command;
use std::sync::Arc;

use mesh_tests::places::eventually;
use mesh_tests::{Home, Outcome, Process, doctor, http, ports};

#[test]
fn the_file_of_init_works_from_another_directory_after_windows_has_saved_it() {
    let home = Home::new();
    let web = ports::free();
    fs::create_dir(home.path("etc")).unwrap();
    let steps = run(&home, &format!("init ops localhost --dir etc --port {} --web {web}", ports::free())).stdout;
    assert!(steps.concat().contains(&format!("localhost:{web}/ready")), "{steps:?}");
    assert!(steps.concat().contains("Change to that directory"), "{steps:?}");
    let early = run(&home, "status --config etc/ops.env");
    assert!(early.code == 4 && early.stderr.concat().contains("--config"), "{early:?}");
    let file = home.path("etc/ops.env");
    let written = fs::read_to_string(&file).unwrap().replace("0.0.0.0", "127.0.0.1");
    // A sole founder that has a `--leader` would first listen for spares.
    let written = written.replace("FOLKMOOT_LEADER=", "# FOLKMOOT_LEADER=");
    let saved = format!("\u{feff}FOLKMOOT_LOG_DIR=\"my logs\"\n{written}").replace('\n', "\r\n");
    for bytes in [saved.clone().into_bytes(), saved.encode_utf16().flat_map(u16::to_le_bytes).collect()] {
        fs::write(&file, bytes).unwrap();
        let checked = run(&home, "check --config etc/ops.env");
        assert_eq!(checked.code, 0, "{checked:?}");
    }

    let mut job = command(&home, "run --on-leader --config etc/ops.env -- sh -c");
    let job = Process::start("job", job.arg("echo in $FOLKMOOT_GROUP; exec sleep 60"), Arc::default(), |_| ());
    eventually("the job runs", || job.stdout().iter().any(|line| line == "in ops"));
    let request = b"GET /ready HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n";
    eventually("it is ready", || http::attempt(web, request).is_ok_and(|answer| answer.status == 200));
    assert!(home.path("etc/ops.data").is_dir() && home.path("etc/my logs").is_dir());
    assert_eq!(run(&home, "run --once key --config=etc/ops.env -- echo once").stdout, ["once"]);

    let mut without_file = command(&home, "status --group ops");
    let found = Outcome::of("status", without_file.env("XDG_RUNTIME_DIR", home.dir()).env("HOME", home.dir()));
    assert_eq!(found.code, 0, "{found:?}");

    let mut in_other_job = command(&home, "--config etc/ops.env leader --check");
    in_other_job.envs([("FOLKMOOT_GROUP", "other"), ("FOLKMOOT_CONTROL", "other.sock")]);
    assert_eq!(Outcome::of("leader", &mut in_other_job).code, 0);
    assert_eq!(Outcome::of("leader", in_other_job.env_remove("FOLKMOOT_GROUP")).code, 0);
}

#[test]
fn a_flag_wins_over_the_file_and_the_file_over_the_environment() {
    let home = Home::new();
    for (setting, flag, name) in
        [("", "", "inherited"), ("FOLKMOOT_NAME=filed", "", "filed"), ("FOLKMOOT_NAME=filed", "--name typed", "typed")]
    {
        fs::write(home.path("settings"), format!("FOLKMOOT_PORT=0\nFOLKMOOT_VOTER=3\n{setting}")).unwrap();
        let mut member = command(&home, &format!("{flag} --config settings --json"));
        let member = Process::spawn(name, member.env("FOLKMOOT_NAME", "inherited"));
        member.line("its name", |line| line.contains(&format!(r#""name":"{name}""#)));
        member.complaint("the typing mistake", |line| line.contains("settings:2: FOLKMOOT_VOTER is ignored"));
    }
}

#[test]
fn a_member_warns_that_it_ignores_an_exported_socket() {
    let home = Home::new();
    fs::write(home.path("ops.env"), "FOLKMOOT_PORT=0\nFOLKMOOT_NAME=alpha\n").unwrap();
    let mut member = command(&home, "--config ops.env --json");
    let member = Process::spawn("alpha", member.env("FOLKMOOT_CONTROL", "cron.sock"));
    member.complaint("the warning", |line| line.contains("FOLKMOOT_CONTROL is ignored: set it in ops.env"));
}

#[test]
fn a_missing_or_malformed_file_is_named_with_its_line() {
    let home = Home::new();
    let assert_refused = |words: &str, says: &str| {
        let outcome = run(&home, &format!("{words} --config ops.env"));
        assert!(outcome.code == 2 && outcome.stderr.concat().contains(says), "{words}: {outcome:?}");
    };
    for words in ["--headless", "status", "invite", "check"] {
        assert_refused(words, "cannot read ops.env");
    }
    assert_refused("dev", "leave out --config");
    for line in [&b"port: 0"[..], b"FOLKMOOT_PORT=eighty", b"FOLKMOOT_NAME=\"al", b"FOLKMOOT_NAME=caf\xe9"] {
        fs::write(home.path("ops.env"), [&b"# Settings\r\n"[..], line].concat()).unwrap();
        assert_refused("--headless", "ops.env:2: ");
        assert_refused("check", "ops.env:2: error");
    }
}

#[test]
fn settings_that_cannot_be_meant_are_refused_by_the_check_and_at_the_start() {
    let home = Home::new();
    let here = home.dir().canonicalize().unwrap();
    fs::create_dir(home.path("etc")).unwrap();
    for (settings, says) in [
        ("", "the file is empty".to_owned()),
        ("\u{feff} \r\n\t\n", "the file is empty".into()),
        ("FOLKMOOT_VOTERS=1\nFOLKMOOT_KEEP=0.5m", "write 0.5min".into()),
        ("FOLKMOOT_FILE_EXPIRY=6m", "write 6min".into()),
        ("FOLKMOOT_LOG_DIR=~/logs", format!("0.1.6 used {}/etc/~/logs", here.display())),
        ("FOLKMOOT_DATA_DIR='$STATE'", format!("0.1.6 used {}/etc/$STATE", here.display())),
        ("FOLKMOOT_LOG_DIR=“logs”", "typographic quotes".into()),
        ("FOLKMOOT_GROUP=‘ops’", "typographic quotes".into()),
    ] {
        fs::write(home.path("etc/ops.env"), settings).unwrap();
        for words in ["check", "--json --port 0"] {
            let outcome = run(&home, &format!("{words} --config etc/ops.env"));
            assert!(outcome.code == 2 && outcome.stderr.len() == 1, "{words}, {settings}: {outcome:?}");
            assert!(outcome.stderr[0].contains(&says), "{words}, {settings}: {outcome:?}");
        }
        assert_eq!(fs::read_dir(home.path("etc")).unwrap().count(), 1, "{settings} has made something");
    }
    for settings in ["# The defaults will do.", "FOLKMOOT_NOTIFY=~/bin/page", "FOLKMOOT_GROUP=\"‘ops’\""] {
        fs::write(home.path("etc/ops.env"), settings).unwrap();
        home.output("check --config etc/ops.env");
    }
    // A systemd unit would start with an empty file, so a check for that only warns.
    fs::write(home.path("etc/ops.env"), "").unwrap();
    let outcome = run(&home, "check etc/ops.env");
    assert!(outcome.code == 1 && outcome.stderr.concat().contains("warning: the file is empty"), "{outcome:?}");
}

#[test]
fn a_running_member_can_be_asked_through_a_file_that_would_not_start_it() {
    let home = Home::new();
    fs::write(home.path("ops.env"), "FOLKMOOT_PORT=0").unwrap();
    let member = Process::spawn("alpha", &mut command(&home, "--config ops.env --name alpha --json"));
    member.line("that it is ready", |line| line.contains(r#""event":"ready""#));
    for settings in ["", "FOLKMOOT_DATA_DIR=~/data\nFOLKMOOT_KEEP=6m"] {
        fs::write(home.path("ops.env"), settings).unwrap();
        home.output("status --config ops.env");
    }
}

#[test]
fn a_member_that_will_not_run_the_job_in_its_settings_says_so_and_so_does_doctor() {
    for (start, is_unused) in [
        ("--headless --config ops.env", true),
        ("run --on-leader --config ops.env -- sleep 599", true),
        ("run --on-leader --config ops.env -- sleep 600", false),
    ] {
        let home = Home::new();
        let settings = format!("FOLKMOOT_NAME=alpha\nFOLKMOOT_PORT={}\nFOLKMOOT_VOTERS=1\n", ports::free());
        fs::write(home.path("ops.env"), settings + "FOLKMOOT_JOB=sleep 600").unwrap();
        let member = Process::spawn("alpha", &mut command(&home, start));
        for doctor in ["doctor --config ops.env", "doctor --cluster --config ops.env"] {
            eventually("doctor finds no fault", || doctor::passes(&run(&home, doctor)));
            assert_eq!(run(&home, doctor).stdout.concat().contains("FOLKMOOT_JOB"), is_unused, "{start}");
        }
        assert_eq!(member.stderr().concat().contains("FOLKMOOT_JOB"), is_unused, "{start}");
    }
}

fn command(home: &Home, arguments: &str) -> Command {
    let mut command = home.node(arguments.split_whitespace());
    // A member links its socket in the runtime directory, where the commands of other tests must not find it.
    command.env_remove("RUST_LOG").env("TMPDIR", home.dir());
    command
}

fn run(home: &Home, arguments: &str) -> Outcome {
    Outcome::of(arguments, &mut command(home, arguments))
}

//! Flags and exit codes.

use std::fs;

use mesh_tests::places::{place_of, until_voters};
use mesh_tests::{Cluster, Home, Outcome, help, ports};
use serde_json::json;

use crate::recording::assert_compatible;
use crate::solo::Solo;

#[test]
fn every_command_keeps_its_flags() {
    assert_compatible(|version, recording| help::usages(version).into_iter().for_each(|usage| recording.note(usage)));
}

#[test]
fn members_keep_their_exit_codes() {
    assert_compatible(|version, recording| {
        let home = Home::new();
        let data = home.dir().display();
        let mut mesh = Cluster::empty();
        let port = mesh.start(mesh.launch("alice").using(version).with("--data-dir", &data)).port();
        let bob = || mesh.launch("bob").using(version);
        let nobody = format!("localhost:{}", ports::free());
        for (case, launch) in [
            ("end of input", bob()),
            ("bare numbers", bob().with("--heartbeat", 100).with("--timeout", 200).with("--priority", 65_535)),
            ("short timeout", bob().with("--timeout", 499)),
            ("unknown flag", bob().switch("--nonsense")),
            ("good variable", bob().env("FOLKMOOT_VERBOSE", 1)),
            ("bad variable", bob().env("FOLKMOOT_PRIORITY", "high")),
            ("unknown variable", bob().env("FOLKMOOT_NONSENSE", 1)),
            ("missing secret", bob().with("--secret-file", format!("{data}/missing"))),
            ("bad name", mesh.launch("b b").using(version)),
            ("name in use", mesh.through_first("alice").using(version)),
            ("nobody to join", bob().leader(nobody).with("--join-timeout", 0.2)),
            ("port in use", bob().port(port)),
            ("web port in use", bob().with("--web", port)),
            ("gateway port in use", bob().with("--gateway", port)),
            ("directory in use", bob().with("--data-dir", &data)),
        ] {
            recording.note(format!("{case}: exit {}", launch.run().code));
        }
    });
}

#[test]
fn shell_commands_keep_their_exit_codes() {
    assert_compatible(|version, recording| {
        let home = Home::new();
        let socket = |name: &str| home.path(name);
        let mut mesh = Cluster::empty();
        for name in ["alice", "bob", "carol"] {
            mesh.start(mesh.through_first(name).using(version).with("--control", socket(name).display())).ready();
        }
        until_voters(&mesh, 3);
        let mut run = |member: &str, words: &str| {
            let mut command = home.command(version);
            command.args(words.split(' ')).env("FOLKMOOT_CONTROL", socket(member));
            let outcome = Outcome::of(words, &mut command);
            recording.note(format!("{member} {words}: exit {}, silent: {}", outcome.code, outcome.stdout.is_empty()));
        };
        let commands = "status,members --json,leader,leader --check,leaders,say hi,msg bob hi,msg nobody hi,history 5,\
                        history 0,search hi,allow nobody,invite --once,secret new file,remove carol,nonsense,--version";
        commands.split(',').for_each(|words| run("alice", words));
        run("bob", "leader --check");
        run("nobody", "status");
        let removed = mesh.peer("carol").process().exit_code();
        mesh.peer("alice").kill();
        mesh.peer("bob").wait("the lost quorum", |event| event.is("quorum") && event["held"] == false);
        run("bob", "leader --check --json");
        recording.note(format!("removed: exit {removed}"));
    });
}

#[test]
fn members_keep_the_exit_codes_of_their_later_options() {
    assert_compatible(|version, recording| {
        let (home, mesh) = (Home::new(), Cluster::empty());
        let alice = || mesh.launch("alice").using(version);
        let stored = |folder: &str| alice().with("--data-dir", home.path(folder).display());
        for (case, launch) in [
            ("one voter", stored("fixed").with("--voters", 1)),
            ("remembered voters", stored("fixed")),
            ("other voters", stored("fixed").with("--voters", 3)),
            ("keep a size", stored("fixed").with("--voters", 1).with("--keep", "1MiB").with("--stop-after", "500ms")),
            ("keep an age", stored("fixed").with("--voters", 1).with("--keep", "30d").with("--stop-after", 60)),
            ("keep too little", stored("fixed").with("--voters", 1).with("--keep", "1KiB")),
            ("no voters", stored("free").with("--file-quota", "2GB").with("--tag", "a.b/c-d_e=f g")),
            ("voters too late", stored("free").with("--voters", 1)),
            ("even voters", stored("even").with("--voters", 2)),
            ("voters without a disk", alice().with("--voters", 1)),
            ("keep without voters", alice().with("--keep", "30d")),
            ("tag without a value", alice().with("--tag", "role")),
            ("behind a proxy", alice().with("--web", 0).with("--web-url", "https://example.org/chat/")),
            ("shared logs", alice().with("--log-dir", home.path("logs").display()).with("--log-mode", 640)),
        ] {
            recording.note(format!("{case}: exit {}", launch.run().code));
        }
    });
}

#[test]
fn later_shell_commands_keep_their_exit_codes() {
    assert_compatible(|version, recording| {
        let (home, mut mesh) = (Home::new(), Cluster::empty());
        let [socket, data, notes] = ["control", "data", "notes"].map(|name| home.path(name));
        fs::write(notes, "notes").unwrap();
        let launch = mesh.launch("alice").using(version).with("--voters", 1).with("--web", 0);
        let alice = mesh.start(launch.with("--data-dir", data.display()).with("--control", socket.display()));
        alice.wait("the lease", |event| event.is("lease") && event["held"] == true);
        let said = alice.say("hi");
        let index = place_of(alice, &said);
        let mut run = |label: &str, words: &str| {
            let mut command = home.command(version);
            command.args(words.split(' ')).env("FOLKMOOT_CONTROL", &socket);
            let outcome = Outcome::of(words, &mut command);
            recording.note(format!("{label}: exit {}, silent: {}", outcome.code, outcome.stdout.is_empty()));
            outcome.stdout.concat()
        };
        let file = run("send", "send notes");
        run("fetch", &format!("fetch {file} --output copy"));
        run("fetch over other content", &format!("fetch {file} --output data/mark"));
        run("reply", &format!("say --reply-to {index} yes"));
        run("retract", &format!("retract {said}"));
        let commands = "send missing,say --stdin,msg --keep nobody hi,waiting,web,web new,step-down,export,\
                        export --format html --since 2h --until 2100-01-01,export --format jsonl,export --format pdf,\
                        backup copy.db,backup copy.db --from data,backup other.db --from data,\
                        completions bash,completions zsh,completions fish,completions nonsense,\
                        run --once a -- false,run --once a -- echo again,run --once b -- ./missing,\
                        run --once b -- ./notes,run --once b -- echo ran,run -- true,secret new key,secret add key,\
                        secret promote key,secret id key,secret words key,secret drop key nonsense";
        commands.split(',').for_each(|words| drop(run(words, words)));
        // Whether a disk counts as slow depends on the machine, so this member has none.
        let mut other = Cluster::empty();
        other.start(other.launch("carol").using(version).with("--control", home.path("carol").display()));
        other.agree();
        run("doctor", "doctor --control carol");
        let job = "run --on-leader --voters 1 --name bob --port 0 --data-dir bob --control bob.sock --restart never --";
        ["true", "false", "./missing"].iter().for_each(|command| drop(run(command, &format!("{job} {command}"))));
    });
}

#[test]
fn members_keep_the_exit_codes_of_their_options_for_locks_checks_and_files() {
    /// `VOTER` stands for the options of the only voter of a new group.
    const CASES: &str = "VOTER --locks,--locks,VOTER --consul 0 --consul-bind 127.0.0.1,--consul 0,\
                         VOTER --consul 0 --consul-token-file missing,--host-check true,--job-check true,\
                         VOTER --host-check true --job-check true --check-interval 10ms,\
                         VOTER --host-check true --check-interval 1h,VOTER --host-check true --check-interval 0,\
                         --guest-quota 1MiB --file-expiry 30d,--file-expiry 1s,--file-expiry 1ms,--notify true,\
                         --web 0 --web-cert missing,--web 0 --web-cert missing --web-key missing";
    assert_compatible(|version, recording| {
        for case in CASES.split(',') {
            let home = Home::new();
            let mut command = Cluster::empty().launch("alice").using(version).json();
            command.args(case.replace("VOTER", "--voters 1 --data-dir data").split(' ')).current_dir(&home);
            recording.note(format!("{case}: exit {}", Outcome::of(case, &mut command).code));
        }
    });
}

#[test]
fn shell_commands_for_locks_hooks_and_files_keep_their_exit_codes() {
    const COMMANDS: &str = "lock a -- true,lock a -- false,lock a -- ./missing,lock a -- ./notes,lock a,lock -- true,\
                            lock a --ttl 24h --stop-after 60 --no-wait -- printenv FOLKMOOT_FENCE,\
                            lock a --ttl 10ms -- true,lock taken --no-wait -- true,lock a --control missing -- true,\
                            locks,locks --json,upgrade,voters 1,voters 2,voters 3,voters many,takeover bob,\
                            hook,hook new ci,hook new ci,hook --json,hook revoke ci,hook revoke ci,\
                            topic,topic db1 is down,topic --json,topic -,search db* from:alice,\
                            files,fetch FILE --output -,export --files saved,discard FILE,discard nonsense,backup -";
    assert_compatible(|version, recording| {
        let solo = Solo::found(version);
        fs::write(solo.path("notes"), "notes\n").unwrap();
        let mut holder = solo.connect();
        assert_eq!(holder.ask(&json!({"do": "lock", "name": "taken", "ttl_ms": 600_000})).unwrap()["held"], true);
        let file = solo.run("send notes --name renamed.txt").stdout.concat();
        for words in COMMANDS.split(',') {
            let outcome = solo.run(&words.replace("FILE", &file));
            recording.note(format!("{words}: exit {}, silent: {}", outcome.code, outcome.stdout.is_empty()));
        }
    });
}

#[test]
fn init_keeps_its_settings_and_check_its_verdicts() {
    const COMMANDS: &str = "init crew alpha beta gamma,init crew alpha,init even alpha beta,\
                            init a/b alpha,init solo 127.0.0.1 --dir etc --port 9000,secret id etc/solo.secret,\
                            check --syntax crew.env,check good.env,check unknown.env,check bad.env,\
                            check --syntax bad.env,check --syntax exported.env,check missing.env";
    assert_compatible(|version, recording| {
        let home = Home::new();
        fs::create_dir(home.path("etc")).unwrap();
        for (file, content) in [
            ("good.env", "FOLKMOOT_WEB=8080\n"),
            ("unknown.env", "FOLKMOOT_NONSENSE=1\n"),
            ("bad.env", "FOLKMOOT_PRIORITY=high\n"),
            ("exported.env", "export FOLKMOOT_WEB=8080\n"),
        ] {
            fs::write(home.path(file), content).unwrap();
        }
        for words in COMMANDS.split(',') {
            let outcome = home.run_using(version, words);
            recording.note(format!("{words}: exit {}", outcome.code));
        }
        for file in ["crew.env", "etc/solo.env"] {
            let settings = fs::read_to_string(home.path(file)).unwrap();
            for line in settings.lines().filter(|line| line.starts_with("FOLKMOOT_")) {
                recording.note(format!("{file}: {line}"));
            }
        }
    });
}

#[test]
fn the_options_for_announcements_accounts_and_locks_keep_their_exit_codes() {
    /// `MEMBER` stands for the options that every member needs.
    const CASES: &str = "MEMBER --voters 1 --data-dir data --announce,MEMBER --announce,MEMBER --notify-person true,\
                         MEMBER --web 0 --notify-person true,MEMBER --web 0 --web-name localhost,\
                         MEMBER --web-name localhost,MEMBER --web 0 --web-name a/b,dev --data-dir data,\
                         dev --invite-file missing,init crew 127.0.0.1 --locks,check --syntax crew.env";
    assert_compatible(|version, recording| {
        let home = Home::new();
        for case in CASES.split(',') {
            let words = case.replace("MEMBER", "--name alice --port 0 --control none --json");
            let outcome = home.run_using(version, &words);
            recording.note(format!("{case}: exit {}", outcome.code));
        }
        assert!(fs::read_to_string(home.path("crew.env")).unwrap().contains("FOLKMOOT_LOCKS=1"));
    });
}

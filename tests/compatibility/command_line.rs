//! Flags, environment variables and exit codes.

use mesh_tests::places::until_voters;
use mesh_tests::{Cluster, Outcome, help, ports, program};

use crate::recording::assert_compatible;

#[test]
fn every_command_keeps_its_flags() {
    assert_compatible(|version, recording| help::usages(version).into_iter().for_each(|usage| recording.note(usage)));
}

#[test]
fn members_keep_their_exit_codes() {
    assert_compatible(|version, recording| {
        let directory = tempfile::tempdir().unwrap();
        let data = directory.path().display();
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
        let directory = tempfile::tempdir().unwrap();
        let socket = |name: &str| directory.path().join(name);
        let mut mesh = Cluster::empty();
        for name in ["alice", "bob", "carol"] {
            mesh.start(mesh.through_first(name).using(version).with("--control", socket(name).display())).ready();
        }
        until_voters(&mesh, 3);
        let mut run = |member: &str, words: &str| {
            let mut command = program::clean(version);
            command.args(words.split(' ')).env("FOLKMOOT_CONTROL", socket(member)).current_dir(&directory);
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

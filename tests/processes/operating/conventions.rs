//! What the users of other command-line tools expect: the usual verbs, short ids, and `-` for the pipe.

#![cfg(test)]

use std::fs;
use std::process::Command;

use mesh_tests::places::{eventually, place_of};
use mesh_tests::{Cluster, Outcome, PATIENCE, Process, program};

#[test]
fn hooks_people_and_rooms_have_the_usual_verbs() {
    let shell = Shell::new();
    for (noun, name) in [("room", "storage"), ("hook", "grafana"), ("person", "dorothy")] {
        let is_listed = || shell.output(&format!("folkmoot {noun} list")).contains(name);
        assert_eq!(shell.run(&format!("folkmoot {noun} add")).code, 2);
        shell.output(&format!("folkmoot {noun} add {name}"));
        eventually("it is listed", is_listed);
        if noun != "room" {
            shell.output(&format!("folkmoot {noun} remove {name}"));
            eventually("it is gone", || !is_listed());
        }
    }
    assert_eq!(shell.run("folkmoot hook list grafana").code, 2);
    let refused = shell.run("folkmoot person list dorothy");
    assert!(refused.code == 1 && refused.stderr.concat().contains("takes no name"), "{refused:?}");
}

#[test]
fn version_help_and_the_count_of_history_are_where_people_look_for_them() {
    let shell = Shell::new();
    assert_eq!(shell.output("folkmoot version"), shell.output("folkmoot --version"));
    let help = shell.output("folkmoot help");
    assert!(
        ["FILE COMMANDS:\n    send ", "\n    init ", "\n\nEXIT CODES:"].iter().all(|part| help.contains(part)),
        "{help}"
    );

    let alice = shell.mesh.peer("alice");
    for text in ["apple", "banana"] {
        place_of(alice, &alice.say(text));
    }
    let last = shell.output("folkmoot history -n 1");
    assert!(last.contains("banana") && !last.contains("apple"), "{last}");
    for wrong in ["-n 0", "-n 1 2"] {
        assert_eq!(shell.run(&format!("folkmoot history {wrong}")).code, 2);
    }
}

#[test]
fn the_first_digits_of_an_id_name_a_file_unless_two_share_them() {
    let shell = Shell::new();
    let id = shell.output("printf 304 >note; folkmoot send note");
    let other = shell.output("printf 8 >note; folkmoot send note");
    assert_eq!(&id[..4], &other[..4], "these contents are chosen for their ids");
    shell.output(&format!("folkmoot fetch {id:.8} --output saved"));
    assert_eq!(fs::read_to_string(shell.mesh.path("saved")).unwrap(), "304");
    for (start, why) in
        [(&id[..4], "2 files"), (&id[..2], "at least"), ("''", "at least"), ("00000000", "unknown_file")]
    {
        let refused = shell.run(&format!("folkmoot discard {start} --json"));
        assert!(refused.code != 0 && refused.stdout.concat().contains(why), "{refused:?}");
    }
    assert!(shell.output("folkmoot files").contains(&id));
    shell.output(&format!("folkmoot discard {id:.8}"));
    assert!(!shell.output("folkmoot files").contains(&id));
}

#[test]
fn a_dash_sends_what_is_piped_in_and_is_otherwise_a_message() {
    let shell = Shell::new();
    let alice = shell.mesh.peer("alice");
    shell.output(r"printf 'the backup failed\r\n' | folkmoot say -");
    alice.hears("the backup failed");

    shell.output("true | folkmoot say -; folkmoot say - </dev/null");
    assert_eq!(shell.output("echo kept | { folkmoot say -- - >&2; folkmoot say - item >&2; cat; }"), "kept");
    let patience = Some(PATIENCE.as_millis() as u64);
    rexpect::session::spawn_command(shell.command("folkmoot say -"), patience).unwrap().exp_eof().unwrap();
    eventually("each dash is a message", || alice.times_heard("-") == 4);
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn a_dash_gives_up_on_a_pipe_that_stays_silent() {
    let shell = Shell::new();
    let say = Process::spawn("say", &mut shell.command("folkmoot say -"));
    assert_eq!(say.exit_code(), 2);
    say.complaint("the remedy", |line| line.contains("--stdin"));
}

/// A shell in which `folkmoot` asks the member alice.
struct Shell {
    mesh: Cluster,
}

impl Shell {
    fn new() -> Self {
        let mut mesh = Cluster::empty();
        let launch = mesh.launch("alice").with("--web", 0).with("--data-dir", mesh.path("data").display());
        mesh.start(launch.with("--control", mesh.path("control").display())).ready();
        Self { mesh }
    }

    fn command(&self, script: &str) -> Command {
        let mut command = self.mesh.home().command("sh");
        command.args(["-ec", &format!(r#"folkmoot() {{ "$0" "$@"; }}; {script}"#)]).arg(program::node());
        command.env("FOLKMOOT_CONTROL", "control");
        command
    }

    fn run(&self, script: &str) -> Outcome {
        Outcome::of(script, &mut self.command(script))
    }

    fn output(&self, script: &str) -> String {
        self.run(script).expect_success(script)
    }
}

//! The environment variables that the program reads, and those that it gives to the commands that it runs.

use std::fs;

use mesh_tests::http::Visitor;
use mesh_tests::places::eventually;
use mesh_tests::{Cluster, Control, Home, Outcome, help, unique_group};
use serde_json::json;

use crate::recording::assert_compatible;

/// A value that no option accepts shows that the variable is read.
#[test]
fn every_member_option_keeps_its_variable() {
    assert_compatible(|version, recording| {
        let home = Home::new();
        // It is no number, name or address, and as a path it leads through a file.
        fs::write(home.path("file"), "").unwrap();
        let unusable = "file/not usable\n";
        for usage in help::usages(version) {
            let Some(option) = usage.strip_prefix("--").and_then(|rest| rest.split([' ', '[']).next()) else {
                continue;
            };
            let variable = format!("FOLKMOOT_{}", option.to_uppercase().replace('-', "_"));
            let mut command = home.command(version);
            command.envs([("FOLKMOOT_NAME", "alice"), ("FOLKMOOT_PORT", "0"), ("FOLKMOOT_JSON", "1")]);
            let outcome = Outcome::of(&variable, command.env(&variable, unusable));
            recording.note(format!("{variable}: exit {}", outcome.code));
        }
    });
}

#[test]
fn variables_configure_a_member_and_its_job_finds_it() {
    const JOB: &str = r#"
        echo "${#FOLKMOOT_FENCE} $FOLKMOOT_NAME $FOLKMOOT_GROUP"
        test -S "$FOLKMOOT_CONTROL" && "$0" members --json && "$0" status --json"#;
    assert_compatible(|version, recording| {
        let (home, group) = (Home::new(), unique_group());
        let mut command = home.command(version);
        command.args(["run", "--on-leader", "--name", "alice", "--", "sh", "-c", JOB]).arg(version);
        command.env("FOLKMOOT_GROUP", &group).envs([
            ("FOLKMOOT_NAME", "overridden"),
            ("FOLKMOOT_PORT", "0"),
            ("FOLKMOOT_VOTERS", "1"),
            ("FOLKMOOT_DATA_DIR", "data"),
            ("FOLKMOOT_PRIORITY", "7"),
            ("FOLKMOOT_TAG", "a=1,b=2"),
            ("FOLKMOOT_DISCOVER", "off"),
            ("FOLKMOOT_TIMEOUT", ""),
        ]);
        let outcome = Outcome::of("the job", &mut command);
        let [variables, members, status] = &outcome.stdout[..] else { panic!("{outcome:?}") };
        let [members, status] = [members, status].map(|line| serde_json::from_str::<serde_json::Value>(line).unwrap());
        recording.shape("members", &members);
        let alice = &members["members"][0];
        recording.note(variables.replace(&group, "GROUP"));
        recording.note(format!("{} {} {}", alice["priority"], alice["tags"], status["fixed_voters"]));
        recording.note(format!("the data directory exists: {}", home.path("data").exists()));
    });
}

#[test]
fn checks_and_the_pager_keep_their_variables_and_input() {
    const COMMANDS: [&str; 3] = ["FOLKMOOT_HOST_CHECK", "FOLKMOOT_JOB_CHECK", "FOLKMOOT_NOTIFY"];
    assert_compatible(|version, recording| {
        let home = Home::new();
        let path = |name: &str| home.path(name);
        let mut mesh = Cluster::empty();
        let launch = mesh.launch("alice").using(version).with("--voters", 1).with("--data-dir", path("data").display());
        let mut launch = launch.with("--web", 0).with("--control", path("control").display());
        for name in COMMANDS {
            let script = format!(r#"cd "$OUTPUT" && cat >{name}.input && env >{name}.part && mv {name}.part {name}"#);
            launch = launch.env(name, script);
        }
        let alice = mesh.start(launch.env("OUTPUT", home.dir().display()));
        Visitor::owner(alice).user("dora").act(r#"{"do":"say","text":"wake up, @alice"}"#);
        let mut worker = Control::connect(&path("control")).unwrap();
        worker.ask(&json!({"do": "lead"})).unwrap();
        for name in COMMANDS {
            eventually(&format!("{name} has run"), || path(name).exists());
            let environment = fs::read_to_string(path(name)).unwrap();
            let variables = environment.lines().filter_map(|line| line.strip_prefix("FOLKMOOT_")?.split_once('='));
            for (variable, value) in variables {
                recording.shape(&format!("{name} gets {variable}"), &json!(value));
            }
        }
        recording.shape("page", &serde_json::from_slice(&fs::read(path("FOLKMOOT_NOTIFY.input")).unwrap()).unwrap());
    });
}

#[test]
fn the_pager_of_accounts_keeps_its_variables_and_input() {
    const PAGER: &str = r#"cd "$OUTPUT" && cat >"$FOLKMOOT_PERSON.part" &&
        mv "$FOLKMOOT_PERSON.part" "$FOLKMOOT_PERSON at $FOLKMOOT_NAME of $FOLKMOOT_GROUP""#;
    assert_compatible(|version, recording| {
        let home = Home::new();
        let mut mesh = Cluster::empty();
        let launch = mesh.launch("alice").using(version).with("--web", 0).env("FOLKMOOT_NOTIFY_PERSON", PAGER);
        let alice = mesh.start(launch.env("OUTPUT", home.dir().display()));
        for name in ["ana", "ben"] {
            alice.ask(json!({"do": "person", "add": name}));
        }
        alice.say("wake up, @ana");
        alice.ask(json!({"do": "msg", "to": "ben", "text": "call me", "keep": true}));
        for name in ["ana", "ben"] {
            let page = home.path(&format!("{name} at alice of {}", mesh.group()));
            eventually(&format!("{name} is paged"), || page.exists());
            recording.shape(name, &serde_json::from_slice(&fs::read(page).unwrap()).unwrap());
        }
    });
}

//! Every failure is one line on stderr, nothing on stdout, and its own exit code.

use std::net::TcpListener;
use std::thread;

use mesh_tests::{Cluster, Launch, Outcome, ports, program, unique_group};
use serde_json::json;

#[test]
fn arguments_that_cannot_be_used_end_with_2() {
    let wrong = [
        vec!["--gateway", "70000"],
        vec!["--data-dir", ""],
        vec!["--log-dir", ""],
        vec!["--secret-file", "/dev/null"],
        vec!["--nonsense"],
        vec!["stray"],
        vec!["--control", ""],
        vec!["--port", "70000"],
        vec!["--port", "eight"],
        vec!["--priority", "65536"],
        vec!["--priority", "-1"],
        vec!["--leader", "8000"],
        vec!["--leader", "localhost:99999"],
        vec!["--leader", ""],
        vec!["--bind", "here"],
        vec!["--bind", "0.0.0.0"],
        vec!["--heartbeat", "0"],
        vec!["--heartbeat", "1000", "--timeout", "100"],
        vec!["--timeout", "soon"],
        vec!["--join-timeout", "never"],
        vec!["--group", ""],
    ];
    for arguments in wrong {
        let mut command = Launch::new("alice", &unique_group()).json();
        if arguments[0] == "--port" || arguments[0] == "--group" {
            command = program::clean(program::node());
            command.args(["--name", "alice", "--json"]);
        }
        refused(2, &format!("{arguments:?}"), &Outcome::of("node", command.args(&arguments)));
    }
}

#[test]
fn without_a_terminal_a_name_is_required() {
    let mut command = program::clean(program::node());
    refused(2, "no name", &Outcome::of("node", command.args(["--port", "0"])));
}

#[test]
fn what_is_no_name_ends_with_3() {
    for name in ["", "a b", "@alice", "a\u{7}", "tab\there", &*"x".repeat(33)] {
        refused(3, name, &Launch::new(name, &unique_group()).run());
    }
}

#[test]
fn a_name_in_use_ends_with_3_whatever_its_case() {
    let mesh = Cluster::of(["alice", "Bob"]);
    for name in ["alice", "ALICE", "bOB"] {
        refused(3, name, &mesh.through_first(name).run());
    }
    assert_eq!(mesh.agree().name, "alice");
    assert_eq!(mesh.peer("alice").count(|event| event.is("joined")), 2);
}

#[test]
fn who_cannot_join_ends_with_4() {
    let mesh = Cluster::of(["alice"]);
    let nobody = format!("127.0.0.1:{}", ports::free());
    let other_group = Launch::new("bob", &unique_group()).leader(mesh.peer("alice").address());
    let no_name = Launch::new("bob", &unique_group()).leader("no.such.host.invalid:8000");
    let silent = TcpListener::bind("127.0.0.1:0").unwrap();
    let silent = mesh.launch("bob").leader(silent.local_addr().unwrap().to_string());
    let cases =
        [("nobody there", mesh.launch("bob").leader(nobody)), ("a host without address", no_name), ("silence", silent)];
    thread::scope(|scope| {
        for (what, launch) in cases {
            scope.spawn(move || refused(4, what, &launch.with("--join-timeout", 2).run()));
        }
        scope.spawn(|| refused(4, "another group", &other_group.run()));
    });
}

#[test]
fn the_line_for_another_group_names_the_trouble() {
    let mesh = Cluster::of(["alice"]);
    let address = mesh.peer("alice").address();
    let outcome = Launch::new("bob", &unique_group()).leader(&*address).run();
    let line = outcome.stderr.join("\n");
    assert!(line.contains("group") && line.contains(&address), "{line}");
}

#[test]
fn a_port_that_is_taken_ends_with_5() {
    let taken = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = taken.local_addr().unwrap().port();
    let outcome = Launch::new("alice", &unique_group()).port(port).run();
    refused(5, "taken", &outcome);
    assert!(outcome.stderr[0].contains(&port.to_string()), "{outcome:?}");
}

#[test]
fn a_founder_whose_port_its_own_group_has_is_told_how_to_join_it() {
    let mesh = Cluster::of(["alice"]);
    let port = mesh.peer("alice").port();
    let founder = mesh.launch("bob").port(port).run();
    refused(5, "its own group", &founder);
    let way = format!("alice's group listens there: add --leader localhost:{port}");
    assert!(founder.stderr[0].ends_with(&way), "{founder:?}");
    let stranger = Launch::new("bob", &unique_group()).port(port).run();
    refused(5, "another group", &stranger);
    assert!(stranger.stderr[0].contains("another group or program listens there"), "{stranger:?}");
    assert_eq!(mesh.peer("alice").count(|event| event.is("joined")), 1, "nobody has joined by asking");
}

#[test]
fn too_few_open_files_are_told_with_the_limit_to_raise() {
    let launch = Launch::new("alice", &unique_group()).json();
    let mut limited = program::clean("sh");
    limited.args(["-c", "ulimit -n 16 && exec \"$0\" \"$@\""]).arg(launch.get_program()).args(launch.get_args());
    let outcome = Outcome::of("alice", &mut limited);
    refused(1, "16 files", &outcome);
    assert!(outcome.stderr[0].contains("16 files") && outcome.stderr[0].contains("ulimit -n"), "{outcome:?}");
}

#[test]
fn an_address_that_is_not_ours_ends_with_5() {
    let launch = Launch::new("alice", &unique_group()).with("--bind", "192.0.2.1").switch("--insecure");
    refused(5, "foreign address", &launch.run());
}

#[test]
fn every_address_can_be_listened_on_if_that_is_meant() {
    let mut mesh = Cluster::empty();
    let port = ports::free();
    let alice = mesh.launch("alice").port(port).with("--bind", "0.0.0.0").switch("--insecure");
    mesh.start(alice.with("--advertise", format!("127.0.0.1:{port}"))).ready();
    mesh.join("bob");
    assert_eq!(mesh.agree().name, "alice");
}

#[test]
fn the_environment_has_the_options_that_the_command_line_lacks() {
    let mut mesh = Cluster::empty();
    let alice = mesh.launch("alice").env("FOLKMOOT_PRIORITY", 7).env("FOLKMOOT_NAME", "carol");
    mesh.start(alice).ready();
    let members = mesh.peer("alice").members();
    assert_eq!((&members[0]["name"], &members[0]["priority"]), (&json!("alice"), &json!(7)));
    let wrong = mesh.launch("bob").env("FOLKMOOT_PRIORITY", "high").run();
    refused(2, "a wrong variable", &wrong);
    assert!(wrong.stderr[0].contains("FOLKMOOT_PRIORITY"), "{wrong:?}");
}

#[test]
fn help_and_version_are_printed() {
    for (switch, words) in [("--help", ["--leader", "--join-timeout"]), ("--version", ["node", "0."])] {
        let outcome = Outcome::of("node", program::clean(program::node()).arg(switch));
        let text = outcome.stdout.join("\n");
        assert_eq!(outcome.code, 0);
        assert!(words.iter().all(|word| text.contains(word)), "{text}");
    }
}

fn refused(code: i32, what: &str, outcome: &Outcome) {
    // Whoever waits is told what for.
    let why: Vec<_> = outcome.stderr.iter().filter(|line| !line.starts_with("looking for ")).collect();
    assert_eq!((outcome.code, outcome.stdout.len(), why.len()), (code, 0, 1), "{what}: {outcome:?}");
    assert!(why[0].len() > 10, "{what}: {outcome:?}");
}

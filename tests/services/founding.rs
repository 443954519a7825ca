//! The founding, the floor on voters, the lease for programs, and the settings that are refused.

use std::fs;
use std::io::{Read as _, Write as _};
use std::net::TcpStream;

use mesh_tests::places::eventually;
use mesh_tests::{Launch, PATIENCE, Process, ports, program};
use rexpect::session::spawn_command;
use rustix::process::Signal;
use serde_json::{Value, json};

use crate::trio::{NAMES, Trio, event, fails};

fn get(port: u16, path: &str) -> String {
    let (mut stream, mut answer) = (TcpStream::connect(("127.0.0.1", port)).unwrap(), String::new());
    write!(stream, "GET {path} HTTP/1.1\r\nHost: localhost:{port}\r\nConnection: close\r\n\r\n").unwrap();
    stream.read_to_string(&mut answer).unwrap();
    answer
}

fn has_line(trio: &Trio, at: usize, text: &str) -> bool {
    let entries = trio.json(at, "history")["entries"].take();
    entries.as_array().into_iter().flatten().any(|entry| entry["text"] == text && entry["index"].is_u64())
}

#[test]
fn the_directory_of_a_waiting_founder_yields_no_backup() {
    let trio = Trio::new();
    let alice = trio.start(0, &["--voters", "3"]);
    alice.complaint("that it waits", |line| line.contains("waiting for"));
    let mut backup = program::command(["backup", "--from"]);
    backup.arg(trio.path("alice")).arg(trio.path("blank.db"));
    fails(&Process::spawn("backup", &mut backup), 1, "no confirmed history");
    assert!(!trio.path("blank.db").exists());
}

#[test]
fn founders_wait_for_all_and_say_for_whom() {
    let (trio, web) = (Trio::new(), ports::free());
    let alice = trio.start(0, &["--voters", "3", "--join-timeout", "0.1", "--web", &web.to_string()]);
    let _bob = trio.start(1, &["--voters", "3"]);
    let waiting = format!("waiting for 127.0.0.1:{} to found", trio.ports[2]);
    alice.complaint("who is missing", |line| line.contains(&waiting));
    assert!(get(web, "/health").starts_with("HTTP/1.1 200"));
    for path in ["/ready", "/leader", "/"] {
        assert!(get(web, path).starts_with("HTTP/1.1 503") && get(web, path).contains(&waiting), "{}", get(web, path));
    }
    // The member hangs up at once, which races with the writing of the command.
    for command in ["status", "upgrade", "step-down"].repeat(10) {
        let refused = trio.ask(0, &[command]);
        assert!(refused.code == 3 && refused.stderr[0].contains(&waiting), "{command}: {refused:?}");
    }
    let _carol = trio.start(2, &["--voters", "3"]);
    trio.until_leads(0);
    assert!(get(web, "/leader").starts_with("HTTP/1.1 200"));
    assert_eq!(trio.json(0, "status")["fixed_voters"], 3);
}

#[test]
fn founders_say_that_they_wait_for_a_member_that_only_joins() {
    let trio = Trio::new();
    let _founders = [0, 1].map(|at| trio.start(at, &["--voters", "3"]));
    let carol = trio.start(2, &["--voters", "3", "--join-only"]);
    let waiting = format!("waiting for 127.0.0.1:{} to agree to found the group", trio.ports[2]);
    eventually("`status` says for whom alice waits, and why", || {
        let reason = trio.ask(0, &["status"]).stderr.concat();
        reason.contains(&waiting) && reason.contains("--join-only")
    });
    drop(carol);
    let _carol = trio.start(2, &["--voters", "3"]);
    trio.until_leads(0);
}

#[test]
fn upgrade_accepts_a_level_that_is_reached_and_refuses_an_unknown_one() {
    let trio = Trio::new();
    let _members = trio.found(&[]);
    for level in ["1", "2", "3", "4"] {
        let reached = trio.ask(0, &["upgrade", "--to", level]);
        assert!(reached.code == 0 && reached.stdout[0].contains("at level 4"), "{reached:?}");
    }
    for level in ["0", "5", "65538", "0.1.2", ""] {
        let refused = trio.ask(0, &["upgrade", "--to", level]);
        assert!(refused.code == 2 && refused.stderr[0].contains("from 1 to 4"), "{refused:?}");
    }
    for level in [json!(0), json!(5), json!("2"), json!(null)] {
        assert_eq!(trio.connect(0).ask(&json!({ "do": "upgrade", "to": level })).unwrap()["code"], "bad_command");
    }
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn a_wiped_founder_that_is_alone_founds_nothing_and_later_takes_its_old_seat() {
    let trio = Trio::new();
    let [alice, bob, carol] = trio.found(&[]);
    trio.ask(0, &["say", "before"]);
    eventually("all have the line", || (0..3).all(|at| has_line(&trio, at, "before")));
    for member in [alice, bob, carol] {
        member.signal(Signal::KILL);
        member.exit_code();
    }
    fs::remove_dir_all(trio.path("alice")).unwrap();
    let alice = trio.start(0, &["--voters", "3"]);
    alice.complaint("that it waits", |line| line.contains("waiting for"));
    assert!(alice.stdout().is_empty());
    // The data directories remember the option.
    let _others = [1, 2].map(|at| trio.start(at, &[]));
    let is_whole =
        |status: Value| status["missing"] == json!([]) && status["voters"] == 3 && status["fixed_voters"] == 3;
    eventually("alice has the line", || has_line(&trio, 0, "before"));
    eventually("alice votes", || is_whole(trio.json(1, "status")));
}

#[test]
fn stepping_down_ends_one_lease_before_the_next_and_tags_show_the_service() {
    let trio = Trio::new();
    let members = [0, 1, 2].map(|at| trio.start(at, &["--voters", "3", "--tag", &format!("http={}:80", NAMES[at])]));
    trio.until_leads(0);
    eventually("the tags are known", || trio.json(1, "leader")["tags"] == json!({ "http": "alice:80" }));
    eventually("all are listed", || trio.ask(1, &["members"]).stdout.contains(&"carol: http=carol:80".into()));
    let fence = trio.json(0, "leader")["fence"].clone();
    for (at, words, why) in [
        (1, &["step-down"][..], "ask alice"),
        (0, &["step-down", "dave"], "no member in reach"),
        (0, &["step-down", "alice"], "leads already"),
    ] {
        let refused = trio.ask(at, words);
        assert!(refused.code == 1 && refused.stderr[0].contains(why), "{refused:?}");
    }
    assert_eq!(trio.ask(0, &["step-down", "carol"]).stdout, ["carol leads now"]);
    trio.until_leads(2);
    let next = trio.json(2, "leader")["fence"].clone();
    assert!(next.as_str() > fence.as_str());
    let [ended, began] = [(0, false, fence), (2, true, next)].map(|(at, held, fence)| {
        let line = members[at].line("the lease", |line| line.contains(&format!(r#""held":{held},"fence":{fence}"#)));
        serde_json::from_str::<Value>(&line).unwrap()["at"].as_str().unwrap().to_owned()
    });
    assert!(ended <= began);
}

#[test]
fn unusable_settings_are_refused_with_their_remedy() {
    let trio = Trio::new();
    let alone = |words: &str| Process::spawn("alone", &mut trio.home.node(words.split(' ')));
    for (words, code, why) in [
        ("--name a --port 0 --voters 2 --data-dir a", 2, "1, 3, 5 or 7"),
        ("--name a --port 0 --voters 3", 2, "--voters needs --data-dir"),
        ("--name a --port 0 --voters 3 --data-dir a --join-timeout 0.1", 4, "exactly 3 members"),
        ("--name a --port 0 --keep 100MiB --data-dir a", 2, "--keep needs a group with fixed voters"),
        ("--name a --keep 100", 2, "neither a size nor an age"),
        ("--name a --keep 100M", 2, "neither a size nor an age"),
        ("--name a --port 0 --tag a=1 --tag a=2", 2, "given twice"),
        ("run --on-leader --name a --port 0 -- true", 2, "run --on-leader needs a group with fixed voters"),
        ("run --on-leader --name a --voters 1 --data-dir a", 2, "the command is missing"),
        ("run --on-leader --name a --voters 1 --data-dir a -- no-such-program", 127, "no-such-program"),
        ("run --on-leader --name a --voters 1 --data-dir a -- /etc/passwd", 126, "Permission denied"),
        ("run -- true", 2, "either --on-leader or --once"),
    ] {
        fails(&alone(words), code, why);
    }
    let fourth = format!("--leader=127.0.0.1:{}", ports::free());
    fails(&trio.start(0, &["--voters", "3", "--join-timeout", "0.1", &fourth]), 4, "--leader names 4");
}

#[test]
fn another_history_is_refused_and_both_stay_whole() {
    let trio = Trio::new();
    let [_alice, _bob, carol] = trio.found(&[]);
    let chat = Launch::new("dave", &trio.group).with("--data-dir", trio.path("dave").display());
    let dave = Process::spawn("dave", &mut chat.json());
    dave.write(b"{\"do\":\"say\",\"text\":\"elsewhere\"}\n");
    event(&dave, "confirmed");
    dave.close_stdin();
    dave.exit_code();
    fails(&Process::spawn("dave", &mut chat.clone().with("--voters", 1).json()), 6, "without --voters");
    let joining = chat.clone().leader(format!("127.0.0.1:{}", trio.ports[0]));
    fails(&Process::spawn("dave", &mut joining.json()), 4, "another history");
    assert!(!has_line(&trio, 0, "elsewhere"));
    Process::spawn("dave", &mut chat.json()).line("its line", |line| line.contains("elsewhere"));

    carol.close_stdin();
    carol.exit_code();
    fails(&trio.start(2, &["--voters", "5"]), 6, "--voters 3, which is fixed");
}

#[test]
fn a_person_takes_over_from_the_terminal_of_a_member_that_does_not_lead() {
    let trio = Trio::new();
    let [_alice, bob, carol] = trio.found(&[]);
    let spare = Launch::new("dave", &trio.group).leader(format!("127.0.0.1:{}", trio.ports[0]));
    let mut command = spare.with("--data-dir", trio.path("dave").display()).command();
    command.env("TERM", "xterm").arg("--control").arg(trio.path("dave.sock"));
    let mut dave = spawn_command(command, Some(PATIENCE.as_millis() as u64)).expect("a terminal can be had");
    dave.exp_string("dave> ").unwrap();
    dave.send_line("before").unwrap();
    eventually("the group confirms", || has_line(&trio, 0, "before"));
    drop((bob, carol));
    let missing = || trio.home.query("dave", "status")["missing"].as_array().map_or(0, Vec::len);
    eventually("dave misses both", || missing() == 2);
    dave.send_line("@takeover").unwrap();
    dave.exp_string("Take over only if you know").unwrap();
    dave.send_line("@takeover yes").unwrap();
    dave.exp_string("going on without").unwrap();
    dave.send_line("after").unwrap();
    eventually("the group confirms again", || has_line(&trio, 0, "after"));
    dave.send_line("@exit").unwrap();
    dave.exp_eof().unwrap();
}

#[test]
fn a_takeover_needs_a_majority_of_disks() {
    let trio = Trio::new();
    let [alice, bob, carol] = trio.found(&[]);
    drop((bob, carol));
    eventually("the quorum is lost", || trio.json(0, "status")["missing"].as_array().is_some_and(|all| all.len() == 2));
    let takeover = b"{\"do\":\"takeover\",\"lost\":[\"bob\",\"carol\"]}\n";
    alice.write(takeover);
    assert_eq!(event(&alice, "error")["code"], "too_few_disks");
    let misspelt = trio.ask(0, &["takeover", "bob", "carl"]).stderr.concat();
    assert!(misspelt.contains("name exactly the voters") && misspelt.contains("carol"), "{misspelt}");
    let spare = Launch::new("dave", &trio.group).leader(format!("127.0.0.1:{}", trio.ports[0]));
    let dave = Process::spawn("dave", &mut spare.with("--data-dir", trio.path("dave").display()).json());
    event(&dave, "ready");
    eventually("the takeover begins, and says what to check", || {
        let ran = trio.ask(0, &["takeover", "bob", "carol"]);
        ran.code == 0 && ran.stderr.concat().contains("removals and revocations")
    });
    trio.ask(0, &["say", "after"]);
    eventually("the group confirms", || has_line(&trio, 0, "after"));
    assert_eq!(trio.json(0, "status")["voters"], 3);
}

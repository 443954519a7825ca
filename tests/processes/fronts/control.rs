//! The control socket: what members answer to programs of their user, and what that does to nobody else.

use std::fs;
use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::os::unix::fs::PermissionsExt as _;
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use mesh_tests::places::{eventually, eventually_within, until_voters};
use mesh_tests::{Cluster, Launch, Outcome, PATIENCE, Process, program};
use serde_json::{Value, json};
use tempfile::TempDir;

/// The time in which a command answers, the start of its process included.
const QUICK: Duration = Duration::from_millis(50);

/// The runtime directory of a user.
struct Here(TempDir);

impl Here {
    fn new() -> Self {
        Self(tempfile::tempdir().expect("a directory can be made"))
    }

    fn path(&self) -> &Path {
        self.0.path()
    }

    /// Lets a member have its socket here.
    fn launch(&self, launch: Launch) -> Launch {
        launch.env("XDG_RUNTIME_DIR", self.path().display())
    }

    /// Runs a command such as `status`.
    fn ask(&self, arguments: &str) -> Outcome {
        let mut command = program::command(arguments.split_whitespace());
        command.env("XDG_RUNTIME_DIR", self.path()).env("TMPDIR", self.path());
        Outcome::of(arguments, &mut command)
    }

    /// Runs a command, and returns its answer.
    fn answer(&self, arguments: &str) -> String {
        let outcome = self.ask(arguments);
        assert_eq!((outcome.code, outcome.stderr.len()), (0, 0), "{arguments}: {outcome:?}");
        outcome.stdout.join("\n")
    }

    fn sockets(&self) -> Vec<PathBuf> {
        let files = fs::read_dir(self.path().join("folkmoot")).into_iter().flatten();
        files.flatten().map(|file| file.path()).filter(|path| !path.ends_with("presence")).collect()
    }
}

/// Alice with a socket here, and Bob without one.
fn alice_and_bob(here: &Here) -> Cluster {
    let mut mesh = Cluster::empty();
    mesh.start(here.launch(mesh.launch("alice"))).ready();
    mesh.join("bob");
    mesh.agree();
    mesh
}

#[test]
fn a_question_is_answered_and_nobody_is_told_that_somebody_joined() {
    let here = Here::new();
    let mesh = alice_and_bob(&here);
    mesh.peer("alice").ask(json!({"do": "propose", "text": "tea?"}));
    mesh.peer("bob").wait("the proposal", |event| event.is("proposal"));
    let joined = mesh.peer("bob").count(|event| event.is("joined"));
    let began = Instant::now();
    assert!(here.answer("status").contains("links      1 of 1"));
    testkit::timing("folkmoot status", began.elapsed(), QUICK);
    mesh.say_to_all("alice", "still two");
    assert_eq!(mesh.peer("bob").count(|event| event.is("joined")), joined);
    assert_eq!(mesh.peer("bob").count(|event| event.is("left")), 0);
    assert_eq!(mesh.peer("bob").ask(json!({"do": "proposals"}))["proposals"][0]["state"], "open");
}

#[test]
fn each_command_has_an_answer_for_people_and_one_for_programs() {
    let here = Here::new();
    let mesh = alice_and_bob(&here);
    assert_eq!(here.answer("say Good morning,  all"), "");
    mesh.peer("bob").hears("Good morning, all");
    assert_eq!(here.answer("msg bob psst"), "[you -> bob] psst");
    assert_eq!(mesh.peer("bob").wait("private", |event| event.is("private")).text("text"), "psst");
    for (question, part) in [
        ("status", "you        alice at 127.0.0.1:"),
        ("members", "bob"),
        ("leader", "You lead since "),
        ("history 5", "[alice] Good morning, all"),
    ] {
        let text = here.answer(question);
        assert!(text.contains(part), "{question}: {text}");
        let reply: Value = serde_json::from_str(&here.answer(&format!("{question} --json"))).unwrap();
        assert_eq!((&reply["event"], reply.get("shown")), (&json!("reply"), None), "{question}: {reply}");
    }
    eventually("the line is confirmed", || here.answer("search morning").contains("Good morning"));
    let refused = here.ask("msg carol psst");
    assert_eq!((refused.code, refused.stdout.len(), refused.stderr.len()), (1, 0, 1), "{refused:?}");
}

#[test]
fn several_members_are_told_apart_and_a_script_learns_which_one_leads() {
    let here = Here::new();
    let mut mesh = Cluster::empty();
    assert_eq!(here.ask("status").code, 4);
    mesh.start(here.launch(mesh.launch("alice"))).ready();
    mesh.start(here.launch(mesh.through_first("bob"))).ready();
    mesh.join("carol");
    mesh.agree();
    let several = here.ask("status");
    assert_eq!(several.code, 2, "{several:?}");
    let group = mesh.group();
    assert!(several.stderr[0].contains(&format!("alice of {group}, bob of {group}")), "{several:?}");
    assert!(here.answer("status --member BOB").contains("bob at "));
    assert_eq!(here.ask("status --member bob --group other").code, 4);
    eventually("alice leads with a quorum", || here.ask("leader --check --member alice").code == 0);
    let other = here.ask("leader --check --member bob");
    assert_eq!((other.code, other.stdout.len(), other.stderr.len()), (1, 0, 0), "a crontab wants no output");
    until_voters(&mesh, 3);
    mesh.peer("alice").kill();
    eventually("bob leads", || here.ask("leader --check").code == 0);
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn events_warns_of_a_stopped_member_and_goes_on_afterwards() {
    let (here, mut mesh) = (Here::new(), Cluster::empty());
    mesh.start(here.launch(mesh.launch("alice"))).ready();
    let mut command = program::command(["events"]);
    command.env("XDG_RUNTIME_DIR", here.path());
    let events = Process::spawn("events", &mut command);
    let shows = |text: &str| {
        here.ask(&format!("say {text}")).code == 0 && events.stdout().iter().any(|line| line.ends_with(text))
    };
    eventually("it follows", || shows("before"));
    mesh.peer("alice").stop();
    eventually_within(2 * PATIENCE, "it warns", || events.stderr().iter().any(|line| line.contains("does not answer")));
    mesh.peer("alice").resume();
    eventually("it goes on", || shows("after"));
}

#[test]
fn only_the_user_may_ask_and_a_killed_members_socket_is_replaced() {
    let here = Here::new();
    let mut mesh = Cluster::empty();
    mesh.start(here.launch(mesh.launch("alice"))).ready();
    let sockets = here.sockets();
    let mode = |path: &Path| fs::metadata(path).unwrap().permissions().mode() & 0o777;
    assert_eq!((sockets.len(), mode(&sockets[0]), mode(sockets[0].parent().unwrap())), (1, 0o600, 0o700));
    mesh.peer("alice").kill();
    assert_eq!((here.sockets(), here.ask("status").code), (sockets.clone(), 4));
    mesh.start(here.launch(mesh.launch("alice"))).ready();
    assert!(here.answer("status").contains("alice at "));
    mesh.peer("alice").leave();
    assert!(here.sockets().is_empty());
}

#[test]
fn a_socket_that_was_asked_for_and_cannot_be_made_ends_with_5_and_the_usual_one_is_done_without() {
    let here = Here::new();
    let mut mesh = Cluster::of(["alice"]);
    let file = here.path().join("folkmoot");
    fs::write(&file, "no directory").unwrap();
    let refused = mesh.through_first("bob").with("--control", file.join("bob.sock").display()).run();
    assert_eq!((refused.code, refused.stdout.len(), refused.stderr.len()), (5, 0, 1), "{refused:?}");
    assert!(refused.stderr[0].contains("control socket") && refused.stderr[0].contains("bob.sock"), "{refused:?}");
    let usual = here.launch(mesh.through_first("carol"));
    mesh.start(usual).ready();
    mesh.say_to_all("carol", "I am here all the same");
    assert_eq!(mesh.peer("alice").count(|event| event.is("joined") && event["name"] == "bob"), 0);
}

#[test]
fn events_are_lines_until_the_member_leaves() {
    let here = Here::new();
    let mesh = alice_and_bob(&here);
    let follow = |arguments: &[&str]| {
        let mut command = program::command(["events"]);
        command.args(arguments).env("XDG_RUNTIME_DIR", here.path());
        Process::spawn("events", &mut command)
    };
    let (people, programs) = (follow(&[]), follow(&["--json"]));
    // Whoever follows is told of what comes after that, and says nothing before.
    let said = |process: &Process| process.stdout().iter().any(|line| line.contains("Hi"));
    eventually("both follow", || {
        mesh.peer("bob").say("Hi");
        said(&people) && said(&programs)
    });
    mesh.peer("alice").tell(json!({"do": "leave"}));
    assert_eq!((people.exit_code(), programs.exit_code()), (0, 0));
    let (people, programs) = (people.stdout(), programs.stdout());
    assert!(people.iter().any(|line| line.ends_with("Z [bob] Hi")), "{people:?}");
    assert!(people.last().unwrap().ends_with("Z **alice is leaving the chat**"), "{people:?}");
    let last: Value = serde_json::from_str(programs.last().unwrap()).unwrap();
    assert_eq!((&last["event"], &last["reason"]), (&json!("bye"), &json!("left")));
}

#[test]
fn events_fails_when_its_member_is_killed() {
    let here = Here::new();
    let mesh = alice_and_bob(&here);
    let mut command = program::command(["events"]);
    command.env("XDG_RUNTIME_DIR", here.path());
    let events = Process::spawn("events", &mut command);
    eventually("it follows", || {
        mesh.peer("bob").say("bye");
        !events.stdout().is_empty()
    });
    mesh.peer("alice").kill();
    assert_eq!(events.exit_code(), 4);
}

/// A connection to a member's socket.
struct Client(BufReader<UnixStream>);

impl Client {
    fn connect(path: &Path) -> Self {
        let stream = UnixStream::connect(path).expect("the member listens");
        // macOS refuses this once the other end has closed, but then no read waits.
        let _ = stream.set_read_timeout(Some(PATIENCE));
        Self(BufReader::new(stream))
    }

    fn ask(&mut self, command: &str) -> Value {
        // A member that has no room hangs up, and its line says so.
        let _ = self.0.get_mut().write_all(format!("{command}\n").as_bytes());
        self.line()
    }

    fn line(&mut self) -> Value {
        let mut line = String::new();
        self.0.read_line(&mut line).expect("the member answers");
        serde_json::from_str(&line).unwrap_or_else(|error| panic!("{error}: {line:?}"))
    }
}

#[test]
fn programs_that_stay_attached_leave_room_for_commands() {
    let here = Here::new();
    let path = here.path().join("a.sock");
    let mut mesh = Cluster::empty();
    mesh.start(mesh.launch("alice").with("--control", path.display())).ready();
    let [events, doctor] = [r#"{"do":"events"}"#, r#"{"do":"doctor"}"#];
    let attach = |_| {
        let mut follower = Client::connect(&path);
        assert_eq!(follower.ask(events)["event"], "reply");
        (follower, Client::connect(&path))
    };
    let mut attached: Vec<_> = (0..100).map(attach).collect();

    assert_eq!(Client::connect(&path).ask(events)["code"], "busy");
    let report = Client::connect(&path).ask(doctor).to_string();
    assert!(report.contains("100 of at most 100 followers"), "{report}");
    attached.pop();
    eventually("a follower's seat is free again", || Client::connect(&path).ask(events)["event"] == "reply");
}

#[test]
fn a_program_speaks_json_beside_others_and_one_too_many_is_told_so() {
    let here = Here::new();
    let path = here.path().join("a.sock");
    let mut mesh = Cluster::empty();
    mesh.start(mesh.launch("alice").with("--control", path.display())).ready();
    let mut clients: Vec<_> = (0..256).map(|_| Client::connect(&path)).collect();
    for (number, client) in clients.iter_mut().enumerate() {
        let reply = client.ask(&json!({"do": "status", "ref": number}).to_string());
        assert_eq!(
            (&reply["ref"], &reply["name"], &reply["group"]),
            (&json!(number), &json!("alice"), &json!(mesh.group()))
        );
    }
    assert_eq!(Client::connect(&path).line()["code"], "busy");
    assert_eq!(clients[0].ask("Hi")["code"], "bad_command");
    assert_eq!(clients[0].ask(r#"{"do":"events"}"#)["event"], "reply");
    // Events do not end the questions.
    let said = clients[0].ask(r#"{"do":"say","text":"Hi","ref":1}"#);
    let lines = [said, clients[0].line(), clients[0].line()];
    for kind in ["reply", "message", "confirmed"] {
        assert!(lines.iter().any(|line| line["event"] == kind), "{kind}: {lines:?}");
    }
    let renamed = clients[0].ask(r#"{"do":"nick","name":"al"}"#);
    assert_eq!((&renamed["event"], &clients[0].line()["event"]), (&json!("renamed"), &json!("reply")));
    drop(clients);
    eventually("there is room again", || Client::connect(&path).ask(r#"{"do":"leader"}"#)["event"] == "reply");
    assert_eq!(Client::connect(&path).ask(r#"{"do":"leave"}"#)["event"], "bye");
    assert_eq!(mesh.peer("alice").process().exit_code(), 0);
    assert!(!path.exists());
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn a_program_that_does_not_read_its_events_is_cut_off_and_the_chat_goes_on() {
    let here = Here::new();
    let path = here.path().join("a.sock");
    let mut mesh = Cluster::empty();
    mesh.start(mesh.launch("alice").with("--control", path.display())).ready();
    mesh.join("bob");
    let mut slow = Client::connect(&path);
    assert_eq!(slow.ask(r#"{"do":"events"}"#)["event"], "reply");
    // JSON writes this character with six.
    let long = "\u{1}".repeat(60_000);
    for _ in 0..60 {
        let id = mesh.peer("bob").say(&long);
        mesh.peer("alice").wait("the long message", |event| event.is("message") && event["id"] == id);
    }
    mesh.say_to_all("bob", "I am fine");
    mesh.say_to_all("alice", "so am I");
    let mut read = Vec::new();
    // The end may be that of a broken connection.
    let _ = slow.0.read_to_end(&mut read);
    assert!(read.len() < 16 << 20, "{} bytes came after all", read.len());
    assert_eq!(Client::connect(&path).ask(r#"{"do":"leader"}"#)["name"], "alice");
}

#[test]
fn the_leader_alone_has_a_fence_and_the_next_one_has_a_greater() {
    let mesh = Cluster::of(["alice", "bob", "carol"]);
    until_voters(&mesh, 3);
    let fence_of = |name| mesh.peer(name).ask(json!({"do": "leader"}))["fence"].as_str().map(str::to_owned);
    eventually("the leader has a fence", || fence_of("alice").is_some());
    let first = fence_of("alice").unwrap();
    assert_eq!((first.len(), first.chars().all(|digit| digit.is_ascii_hexdigit())), (96, true));
    assert_eq!(mesh.peer("alice").ask(json!({"do": "status"}))["fence"], first);
    assert_eq!((fence_of("bob"), fence_of("carol")), (None, None));
    mesh.peer("alice").kill();
    eventually("the next fence is greater", || fence_of("bob").is_some_and(|fence| fence > first));
    assert_eq!(fence_of("carol"), None);
    mesh.peer("carol").kill();
    eventually("without a quorum there is no fence", || fence_of("bob").is_none());
}

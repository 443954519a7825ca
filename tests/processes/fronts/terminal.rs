//! The console in a real terminal.

use std::process::Command;

use mesh_tests::places::place_of;
use mesh_tests::{Cluster, Launch, PATIENCE, Peer, Process, program};
use rexpect::session::{PtySession, spawn_command};

const PATIENCE_MS: Option<u64> = Some(PATIENCE.as_millis() as u64);

#[test]
fn the_prompt_is_the_name() {
    let mesh = Cluster::of(["Alice"]);
    let mut bob = terminal(&mesh.through_first("Bob"));
    bob.exp_string("**Alice is now the leader**").unwrap();
    bob.exp_string("Bob> ").unwrap();
    bob.send_line("Hi").unwrap();
    mesh.peer("Alice").hears("Hi");
    bob.send_line("@exit").unwrap();
    bob.exp_eof().unwrap();
}

#[test]
fn a_person_mentions_replies_retracts_and_writes_to_somebody_who_is_away() {
    let mut mesh = Cluster::of(["Alice"]);
    mesh.start(mesh.on_disk("Carol")).ready();
    let (alice, mut bob) = (mesh.peer("Alice"), terminal(&mesh.through_first("Bob")));
    bob.exp_string("Bob> ").unwrap();
    bob.send_line("@alice can you look?").unwrap();
    let question = alice.hears("@alice can you look?").text("id");
    bob.send_line(&format!("@reply {question} never mind")).unwrap();
    bob.exp_string("can you look?").unwrap();
    let reply = alice.hears("never mind");
    assert_eq!(reply["reply_to"], question);
    bob.send_line("@retract").unwrap();
    assert_eq!(alice.wait("the retraction", |event| event.is("retracted"))["id"], reply["id"]);
    mesh.peer("Carol").tell(serde_json::json!({"do": "leave"}));
    bob.exp_string("Carol is leaving").unwrap();
    bob.send_line("@msg carol psst").unwrap();
    bob.exp_string("waiting: ").unwrap();
    mesh.start(mesh.on_disk("Carol")).wait("the message", |event| event.is("private"));
    bob.exp_string("is delivered to Carol").unwrap();
}

#[test]
fn a_line_being_typed_is_not_torn() {
    let mesh = Cluster::of(["Alice"]);
    let mut bob = terminal(&mesh.through_first("Bob"));
    bob.exp_string("**Alice is now the leader**").unwrap();
    bob.exp_string("Bob> ").unwrap();
    bob.send("half a li").unwrap();
    bob.flush().unwrap();
    bob.exp_string("half a li").unwrap();
    mesh.peer("Alice").say("in between");
    bob.exp_string("[Alice] in between").unwrap();
    bob.exp_string("Bob> half a li").unwrap();
    bob.send_line("ne").unwrap();
    mesh.peer("Alice").hears("half a line");
}

#[test]
fn a_paste_is_one_message_for_the_chosen_readers() {
    let mesh = Cluster::of(["Alice"]);
    let (alice, mut bob) = (mesh.peer("Alice"), terminal(&mesh.through_first("Bob")));
    let paste = "/exit\n\t@@ -1 +1 @@\n// end";
    bob.exp_string("Bob> ").unwrap();
    for (typed, kind) in [("@msg alice ", "private"), ("@propose ", "proposal"), ("", "message")] {
        bob.send_line(&format!("{typed}\x1b[200~{paste}\x1b[201~")).unwrap();
        assert_eq!(alice.wait(kind, |event| event.is(kind)).text("text"), paste);
        alice.ask(serde_json::json!({"do": "msg", "to": "bob", "text": "got\nit"}));
        bob.exp_string("\n  it").unwrap();
        bob.exp_string("Bob> ").unwrap();
    }
}

#[test]
fn editing_keys_around_a_paste_keep_it_private() {
    let paste = "\x1b[200~k1\nk2\x1b[201~";
    for keys in
        [format!("@msg alice \x16{paste}"), format!("{paste}\x01@msg alice "), format!("{paste}\x15@msg alice {paste}")]
    {
        let mesh = Cluster::of(["Alice"]);
        let mut bob = terminal(&mesh.through_first("Bob"));
        bob.exp_string("Bob> ").unwrap();
        bob.send_line(&keys).unwrap();
        assert_eq!(mesh.peer("Alice").wait("the paste", |event| event.is("private")).text("text"), "k1\nk2");
    }
}

#[test]
fn a_paste_that_looks_private_stays_and_can_be_escaped() {
    let mesh = Cluster::of(["Alice"]);
    let mut bob = terminal(&mesh.through_first("Bob"));
    bob.exp_string("Bob> ").unwrap();
    bob.send_line("\x1b[200~@Query\nfind()\x1b[201~").unwrap();
    bob.exp_string("nothing was sent").unwrap();
    bob.exp_string("Bob> @Query").unwrap();
    bob.send_line("\x01@").unwrap();
    mesh.peer("Alice").hears("@Query\nfind()");
}

#[test]
fn a_draft_for_somebody_absent_stays() {
    let mesh = Cluster::of(["Alice"]);
    let mut bob = terminal(&mesh.through_first("Bob"));
    bob.exp_string("Bob> ").unwrap();
    bob.send_line("@msg carol psst").unwrap();
    bob.exp_string("no member `carol`").unwrap();
    bob.exp_string("Bob> @msg carol psst").unwrap();
}

#[test]
fn ctrl_c_and_ctrl_d_leave() {
    for key in ['c', 'd'] {
        let mesh = Cluster::of(["Alice"]);
        let mut bob = terminal(&mesh.through_first("Bob"));
        bob.exp_string("Bob> ").unwrap();
        bob.send_control(key).unwrap();
        bob.exp_eof().unwrap();
        let left = mesh.peer("Alice").wait("left", |event| event.is("left"));
        assert_eq!(left.text("reason"), "left", "Ctrl-{key}");
    }
}

#[test]
fn sigint_from_another_process_leaves_while_the_editor_waits() {
    let mesh = Cluster::of(["Alice"]);
    let mut bob = terminal(&mesh.through_first("Bob"));
    bob.exp_string("Bob> ").unwrap();
    bob.process.signal(rexpect::process::signal::SIGINT).unwrap();
    assert_eq!(mesh.peer("Alice").wait("left", |event| event.is("left")).text("reason"), "left");
}

#[test]
fn a_name_that_is_refused_is_asked_for_again() {
    let mesh = Cluster::of(["Alice"]);
    let mut bob = terminal(&mesh.through_first("alice"));
    bob.exp_string("name").unwrap();
    bob.send_line("not a name").unwrap();
    bob.exp_string("white space").unwrap();
    bob.send_line("Bob").unwrap();
    bob.exp_string("Bob> ").unwrap();
    mesh.peer("Alice").wait("joined", |event| event.is("joined") && event["name"] == "Bob");
}

#[test]
fn without_a_name_the_person_is_asked_for_one() {
    let mesh = Cluster::of(["Alice"]);
    let mut command = program::clean(program::node());
    let launch = mesh.through_first("unused").command();
    let arguments: Vec<_> = launch.get_args().skip(2).map(ToOwned::to_owned).collect();
    command.args(arguments);
    let mut bob = spawn_command(command, PATIENCE_MS).unwrap();
    bob.exp_string("ame").unwrap();
    bob.send_line("Bob").unwrap();
    bob.exp_string("Bob> ").unwrap();
    mesh.peer("Alice").wait("joined", |event| event.is("joined") && event["name"] == "Bob");
}

#[test]
fn lines_end_between_words_and_the_rest_of_one_is_indented() {
    let mesh = Cluster::of(["Alice"]);
    let launch = mesh.through_first("Bob").command();
    let mut narrow = program::clean("sh");
    narrow.args(["-c", "stty columns 40; exec \"$@\"", "sh"]).arg(launch.get_program()).args(launch.get_args());
    narrow.env("NO_COLOR", "1");
    let mut bob = session(narrow);
    bob.exp_string("Bob> ").unwrap();
    let rows = r"\[Alice\] this is what I think of that(  #\d)?\r?\n  idea \[Bob\] I agree";
    numbered(mesh.peer("Alice"), "this is what I think of that idea [Bob] I agree", &mut bob, rows);
}

#[test]
fn names_have_colours_lines_have_times_and_ones_own_name_rings() {
    let mesh = Cluster::of(["Alice"]);
    let mut bob = session(mesh.through_first("Bob").command());
    bob.exp_string("\x1b[2m**Alice is now the leader**\x1b[0m").unwrap();
    let row = concat!(
        r"\[\x1b\[38;5;\d+mAlice\x1b\[0m\]\x1b\[1m are you there, bob\?\x1b\[0m",
        r"(\x1b\[73G\x1b\[2m#\d |\x1b\[68G\x1b\[2m%[a-z]{6} )\d\d:\d\d\x1b\[0m\x07",
    );
    numbered(mesh.peer("Alice"), "are you there, bob?", &mut bob, row);
}

#[test]
fn a_terminal_shows_the_index_for_a_reply_and_a_pipe_shows_none() {
    let mesh = Cluster::of(["Alice"]);
    let (alice, mut bob) = (mesh.peer("Alice"), terminal(&mesh.through_first("Bob")));
    let pipe = Process::spawn("Carol", &mut mesh.through_first("Carol").command());
    pipe.line("who leads", |line| line == "**Alice is now the leader**");
    bob.exp_string("Bob> ").unwrap();
    let row = numbered(alice, "who is on call?", &mut bob, r"\[Alice\] who is on call\? +(#\d+|%[a-z]{6})\r?\n");
    let index = row.split_whitespace().last().unwrap();
    bob.send_line(&format!("@reply {index} I am")).unwrap();
    let question = alice.hears("I am").text("reply_to");
    assert_eq!(format!("#{}", place_of(alice, &question)), index);
    assert_eq!(pipe.line("the question", |line| line.contains("on call")), "[Alice] who is on call?");
}

#[test]
fn tab_completes_commands_and_names() {
    let mesh = Cluster::of(["Alice"]);
    let mut bob = terminal(&mesh.through_first("Bob"));
    bob.exp_string("Bob> ").unwrap();
    bob.send_line("/ms\tal\tpsst").unwrap();
    let private = mesh.peer("Alice").wait("private", |event| event.is("private"));
    assert_eq!(private.text("text"), "psst");
    bob.exp_string("[you -> Alice] psst").unwrap();
}

/// Says a text, and returns the rows that match a pattern and have an index. A message whose confirmation is slow is
/// shown with a handle, so the pattern allows that too, and the text is said again.
fn numbered(speaker: &Peer, text: &str, reader: &mut PtySession, pattern: &str) -> String {
    let show = |_| {
        speaker.say(text);
        reader.exp_regex(pattern).expect("the terminal shows the message").1
    };
    (0..5).map(show).find(|rows| rows.contains('#')).expect("the terminal shows an index")
}

/// The console in a terminal without colours, of 80 columns.
pub(super) fn terminal(launch: &Launch) -> PtySession {
    let mut command = launch.command();
    command.env("NO_COLOR", "1");
    session(command)
}

pub(super) fn session(mut command: Command) -> PtySession {
    command.env("TERM", "xterm");
    spawn_command(command, PATIENCE_MS).expect("a terminal can be had")
}

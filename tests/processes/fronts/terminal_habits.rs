//! A terminal of 80 by 24, as somebody meets it who comes back to it, or comes from an IRC client.

#![cfg(test)]

use std::fs;
use std::path::Path;

use mesh_tests::places::place_of;
use mesh_tests::{Cluster, Launch, program};
use rexpect::session::PtySession;
use serde_json::json;

use super::attending::{expect, flood, leave};
use super::terminal::session;

const MARKER: &str = "-- unread messages --";

#[test]
fn a_returning_reader_sees_dates_what_is_unread_and_how_much_is_left_out() {
    let mesh = Cluster::of(["Alice"]);
    let alice = mesh.peer("Alice");
    let home = tempfile::tempdir().unwrap();
    let launch = mesh.through_first("Bob").with("--data-dir", home.path().join("bob").display());
    alice.ask(json!({"do": "room", "new": "db"}));
    place_of(alice, &alice.say("[#db] long ago"));
    let mut bob = standard(&launch, home.path());
    bob.exp_regex(r"-- \w+day, \d+ \w+ \d{4} --").unwrap();
    expect(&mut bob, &["long ago", "**now:**"]);
    bob.send_line("good night").unwrap();
    let own = place_of(alice, &alice.hears("good night").text("id"));
    expect(&mut bob, &[&format!("#{own}\r\n")]);
    leave(bob);

    flood(alice, "[#db] disk", 2);
    let mut bob = standard(&launch, home.path());
    expect(&mut bob, &["[Bob] good night", MARKER, "disk 0", "disk 1"]);
    leave(bob);

    alice.ask(json!({"do": "retract", "message": alice.say("a mistake")}));
    flood(alice, "chatter", 105);
    let mut bob = standard(&launch, home.path());
    let screen = bob.exp_string("chatter 104").unwrap();
    let unread = 104 - screen.matches("chatter").count();
    let notice = format!("**{unread} unread messages are not shown: /history 105 ");
    expect(&mut bob, &[&notice]);
    bob.send_line("/room").unwrap();
    expect(&mut bob, &["you are here  #main", " 2 unread  #db"]);
    bob.send_line("/join #db").unwrap();
    expect(&mut bob, &["long ago", MARKER, "disk 0", "disk 1"]);
    bob.send_line("/join main\n/room").unwrap();
    expect(&mut bob, &["you are here  #main"]);
    assert!(!bob.exp_string("#db").unwrap().contains("unread"));
}

#[test]
fn irc_habits_work_and_members_named_like_them_can_be_mentioned() {
    let mesh = Cluster::of(["who", "me"]);
    let who = mesh.peer("who");
    let home = tempfile::tempdir().unwrap();
    let mut bob = standard(&mesh.through_first("Bob"), home.path());
    expect(&mut bob, &["is now the leader"]);
    for (keys, heard) in [("@who hi", "@who hi"), ("@me hi", "@me hi"), ("wh\task m\tnow", "@who ask @me now")] {
        bob.send_line(keys).unwrap();
        who.hears(heard);
    }
    for (line, answer) in [
        ("/me waves", "* Bob waves"),
        ("/who", who.address().as_str()),
        ("/names", "3 here: Bob, me, who"),
        ("/clear", "\x1b[2J"),
        ("/quti", "did you mean /quit?"),
        ("/xyzzy", "nothing was sent (/help"),
        ("/help reply", "example: /reply #12"),
        ("/help room new", "example: /room new db"),
        ("/fetch", "type `/fetch ID [PATH]`"),
        ("/kick who", "did you mean /remove?"),
        ("/j db", "did you mean /room?"),
        ("/list", "did you mean /room?"),
        ("/lastlog disk", "did you mean /search?"),
    ] {
        bob.send_line(line).unwrap();
        expect(&mut bob, &[answer]);
    }
    who.hears("* Bob waves");
    bob.send_line("/help").unwrap();
    expect(&mut bob, &["Type a message"]);
    let help = bob.exp_string("with an example.").unwrap();
    assert!(help.lines().count() <= 22 && help.contains("\nRooms "), "{help}");

    // Between two prompts, Ctrl-C would be a signal.
    bob.send("never mind").unwrap();
    bob.flush().unwrap();
    expect(&mut bob, &["Bob> never mind"]);
    bob.send_line("\x03still here\n/quit bye").unwrap();
    bob.exp_eof().unwrap();
    who.hears("still here");
    assert_eq!(who.wait("left", |event| event.is("left")).text("reason"), "left");
}

#[test]
fn tab_completes_a_path_and_a_fetched_file_overwrites_nothing() {
    let mesh = Cluster::of(["Alice"]);
    let alice = mesh.peer("Alice");
    let home = tempfile::tempdir().unwrap();
    let path = |name: &str| home.path().join(name);
    fs::create_dir(path("my notes")).unwrap();
    fs::write(path("my notes/.plan.txt"), "sent").unwrap();
    let mut bob = standard(&mesh.through_first("Bob"), home.path());
    expect(&mut bob, &["Bob> "]);
    bob.send_line("/send my\t.p\t").unwrap();
    let sent = alice.wait("the file", |event| event.is("message") && event["file"].is_object());
    let short = &sent["file"]["id"].as_str().unwrap()[..8];
    bob.send_line(&format!("/fetch {short}")).unwrap();
    expect(&mut bob, &["saved plan.txt"]);
    fs::write(path("plan.txt"), "mine").unwrap();
    std::os::unix::fs::symlink(path("elsewhere"), path("plan-2.txt")).unwrap();
    bob.send_line(&format!("/fetch {short}")).unwrap();
    expect(&mut bob, &["saved plan-3.txt"]);
    assert!(!path("elsewhere").exists());

    alice.ask(json!({"do": "fetch", "file": short, "output": path("copy")}));
    let contents = ["plan.txt", "plan-3.txt", "copy"].map(|name| fs::read_to_string(path(name)).unwrap());
    assert_eq!(contents, ["mine", "sent", "sent"]);
    assert_eq!(alice.ask(json!({"do": "discard", "file": "00000000"}))["code"], "unknown_file");
}

/// Starts a member in a folder, on a terminal of 80 by 24 without colours.
fn standard(launch: &Launch, folder: &Path) -> PtySession {
    let member = launch.command();
    let mut command = program::clean("sh");
    command
        .args(["-c", "stty columns 80 rows 24; exec \"$@\"", "sh"])
        .arg(member.get_program())
        .args(member.get_args());
    command.envs(member.get_envs().filter_map(|(name, value)| Some((name, value?))));
    command.env("NO_COLOR", "1").current_dir(folder);
    session(command)
}

//! `backup --files` and `restore`, within each version and between them.

use std::fs;
use std::path::Path;

use mesh_tests::http::{Hook, Visitor};
use mesh_tests::places::{eventually, history, place_of, until_voters};
use mesh_tests::{Cluster, Home, Outcome, program};
use rustix::process::Signal;
use serde_json::json;

use crate::each_level::until_level;
use crate::recording::assert_compatible;
use crate::release::Release;
use crate::solo::Solo;
use crate::trio::{NAMES, Trio, stop};
use crate::visiting::{file_of, upload};

#[test]
fn backup_and_restore_keep_their_fields_and_exit_codes() {
    const COMMANDS: &str = "backup copy.db --files saved --json,backup copy.db,backup plain.db --json,\
                            restore copy.db --check,restore copy.db --files saved --check --json,\
                            restore copy.db --files saved --data-dir restored --json,\
                            restore copy.db --data-dir restored,restore copy.db --files empty --check --json,\
                            restore copy.db,restore missing.db --check,restore data/mark --check";
    assert_compatible(|version, recording| {
        let solo = Solo::found(version);
        fill(&solo);
        fs::create_dir(solo.path("empty")).unwrap();
        COMMANDS.split(',').for_each(|words| recording.outcome(words, &solo.run(words)));
    });
}

#[test]
fn either_version_restores_a_backup_of_the_other() {
    let release = Release::latest();
    restore(&release.node(), program::node());
    restore(program::node(), &release.node());
}

#[test]
fn no_private_message_waits_under_the_name_of_a_guest_whom_the_releases_restore_forgot() {
    let release = Release::latest();
    let solo = Solo::found(&release.node());
    let guest = Visitor::with_link(&solo.alice().ask(json!({"do": "web"})).text("link")).join("cy");
    place_of(solo.alice(), guest.act(r#"{"do":"say","text":"hello"}"#)["message"].as_str().unwrap());
    assert_eq!(solo.run("backup copy.db").code, 0);
    solo.alice().leave();
    fs::remove_dir_all(solo.path("data")).unwrap();
    assert_eq!(solo.run("restore copy.db --data-dir data").code, 0);

    let mut mesh = Cluster::empty();
    let alice = mesh.start(solo.alice().launch().clone());
    eventually("the takeover begins", || alice.ask(json!({"do": "takeover", "lost": ["alice"]})).is("reply"));
    place_of(alice, &alice.say("restored"));
    alice.leave();

    let alice = mesh.start(solo.alice().launch().clone().using(program::node()));
    let answer = alice.ask(json!({"do": "msg", "to": "cy", "text": "for the guest", "keep": true}));
    assert_eq!(answer["code"], "unknown_member", "{answer:?}");
}

#[test]
fn the_release_restores_unconfirmed_chat() {
    let release = Release::latest();
    let home = Home::new();
    let mut mesh = Cluster::of(["ben"]);
    mesh.start(mesh.through_first("ana").with("--data-dir", home.path("ana").display())).ready();
    mesh.join("cy");
    until_voters(&mesh, 3);
    let ana = mesh.peer("ana");
    place_of(ana, &ana.say("confirmed"));
    mesh.peer("ben").kill();
    mesh.peer("cy").kill();
    let question = ana.say("anybody?");
    ana.ask(json!({"do": "reply", "message": question, "text": "no"}));
    ana.leave();
    for (version, words) in
        [(program::node(), "backup copy.db --from ana"), (&*release.node(), "restore copy.db --data-dir eve")]
    {
        let outcome = home.run_using(version, words);
        assert_eq!(outcome.code, 0, "{outcome:?}");
    }
    let eve = mesh.start(mesh.launch("eve").using(&release.node()).with("--data-dir", home.path("eve").display()));
    eventually("the takeover begins", || eve.ask(json!({"do": "takeover", "lost": ["ana", "ben", "cy"]})).is("reply"));
    eventually("all are confirmed", || history(eve).len() == 3);
    assert_eq!(history(eve)[2]["reply_to"], question);
}

#[test]
fn three_voters_of_the_release_are_restored_by_command_and_by_hand() {
    let release = Release::latest();
    for script in ["\"$0\" restore copy.db --data-dir alice", "mkdir -m 700 alice; cp copy.db alice/history.db"] {
        restore_three_voters(&release.node(), script);
    }
}

/// [`Trio`] checks that the job's tokens go on growing.
fn restore_three_voters(writer: &Path, script: &str) {
    let mut trio = Trio::found([writer; 3]);
    let run = |version: &Path, script: &str| {
        let outcome =
            Outcome::of(script, program::clean("sh").args(["-ec", script]).arg(version).current_dir(trio.path(".")));
        assert_eq!(outcome.code, 0, "{outcome:?}");
    };
    run(writer, "\"$0\" say precious --control alice.sock");
    let first_message = |trio: &Trio, name| trio.ask(name, "history")["entries"][0]["text"].clone();
    eventually("the message is confirmed", || first_message(&trio, "alice") == "precious");
    (0..3).for_each(|at| stop(trio.voter(at), Signal::TERM));
    run(writer, "\"$0\" backup copy.db --from alice; rm -r alice bob carol");
    run(program::node(), script);
    trio.start_restored();
    until_level(&trio, 3);
    for name in NAMES {
        trio.claim_the_used_keys(name);
        assert_eq!(first_message(&trio, name), "precious");
    }
}

fn restore(writer: &Path, reader: &Path) {
    // A group that the current version founds has a level that the release cannot read.
    let mut solo = Solo::found(&Release::latest().node());
    solo.change_to(writer);
    let file = fill(&solo);
    let backup = solo.run("backup copy.db --files saved");
    assert_eq!(backup.code, 0, "{backup:?}");
    solo.alice().kill();
    let restored = solo.run_with(reader, "restore copy.db --files saved --data-dir restored");
    assert_eq!(restored.code, 0, "{restored:?}");

    let launch = solo.alice().launch().clone();
    fs::remove_dir_all(solo.path("data")).unwrap();
    fs::rename(solo.path("restored"), solo.path("data")).unwrap();
    let mut mesh = Cluster::empty();
    let alice = mesh.start(launch.using(reader));
    eventually("the takeover begins", || alice.ask(json!({"do": "takeover", "lost": ["alice"]})).is("reply"));
    place_of(alice, &alice.say("restored"));
    assert_eq!(history(alice)[0]["room"], "db");
    assert_eq!(Visitor::owner(alice).get(&format!("/files/{file}")).body, "notes");
    assert_eq!(alice.ask(json!({"do": "hook"}))["hooks"][0]["name"], "prom");
    assert_eq!(alice.ask(json!({"do": "runs"}))["runs"][0]["key"], "nightly");
}

/// Gives the group a hook, a run, and a room with a file. Returns the file's id.
fn fill(solo: &Solo) -> String {
    Hook::create(solo.alice(), "prom");
    for words in ["room new db", "run --once nightly -- true"] {
        assert_eq!(solo.run(words).code, 0, "{words}");
    }
    let sent = upload(&Visitor::owner(solo.alice()), "name=notes&room=db", "notes");
    place_of(solo.alice(), sent["message"].as_str().unwrap());
    file_of(&sent).into()
}

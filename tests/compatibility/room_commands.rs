//! Rooms, reactions, edits and acknowledgements, in JSON and in the shell.

use std::fs;

use mesh_tests::http::{Hook, Visitor};
use mesh_tests::places::{history, place_of};
use serde_json::json;

use crate::recording::assert_compatible;
use crate::solo::Solo;
use crate::visiting::upload;

const ROOMS: &str = r#"
    {"do":"room","new":"db","topic":"db1 is down"} {"do":"room","new":"DB"} {"do":"room","new":"b b"} {"do":"room"}
    {"do":"room","name":"db"} {"do":"room","name":"main"} {"do":"room","name":"nowhere"} {"do":"ack"}
    {"do":"room","archive":"db"} {"do":"say","room":"db","text":"too late"} {"do":"room","reopen":"db"}
    {"do":"topic","room":"db"} {"do":"say","room":"nowhere","text":"hi"} {"do":"hook","new":"ci","room":"db"}
    {"do":"hook","move":"prom","room":"db"} {"do":"hook","confirm":"prom"} {"do":"hook"}
"#;

/// `TYPO` stands for alice's message, and `ALERT` for a hook's.
const MESSAGES: &str = r#"
    {"do":"react","message":"TYPO","with":"+1"} {"do":"unreact","message":"TYPO","with":"👍"}
    {"do":"react","message":"TYPO","with":"yes"} {"do":"ack","room":"db"} {"do":"edit","message":"ALERT","text":"x"}
    {"do":"edit","message":"TYPO","text":"disk full"} {"do":"topic","room":"db","text":"db1 is back"}
"#;

const QUERIES: &str = r#"
    {"do":"history","room":"db"} {"do":"search","query":"disk","room":"db"} {"do":"files","room":"db"}
"#;

#[test]
fn rooms_reactions_and_edits_keep_their_fields_and_codes() {
    assert_compatible(|version, recording| {
        let solo = Solo::found(version);
        let alice = solo.alice();
        let hook = Hook::create(alice, "prom");
        recording.ask_each(alice, "rooms", ROOMS);
        let typo = alice.ask(json!({"do": "say", "room": "db", "text": "disk ful"})).text("message");
        assert_eq!(hook.post(alice, "[FIRING] DiskFull").status, 200);
        let alert = alice.hears("[#db] [FIRING] DiskFull").text("id");
        place_of(alice, &alert);
        recording.ask_each(alice, "messages", &MESSAGES.replace("TYPO", &typo).replace("ALERT", &alert));
        assert_eq!(hook.post(alice, "[RESOLVED] DiskFull").status, 200);
        let sent = upload(&Visitor::owner(alice), "name=notes&room=db", "notes");
        place_of(alice, sent["message"].as_str().unwrap());

        recording.ask_each(alice, "queries", QUERIES);
        for entry in history(alice) {
            let text = entry["text"].as_str().unwrap();
            recording.shape(&format!("the entry {text}"), &entry);
        }
        for text in ["[#db] [+] 👍", "[#db] [FIRING] DiskFull"] {
            recording.shape(text, alice.hears(text).fields());
        }
        for kind in ["room", "edited", "retracted"] {
            recording.shape(kind, alice.wait(kind, |event| event.is(kind)).fields());
        }
    });
}

#[test]
fn shell_commands_for_rooms_keep_their_exit_codes() {
    const COMMANDS: &str = "room new db outage,room new db,room new main,room,room list,say --room db hi,\
                            say --room nowhere hi,send notes --room db,topic --room db,history --room db --full,\
                            export --room db,files --room db,hook new ci --room db,hook move ci --room main,\
                            hook move ci,hook confirm ci,react TYPO +1,unreact TYPO +1,react TYPO yes,ack,ack TYPO,\
                            edit TYPO corrected,edit 1000 corrected,room archive db,say --room db late,room reopen db";
    assert_compatible(|version, recording| {
        let solo = Solo::found(version);
        fs::write(solo.path("notes"), "notes").unwrap();
        let typo = solo.alice().say("disk ful");
        place_of(solo.alice(), &typo);
        for words in COMMANDS.split(',') {
            recording.outcome(words, &solo.run(&words.replace("TYPO", &typo)));
        }
    });
}

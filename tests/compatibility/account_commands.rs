//! Accounts, their devices and their private messages, in JSON, in the shell and over HTTP.

use mesh_tests::http::Visitor;
use serde_json::json;

use crate::recording::assert_compatible;
use crate::solo::Solo;

#[test]
fn accounts_keep_their_fields_and_codes() {
    const ACCOUNTS: &str = r#"
        {"do":"person","add":"ana"} {"do":"person","add":"ben","moderator":true} {"do":"person","add":"ana"}
        {"do":"person","add":"b b"} {"do":"person"} {"do":"msg","to":"ana","text":"psst"}
        {"do":"msg","to":"ana","text":"psst","keep":true} {"do":"web","close":true} {"do":"web"}
        {"do":"person","remove":"ben"} {"do":"person","remove":"nobody"} {"do":"web","open":true}
        {"do":"web","new":true} {"do":"person"}
    "#;
    const COMMANDS: &str = "person add cy,person add di --moderator,person add alice,person add,person,person list,\
                            msg cy hi,msg --keep cy hi,web close,person remove cy,person remove nobody,web open";
    assert_compatible(|version, recording| {
        let solo = Solo::found(version);
        recording.ask_each(solo.alice(), "accounts", ACCOUNTS);
        COMMANDS.split(',').for_each(|words| recording.outcome(words, &solo.run(words)));
    });
}

#[test]
fn devices_keep_their_commands_and_events() {
    assert_compatible(|version, recording| {
        let solo = Solo::found(version);
        let alice = solo.alice();
        let added = alice.ask(json!({"do": "person", "add": "ana", "moderator": true}));
        let ana = Visitor::with_link(&added.text("url"));
        let mut laptop = ana.follow_as_device();
        alice.say("@ana, tell @all");
        recording.shape("call", &laptop.hears("@ana, tell @all").1);
        alice.ask(json!({"do": "msg", "to": "ana", "text": "psst"}));
        let private = laptop.until("the private message", |event| event["event"] == "private").1;
        recording.shape("unread", &private);
        for (case, command) in [
            ("whois", json!({"do": "whois", "name": "alice"})),
            ("whois nobody", json!({"do": "whois", "name": "nobody"})),
            ("device", json!({"do": "device"})),
            ("new room", json!({"do": "room", "new": "db"})),
            ("new account", json!({"do": "person", "add": "eve"})),
            ("read", json!({"do": "read", "messages": [private["id"]]})),
            ("read a room", json!({"do": "read", "room": "db", "index": 1, "time": 1})),
            ("mute", json!({"do": "mute", "conversation": "#db", "muted": true})),
            ("answer", json!({"do": "msg", "to": "alice", "text": "yes?", "keep": true})),
        ] {
            recording.shape(case, &ana.act(&command.to_string()));
        }
        recording.shape("state", &laptop.until("its state", |event| event["event"] == "private_state").1);
        laptop.until("the delivery of the answer", |event| event["state"] == "delivered");

        let mut phone = ana.follow_as_device();
        for kind in ["you", "reading", "private", "private_sent"] {
            recording.shape(kind, &phone.until(kind, |event| event["event"] == kind).1);
        }
        recording.shape("rooms", &phone.until("the rooms", |event| event["ref"] == "rooms").1);
    });
}

#[test]
fn tokens_keep_their_kinds_and_refusals_their_codes() {
    assert_compatible(|version, recording| {
        let solo = Solo::found(version);
        let alice = solo.alice();
        let owner = Visitor::owner(alice);
        let newcomer = Visitor::with_link(&alice.ask(json!({"do": "web"})).text("link"));
        let guest = newcomer.join("dora");
        let account = Visitor::with_link(&alice.ask(json!({"do": "person", "add": "ana"})).text("url"));
        for (who, visitor) in [("owner", &owner), ("newcomer", &newcomer), ("guest", &guest), ("account", &account)] {
            let identity = visitor.act(r#"{"do":"whoami"}"#);
            recording.shape(&format!("{who} as {}", identity["kind"]), &identity);
        }
        let mut note_refusal = |case: &str, visitor: &Visitor| {
            let answer = visitor.get("/events");
            let code = answer.head.lines().find(|line| line.starts_with("folkmoot-refusal"));
            recording.note(format!("{case}: {} {}", answer.status, code.expect("the refusal has a code")));
        };
        note_refusal("nameless", &newcomer);
        alice.ask(json!({"do": "web", "close": true}));
        note_refusal("closed", &newcomer);
        alice.ask(json!({"do": "person", "remove": "ana"}));
        note_refusal("removed", &account);
    });
}

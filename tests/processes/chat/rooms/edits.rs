//! What others see of edits and reactions.

use mesh_tests::Cluster;
use mesh_tests::http::Visitor;
use mesh_tests::places::{eventually, place_of, until_confirmed};
use serde_json::json;

use super::{done, edit, entries, heard, react, say_in, start_with_rooms, texts};
use crate::chat::hosting::{admit_guest, start_hosts};

#[test]
fn a_correction_keeps_its_room_and_quote_and_any_versions_id_means_it() {
    let mesh = start_with_rooms(&["alice", "bob"], &["db"]);
    let [alice, bob] = ["alice", "bob"].map(|name| mesh.peer(name));
    let question = say_in(bob, "db", "which host?");
    until_confirmed(&mesh, &question);
    let first = done(alice, json!({"do": "reply", "message": question, "text": "it is db1"})).text("message");
    let index = place_of(bob, &first);
    let second = edit(alice, &first, "it is db2");
    let third = edit(alice, &first, "it is db3");
    assert_eq!(edit(alice, &first, "it is db3"), third, "repeating an edit adds no version");
    until_confirmed(&mesh, &third);
    bob.wait("the edit", |event| event.is("edited") && event["replaces"] == json!([first, second]));
    eventually("one version remains", || texts(bob, "db") == ["[#db] which host?", "[#db] it is db3"]);

    let correction = &entries(bob, "db")[1];
    assert_eq!(correction["reply_to"], question);
    assert_eq!(correction["replaces"], json!([first, second]));
    assert_eq!(correction["original"], json!({"index": index, "sent_at": heard(bob, &first)["sent_at"]}));
    assert_eq!(done(bob, json!({"do": "history", "message": first}))["entries"][0]["id"], third);
    let search = || done(bob, json!({"do": "search", "query": "it is"}))["entries"].clone();
    assert_eq!(search(), json!([correction]));

    done(alice, json!({"do": "retract", "message": first}));
    eventually("no version remains", || texts(bob, "db") == ["[#db] which host?"]);
    assert_eq!(search(), json!([]));
    assert!(!mesh.output("bob", &["export"]).contains("it is"));
    assert_eq!(alice.ask(json!({"do": "edit", "message": first, "text": "back"}))["code"], "unknown_message");
}

#[test]
fn only_the_first_version_that_calls_a_bot_has_a_mention() {
    let mesh = Cluster::of(["ana", "bot"]);
    let [ana, bot] = ["ana", "bot"].map(|name| mesh.peer(name));
    let original = ana.say("restrat db1");
    for (text, calls) in [("@bot restrat db1", true), ("@bot restart db1", false), ("no", false), ("@bot yes", false)] {
        edit(ana, &original, text);
        assert_eq!(bot.hears(text)["mention"] == true, calls, "{text}");
    }
    let another = ana.say("@bot stop bd2");
    assert_eq!(heard(bot, &another)["mention"], true);
    assert_ne!(heard(bot, &edit(ana, &another, "@bot stop db2"))["mention"], true);
}

#[test]
fn an_edit_can_return_to_an_earlier_text() {
    let mesh = Cluster::of(["alice"]);
    let alice = mesh.peer("alice");
    let original = alice.say("up");
    for text in ["down", "up", "down"] {
        edit(alice, &original, text);
        assert_eq!(texts(alice, "main"), [text]);
    }
}

#[test]
fn editing_the_last_message_never_makes_a_private_text_public() {
    let mesh = start_hosts(&["alice", "bob"]);
    let alice = mesh.peer("alice");
    let owner = Visitor::owner(alice);
    let plain = r#"{"do":"msg","to":"bob","text":"huntr2"}"#;
    let typed = r#"{"do":"type","line":"/msg bob huntr2"}"#;
    for (author, private) in [(owner, plain), (admit_guest(&mesh, "alice", "dora"), typed)] {
        until_confirmed(&mesh, &crate::chat::visiting::say(&author, "public"));
        assert_eq!(author.act(private)["event"], "reply");
        let refusal = author.act(r#"{"do":"type","line":"/edit last hunter2"}"#);
        assert_eq!(refusal["code"], "unknown_message", "{private}: {refusal}");
    }
    assert_eq!(texts(alice, "main"), ["public", "public"]);
}

#[test]
fn a_reaction_has_exactly_one_emoji_in_one_spelling() {
    let mesh = Cluster::of(["alice"]);
    let alice = mesh.peer("alice");
    let target = alice.say("rolled back");
    let spelling = |with| heard(alice, &react(alice, &target, with))["reaction"]["with"].as_str().unwrap().to_owned();
    for (one, other) in [("👍", "👍\u{fe0f}"), ("❤", "❤\u{fe0f}"), ("+1", "👍"), ("1\u{fe0f}\u{20e3}", "1\u{20e3}")]
    {
        assert_eq!(spelling(one), spelling(other));
    }
    for emoji in ["👩\u{200d}👩\u{200d}👧", "🇳🇿", "👍🏽"] {
        assert_eq!(spelling(emoji), emoji);
    }
    for with in ["1", "👍👍", "yes", "👍 @all"] {
        assert_eq!(alice.ask(json!({"do": "react", "message": target, "with": with}))["code"], "bad_reaction");
        let reply = done(alice, json!({"do": "reply", "message": target, "text": format!("[+] {with}")}));
        assert!(heard(alice, &reply.text("message"))["reaction"].is_null(), "{with}");
    }
    assert!(heard(alice, &alice.say("[+] 👍"))["reaction"].is_null(), "it answers nothing");
    assert_eq!(alice.ask(json!({"do": "react", "message": "#9999", "with": "👍"}))["code"], "unknown_message");
}

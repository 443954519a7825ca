//! A guest's private messages and read marks, as the streams of their devices get them.

#![cfg(test)]

use mesh_tests::Peer;
use mesh_tests::http::{EventStream, Visitor};
use mesh_tests::places::{eventually, place_of};
use serde_json::{Value, json};

use crate::crew::{account, assert_refused, done, durable_mesh, durable_mesh_with, holds, open_device, output_at};
use crate::mesh;

#[test]
fn devices_at_two_members_are_one_person_and_get_each_private_message_once_in_both_directions() {
    let mesh = mesh(&["alice", "bob"]);
    let members = ["alice", "bob"].map(|name| mesh.peer(name));
    let [ana, ben, cy] = ["ana", "ben", "cy"].map(|name| account(members[0], name));
    let mut devices = members.map(|peer| open_device(&ana.at(peer)).0);
    let [mut bens, mut bystander] = [&ben, &cy].map(|person| open_device(&person.at(members[1])).0);
    let [questions, answers] =
        ["question", "answer"].map(|word| Vec::from_iter((0..10).map(|n| format!("{word} {n}"))));
    for (round, peer) in members.iter().cycle().take(10).enumerate() {
        keep(&ben.at(peer), "ana", &questions[round]);
        keep(&ana.at(peer), "ben", &answers[round]);
    }
    keep(&ana, "ben", "over");
    assert_eq!(texts(&before("over", &mut bens), "private"), answers);
    keep(&ben, "cy", "out");
    assert_eq!(texts(&before("out", &mut bystander), "private"), [""; 0]);
    let last = keep(&ben, "ana", "out");
    for device in &mut devices {
        let events = before("out", device);
        assert_eq!(texts(&events, "private"), questions);
        assert_eq!(texts(&events, "private_sent"), [&answers[..], &["over".into()]].concat());
        assert!(events.iter().all(|event| event["event"] != "moved"));
    }
    for peer in members {
        assert_eq!(peer.members().iter().filter(|member| member["name"] == "ana").count(), 1);
        assert_eq!(peer.count(|event| event.is("joined") && event["name"] == "ana"), 1);
    }

    done(&ana.at(members[1]), &json!({"do": "read", "index": 7, "messages": [last]}));
    devices[0].until("the message is read", |event| event["id"] == last && event["state"] == "read");
    done(&ana, &json!({"do": "read", "index": 3}));
    done(&ana, &json!({"do": "mute", "conversation": "ben", "muted": true}));
    devices[1].until("the greater index and the mute", |event| event["index"] == 7 && event["muted"] == json!(["ben"]));
}

#[test]
fn delivered_private_messages_outlast_a_flood_and_a_crash_but_are_in_no_backup_or_export() {
    let mut mesh = durable_mesh(&["alice"]);
    let alice = mesh.peer("alice");
    let ana = account(alice, "ana");
    let (mut stream, _) = open_device(&ana);
    let read = deliver(alice, "secret one", &mut stream).unwrap();
    done(&ana, &json!({"do": "read", "messages": [read]}));
    keep(&ana, "alice", "secret answer");
    deliver(alice, "secret two", &mut stream).unwrap();
    drop(stream);
    let assert_whole = |peer: &Peer| {
        let (_, opening) = open_device(&ana.at(peer));
        let received = opening.iter().filter(|event| event["event"] == "private");
        let states: Vec<_> = received.map(|event| json!([event["text"], event["read"]])).collect();
        assert_eq!(states, [json!(["secret one", true]), json!(["secret two", false])]);
        assert_eq!(texts(&opening, "private_sent"), ["secret answer"]);
    };

    place_of(alice, &alice.say("in public"));
    output_at(&mesh, "alice", "backup backup.db", 0);
    assert!(holds(&mesh.path("backup.db"), b"in public"));
    for text in ["secret one", "secret two", "secret answer"] {
        assert!(holds(&mesh.path("alice"), text.as_bytes()) && !holds(&mesh.path("backup.db"), text.as_bytes()));
    }
    for format in ["markdown", "html", "jsonl"] {
        let exported = output_at(&mesh, "alice", &format!("export --format {format}"), 0);
        assert!(exported.contains("in public") && !exported.contains("secret"), "{exported}");
    }

    // This is more than the page keeps for streams that resume.
    for _ in 0..100 {
        alice.say(&"x".repeat(60_000));
    }
    for _ in 0..200 {
        alice.say("and more");
    }
    assert_whole(alice);
    alice.kill();
    assert_whole(mesh.join("alice"));
}

#[test]
fn a_bot_gets_an_order_until_it_has_acknowledged_it() {
    let mut mesh = durable_mesh(&["alice"]);
    let bot = account(mesh.peer("alice"), "bot");
    let mut stream = bot.follow_with_receipts();
    let first = order(mesh.peer("alice"), "first", &mut stream);
    order(mesh.peer("alice"), "second", &mut stream);
    done(&bot, &json!({"do": "seen", "message": first}));
    assert_eq!(texts(&opening(bot.follow_with_receipts()), "private"), ["second"]);

    mesh.peer("alice").leave();
    let bot = bot.at(mesh.join("alice"));
    assert_eq!(texts(&opening(bot.follow_with_receipts()), "private"), ["second"]);
    // Without receipts, a recent message returns, because the last connection may have lost it.
    for _ in 0..2 {
        assert_eq!(texts(&opening(bot.follow("")), "private"), ["second"]);
    }
    assert_eq!(texts(&open_device(&bot).1, "private"), ["first", "second"]);
}

#[test]
fn a_bot_gets_an_order_that_it_has_skipped_again_but_none_that_it_has_acknowledged_elsewhere() {
    let mesh = mesh(&["alice", "bob"]);
    let alice = mesh.peer("alice");
    let bot = account(alice, "bot");
    let mut stream = bot.follow_with_receipts();
    let first = order(alice, "first", &mut stream);
    let moved = bot.at(mesh.peer("bob"));
    let mut stream = moved.follow_with_receipts();
    before("first", &mut stream);
    done(&moved, &json!({"do": "seen", "message": first}));
    eventually("alice knows of it", || texts(&opening(bot.follow_with_receipts()), "private").is_empty());

    let mut stream = bot.follow_with_receipts();
    order(alice, "skipped", &mut stream);
    let last = order(alice, "last", &mut stream);
    done(&bot, &json!({"do": "seen", "message": last}));
    assert_eq!(texts(&opening(bot.follow_with_receipts()), "private"), ["skipped"]);
}

#[test]
fn a_home_that_returns_hands_over_its_unread_messages_and_a_new_account_gets_none() {
    // Only carol's page is shared, so the record has no standby.
    let mut mesh = durable_mesh_with(&["alice", "bob", "carol"], |launch, _| match launch.name() {
        "carol" => launch.with("--web-url", "http://carol.example/"),
        _ => launch,
    });
    // Carol is also the first home and the sender, because either keeps a copy for a moment.
    let carol = mesh.peer("carol");
    let link = carol.ask(json!({"do": "person", "add": "ana"})).text("url");
    let ana =
        Visitor::with_link(&link.replace("carol.example", &format!("localhost:{}", Visitor::owner(carol).port())));
    let (mut stream, _) = open_device(&ana);
    mesh.live().iter().for_each(|peer| peer.meets("ana"));
    deliver(carol, "before the crash", &mut stream).unwrap();
    mesh.peer("carol").kill();
    mesh.agree();

    let (mut stream, opening) = open_device(&ana.at(mesh.peer("bob")));
    assert_eq!(texts(&opening, "private"), [""; 0]);
    mesh.join("carol");
    assert_eq!(stream.until("the old message", |event| event["text"] == "before the crash").1["read"], false);

    output_at(&mesh, "bob", "person remove ana", 0);
    assert_eq!(texts(&open_device(&account(mesh.peer("bob"), "ana")).1, "private"), [""; 0]);
}

#[test]
fn one_sender_fills_half_a_record_and_a_full_one_refuses_until_a_message_is_read() {
    let mesh = mesh(&["alice", "bob", "carol"]);
    let [alice, bob, carol] = ["alice", "bob", "carol"].map(|name| mesh.peer(name));
    let ana = account(alice, "ana");
    let (mut stream, _) = open_device(&ana);
    mesh.live().iter().for_each(|peer| peer.meets("ana"));
    let [first, second, third] = [alice, bob, carol].map(|sender| fill(sender, "hello", &mut stream));
    assert_eq!([first.len(), second.len(), third.len()], [500, 500, 0]);
    let findings = || alice.ask(json!({"do": "doctor"}))["findings"].to_string();
    eventually("doctor reports it", || findings().contains("unread private messages"));

    let waiting = carol.ask(json!({"do": "msg", "to": "ana", "text": "patient", "keep": true}));
    assert_eq!(waiting["state"], "waiting");
    assert_refused(&ana, &json!({"do": "read", "messages": first[..201]}), "bad_command", "up to 200");
    done(&ana, &json!({"do": "read", "messages": first[..200]}));
    stream.until("the message that waited", |event| event["text"] == "patient");
    let (_, opening) = open_device(&ana);
    assert_eq!(texts(&opening, "private").len(), 1000);
    assert_eq!(opening.iter().filter(|event| event["read"] == false).count(), 801);
}

#[test]
fn long_messages_fill_a_senders_share_by_their_bytes() {
    let mesh = mesh(&["alice"]);
    let (mut stream, _) = open_device(&account(mesh.peer("alice"), "ana"));
    assert_eq!(fill(mesh.peer("alice"), &"x".repeat(60_000), &mut stream).len(), (2 << 20) / 60_000);
}

#[test]
fn marks_are_only_for_guests_and_have_their_limits() {
    let mesh = mesh(&["alice"]);
    let ana = account(mesh.peer("alice"), "ana");
    let mute = |key: &str| json!({"do": "mute", "conversation": key, "muted": true});
    for command in [json!({"do": "device"}), json!({"do": "read", "index": 1}), mute("ben")] {
        assert_refused(&Visitor::owner(mesh.peer("alice")), &command, "bad_command", "only guests and accounts");
    }
    assert_refused(&ana, &json!({"do": "read", "messages": ["first"]}), "bad_command", "ids");
    assert_refused(&ana, &json!({"do": "read", "index": -1}), "bad_command", "a field");
    assert_refused(&ana, &mute(&"x".repeat(65)), "bad_command", "64 bytes");

    let (mut stream, _) = open_device(&ana);
    let keys: Vec<_> = (0..257).map(|number| format!("{number:064}")).collect();
    for key in &keys {
        done(&ana, &mute(key));
    }
    stream.until("the last 256 mutes", |event| event["muted"] == json!(keys[1..]));
}

pub(crate) fn keep(author: &Visitor, to: &str, text: &str) -> Value {
    done(author, &json!({"do": "msg", "to": to, "text": text, "keep": true}))["message"].clone()
}

/// Sends the bot a private message without waiting for its receipt, and returns its id.
fn order(sender: &Peer, text: &str, stream: &mut EventStream) -> Value {
    sender.tell(json!({"do": "msg", "to": "bot", "text": text}));
    stream.until(text, |event| event["event"] == "private" && event["text"] == text).1["id"].clone()
}

fn opening(mut stream: EventStream) -> Vec<Value> {
    stream.through("the end of the opening", |event| event["ref"] == "status")
}

/// Sends ana a private message that does not wait. Returns its id if it is delivered.
fn deliver(sender: &Peer, text: &str, device: &mut EventStream) -> Option<Value> {
    let reply = sender.ask(json!({"do": "msg", "to": "ana", "text": text}));
    assert!(reply.is("reply"), "{reply:?}");
    assert!(reply["delivered"] == true || reply["full"] == true, "a full record passes for a timeout: {reply:?}");
    let is_it = |event: &Value| event["event"] == "private" && event["id"] == reply["message"];
    (reply["delivered"] == true).then(|| device.until("the delivered message", is_it).1["id"].clone())
}

/// Repeats that until a message is refused.
fn fill(sender: &Peer, text: &str, device: &mut EventStream) -> Vec<Value> {
    (0..=1000).map_while(|_| deliver(sender, text, device)).collect()
}

/// Returns the events that precede a private message.
fn before(text: &str, device: &mut EventStream) -> Vec<Value> {
    let mut events = device.through(text, |event| event["event"] == "private" && event["text"] == text);
    events.pop();
    events
}

pub(crate) fn texts<'a>(events: &'a [Value], kind: &str) -> Vec<&'a str> {
    events.iter().filter(|event| event["event"] == kind).map(|event| event["text"].as_str().unwrap()).collect()
}

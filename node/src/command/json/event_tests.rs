//! Tests of the JSON lines. Each has the fields that the interface names, and no others.

use folkmoot::{
    ByeReason, Index, Leader, LeftReason, Message, MessageId, PeerId, Private, Proposal, ProposalState, Timestamp, Via,
};

use super::*;

const ID: &str = "01890a5d-ac96-774b-bcce-b302099a8057";

fn id() -> PeerId {
    PeerId::new(ID.parse().unwrap())
}

fn message_id() -> MessageId {
    format!("{ID}:7").parse().unwrap()
}

fn index(number: u64) -> Index {
    Index::new(number).unwrap()
}

fn name(name: &str) -> Name {
    name.parse().unwrap()
}

fn at() -> Timestamp {
    Timestamp::from_millis(1_769_860_800_042)
}

const AT: &str = "2026-01-31T12:00:00.042Z";

fn carol() -> Leader {
    Leader { id: id(), name: name("carol"), epoch: 3, me: false, reason: "the oldest".into(), since: at() }
}

/// Returns the event's name, and the fields of a line other than `event` and `at`.
fn fields(line: &str) -> (String, Value) {
    let mut line: Value = serde_json::from_str(line).unwrap();
    let fields = line.as_object_mut().unwrap();
    assert_eq!(fields.remove("at").unwrap().as_str().unwrap().len(), AT.len());
    let Value::String(event) = fields.remove("event").unwrap() else { panic!() };
    (event, line)
}

#[track_caller]
fn is(happened: &Event, kind: &str, body: Value) {
    assert_eq!(fields(&event(happened, 9).unwrap()), (kind.to_owned(), body));
}

#[test]
fn who_comes_goes_and_is_renamed() {
    let bob = name("bob");
    let address = "localhost:8000".parse().unwrap();
    is(
        &Event::Joined { id: id(), name: bob.clone(), address, via: Via::Peer, known: true },
        "joined",
        json!({ "id": ID, "name": "bob", "address": "localhost:8000", "via": "peer", "known": true }),
    );
    let address = "localhost:8000".parse().unwrap();
    is(
        &Event::Joined { id: id(), name: bob.clone(), address, via: Via::Gateway, known: false },
        "joined",
        json!({ "id": ID, "name": "bob", "address": "localhost:8000", "via": "gateway", "known": false }),
    );
    for (reason, word) in [(LeftReason::Left, "left"), (LeftReason::Failed, "failed")] {
        let left = Event::Left { id: id(), name: bob.clone(), reason, detail: "it reset the link".into() };
        is(&left, "left", json!({ "id": ID, "name": "bob", "reason": word, "detail": "it reset the link" }));
    }
    let renamed = Event::Renamed { id: id(), from: bob, to: name("bob-2") };
    is(&renamed, "renamed", json!({ "id": ID, "from": "bob", "to": "bob-2" }));
}

#[test]
fn who_leads_and_that_nobody_does() {
    is(
        &Event::Leader(Some(carol())),
        "leader",
        json!({ "id": ID, "name": "carol", "epoch": 3, "me": false, "reason": "the oldest", "since": AT }),
    );
    is(
        &Event::Leader(None),
        "leader",
        json!({ "id": null, "name": null, "epoch": 9, "me": false, "reason": null, "since": null }),
    );
}

#[test]
fn what_is_said_is_told_as_it_was_said() {
    let text = "a\nb\u{1b}[2J";
    let message = Message {
        id: message_id(),
        from: name("bob"),
        from_id: id(),
        text: text.into(),
        sent_at: at(),
        earlier: false,
    };
    let said = json!({ "id": format!("{ID}:7"), "from": "bob", "from_id": ID, "text": text, "sent_at": AT });
    is(&Event::Message(message), "message", said);
    let (from, to) = (name("bob"), name("carol"));
    let private = Private { id: message_id(), from, from_id: id(), to, text: text.into(), sent_at: at() };
    let mut said = json!({ "id": format!("{ID}:7"), "from": "bob", "from_id": ID, "text": text, "sent_at": AT });
    said["to"] = json!("carol");
    is(&Event::Private(private), "private", said);
}

#[test]
fn what_is_lost_is_an_error_and_what_is_for_programs_is_not_told() {
    for (lost, code) in [(Event::Skipped { lines: 3 }, "skipped"), (Event::Lagged { events: 3 }, "lagged")] {
        assert_eq!(event(&lost, 0), None);
        let (kind, body) = fields(&complaint(&lost).unwrap());
        assert_eq!((kind.as_str(), &body["code"], &body["ref"]), ("error", &json!(code), &Value::Null));
        assert!(body["message"].as_str().unwrap().starts_with("3 "));
    }
    let quiet = Event::Cast { from: id(), bytes: "x".into() };
    assert_eq!((event(&quiet, 0), complaint(&quiet)), (None, None));
}

#[test]
fn the_end_of_a_membership_has_a_line() {
    is(&Event::Bye(ByeReason::Left), "bye", json!({ "reason": "left" }));
    is(&Event::Bye(ByeReason::Removed), "bye", json!({ "reason": "removed" }));
    is(&Event::Bye(ByeReason::IdInUse), "bye", json!({ "reason": "fault" }));
}

#[test]
fn what_was_said_before_one_joined_says_so() {
    let (from, text) = (name("bob"), "Hi".into());
    let message = Message { id: message_id(), from, from_id: id(), text, sent_at: at(), earlier: true };
    let mut said = json!({ "id": format!("{ID}:7"), "from": "bob", "from_id": ID, "text": "Hi", "sent_at": AT });
    said["earlier"] = json!(true);
    is(&Event::Message(message), "message", said);
}

#[test]
fn a_place_is_given_and_taken_back() {
    let index = index(812);
    let message = format!("{ID}:7");
    is(&Event::Confirmed { id: message_id(), index }, "confirmed", json!({ "id": message, "index": 812 }));
    is(&Event::Unconfirmed { id: message_id(), was: index }, "unconfirmed", json!({ "id": message, "was": 812 }));
    let entry = Entry { index, id: message_id(), from: id(), kind: 7, bytes: vec![0, 0x1f, 0xff].into() };
    let body = json!({ "id": message, "index": 812, "from_id": ID, "kind": 7, "bytes": "001fff" });
    is(&Event::Entry(entry), "entry", body);
}

#[test]
fn who_is_missing_is_told_with_the_quorum() {
    let missing = vec![name("alice"), name("bob")];
    is(&Event::Quorum { held: false, missing }, "quorum", json!({ "held": false, "missing": ["alice", "bob"] }));
    is(&Event::Quorum { held: true, missing: Vec::new() }, "quorum", json!({ "held": true, "missing": [] }));
}

#[test]
fn a_disk_in_trouble_is_an_event_and_an_error() {
    let full = Event::Disk { trouble: Some("no space left".into()) };
    is(&full, "disk", json!({ "fit": false, "trouble": "no space left" }));
    let (kind, body) = fields(&complaint(&full).unwrap());
    assert_eq!(
        (kind.as_str(), body),
        ("error", json!({ "ref": null, "code": "disk_failed", "message": "no space left" }))
    );
    let again = Event::Disk { trouble: None };
    is(&again, "disk", json!({ "fit": true, "trouble": null }));
    assert_eq!(complaint(&again), None);
}

#[test]
fn an_alarm_is_an_error() {
    let timer = Event::Alarm("bob has another history".into());
    let (kind, body) = fields(&complaint(&timer).unwrap());
    assert_eq!((kind.as_str(), &body["code"]), ("error", &json!("history_diverged")));
    assert_eq!(event(&timer, 0), None);
}

#[test]
fn a_proposal_has_the_fields_of_the_interface() {
    let proposal = Proposal {
        id: message_id(),
        number: 3,
        from: name("ann"),
        text: "tea?".into(),
        state: ProposalState::Failed,
        consents: vec![name("ann")],
        waiting: vec![name("bob")],
        consent_ids: vec![id()],
        waiting_ids: Vec::new(),
        reason: Some("the number of members has changed: dave left".into()),
        was: Some(ProposalState::Accepted),
    };
    let fields = json!({
        "id": format!("{ID}:7"), "number": 3, "from": "ann", "text": "tea?", "state": "failed", "consents": ["ann"],
        "waiting": ["bob"], "reason": "the number of members has changed: dave left", "was": "accepted",
        "consent_ids": [ID], "waiting_ids": [],
    });
    is(&Event::Proposal(proposal.into()), "proposal", fields);
}

#[test]
fn the_fields_of_a_line_keep_their_order() {
    let left = Event::Left { id: id(), name: name("bob"), reason: LeftReason::Left, detail: "it left".into() };
    let fields = format!(r#""id":"{ID}","name":"bob","reason":"left","detail":"it left"}}"#);
    assert!(event(&left, 0).unwrap().ends_with(&fields));
    let fields = format!(r#""id":"{ID}","name":"carol","epoch":3,"me":false,"reason":"the oldest","since":"{AT}"}}"#);
    assert!(event(&Event::Leader(Some(carol())), 0).unwrap().ends_with(&fields));
}

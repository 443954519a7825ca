//! Tests of the commands. Each reply has the fields that the interface names, and no others.

use std::time::Duration;

use folkmoot::{
    AcceptedSecret, BarredPeer, Index, Leader, Line, Link, Member, Members, Message, Name, PeerId, Post, Posts,
    ProposalState, Row, SecretId, Timestamp, Via,
};
use serde_json::{Value, json};

use super::fields::Tagged;
use super::*;

const ID: &str = "01890a5d-ac96-774b-bcce-b302099a8057";

fn id() -> PeerId {
    PeerId::new(ID.parse().unwrap())
}

fn message_id() -> MessageId {
    format!("{ID}:7").parse().unwrap()
}

fn name(name: &str) -> Name {
    name.parse().unwrap()
}

const AT: &str = "2026-01-31T12:00:00.042Z";

fn at() -> Timestamp {
    Timestamp::from_millis(1_769_860_800_042)
}

#[track_caller]
fn has(reply: Reply, fields: Value) {
    assert_eq!(serde_json::to_value(&reply).unwrap(), fields, "{reply:?}");
}

#[test]
fn the_guide_lists_every_command() {
    let guide = include_str!("../../../docs/reference/commands.md");
    for name in table::json_names() {
        assert!(guide.contains(&format!(r#"`{{"do":"{name}""#)), "{name}");
    }
}

#[test]
fn each_reply_has_its_fields() {
    let (message, to, text) = (message_id(), "bob".to_owned(), "Hi".to_owned());
    has(Reply::Said { message }, json!({ "message": format!("{ID}:7") }));
    let sent = Reply::Sent { message, delivered: false, state: None, is_deposited: false, to, text };
    has(sent, json!({ "message": format!("{ID}:7"), "delivered": false }));
    has(Reply::Renamed { name: "zoe".into() }, json!({ "name": "zoe" }));
    has(Reply::Proposed { proposal: message }, json!({ "proposal": format!("{ID}:7") }));
    has(Reply::Voted { state: ProposalState::Open }, json!({ "state": "open" }));
    has(Reply::Decided { state: ProposalState::Rejected, number: 3 }, json!({ "state": "rejected" }));
    has(Reply::Proposals { proposals: Vec::new() }, json!({ "proposals": [] }));
    has(Reply::Leaders { leaders: Vec::new() }, json!({ "leaders": [] }));
    let removed = Reply::Removed {
        id: id(),
        notice: "change the secret".into(),
        hooks: Vec::new(),
        name: "bob".into(),
        warnings: Vec::new(),
        unreached: None,
        url: Default::default(),
        level: Default::default(),
    };
    has(removed, json!({ "id": ID, "notice": "change the secret", "hooks": [] }));
    has(Reply::Allowed { peer: id() }, json!({}));
    has(Reply::TakenOver { lost: vec!["bob".into()], report: None }, json!({}));
}

#[test]
fn the_members_are_listed_with_their_leader() {
    let address = "localhost:8000".parse().unwrap();
    let bob =
        Member { id: id(), name: name("bob"), address, priority: 5, leader: true, joined_at: at(), via: Via::Peer };
    let shown = json!({
        "id": ID, "name": "bob", "address": "localhost:8000", "priority": 5, "leader": true, "joined_at": AT, "via": "peer"
    });
    let members = Members { epoch: 3, leader: id(), members: vec![bob] };
    has(
        Reply::Members(Tagged { list: members, tags: Default::default(), missing: Vec::new() }),
        json!({ "epoch": 3, "leader": ID, "members": [shown] }),
    );
}

#[test]
fn while_nobody_leads_the_fields_of_the_leader_are_null() {
    let carol = Leader { id: id(), name: name("carol"), epoch: 3, me: false, reason: "the oldest".into(), since: at() };
    let shown = json!({
        "id": ID, "name": "carol", "epoch": 3, "me": false, "since": AT, "reason": "the oldest", "fence": null,
        "lease": false
    });
    has(Reply::Leader { lease: false, leader: Some(carol), fence: None, tags: Default::default() }, shown);
    let nobody = json!({
        "id": null, "name": null, "epoch": null, "me": false, "since": null, "reason": null, "fence": null,
        "lease": false
    });
    has(Reply::Leader { lease: false, leader: None, fence: None, tags: Default::default() }, nobody);
}

#[test]
fn a_page_has_null_for_the_place_of_what_is_not_confirmed() {
    let line = |index| {
        let (from, text) = (name("bob"), "Hi".into());
        Line { index, message: Message { id: message_id(), from, from_id: id(), text, sent_at: at(), earlier: false } }
    };
    let posts = [Index::new(812), None].map(|index| Post::plain(line(index))).into();
    let shown = |index: Value| json!({ "index": index, "id": format!("{ID}:7"), "from": "bob", "from_id": ID, "text": "Hi", "sent_at": AT });
    has(
        Reply::History { posts: Posts::new(posts, true), first: None },
        json!({ "entries": [shown(json!(812)), shown(Value::Null)], "more": true }),
    );
}

#[test]
fn a_value_is_a_number_as_people_write_it() {
    for (value, written) in [(14.0, "14"), (-3.0, "-3"), (0.5, "0.5"), (1e300, "1e+300"), (0.0, "0")] {
        let body = serde_json::to_string(&Reply::Calculated { value }).unwrap();
        assert_eq!(body, format!("{{\"value\":{written}}}"));
    }
}

#[test]
fn a_status_has_every_link_and_null_for_what_is_not_measured() {
    let link = |through, round_trip| Link { id: id(), name: name("bob"), through, round_trip };
    let links = vec![link(None, Some(Duration::from_micros(212))), link(None, None), link(Some(name("eve")), None)];
    let mut status = Status::alone(id(), name("carol"), "localhost:8000".parse().unwrap());
    status.links = links;
    status.epoch = 4;
    status.members = 3;
    status.confirmed = 7;
    status.unconfirmed = 2;
    status.voters = 3;
    status.quorum = false;
    status.missing = vec![name("dave")];
    status.secrets = vec![AcceptedSecret { id: SecretId([0; 5]), members: 2 }];
    status.barred = vec![BarredPeer { id: id(), name: name("eve") }];
    status.mesh = vec![Row { name: name("carol"), linked: vec![false, true] }];

    let shown = |state, through: Value, rtt: Value| json!({ "id": ID, "name": "bob", "state": state, "through": through, "rtt_us": rtt });
    let links = [
        shown("direct", Value::Null, json!(212)),
        shown("direct", Value::Null, Value::Null),
        shown("relayed", json!("eve"), Value::Null),
    ];
    has(
        Reply::Status {
            group: "ops".into(),
            status: status.into(),
            work: Box::default(),
            headless: vec![ID.into()],
            details: None,
            inquired: Box::default(),
        },
        json!({
            "group": "ops", "id": ID, "name": "carol", "address": "localhost:8000", "fence": null,
            "links": links, "leader": null, "epoch": 4, "members": 3, "confirmed": 7, "unconfirmed": 2, "voters": 3, "quorum": false,
            "headless": [ID], "missing": ["dave"], "secrets": [{ "id": "aaaa-aaaa", "members": 2 }],
            "barred": [{ "id": ID, "name": "eve" }], "mesh": [{ "name": "carol", "linked": [false, true] }],
            "work": {
                "at": null, "since": null, "expected": false, "stalled": false, "down_s": 0, "why": null, "unproved": false,
                "members": []
            }
        }),
    );
}

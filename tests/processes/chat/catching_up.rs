//! Reading the history at a member that has the latest messages, and is still fetching the earlier ones.

use mesh_tests::places::{eventually, place_of};
use mesh_tests::{Cluster, Outcome, Peer, Process, ThinLink};
use serde_json::{Value, json};

use crate::fronts::screen::Screen;

const NEEDLE: &str = "the door code is 4711";
const WARNING: &str = "still catching up";

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn the_latest_messages_come_at_once_with_a_warning_and_other_reads_wait() {
    let (mesh, link) = returning_member();
    let cy = mesh.peer("cy");

    let latest = cy.ask(json!({"do": "history", "last": 5}));
    assert!(latest["incomplete"].is_null() && texts(&latest["entries"])[4] == "the end", "{latest:?}");
    let all = cy.ask(json!({"do": "history", "last": 5000}));
    assert!(all["incomplete"] == true && texts(&all["entries"])[0] == "before", "{:?}", all["more"]);
    assert_eq!(cy.ask(json!({"do": "history", "last": 5000, "room": "main"}))["incomplete"], true);
    assert_eq!(cy.ask(json!({"do": "search", "words": "door"}))["incomplete"], true);
    for command in [["search", "door"], ["history", "5000"]] {
        let outcome = mesh.run("cy", &command);
        assert!(outcome.code == 0 && outcome.stderr.concat().contains(WARNING), "{:?}", outcome.stderr);
    }

    // These pages end before the hole, or begin behind it.
    let last_index = latest["entries"][4]["index"].as_u64().unwrap();
    for question in [json!({"do": "history", "from": 1, "limit": 1}), json!({"do": "history", "from": last_index})] {
        let page = cy.ask(question);
        assert!(page.is("reply") && page["incomplete"].is_null(), "{page:?}");
    }
    let needle = mesh.peer("ana").ask(json!({"do": "search", "words": "door"}))["entries"][0].clone();
    let crossing = [
        json!({"do": "history", "from": 1}),
        json!({"do": "history", "before": last_index, "last": 500}),
        json!({"do": "search", "words": "door", "before": last_index}),
    ];
    for question in crossing {
        assert_eq!(cy.ask(question.clone())["code"], "busy", "{question}");
    }
    let reply = mesh.run("cy", &["retract", &format!("#{}", needle["index"])]);
    assert!(reply.code == 1 && reply.stderr.concat().contains(WARNING), "{reply:?}");

    link.widen();
    eventually("the search is whole", || {
        let found = cy.ask(json!({"do": "search", "words": "door"}));
        found["incomplete"].is_null() && texts(&found["entries"]) == [NEEDLE]
    });
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn an_export_waits_for_the_missing_messages() {
    let (mesh, link) = returning_member();
    let needle = mesh.peer("ana").ask(json!({"do": "search", "words": "door"}))["entries"][0].clone();
    let since = needle["sent_at"].as_str().unwrap();
    let whole = Process::spawn("export", &mut mesh.shell("cy", &["export", "--format", "jsonl"]));
    let recent = Process::spawn("since", &mut mesh.shell("cy", &["export", "--format", "jsonl", "--since", since]));
    // Each of these takes 2 s, so the exports have met the hole too.
    for _ in 0..4 {
        assert_eq!(mesh.peer("cy").ask(json!({"do": "history", "from": 1}))["code"], "busy");
    }
    link.widen();

    // The whole backlog must cross the link and then be printed, which takes seconds even on a quiet machine.
    for export in [&whole, &recent] {
        assert_eq!(export.exit_code(), 0, "{:?}", export.stderr());
    }
    assert_eq!((whole.stdout().len(), whole.stderr()), (ThinLink::BACKLOG + 1, Vec::new()));
    assert!(recent.stdout().concat().contains(NEEDLE) && recent.stderr().is_empty(), "{:?}", recent.stderr());
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn a_member_whose_source_has_gone_answers_with_what_it_has_and_says_so() {
    let (mesh, _link) = returning_member();
    let cy = mesh.peer("cy");
    mesh.peer("ana").kill();
    eventually("cy is alone", || cy.view().members.len() == 1);

    let page = cy.ask(json!({"do": "history", "from": 1}));
    assert!(page["incomplete"] == true && texts(&page["entries"])[0] == "before", "{:?}", page["code"]);
    let Outcome { code, stdout, stderr, .. } = mesh.run("cy", &["export"]);
    assert!(code == 0 && stdout.concat().contains("the end") && stderr.concat().contains(WARNING), "{stderr:?}");
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn a_terminal_says_that_its_search_may_lack_messages() {
    let (mesh, link) = group_with_backlog();
    link.narrow();
    let mut cy = Screen::open(&mesh.on_disk("cy"));
    cy.until_shows("the end");
    cy.enter("/search door");
    cy.until_shows(WARNING);
}

#[test]
fn a_message_in_the_hole_is_not_called_unknown() {
    let (mesh, link) = returning_member();
    let cy = mesh.peer("cy");
    let id = mesh.peer("ana").ask(json!({"do": "search", "words": "door"}))["entries"][0]["id"].clone();
    for question in [
        json!({"do": "history", "message": id}),
        json!({"do": "history", "before_id": id}),
        json!({"do": "say", "text": "which door?", "reply_to": id}),
        json!({"do": "react", "message": id, "with": "+1"}),
        json!({"do": "ack", "message": id}),
        json!({"do": "edit", "message": id, "text": "never mind"}),
        json!({"do": "retract", "message": id}),
        json!({"do": "retract", "message": "%bcdfgh"}),
    ] {
        assert_eq!(cy.ask(question.clone())["code"], "busy", "{question}");
    }

    link.widen();
    eventually("the hole is filled", || {
        cy.ask(json!({"do": "retract", "message": "%bcdfgh"}))["code"] == "unknown_message"
    });
    assert!(cy.ask(json!({"do": "say", "text": "which door?", "reply_to": id})).is("reply"));
}

/// Returns a group in which cy has been away while ana wrote a backlog.
fn group_with_backlog() -> (Cluster, ThinLink) {
    let link = ThinLink::open();
    let mut mesh = Cluster::from_recipe(Cluster::on_disk, &[]);
    mesh.start(link.place(mesh.on_disk("ana"))).ready();
    mesh.join("cy");
    place_of(mesh.peer("cy"), &mesh.peer("ana").say("before"));
    mesh.leave("cy");
    ThinLink::fill(mesh.peer("ana"), NEEDLE);
    (mesh, link)
}

/// Brings cy back over a thin link.
fn returning_member() -> (Cluster, ThinLink) {
    let (mut mesh, link) = group_with_backlog();
    link.narrow();
    let cy: &Peer = mesh.join("cy");
    cy.hears("the end");
    (mesh, link)
}

fn texts(entries: &Value) -> Vec<&str> {
    entries.as_array().into_iter().flatten().filter_map(|entry| entry["text"].as_str()).collect()
}

//! A guest belongs to the group: tokens work at every member, until they are revoked at any.

use mesh_tests::http::Visitor;
use mesh_tests::places::{eventually, history, until_voters};
use mesh_tests::{Cluster, Launch, Peer};
use serde_json::json;

use crate::mesh;

fn newcomer(peer: &Peer) -> Visitor {
    Visitor::with_link(&peer.ask(json!({"do": "web"})).text("link"))
}

fn is_refused(visitor: &Visitor) -> bool {
    visitor.try_follow("").is_err_and(|status| status.contains(" 401 "))
}

#[test]
fn behind_a_load_balancer_a_guest_is_one_person_and_a_repeat_is_dropped() {
    let mesh = mesh(&["alice", "bob", "carol"]);
    let [alice, bob, carol] = ["alice", "bob", "carol"].map(|name| mesh.peer(name));
    until_voters(&mesh, 3);
    let dora = newcomer(alice).at(bob).join("dora");
    let mut stream = dora.at(carol).follow("");
    let say = json!({"do": "say", "text": "once", "key": "ab".repeat(16)}).to_string();
    for peer in [alice, bob, carol] {
        assert_eq!(dora.at(peer).act(&say)["event"], "reply");
    }
    stream.hears("once");
    carol.kill();
    let _stream = dora.at(bob).follow("");
    dora.at(alice).act(&say);
    dora.at(alice).act(r#"{"do":"say","text":"done"}"#);
    assert_eq!(alice.hears("done")["from"], "dora");
    eventually("the last message is confirmed", || history(alice).iter().any(|entry| entry["text"] == "done"));
    assert_eq!((alice.times_heard("once"), history(alice).len()), (1, 2));
    let retract = json!({"do": "retract", "message": alice.hears("once")["id"]}).to_string();
    assert_eq!(dora.at(alice).act(&retract)["event"], "reply", "it is still hers");
    assert!(is_refused(&Visitor::owner(alice).at(bob)), "the owner's token stays local");
}

#[test]
fn without_a_quorum_guests_move_and_newcomers_join() {
    let mesh = super::mesh_apart(&["alice", "bob", "carol"]);
    let (link, carol) = (newcomer(mesh.peer("alice")), mesh.peer("carol"));
    let dora = link.join("dora").at(carol);
    ["alice", "bob"].iter().for_each(|name| mesh.peer(name).kill());
    carol.wait("the loss", |event| event.is("quorum") && event["held"] == false);
    let mut stream = dora.follow("");
    link.at(carol).join("emil").act(r#"{"do":"say","text":"anybody?"}"#);
    stream.hears("anybody?");
}

#[test]
fn a_revocation_reaches_a_member_that_was_away_and_survives_its_restart() {
    let (home, mut mesh) = (tempfile::tempdir().unwrap(), Cluster::empty());
    let start = |mesh: &mut Cluster, name: &str| {
        let launch = mesh.live().iter().map(|peer| peer.address()).fold(mesh.launch(name), Launch::leader);
        mesh.start(launch.with("--web", 0).with("--data-dir", home.path().join(name).display())).ready();
    };
    ["alice", "bob", "carol"].iter().for_each(|name| start(&mut mesh, name));
    until_voters(&mesh, 3);
    let (alice, link) = (mesh.peer("alice"), newcomer(mesh.peer("bob")));
    let [dora, emil] = ["dora", "emil"].map(|name| link.join(name));
    let mut stream = emil.follow("");
    alice.meets("emil");
    assert_eq!(alice.ask(json!({"do": "remove", "name": "emil"}))["unreached"], json!([]));
    while stream.next_event().is_some() {}
    assert!(is_refused(&emil) && !is_refused(&dora));

    mesh.peer("carol").kill();
    let renewed = alice.ask(json!({"do": "web", "new": true}));
    assert_eq!(renewed["unreached"], json!(["carol"]));
    assert!(is_refused(&dora) && is_refused(&link));
    start(&mut mesh, "carol");
    eventually("carol knows", || is_refused(&link.at(mesh.peer("carol"))));
    Visitor::with_link(&renewed.text("link")).at(mesh.peer("carol")).join("fred");
    mesh.live().iter().for_each(|peer| peer.kill());
    start(&mut mesh, "carol");
    assert!([link, dora, emil].iter().all(|visitor| is_refused(&visitor.at(mesh.peer("carol")))));
}

#[test]
fn a_member_without_a_page_revokes_the_link() {
    let mut mesh = mesh(&["alice"]);
    let link = newcomer(mesh.peer("alice"));
    let bob = mesh.join("bob");
    eventually("bob knows of the page", || bob.ask(json!({"do": "web", "new": true})).is("reply"));
    assert!(is_refused(&link));
    Visitor::with_link(&bob.ask(json!({"do": "web", "new": true})).text("link")).join("dora");
}

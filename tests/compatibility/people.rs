//! Accounts beside a member of the latest release.

use std::path::Path;

use mesh_tests::http::Visitor;
use mesh_tests::places::{eventually, until_voters};
use mesh_tests::{Cluster, Launch, Peer, program};
use serde_json::json;

use crate::release::Release;
use crate::visiting::say;

#[test]
fn ended_links_stay_refused_at_a_release_after_a_confirmation_that_did_not_know_of_them() {
    let release = Release::latest();
    let mut mesh = Cluster::empty();
    let start = |mesh: &mut Cluster, name, program: &Path| {
        mesh.start(launch(mesh, name).using(program)).ready();
    };
    start(&mut mesh, "alice", program::node());
    start(&mut mesh, "bob", program::node());
    start(&mut mesh, "old", &release.node());
    until_voters(&mesh, 3);
    let person = |peer: &Peer, action: &str, name| peer.ask(json!({"do": "person", action: name}));
    let [ana, ben, cy, dee] = ["ana", "ben", "cy", "dee"]
        .map(|name| Visitor::with_link(&person(mesh.peer("alice"), "add", name).text("url")));

    // The two sides run in turn, so that neither hears what the other does.
    mesh.peer("bob").leave();
    assert!(person(mesh.peer("alice"), "remove", "ana").is("reply"));
    assert!(person(mesh.peer("alice"), "renew", "ben").is("reply"));
    say(&cy.at(mesh.peer("old")), "hello");
    assert!(mesh.peer("old").ask(json!({"do": "remove", "name": "cy"})).is("reply"));
    mesh.peer("old").leave();
    mesh.peer("alice").leave();
    start(&mut mesh, "bob", program::node());
    assert!(mesh.peer("bob").ask(json!({"do": "web", "new": true})).is("reply"));
    assert_eq!(person(mesh.peer("bob"), "confirm", "all")["confirmed"], json!(["ana", "ben", "cy", "dee"]));
    let url = Visitor::with_link(&mesh.peer("bob").ask(json!({"do": "web"})).text("link"));

    start(&mut mesh, "alice", program::node());
    start(&mut mesh, "old", &release.node());
    for peer in mesh.live() {
        eventually("only dee is admitted", || {
            [&url, &dee, &ana, &ben, &cy].map(|it| is_refused(it, peer)) == [false, false, true, true, true]
        });
    }
}

#[test]
fn waiting_messages_arrive_once_across_an_upgrade() {
    let old = Release::latest().node();
    let mut mesh = Cluster::empty();
    mesh.start(launch(&mesh, "alice")).ready();
    mesh.start(launch(&mesh, "bob")).ready();
    mesh.start(launch(&mesh, "old").using(&old)).ready();
    mesh.start(mesh.through_first("visitor")).ready();
    mesh.all_linked();
    let keep = |from: &Peer, to, text| from.ask(json!({"do": "msg", "to": to, "text": text, "keep": true}));
    mesh.leave("visitor");
    assert_eq!(keep(mesh.peer("old"), "visitor", "by name")["state"], "waiting");
    mesh.leave("old");
    assert_eq!(keep(mesh.peer("alice"), "old", "from the keepers too")["state"], "waiting");
    mesh.start(launch(&mesh, "old").using(&old)).wait("the message", |event| event.is("private"));
    mesh.peer("alice").wait("the receipt", |event| event.is("kept"));

    mesh.leave("old");
    keep(mesh.peer("bob"), "old", "the last");
    mesh.leave("bob");
    let first = mesh.start(launch(&mesh, "old")).wait("a message", |event| event.is("private"));
    assert_eq!(first["text"], "the last");
    assert_eq!(mesh.start(mesh.through_first("visitor")).wait("it", |event| event.is("private"))["text"], "by name");
}

#[test]
fn a_sign_out_beside_a_release_ends_the_link_once_that_is_upgraded() {
    let mut mesh = Cluster::empty();
    mesh.start(launch(&mesh, "alice")).ready();
    mesh.start(launch(&mesh, "old").using(&Release::latest().node())).ready();
    until_voters(&mesh, 2);
    let link = Visitor::with_link(&mesh.peer("old").ask(json!({"do": "person", "add": "ana"})).text("url"));
    eventually("alice knows ana", || !is_refused(&link, mesh.peer("alice")));
    let browser = link.at(mesh.peer("alice")).sign_in();
    assert_eq!(browser.act(r#"{"do":"sign_out"}"#)["link_needed"], true);
    assert!(is_refused(&browser, mesh.peer("alice")));
    assert!(mesh.live().into_iter().all(|peer| !is_refused(&link, peer)));

    mesh.peer("old").leave();
    mesh.start(launch(&mesh, "old")).ready();
    for peer in mesh.live() {
        eventually("the link has ended", || is_refused(&link, peer) && is_refused(&browser, peer));
    }
}

fn launch(mesh: &Cluster, name: &str) -> Launch {
    let launch = mesh.through_first(name).with("--web", 0).with("--data-dir", mesh.path(name).display());
    launch.with("--control", mesh.path(name).join("control").display())
}

fn is_refused(visitor: &Visitor, peer: &Peer) -> bool {
    visitor.at(peer).get("/files/none").status == 401
}

//! Accounts beside older members. Version 0.1.2 takes them for plain guests.

use std::fs;
use std::path::Path;

use mesh_tests::http::Visitor;
use mesh_tests::places::{eventually, eventually_within, place_of, until_voters};
use mesh_tests::{Cluster, Launch, Outcome, PATIENCE, Peer, program};
use serde_json::json;

use crate::release::{V0_1_2, V0_1_3};
use crate::visiting::say;

#[test]
#[ignore = "it needs an earlier release; `scripts/compatibility --all` runs it"]
fn accounts_and_guests_chat_at_both_versions_and_a_call_from_the_release_is_paged() {
    let mesh = mixed();
    let [old, alice] = ["old", "alice"].map(|name| mesh.peer(name));
    let added = alice.ask(json!({"do": "person", "add": "ana", "moderator": true}));
    assert_eq!(added["older"], json!(["old"]));
    let ana = Visitor::with_link(&added.text("url"));
    let dora = Visitor::owner(old).user("dora");
    let mut doras = dora.follow("");
    old.say("@ana wake up");

    for host in [alice, old] {
        let text = format!("at {}", host.name());
        let mut anas = ana.at(host).follow_as_device();
        let id = anas.next_event().unwrap().1["id"].clone();
        old.wait("ana's arrival", |event| event.is("joined") && event["id"] == id);
        say(&ana.at(host), &text);
        assert_eq!(doras.hears(&text).1["from"], "ana");
        for (author, to, stream) in [(&dora, "ana", &mut anas), (&ana.at(host), "dora", &mut doras)] {
            author.act(&json!({"do": "msg", "to": to, "text": text, "keep": true}).to_string());
            stream.until("the private message", |event| event["event"] == "private" && event["text"] == text);
        }
    }
    // Her home is the release, which knows no moderators.
    let topic = r#"{"do":"topic","text":"db1"}"#;
    assert_eq!(ana.at(old).act(topic)["code"], "bad_command");
    assert_eq!(ana.at(alice).act(topic)["event"], "reply");
    assert_eq!(old.ask(json!({"do": "topic"}))["text"], "db1");

    let pages = || fs::read_to_string(mesh.path("pages")).unwrap_or_default();
    eventually_within(3 * PATIENCE, "the call is paged", || pages().contains("@ana wake up"));
    assert!(alice.ask(json!({"do": "person", "remove": "ana"})).is("reply"));
    eventually("both refuse her", || is_refused(&ana, old) && is_refused(&ana, alice));
}

#[test]
#[ignore = "it needs an earlier release; `scripts/compatibility --all` runs it"]
fn web_close_fails_at_the_release_and_names_it_as_a_member_that_still_admits() {
    let mesh = mixed();
    let [old, alice] = ["old", "alice"].map(|name| mesh.peer(name));
    let url = Visitor::with_link(&old.ask(json!({"do": "web"})).text("link"));
    let close = |member: &str| {
        let mut shell = program::command(["web", "close", "--control"]);
        Outcome::of("close", shell.arg(mesh.path(member).join("control")))
    };
    let refused = close("old");
    assert!(
        refused.code == 1 && refused.stdout.is_empty() && refused.stderr.concat().contains("too old"),
        "{refused:?}"
    );
    eventually("the URL is open", || !is_refused(&url, alice));

    let closed = close("alice");
    assert!(closed.code == 0 && closed.stdout.concat().contains("still admits guests at old"), "{closed:?}");
    assert!(is_refused(&url, alice));
    let dora = url.join("dora");
    alice.meets("dora");
    say(&dora.at(alice), "admitted by the release");
    assert_eq!(alice.ask(json!({"do": "person"}))["people"][0]["name"], "dora");
}

#[test]
#[ignore = "it needs an earlier release; `scripts/compatibility --all` runs it"]
fn a_data_directory_goes_back_to_the_release_and_forward_again_with_its_accounts_and_private_messages() {
    let mut mesh = Cluster::empty();
    let current = launch(&mesh, "alice");
    let alice = mesh.start(current.clone());
    let url = Visitor::with_link(&alice.ask(json!({"do": "web"})).text("link"));
    let add =
        |name| Visitor::with_link(&alice.ask(json!({"do": "person", "add": name, "moderator": true})).text("url"));
    let [ana, ben] = ["ana", "ben"].map(add);
    let _stream = ana.follow_as_device();
    assert_eq!(alice.ask(json!({"do": "msg", "to": "ana", "text": "hunter2"}))["delivered"], true);
    assert!(alice.ask(json!({"do": "person", "remove": "ben"})).is("reply"));
    assert_eq!(alice.ask(json!({"do": "web", "close": true}))["closed"], true);
    alice.leave();

    mesh.start(current.clone().using(&V0_1_2.node()));
    let alice = mesh.peer("alice");
    place_of(alice, &say(&ana.at(alice), "back"));
    assert!(is_refused(&ben, alice) && !is_refused(&url, alice));
    let backup = mesh.path("backup.db");
    let mut shell = program::clean(V0_1_2.node());
    assert_eq!(Outcome::of("backup", shell.arg("backup").arg(&backup).arg("--from").arg(mesh.path("alice"))).code, 0);
    assert!(!String::from_utf8_lossy(&fs::read(backup).unwrap()).contains("hunter2"));
    alice.leave();

    let alice = mesh.start(current);
    assert!(is_refused(&ben, alice) && is_refused(&url, alice));
    assert_eq!(ana.at(alice).act(r#"{"do":"whoami"}"#)["moderator"], true);
    let is_unread = |event: &serde_json::Value| event["text"] == "hunter2" && event["read"] == false;
    ana.at(alice).follow_as_device().until("the private message", is_unread);
}

#[test]
fn ended_links_stay_refused_at_a_release_after_a_confirmation_that_did_not_know_of_them() {
    for release in V0_1_2.and_later() {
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
            eventually_within(3 * PATIENCE, "only dee is admitted", || {
                [&url, &dee, &ana, &ben, &cy].map(|it| is_refused(it, peer)) == [false, false, true, true, true]
            });
        }
    }
}

#[test]
#[ignore = "it needs an earlier release; `scripts/compatibility --all` runs it"]
fn the_shell_refuses_to_send_a_renewal_that_the_release_would_take_for_a_list() {
    let mut mesh = Cluster::empty();
    mesh.start(launch(&mesh, "old").using(&V0_1_3.node())).ready();
    for action in ["renew", "confirm"] {
        let mut shell = program::command(["person", action, "ana", "--control"]);
        shell.arg(mesh.path("old/control"));
        let refused = Outcome::of(action, &mut shell);
        assert!(refused.code != 0 && refused.stderr.concat().contains("0.1.4"), "{refused:?}");
    }
}

/// Starts `old`, which runs the release and leads, and the pager `alice`.
fn mixed() -> Cluster {
    let mut mesh = Cluster::empty();
    mesh.start(launch(&mesh, "old").using(&V0_1_2.node())).ready();
    let pager = format!("cat >>'{}/pages'", mesh.home().dir().display());
    mesh.start(launch(&mesh, "alice").with("--notify-person", pager)).ready();
    until_voters(&mesh, 2);
    mesh.all_linked();
    mesh
}

fn launch(mesh: &Cluster, name: &str) -> Launch {
    let launch = mesh.through_first(name).with("--web", 0).with("--data-dir", mesh.path(name).display());
    launch.with("--control", mesh.path(name).join("control").display())
}

fn is_refused(visitor: &Visitor, peer: &Peer) -> bool {
    visitor.at(peer).get("/files/none").status == 401
}

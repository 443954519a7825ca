//! A group that a release saved with `folkmoot open` resumes.

#![cfg(test)]

use std::fs;

use mesh_tests::http::Visitor;
use mesh_tests::places::{history, place_of};
use mesh_tests::{Launch, Outcome, ports, write_private};
use serde_json::{Value, json};

use super::recording::Recorded;
use super::stores::assert_has;

/// Keeps a member off the machine's real network.
const OFFLINE: [&str; 2] = ["--bind=127.0.0.1", "--discover=false"];

#[test]
fn a_saved_group_of_0_1_3_resumes_whole() {
    check_saved_group("0.1.3/saved");
}

#[test]
fn a_saved_group_of_0_1_4_resumes_whole() {
    check_saved_group("0.1.4/saved");
}

fn check_saved_group(name: &str) {
    let mut recorded = Recorded::copy(name);
    let web_port = replace_web_port(&recorded);
    check_saved_name(&recorded);
    recorded.mesh.start(install(&recorded, "alice")).ready();
    assert_eq!(Visitor::owner(recorded.alice()).port(), web_port);
    check_access(&recorded);

    // A script may repeat its invitation at every start.
    let invitation = recorded.path("invitation");
    write_private(&invitation, recorded.expected["invitation"].as_str().unwrap());
    let launch = install(&recorded, "bob").with("--web", 0).with("--invite-file", invitation.display());
    let bob = recorded.mesh.start(launch.leader(recorded.alice().address()));
    bob.ready();
    let id = bob.say("after the upgrade");
    for peer in recorded.mesh.peers() {
        assert_eq!(recorded.expected["ids"][peer.name()], peer.id());
        place_of(peer, &id);
        let mut earlier = history(peer);
        earlier.pop();
        assert_has(&json!(earlier), &recorded.expected["history"]);
    }
}

/// Puts a free port in the place of alice's saved one, which another run of this test may hold.
fn replace_web_port(recorded: &Recorded) -> u16 {
    let port = ports::free();
    let path = recorded.path("alice/open.json");
    let profile = fs::read_to_string(&path).unwrap();
    write_private(&path, profile.replace(&recorded.expected["web_port"].to_string(), &port.to_string()));
    port
}

/// Moves a member's directory to its usual place in a new home, and returns the command that opens it.
fn install(recorded: &Recorded, name: &str) -> Launch {
    let home = recorded.path(&format!("home-{name}"));
    let groups = home.join(".local/share/folkmoot");
    fs::create_dir_all(&groups).unwrap();
    fs::rename(recorded.path(name), groups.join("crew")).unwrap();
    OFFLINE.into_iter().fold(Launch::new(name, "crew").opening_in(&home).port(ports::free()), Launch::switch)
}

fn check_saved_name(recorded: &Recorded) {
    let arguments = ["open", "crew", "--json", "--control=none", "--port=0", "--data-dir=alice"];
    let outcome = Outcome::of("open", recorded.mesh.home().node(arguments).args(OFFLINE));
    assert_eq!(outcome.code, 0, "{outcome:?}");
    let ready: Value = serde_json::from_str(&outcome.stdout[0]).unwrap();
    assert_eq!(ready["name"], "alice");
}

/// The guest URL stays closed, a lapsed account stays lapsed, and a renewed one signs in.
fn check_access(recorded: &Recorded) {
    let list = recorded.alice().ask(json!({"do": "person"}));
    assert_has(&list["people"], &recorded.expected["people"]);
    assert_eq!(list["closed"], true);
    let tokens = &recorded.expected["tokens"];
    assert!(recorded.refuses(&tokens["url"]));
    assert_eq!(recorded.visitor(&tokens["renewed"]).act(r#"{"do":"whoami"}"#)["account"], "renewed");
}

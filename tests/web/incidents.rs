//! Two incidents and a noisy hook at once, in three browsers.

#![cfg(test)]

use mesh_tests::browser::Browser;
use mesh_tests::places::{eventually, history, place_of, until_merged, until_voters};
use mesh_tests::{Cluster, ports};
use serde_json::{Value, json};

use crate::alertmanager::{PROGRAM, fire, start};
use crate::attention::turn_notifications_on;
use crate::browsing::{DESK, PHONE, SENDS_HELD_LINE, join};
use crate::rooms::{create, enter, must, mute, say_in, until_all, until_lines};
use crate::signing_in::{IS_CONNECTED, page_of};
use crate::working::click;
use crate::{has, mesh};

#[test]
fn three_browsers_agree_on_rooms_alerts_reactions_and_edits_through_a_killed_leader_and_a_merge() {
    if !has(PROGRAM, PROGRAM) {
        return;
    }
    let home = tempfile::tempdir().unwrap();
    let port = ports::free();
    let mut mesh = mesh(&["alice", "bob", "carol"]);
    until_voters(&mesh, 3);
    create(mesh.peer("alice"), &["alerts", "db", "web"]);
    let _alertmanager = start(&mesh, home.path(), port, "5m", "");
    for hook in ["alerts", "alerts-slack"] {
        must(mesh.peer("alice"), json!({"do": "hook", "move": hook, "room": "alerts"}));
    }
    // Zoe has the same group's name but has not met it, so she begins a history of her own.
    mesh.start(mesh.launch("zoe").with("--web", 0)).ready();
    create(mesh.peer("zoe"), &["Web"]);
    let Some(ana) = join(mesh.peer("alice"), "ana", DESK) else { return };
    let ben = join(mesh.peer("bob"), "ben", PHONE).expect("there is a browser");
    let cy = join(mesh.peer("zoe"), "cy", DESK).expect("there is a browser");
    turn_notifications_on(&ben, None);
    enter(&ben, "alerts");
    mute(&ben);
    for (browser, room) in [(&ana, "db"), (&ben, "db"), (&cy, "web")] {
        enter(browser, room);
    }
    ana.types("#text", "lag is 5\n");
    cy.types("#text", "status 50\n");
    react(&ben);
    react(&cy);
    cy.types("#text", "rolling back\n");
    append_to_first(&cy, "2");
    place_of(mesh.peer("bob"), &say_in(mesh.peer("bob"), "web", "from the other side"));
    fire(port, 0..2);

    mesh.peer("alice").kill();
    ben.types("#text", "still here\n");
    fire(port, 2..4);
    ana.until_anywhere(&format!("!location.href.startsWith('{}') && {IS_CONNECTED}", page_of(mesh.peer("alice"))));
    append_to_first(&ana, "0");
    until_lines(&ben, &["lag is 50", "still here"]);

    let bridge = mesh.launch("dave").leader(mesh.peer("bob").address()).leader(mesh.peer("zoe").address());
    mesh.start(bridge).ready();
    mesh.agree();
    fire(port, 4..5);
    let entries = merged_history(&mesh);
    // Only the alerts in Slack's format call everyone.
    ben.until("document.title.startsWith('(8) @')");
    ben.until("[0, 1, 2, 3, 4].every(disk => notified.filter(body => body.includes(`Disk ${disk} is`)).length === 1)");

    let position = |text: &str| entries.iter().position(|entry| entry["text"] == format!("[#web] {text}"));
    let mut web = ["status 502", "rolling back", "from the other side"];
    if position(web[2]) < position(web[1]) {
        web.rotate_right(1);
    }
    until_lines(&cy, &web);
    enter(&cy, "alerts");
    click(&cy, ".firing .offer");
    for browser in [&ana, &ben, &cy] {
        assert_rooms(browser, &web, &entries);
    }
}

/// Waits until all have five messages, two reactions and ten alerts in one order, and returns them.
fn merged_history(mesh: &Cluster) -> Vec<Value> {
    let bob = mesh.peer("bob");
    eventually("everything has arrived", || history(bob).len() >= 17);
    // The members' own output is cut too short to explain a failure.
    history(bob).iter().for_each(|entry| eprintln!("entry {} {}", entry["id"], entry["text"]));
    until_merged(mesh, 17);
    history(bob)
}

fn assert_rooms(browser: &Browser, web: &[&str], entries: &[Value]) {
    for (room, texts, reactor) in [("db", &["lag is 50", "still here"][..], "ben"), ("web", web, "cy")] {
        enter(browser, room);
        until_lines(browser, texts);
        let reaction = format!("👍 1: {reactor} (before the edit)");
        until_all(browser, ".line:has(.edited) .reactions button", "ariaLabel", &[&reaction]);
    }
    enter(browser, "alerts");
    let alerts: Vec<_> = entries.iter().filter(|it| it["hook"] == true).filter_map(|it| it["id"].as_str()).collect();
    assert_eq!(alerts.len(), 10);
    until_all(browser, "#log .line", "dataset.id", &alerts);
    until_all(browser, ".firing .reactions button:not(.offer)", "title", &["cy"]);
    enter(browser, "main");
    until_lines(browser, &[]);
}

/// Gives the first message a thumbs-up.
fn react(browser: &Browser) {
    browser.until("document.querySelector('[name=react]')");
    browser.run("document.querySelector('[name=react]').click()");
    click(browser, "#picker button");
    browser.until("document.querySelector('.reactions button') && !document.querySelector('#picker').open");
}

/// Edits the person's first message.
fn append_to_first(browser: &Browser, text: &str) {
    browser.until("document.querySelector('[name=edit]')");
    browser.run("document.querySelector('[name=edit]').click()");
    browser.types("#text", &format!("{text}\n"));
    // The page holds back a line that is typed right after a move.
    browser.until(SENDS_HELD_LINE);
    browser.until("document.querySelector('.edited')");
}

//! The page's list of alerts, and what messages show of it.

#![cfg(test)]

use mesh_tests::Peer;
use mesh_tests::browser::Browser;
use mesh_tests::http::Hook;
use serde_json::json;

use crate::browsing::{DESK, PHONE, join, open};
use crate::mesh;
use crate::rooms::{create, must, until_all};
use crate::working::{axe, click};

#[test]
fn an_alert_in_another_room_is_counted_taken_shown_and_closed() {
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    create(alice, &["db"]);
    let hook = Hook::create(alice, "cron");
    must(alice, json!({"do": "hook", "move": "cron", "room": "db"}));
    let Some(browser) = open(alice, PHONE) else { return };
    until_count(&browser, "0");
    assert_eq!(hook.post(alice, "[FIRING] Disk\nplease look, @alice").status, 200);
    until_count(&browser, "1 open");
    click(&browser, "#open-alerts");
    browser.shows("#db · cron · calls @alice");
    click(&browser, "#board [name=take]");
    until_count(&browser, "1 taken");
    until_all(&browser, "#board .state", "textContent", &["Taken by alice"]);
    click(&browser, "#board [name=show]");
    browser.until("location.search === '?room=db' && document.activeElement.matches('.line.firing')");

    click(&browser, "#open-alerts");
    click(&browser, "#board [name=close]");
    click(&browser, "#ask [value=yes]");
    browser.shows("No alert is open.");
    until_all(&browser, "#log .state", "textContent", &["△ Ended"]);
}

#[test]
fn a_message_with_an_untaken_alert_does_not_look_taken() {
    let mesh = mesh(&["alice", "bob"]);
    let alice = mesh.peer("alice");
    let Some(browser) = open(alice, DESK) else { return };
    let hook = Hook::create(alice, "prometheus");
    fire(&hook, alice, &[("Disk", "@alice"), ("Lag", "@bob")]);
    click(&browser, ".offer");
    browser.shows("Still open: Lag");
    browser.shows("Partly taken by alice");
    fire(&hook, alice, &[("Disk", "@alice"), ("Lag", "@bob"), ("Load", "@bob")]);
    until_count(&browser, "2 open");
    until_all(&browser, "#log .reactions button", "firstChild.textContent", &["Partly taken by alice "; 2]);
    until_all(&browser, "#log .outcome", "textContent.trim()", &["Taken by alice", "", "Taken by alice", "", ""]);
    click(&browser, "#open-alerts");
    click(&browser, "#board [name=take][aria-label*=Lag]");
    until_all(&browser, "#board .firing bdi", "textContent", &["Load"]);
}

#[test]
fn an_incomplete_list_neither_passes_for_whole_nor_ends_an_alert() {
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    let Some(browser) = open(alice, DESK) else { return };
    browser.run(
        "const direct = fetch;
         window.fetch = async (path, options) => options?.body?.includes('alerts')
           ? Response.json({ event: 'reply', alerts: [], complete: false }) : direct(path, options)",
    );
    fire(&Hook::create(alice, "prometheus"), alice, &[("Disk", "full")]);
    until_count(&browser, "0?");
    until_all(&browser, "#log .state", "textContent", &["▲ Firing"]);
    click(&browser, "#open-alerts");
    browser.shows("This list may be wrong");
}

#[test]
fn a_list_that_cannot_be_read_does_not_pass_for_an_empty_one() {
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    let Some(browser) = open(alice, DESK) else { return };
    until_count(&browser, "0");
    browser.run(
        "window.direct = fetch;
         window.fetch = (path, options) =>
           options?.body?.includes('alerts') ? Promise.reject(new TypeError('lost')) : direct(path, options)",
    );
    fire(&Hook::create(alice, "prometheus"), alice, &[("Disk", "full")]);
    until_count(&browser, "?");
    until_all(&browser, "#log .state", "textContent", &["▲ Firing"]);
    click(&browser, "#open-alerts");
    browser.shows("This list may be out of date");
    browser.run("window.fetch = direct");
    until_count(&browser, "1 open");
}

#[test]
fn a_guest_extends_and_filters_a_long_accessible_list_but_cannot_close_alerts() {
    let Some(axe) = axe() else { return };
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    let lines = Vec::from_iter((0..60).map(|number| format!("[FIRING] db{number} is down")));
    assert_eq!(Hook::create(alice, "cron").post(alice, &lines.join("\n")).status, 200);
    let Some(browser) = join(alice, "dora", PHONE) else { return };
    click(&browser, "#open-alerts");
    browser.until("document.querySelectorAll('#board li').length === 50");
    click(&browser, "#more-alerts");
    browser.until("document.activeElement.matches('#board li:nth-child(51) button')");
    browser.types("#board input", "DB42");
    until_all(&browser, "#board li button", "textContent", &["Take", "Show"]);
    browser.run(&axe);
    assert_eq!(browser.run("return axe.run().then(({violations}) => violations.map(({id}) => id))"), json!([]));
}

#[test]
fn a_folded_message_shows_the_line_that_calls_its_reader() {
    let mesh = mesh(&["alice", "bob"]);
    let [alice, bob] = ["alice", "bob"].map(|name| mesh.peer(name));
    let Some(browser) = open(alice, DESK) else { return };
    assert_eq!(Hook::create(alice, "cron").post(alice, "[FIRING] Disk\ndb1 @bob\ndb2 @alice").status, 200);
    browser.shows("db2 @alice");
    bob.say(&format!("{}over to @alice", "log\n".repeat(20)));
    until_all(&browser, ".calling", "textContent", &["db2 @alice", "over to @alice"]);
    click(&browser, ".headline");
    until_all(&browser, ".calling", "checkVisibility().toString()", &["false", "true"]);
}

fn until_count(browser: &Browser, count: &str) {
    until_all(browser, "#open-alerts b", "textContent", &[count]);
}

/// Posts one of Alertmanager's groups, given the name and the summary of each alert.
fn fire(hook: &Hook, peer: &Peer, alerts: &[(&str, &str)]) {
    let alerts = Vec::from_iter(alerts.iter().map(
        |(name, text)| json!({"status": "firing", "labels": {"alertname": name}, "annotations": {"summary": text}}),
    ));
    let group = json!({"version": "4", "groupKey": "shop", "status": "firing", "alerts": alerts});
    assert_eq!(hook.post_as(peer, "application/json", &group.to_string()).status, 200);
}

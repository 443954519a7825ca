//! The link to a message, from a pager or from the page.

#![cfg(test)]

use std::fs;

use mesh_tests::browser::Browser;
use mesh_tests::http::{Hook, Visitor};
use mesh_tests::places::{eventually, eventually_within, place_of};
use mesh_tests::{PATIENCE, Peer};
use serde_json::{Value, json};

use crate::browsing::{DESK, PHONE, open};
use crate::crew::durable_mesh_with;
use crate::gists::{alert, post};
use crate::mesh;
use crate::paging::{as_pager, pages};
use crate::rooms::{create, must, say_in};
use crate::signing_in::{add, page_of, sign_in};
use crate::working::click;

#[test]
fn the_link_of_a_page_shows_a_signed_in_phone_the_alert_and_its_button() {
    let mesh = durable_mesh_with(&["alice"], |launch, home| as_pager(launch, home).with("--web-name", "localhost"));
    fs::write(mesh.path("pages"), "").unwrap();
    let alice = mesh.peer("alice");
    create(alice, &["db"]);
    let hook = Hook::create(alice, "prom");
    must(alice, json!({"do": "hook", "move": "prom", "room": "db"}));
    let Some(phone) = sign_in(&page_of(alice), &add(alice, "ana"), PHONE) else { return };
    phone.replace_tab("about:blank");

    post(alice, &hook, "mention=ana", &[alert("firing", "critical", "orders")]);
    for number in 0..150 {
        say_in(alice, "db", &format!("line {number}"));
    }
    eventually("ana is paged", || !pages(&mesh).is_empty());
    let call = pages(&mesh).remove(0)["call"].take();
    let url = call["url"].as_str().unwrap();
    assert_eq!(url, link_to_alert(alice, call["id"].as_str().unwrap()));

    phone.new_tab(url);
    until_in_sight(&phone, "#log .firing .summary");
    until_in_sight(&phone, "#log .firing .offer");
    click(&phone, "#log .firing .offer");
    eventually("ana has the alert", || alice.ask(json!({"do": "alerts"}))["alerts"][0]["taken_by"] == json!(["ana"]));
}

#[test]
fn the_link_of_a_bundle_leads_to_its_most_urgent_alert() {
    let mesh = durable_mesh_with(&["alice"], |launch, home| {
        as_pager(launch, home).with("--web-name", "localhost").with("--notify-repeat", "5m")
    });
    fs::write(mesh.path("pages"), "").unwrap();
    let alice = mesh.peer("alice");
    add(alice, "ana");
    for severity in ["warning", "critical", "info"] {
        post(alice, &Hook::create(alice, severity), "mention=ana", &[alert("firing", severity, "orders")]);
    }
    let critical = alice.wait("the critical alert", |event| event["from"] == "critical[hook]").text("id");
    let has_critical = |page: &Value| page["call"]["brief"].to_string().contains("critical");
    eventually_within(2 * PATIENCE, "ana is paged", || pages(&mesh).iter().any(has_critical));
    let call = pages(&mesh).into_iter().find(has_critical).unwrap()["call"].take();
    assert_eq!(call["url"], link_to_alert(alice, &critical), "{call}");
}

#[test]
fn a_copied_link_has_no_credential_and_leads_back_to_its_message() {
    let mesh = durable_mesh_with(&["alice"], |launch, _| launch.with("--web-name", "chat.localhost"));
    let alice = mesh.peer("alice");
    create(alice, &["db"]);
    let id = alice.say("the runbook");
    let Some(browser) = open(alice, DESK) else { return };
    browser.shows("the runbook");
    browser.run(
        "navigator.clipboard.writeText = async text => { window.copied = text };
         document.querySelector('#log [name=link]').click()",
    );
    browser.until("window.copied");
    let url = browser.run("return copied").as_str().unwrap().to_owned();
    // The owner's own address is `localhost`, where nobody else is signed in.
    assert_eq!(url, format!("http://chat.localhost:{}/?message={id}", Visitor::owner(alice).port()));

    alice.say(&format!("see {url}"));
    click(&browser, "#log .bubble a");
    browser.until("document.activeElement.matches('.line') && document.activeElement.innerText.includes('runbook')");
}

#[test]
fn a_link_to_a_deleted_or_unknown_message_gives_a_notice() {
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    let Some(phone) = sign_in(&page_of(alice), &add(alice, "ana"), PHONE) else { return };
    let deleted = alice.say("a mistake");
    place_of(alice, &deleted);
    must(alice, json!({"do": "retract", "message": deleted}));
    alice.say("the latest");
    for id in [deleted.as_str(), "nonsense"] {
        phone.replace_tab(&format!("{}?message={id}", page_of(alice)));
        phone.shows("The link leads to a message that has been deleted");
        phone.shows("the latest");
    }
}

/// Returns the link to the only alert of a message.
fn link_to_alert(peer: &Peer, message: &str) -> String {
    let entry = peer.ask(json!({"do": "history", "message": message}))["entries"][0].clone();
    format!("{}?message={message}&alert={}", page_of(peer), entry["firing"][0].as_str().unwrap())
}

/// Waits until an element is on the screen, with nothing in front of it.
fn until_in_sight(browser: &Browser, selector: &str) {
    browser.until(&format!(
        "[...document.querySelectorAll('{selector}')].some(element => {{
           const {{ x, y, height }} = element.getBoundingClientRect();
           return element.contains(document.elementFromPoint(x + 4, y + height / 2));
         }})"
    ));
}

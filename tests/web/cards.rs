//! On a phone, a link or a notification leads to one alert of a card, and the card says who has each of its alerts.

#![cfg(test)]

use mesh_tests::Peer;
use mesh_tests::browser::Browser;
use mesh_tests::http::Hook;
use mesh_tests::places::{eventually, place_of};
use serde_json::{Value, json};

use crate::browsing::{holds, open};
use crate::crew::account;
use crate::gists::post;
use crate::mesh;
use crate::rooms::{create, must, say_in, until_all};
use crate::signing_in::{add, page_of, sign_in};
use crate::working::{axe, click};

/// What a phone's browser leaves for the page.
const SMALL_PHONE: (u32, u32) = (390, 720);

/// The button of the row that a link has led to.
const LINKED_TAKE: &str = ".gist.linked > [name=take]";

/// Turns notifications on, and keeps the last one in `notified` instead of showing it.
const CATCH_NOTIFICATIONS: &str = "
    localStorage.setItem('notify', 'on');
    window.Notification = class {
      static permission = 'granted';
      constructor(title, options) { if (options.tag !== 'probe') window.notified = Object.assign(this, options); }
      close() {}
    };";

#[test]
fn a_link_shows_the_button_that_takes_exactly_its_alert_in_a_group_of_any_size() {
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    let Some(phone) = sign_in(&page_of(alice), &add(alice, "cy"), SMALL_PHONE) else { return };
    for size in [1, 6, 9, 25] {
        leave_page(&phone);
        let hook = Hook::create(alice, &format!("prom{size}"));
        post(alice, &hook, "", &group(size));
        say_twelve_lines(alice, "main");
        let own = listed(alice, size);
        follow(&phone, &link_to(alice, &own));
        press(&phone, if size == 1 { ".line.linked .offer" } else { LINKED_TAKE }, &format!("db{size})"));
        until_taken(alice, &[&own]);
        let resolved = Vec::from_iter((1..=size).map(|number| disk("resolved", number, "")));
        post(alice, &hook, "", &resolved);
        until_taken(alice, &[]);
    }
}

#[test]
fn a_link_leads_to_the_alert_that_it_names_and_otherwise_to_the_one_that_calls_its_reader() {
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    let Some(phone) = sign_in(&page_of(alice), &add(alice, "cy"), SMALL_PHONE) else { return };
    leave_page(&phone);
    post(alice, &Hook::create(alice, "prom"), "", &group(9));
    say_twelve_lines(alice, "main");

    // The fallback is paged for an alert that does not mention them.
    let unmentioned = listed(alice, 7);
    follow(&phone, &link_to(alice, &unmentioned));
    press(&phone, LINKED_TAKE, "db7)");
    until_taken(alice, &[&unmentioned]);

    leave_page(&phone);
    let own = listed(alice, 9);
    follow(&phone, &format!("{}?message={}", page_of(alice), own["message"].as_str().unwrap()));
    press(&phone, LINKED_TAKE, "db9)");
    until_taken(alice, &[&unmentioned, &own]);
}

#[test]
fn the_bar_of_unread_messages_does_not_cover_the_button_of_a_rooms_first_alert() {
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    let Some(phone) = sign_in(&page_of(alice), &add(alice, "cy"), SMALL_PHONE) else { return };
    leave_page(&phone);
    post(alice, &Hook::create(alice, "prom"), "", &group(1));
    say_twelve_lines(alice, "main");
    let own = listed(alice, 1);
    follow(&phone, &link_to(alice, &own));
    phone.until_anywhere("document.querySelector('.line.linked')");
    // The bar comes and goes with what is unread. This is its tallest form.
    let uncovered = "
        const bar = document.querySelector('#missed');
        for (const part of [bar, ...bar.children]) part.hidden = false;
        bar.firstElementChild.textContent = '120 new, 1 for you';
        return bar.getBoundingClientRect().bottom <= document.querySelector('.offer').getBoundingClientRect().top";
    assert_eq!(phone.run(uncovered), true);
}

#[test]
fn a_notification_names_the_alert_that_calls_its_reader_and_leads_to_it() {
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    create(alice, &["db"]);
    let hook = Hook::create(alice, "prom");
    must(alice, json!({"do": "hook", "move": "prom", "room": "db"}));
    let Some(phone) = sign_in(&page_of(alice), &add(alice, "cy"), SMALL_PHONE) else { return };
    phone.run(CATCH_NOTIFICATIONS);
    let mut alerts = group(9);
    post(alice, &hook, "", &alerts);
    say_twelve_lines(alice, "db");
    phone.until("window.notified");
    let text = "[FIRING] 9 firing, 0 resolved: critical DiskFull (instance=db9): It is almost full.";
    assert_eq!(phone.run("return notified.body"), text);
    phone.run("notified.onclick()");
    press(&phone, LINKED_TAKE, "db9)");
    until_taken(alice, &[&listed(alice, 9)]);

    phone.types("#text", "/room main\n");
    phone.until("!document.querySelector('#log .hook')");
    alerts[8]["status"] = json!("resolved");
    post(alice, &hook, "", &alerts);
    phone.until("notified.body.startsWith('[RESOLVED] DiskFull (instance=db9')");
}

#[test]
fn a_card_says_who_has_each_alert_and_its_taker_gives_back_just_one() {
    let Some(axe) = axe() else { return };
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    let ben = account(alice, "ben");
    let Some(phone) = open(alice, SMALL_PHONE) else { return };
    post(alice, &Hook::create(alice, "prom"), "", &group(3));
    let [first, second, third] = [1, 2, 3].map(|number| listed(alice, number));
    until_all(&phone, "#log .offer", "textContent", &["Take all"]);
    ben.act(&json!({"do": "alerts", "take": third["id"]}).to_string());
    click(&phone, &format!("{} > [name=take]", row_of(&first)));
    click(&phone, &format!("{} > [name=take]", row_of(&second)));
    until_outcomes(&phone, &["Taken by alice", "Taken by alice", "Taken by ben"]);
    until_all(&phone, ".gist > button", "textContent", &["Give back", "Give back"]);
    phone.run(&axe);
    assert_eq!(phone.run("return axe.run().then(({violations}) => violations.map(({id}) => id))"), json!([]));

    click(&phone, &format!("{} > [name=give_back]", row_of(&first)));
    until_outcomes(&phone, &["", "Taken by alice", "Taken by ben"]);
    click(&phone, "#open-alerts");
    until_all(&phone, "#board [name=give_back]", "ariaLabel", &["Give back critical DiskFull (instance=db2)"]);
    click(&phone, "#board [name=give_back]");
    until_outcomes(&phone, &["", "", "Taken by ben"]);
    until_taken(alice, &[&third]);
}

#[test]
fn the_alerts_of_a_removed_taker_can_be_taken_again() {
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    let ben = account(alice, "ben");
    let Some(phone) = open(alice, SMALL_PHONE) else { return };
    post(alice, &Hook::create(alice, "prom"), "", &group(2));
    ben.act(&json!({"do": "ack", "message": listed(alice, 1)["message"]}).to_string());
    until_outcomes(&phone, &["Taken by ben", "Taken by ben"]);
    must(alice, json!({"do": "person", "remove": "ben"}));
    until_outcomes(&phone, &["", ""]);
    until_all(&phone, "#log .alert button:not(.headline)", "textContent", &["Take all", "Take", "Take"]);
}

#[test]
fn a_reply_about_one_alert_names_that_alert_until_its_text_is_retracted() {
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    let Some(phone) = open(alice, SMALL_PHONE) else { return };
    post(alice, &Hook::create(alice, "prom"), "", &group(3));
    let [second, third] = [2, 3].map(|number| listed(alice, number));
    must(alice, json!({"do": "alerts", "take": third["id"]}));
    must(alice, json!({"do": "alerts", "close": second["id"]}));
    let names = [3, 2].map(|number| format!("critical DiskFull (instance=db{number}): It is almost full."));
    until_all(&phone, "#log .quote", "textContent", &[&names[0], &names[1]]);
    until_all(&phone, "#log .quote + p", "textContent", &["Took this alert", "Closed this alert"]);
    assert!(!holds(&phone, second["id"].as_str().unwrap()));

    must(alice, json!({"do": "retract", "message": second["message"]}));
    phone.until("!document.querySelector('#log').textContent.includes('DiskFull')");
    phone.reload();
    phone.shows("Closed this alert");
    assert!(!holds(&phone, "DiskFull"));
}

#[test]
fn the_link_of_a_retracted_alert_leads_to_the_list_where_it_is_taken_and_closed() {
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    let Some(phone) = sign_in(&page_of(alice), &add(alice, "cy"), SMALL_PHONE) else { return };
    leave_page(&phone);
    post(alice, &Hook::create(alice, "prom"), "", &group(9));
    let own = listed(alice, 9);
    place_of(alice, own["message"].as_str().unwrap());
    must(alice, json!({"do": "retract", "message": own["message"]}));

    follow(&phone, &link_to(alice, &own));
    press(&phone, "#board .linked [name=take]", "(retracted)");
    until_taken(alice, &[&own]);
    until_all(&phone, "#board .linked button", "textContent", &["Give back", "Close"]);
    assert!(!holds(&phone, "DiskFull") && !holds(&phone, "deleted"));
    click(&phone, "#board .linked [name=close]");
    click(&phone, "#ask [value=yes]");
    until_all(&phone, "#board [role=status]", "textContent", &["8 open, 0 taken"]);
}

#[test]
fn whoever_takes_down_an_alert_is_told_that_it_keeps_paging() {
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    let Some(phone) = open(alice, SMALL_PHONE) else { return };
    post(alice, &Hook::create(alice, "prom"), "", &group(1));
    click(&phone, "#log .headline");
    click(&phone, "#log [name=takedown]");
    phone.shows("keeps paging until it is taken or closed");
}

fn disk(status: &str, number: usize, description: &str) -> Value {
    json!({
        "status": status,
        "labels": {"alertname": "DiskFull", "instance": format!("db{number}"), "severity": "critical"},
        "annotations": {"summary": "It is almost full.", "description": description},
    })
}

/// Returns firing alerts for the hosts from `db1` on, of which only the last calls Cy.
fn group(size: usize) -> Vec<Value> {
    let mut alerts = Vec::from_iter((1..size).map(|number| disk("firing", number, "It can wait.")));
    alerts.push(disk("firing", size, "Please look, @cy"));
    alerts
}

fn say_twelve_lines(peer: &Peer, room: &str) {
    for number in 0..12 {
        say_in(peer, room, &format!("line {number}\nwhich takes\nthree rows"));
    }
}

fn all_listed(peer: &Peer) -> Vec<Value> {
    peer.ask(json!({"do": "alerts"}))["alerts"].as_array().cloned().unwrap_or_default()
}

/// Returns the open alert of the host with a number.
fn listed(peer: &Peer, number: usize) -> Value {
    let host = format!("db{number}");
    all_listed(peer).into_iter().find(|alert| alert["place"] == host).expect("the alert is listed")
}

/// Waits until these alerts are taken, and no others.
fn until_taken(peer: &Peer, wanted: &[&Value]) {
    eventually("just those alerts are taken", || {
        let taken = Vec::from_iter(all_listed(peer).into_iter().filter(|alert| alert["state"] == "taken"));
        taken.len() == wanted.len() && wanted.iter().all(|alert| taken.iter().any(|each| each["id"] == alert["id"]))
    });
}

fn until_outcomes(phone: &Browser, outcomes: &[&str]) {
    until_all(phone, "#log .outcome", "textContent.trim()", outcomes);
}

fn row_of(alert: &Value) -> String {
    format!("[data-alert={}]", alert["id"])
}

fn link_to(peer: &Peer, alert: &Value) -> String {
    let [message, id] = ["message", "id"].map(|field| alert[field].as_str().unwrap());
    format!("{}?message={message}&alert={id}", page_of(peer))
}

/// Closes the page. A new tab does not have the size of the old one.
fn leave_page(phone: &Browser) {
    phone.replace_tab("about:blank");
    phone.resize(SMALL_PHONE);
}

fn follow(phone: &Browser, link: &str) {
    phone.run(&format!("setTimeout(() => location.assign('{link}'))"));
}

/// Waits until a button is wholly in sight, with a text beside it that is too, and presses what is at its place.
fn press(phone: &Browser, selector: &str, text: &str) {
    phone.until_anywhere(&format!(
        "[...document.querySelectorAll('{selector}')].some(button => {{
           const isInSight = element => {{
             const {{ left, right, top, bottom }} = element.getBoundingClientRect();
             return [top + 2, bottom - 2].every(y => element.contains(document.elementFromPoint((left + right) / 2, y)));
           }};
           const alert = button.closest('.gist, .alert, li');
           return innerWidth === 390 && isInSight(button) && isInSight(alert) && alert.innerText.includes('{text}');
         }})"
    ));
    phone.run(&format!(
        "const {{ x, y, width, height }} = document.querySelector('{selector}').getBoundingClientRect();
         document.elementFromPoint(x + width / 2, y + height / 2).click()"
    ));
}

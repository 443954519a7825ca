//! Rooms and alerts for everybody: on a small screen, with large text, with a screen reader, and without a mouse.

#![cfg(test)]

use mesh_tests::Cluster;
use mesh_tests::browser::Browser;
use mesh_tests::http::{Hook, Visitor};
use serde_json::json;

use crate::browsing::{DESK, PHONE, open};
use crate::mesh;
use crate::rooms::{create, enter, must, say_in, until_all};
use crate::working::axe;

const TAB: char = '\u{e004}';
const ENTER: char = '\u{e007}';
const ESCAPE: char = '\u{e00c}';
const UP: char = '\u{e013}';

const LONGEST: &str = "a-room-with-the-longest-name-yet";

/// The buttons that lead through every view of rooms, and what shows that each has acted.
const TOUR: [(&str, &str); 7] = [
    (".room[value=db]", ".reactions button"),
    ("[name=edit]", "#editing"),
    ("[name=react]", "#picker"),
    ("#room", "#ask [name=mute]"),
    ("#new-room", "#ask [name=room]"),
    (".room[value=old]", "#closed"),
    ("#menu", "#rooms"),
];

/// Returns what reaches beyond the sides of the window, or makes a part of the page scroll sideways.
const OVERFLOWING: &str =
    "return [...document.querySelectorAll('body, dialog, #scroll, #conversations, aside, button, \
    input, textarea')].filter(element => {
      const { left, right } = element.getBoundingClientRect();
      const scrolls = !element.matches('button, input, textarea') && element.scrollWidth > element.clientWidth + 1;
      return element.checkVisibility() && (scrolls || left < -1 || right > innerWidth + 1);
    }).map(element => element.outerHTML.slice(0, 100))";

#[test]
fn messages_take_four_fifths_of_a_phone_and_alerts_are_folded() {
    let mesh = incident();
    let Some(browser) = open(mesh.peer("alice"), PHONE) else { return };
    for size in [(320, 568), (375, 667), PHONE] {
        browser.resize(size);
        for room in ["main", "db"] {
            enter(&browser, room);
            let share = browser.run("return document.querySelector('#scroll').clientHeight / innerHeight");
            assert!(share.as_f64().unwrap() >= 0.8, "{share} of {size:?} in {room}");
        }
    }
    until_all(&browser, ".state", "textContent", &["▲ Firing", "✓ Resolved"]);
    until_all(&browser, ".hook p", "checkVisibility().toString()", &["false", "false"]);
    browser.until("document.querySelector('.firing').offsetHeight < innerHeight / 6");
}

#[test]
fn axe_finds_no_violation_in_rooms_and_nothing_overflows_with_text_at_twice_the_size() {
    let Some(axe) = axe() else { return };
    let mesh = incident();
    let Some(browser) = open(mesh.peer("alice"), DESK) else { return };
    browser.until("document.querySelector('#scroll').ariaBusy === 'false'");
    Visitor::owner(mesh.peer("alice"))
        .user("bob")
        .act(&json!({"do": "say", "room": LONGEST, "text": "hi"}).to_string());
    browser.until("document.querySelector('.room.fresh')");
    browser.run(&axe);
    let violations = "return axe.run().then(({violations}) => violations
        .flatMap(({id, nodes}) => nodes.map(({html, failureSummary}) => [id, html, failureSummary])))";
    for scheme in ["light", "dark"] {
        let feature = json!({"name": "prefers-color-scheme", "value": scheme});
        browser.develop("Emulation.setEmulatedMedia", &json!({"features": [feature]}));
        assert_none_on_tour(&browser, violations);
    }
    browser.develop("Page.setFontSizes", &json!({"fontSizes": {"standard": 32}}));
    browser.until("getComputedStyle(document.body).fontSize === '32px'");
    assert_none_on_tour(&browser, OVERFLOWING);
}

#[test]
fn the_keyboard_alone_switches_rooms_acknowledges_reacts_edits_and_mutes() {
    let mesh = incident();
    let alice = mesh.peer("alice");
    let Some(browser) = open(alice, PHONE) else { return };
    activate(&browser, "#menu");
    browser.press(ESCAPE);
    browser.until("document.activeElement.id === 'menu' && !document.querySelector('#rooms').checkVisibility()");
    browser.press(ENTER);
    activate(&browser, ".room[value=db]");
    browser.shows("failing over");
    browser.press(UP);
    activate(&browser, "[name=react]");
    browser.press(ENTER);
    alice.hears("[#db] [+] 👍");
    browser.until("document.activeElement.matches('.line')");
    activate(&browser, "[name=edit]");
    browser.press('!');
    browser.press(ENTER);
    alice.hears("[#db] failing over!");
    activate(&browser, ".headline");
    browser.shows("Source: ");
    activate(&browser, ".offer");
    browser.until("document.activeElement.textContent.startsWith('Taken by alice')");
    activate(&browser, "#room");
    activate(&browser, "[name=mute]");
    browser.until("document.querySelector('.room.muted')");
    activate(&browser, "#menu");
    activate(&browser, "#new-room");
    browser.press('x');
    browser.press(ENTER);
    browser.until("location.search === '?room=x' && document.activeElement.id === 'text'");
}

/// A member with a room that has a long topic, two alerts, and a message with a reaction.
fn incident() -> Cluster {
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    create(alice, &["old", LONGEST]);
    must(alice, json!({"do": "room", "archive": "old"}));
    must(alice, json!({"do": "room", "new": "db", "topic": "The replica lags behind. ".repeat(8)}));
    let hook = Hook::create(alice, "prometheus");
    must(alice, json!({"do": "hook", "move": "prometheus", "room": "db"}));
    for (status, instance) in [("firing", "db1"), ("resolved", "db2")] {
        let labels = json!({"alertname": "DiskFull", "instance": instance, "severity": "critical"});
        let group = json!({"alerts": [{"status": status, "labels": labels, "generatorURL": "http://graph.example/"}]});
        assert_eq!(hook.post_as(alice, "application/json", &group.to_string()).status, 200);
    }
    must(alice, json!({"do": "react", "message": say_in(alice, "db", "failing over"), "with": "👀"}));
    mesh
}

/// Checks that a script finds nothing in any view, on a desktop and on a phone.
fn assert_none_on_tour(browser: &Browser, script: &str) {
    for size in [DESK, PHONE] {
        browser.resize(size);
        for (button, sign) in TOUR {
            if button == "#menu" && browser.run("return document.querySelector('#menu').checkVisibility()") == false {
                continue;
            }
            browser.run(&format!("document.querySelector('{button}').click()"));
            browser.until(&format!("document.querySelector('{sign}')?.checkVisibility()"));
            assert_eq!(browser.run(script), json!([]), "{size:?}, {button}");
            browser.press(ESCAPE);
        }
    }
}

/// Presses Tab until the focus is on such an element, and then Enter.
fn activate(browser: &Browser, selector: &str) {
    let is_reached = (0..40).any(|_| {
        browser.press(TAB);
        browser.run(&format!("return document.activeElement.matches('{selector}')")) == true
    });
    assert!(is_reached, "{selector} is out of reach");
    browser.press(ENTER);
}

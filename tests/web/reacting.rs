//! Reactions and edits on the page.

#![cfg(test)]

use mesh_tests::http::Hook;
use mesh_tests::places::place_of;
use serde_json::json;

use crate::browsing::{DESK, holds, open};
use crate::mesh;
use crate::privacy::draft;
use crate::rooms::{must, until_all, until_lines};
use crate::working::click;

#[test]
fn an_edit_keeps_the_position_the_quotes_the_reactions_and_the_draft() {
    let mesh = mesh(&["alice", "bob"]);
    let [alice, bob] = ["alice", "bob"].map(|name| mesh.peer(name));
    let Some(browser) = open(alice, DESK) else { return };
    let first = alice.say("restart stagign");
    place_of(bob, &first);
    must(bob, json!({"do": "say", "text": "why?", "reply_to": first}));
    must(bob, json!({"do": "react", "message": first, "with": "👍"}));
    until_all(&browser, ".reactions button", "ariaLabel", &["👍 1: bob"]);
    browser.types("#text", "because");
    let edit = |keys: &str| {
        browser.run("document.querySelector('[name=edit]').click(); document.querySelector('#text').select()");
        keys.chars().for_each(|key| browser.press(key));
    };
    edit("no\u{e00c}");
    assert_eq!(draft(&browser)[1], "because");
    for text in ["stage", "prod"] {
        edit(&format!("{text}\u{e007}"));
        until_lines(&browser, &[text, "why?"]);
    }
    let check = || {
        until_lines(&browser, &["prod", "why?"]);
        until_all(&browser, "#log .quote, .edited", "textContent", &["edited ", "alice prod"]);
        until_all(&browser, ".reactions button", "ariaLabel", &["👍 1: bob (before the edit)"]);
        assert_eq!(draft(&browser)[1], "because");
        assert!(!holds(&browser, "stagign"));
    };
    check();
    browser.run("location.reload()");
    check();

    edit("late");
    must(alice, json!({"do": "retract", "message": first}));
    until_lines(&browser, &["why?"]);
    browser.types("#text", "\n");
    browser.until("document.querySelector('#log .wrong')");
    assert_eq!(draft(&browser)[1], "late");
    click(&browser, "#editing button");
    assert_eq!(draft(&browser)[1], "because");
}

#[test]
fn reactions_neither_crowd_out_messages_nor_get_lost_far_behind_them() {
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    let needle = alice.say("needle");
    let typo = alice.say("tpyo");
    (0..350).for_each(|number| _ = alice.say(&format!("line {number}")));
    must(alice, json!({"do": "edit", "message": typo, "text": "typo"}));
    for verb in ["unreact", "react"].repeat(60) {
        let reply = must(alice, json!({"do": verb, "message": needle, "with": "ack"}));
        place_of(alice, reply["message"].as_str().unwrap());
    }
    let Some(browser) = open(alice, DESK) else { return };
    browser.shows("line 349");
    assert!(!holds(&browser, "[+]"));
    browser.types("#search input", "needle\n");
    click(&browser, "#found [name=context]");
    browser.shows("Taken by alice");
    until_all(&browser, "#log li:nth-child(-n+3) p", "textContent", &["needle", "typo", "line 0"]);
    click(&browser, ".reactions [aria-pressed=true]");
    browser.until("!document.querySelector('.reactions button') && document.querySelector('#scroll').scrollTop < 100");
}

#[test]
fn an_alert_stays_taken_through_its_repeats_until_it_is_resolved() {
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    let Some(browser) = open(alice, DESK) else { return };
    let hook = Hook::create(alice, "prometheus");
    for (number, status) in ["firing", "firing", "resolved", "firing"].into_iter().enumerate() {
        // The same body within so short a time would be dropped as a copy.
        let alert = json!({"status": status, "labels": {"alertname": "DiskFull"}, "startsAt": number.to_string()});
        assert_eq!(hook.post_as(alice, "application/json", &json!({"alerts": [alert]}).to_string()).status, 200);
        if number == 0 {
            click(&browser, ".offer");
            browser.shows("Taken by alice");
        } else if number == 1 {
            until_all(&browser, ".reactions [aria-pressed=true]", "firstChild.textContent", &["Taken by alice "; 2]);
        }
    }
    until_all(&browser, ".state", "textContent", &["△ Ended", "△ Ended", "✓ Resolved", "▲ Firing"]);
    until_all(&browser, ".remark", "textContent", &[" Fires again further down", " Fires again further down", "", ""]);
}

#[test]
fn a_scripts_resolution_ends_only_the_alert_of_its_own_host() {
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    let Some(browser) = open(alice, DESK) else { return };
    let hook = Hook::create(alice, "cron");
    for text in ["[FIRING] Disk\ndb1 at 98%", "[FIRING] Disk\ndb2 at 97%", "[RESOLVED] Disk\ndb2 at 10%"] {
        assert_eq!(hook.post(alice, text).status, 200);
    }
    until_all(&browser, ".state", "textContent", &["▲ Firing", "△ Ended", "✓ Resolved"]);
    assert_eq!(hook.post(alice, "[RESOLVED] Disk").status, 200);
    until_all(&browser, ".state", "textContent", &["△ Ended", "△ Ended", "✓ Resolved", "✓ Resolved"]);
}

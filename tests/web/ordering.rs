//! Everybody sees one order, in which an edited message has the place of its original.

#![cfg(test)]

use std::time::Duration;

use mesh_tests::SlowLink;
use mesh_tests::places::{eventually, history, place_of};
use serde_json::json;

use crate::browsing::{DESK, join, lines, open};
use crate::crew::durable_mesh_with;
use crate::mesh;
use crate::rooms::must;
use crate::signing_in::{IS_CONNECTED, page_of};
use crate::working::click;

/// An expression for the texts above and below the message in focus.
const STANDS_BETWEEN: &str = "(({ previousElementSibling: above, nextElementSibling: below }) =>
    [above, below].map(line => line?.querySelector('p')?.textContent).join())(document.activeElement)";

#[test]
fn two_people_who_are_100_ms_apart_see_the_same_order() {
    let mesh = durable_mesh_with(&["alice", "bob"], |launch, _| {
        let link = SlowLink::open(|_| Duration::from_millis(100));
        launch.port(link.inner_port).with("--advertise", link.address)
    });
    let [alice, bob] = ["alice", "bob"].map(|name| mesh.peer(name));
    let Some(ana) = join(alice, "ana", DESK) else { return };
    let ben = join(bob, "ben", DESK).unwrap();
    // Both pages use the clock of this machine.
    let start = ana.run("return Date.now() + 1000");
    for (browser, name) in [(&ana, "ana"), (&ben, "ben")] {
        browser.run(&format!(
            "for (let pair = 0; pair < 20; pair++) setTimeout(() => {{
               document.querySelector('#text').value = `{name} ${{pair}}`;
               document.querySelector('#compose').requestSubmit();
             }}, {start} + 150 * pair - Date.now())"
        ));
    }
    for browser in [&ana, &ben] {
        browser.until("document.querySelectorAll('#log .place:not(.blank)').length === 40");
    }
    let confirmed: Vec<_> = history(alice).iter().map(|entry| entry["text"].as_str().unwrap().to_owned()).collect();
    assert_eq!([lines(&ana), lines(&ben)], [confirmed.clone(), confirmed]);
}

#[test]
fn the_view_stays_when_its_first_line_moves_to_a_later_place() {
    let mesh = mesh(&["alice"]);
    let Some(browser) = open(mesh.peer("alice"), DESK) else { return };
    let shift = browser.run(
        "return import('./events.js').then(async ({ handle }) => {
           const ids = Array.from({ length: 100 }, (_, number) => `a:${number}`), sent_at = new Date().toISOString();
           for (const id of ids) handle({ event: 'message', id, from: 'bob', from_id: 'b', text: id, sent_at });
           const line = number => document.querySelector(`[data-id='a:${number}']`);
           const frame = () => new Promise(resolve => requestAnimationFrame(() => requestAnimationFrame(resolve)));
           await frame();
           line(20).scrollIntoView();
           document.querySelector('#scroll').scrollTop += 2;
           await frame();
           const before = line(25).getBoundingClientRect().top;
           ids.toSpliced(20, 1).toSpliced(90, 0, ids[20]).forEach((id, at) => handle({ event: 'confirmed', id, index: at + 1 }));
           await frame();
           return [line(20).previousElementSibling.dataset.id, Math.round(line(25).getBoundingClientRect().top - before)];
         })",
    );
    assert_eq!(shift, json!(["a:90", 0]));
}

#[test]
fn the_marker_of_unread_messages_stands_above_one_that_was_edited() {
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    let Some(browser) = join(alice, "dora", DESK) else { return };
    place_of(alice, &alice.say("read"));
    browser.until(
        "Object.keys(localStorage).some(key => key.startsWith('reading:') && JSON.parse(localStorage[key]).index)",
    );
    browser.replace_tab("about:blank");
    let [first, ..] = ["one", "two", "three"].map(|text| alice.say(text));
    must(alice, json!({"do": "edit", "message": first, "text": "one, corrected"}));
    browser.replace_tab(&page_of(alice));
    browser.until("document.querySelector('#log .unread p')?.textContent === 'one, corrected'");
}

#[test]
fn a_search_and_a_link_open_an_edited_message_in_the_place_of_its_original() {
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    for number in 1..=1200 {
        alice.tell(json!({"do": "say", "text": format!("line {number}")}));
        if number % 200 == 0 {
            place_of(alice, &alice.hears(&format!("line {number}")).text("id"));
        }
    }
    let original = alice.hears("line 300").text("id");
    must(alice, json!({"do": "edit", "message": original, "text": "a needle"}));
    let another = alice.say("another needle");
    let Some(browser) = join(alice, "dora", DESK) else { return };
    eventually("the end is shown", || lines(&browser).contains(&"another needle".to_owned()));
    assert!(!lines(&browser).contains(&"a needle".to_owned()));

    browser.types("#search input", "needle\n");
    browser.shows("2 messages with");
    must(alice, json!({"do": "retract", "message": another}));
    browser.shows("1 message with");
    click(&browser, "#found [name=context]");
    browser.until(&format!("{STANDS_BETWEEN} === 'line 299,line 301'"));

    browser.replace_tab(&format!("{}?message={original}", page_of(alice)));
    browser.until(&format!("{IS_CONNECTED} && {STANDS_BETWEEN} === 'line 299,line 301'"));
}

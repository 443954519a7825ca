//! A private message is in its conversation once, or waits for its author's decision. A draft outlasts a new link.

#![cfg(test)]

use mesh_tests::browser::Browser;
use mesh_tests::places::eventually;
use mesh_tests::{Cluster, Event, Peer};
use serde_json::json;

use crate::browsing::{DESK, PRIVATE_LINES, converse};
use crate::crew::{self, durable_mesh};
use crate::rooms::must;
use crate::signing_in::{AGREE, IS_CONNECTED, add, page_of, sign_in};
use crate::working::click;

const OFFER: &str = "document.querySelector('#unsent').innerText";

/// Returns alice and bob, and ana's page at alice, on which her conversation with bob is open.
fn conversation_with_bob(earlier_messages: usize) -> Option<(Cluster, Browser)> {
    let mesh = durable_mesh(&["alice", "bob"]);
    let browser = sign_in(&page_of(mesh.peer("alice")), &add(mesh.peer("alice"), "ana"), DESK)?;
    mesh.peer("bob").meets("ana");
    for number in 0..earlier_messages {
        must(mesh.peer("bob"), json!({"do": "msg", "to": "ana", "text": format!("psst {number}")}));
    }
    converse(&browser, "bob");
    Some((mesh, browser))
}

fn until_at(browser: &Browser, peer: &Peer) {
    browser.until_anywhere(&format!("location.href === '{}' && {IS_CONNECTED}", page_of(peer)));
}

#[test]
fn a_private_message_to_a_member_that_hangs_is_offered_again_after_the_move_and_a_reload() {
    let Some((mesh, browser)) = conversation_with_bob(40) else { return };
    let [alice, bob] = ["alice", "bob"].map(|name| mesh.peer(name));
    alice.stop();
    browser.types("#text", "are you there?\n");
    browser.until("/are you there.*sending/s.test(document.querySelector('#whispers').innerText)");
    until_at(&browser, bob);
    alice.kill();
    browser.until(&format!("{OFFER}.includes('are you there?')"));
    browser.reload();
    browser.until(&format!("{OFFER}.includes('are you there?')"));
    assert_eq!(browser.run("return document.querySelector('#text').value"), "");
    browser.click("#unsent button");
    browser.until(&format!("{PRIVATE_LINES}.at(-1) === 'are you there?' && document.querySelector('#unsent').hidden"));
    bob.wait("the message", |event| event.is("private") && event["text"] == "are you there?");
}

#[test]
fn a_private_message_that_is_sent_again_arrives_once_although_the_first_member_wakes_up() {
    let Some((mesh, browser)) = conversation_with_bob(1) else { return };
    let [alice, bob] = ["alice", "bob"].map(|name| mesh.peer(name));
    alice.stop();
    browser.types("#text", "only once\n");
    until_at(&browser, bob);
    browser.until(&format!("{OFFER}.includes('only once')"));
    browser.click("#unsent button");
    let is_it = |event: &Event| event.is("private") && event["text"] == "only once";
    bob.wait("the message", is_it);

    alice.resume();
    // Her member has now read the request that waited for it, and has nothing left to send.
    eventually("alice has written to bob again", || {
        alice.ask(json!({"do": "msg", "to": "bob", "text": "I am back"}))["delivered"] == true
    });
    must(bob, json!({"do": "msg", "to": "ana", "text": "heard", "keep": true}));
    browser.until(&format!("{PRIVATE_LINES}.at(-1) === 'heard'"));
    assert_eq!(bob.count(is_it), 1);
    assert_eq!(browser.run(&format!("return {PRIVATE_LINES}.join()")), "psst 0,only once,heard");
}

#[test]
fn a_private_message_whose_answer_is_lost_is_in_the_conversation_and_nowhere_else() {
    let Some((mesh, browser)) = conversation_with_bob(1) else { return };
    let [alice, bob] = ["alice", "bob"].map(|name| mesh.peer(name));
    // The same text once more must not pass for the one whose answer is lost.
    browser.types("#text", "done\n");
    browser.until(&format!("{PRIVATE_LINES}.join() === 'psst 0,done' && !document.querySelector('#whispering li')"));
    browser.run(
        "const ask = fetch;
         window.fetch = (path, options) => path === 'events' ? new Promise(() => {})
           : ask(path, options).then(answer => options?.body?.includes('done') ? Promise.reject() : answer);
         dispatchEvent(new Event('online'))",
    );
    browser.types("#text", "done\n");
    browser.until(&format!("{OFFER}.includes('done')"));
    eventually("bob has both", || bob.count(|event| event.is("private")) == 2);
    must(alice, json!({"do": "msg", "to": "ana", "text": "a later change", "keep": true}));
    eventually("bob has a copy of her record", || crew::holds(&mesh.path("bob"), b"a later change"));
    alice.kill();
    browser.run("window.fetch = () => Promise.reject(); dispatchEvent(new Event('online'))");
    until_at(&browser, bob);
    browser
        .until(&format!("{PRIVATE_LINES}.join() === 'psst 0,done,done' && document.querySelector('#unsent').hidden"));
    assert_eq!(browser.run("return document.querySelector('#text').value"), "");
}

#[test]
fn a_draft_survives_the_renewal_of_its_account() {
    let Some((mesh, browser)) = conversation_with_bob(1) else { return };
    let alice = mesh.peer("alice");
    click(&browser, "#everyone");
    browser.types("#text", "for everybody");
    converse(&browser, "bob");
    browser.types("#text", "for bob");
    // Both drafts are stored within a millisecond, and the storage lists them in any order.
    browser.run("const now = Date.now(); Date.now = () => now");
    let token = alice.ask(json!({"do": "person", "renew": "ana"})).text("token");
    browser.shows("Your link has been replaced");
    browser.until("document.title.includes('Signed out') && !document.title.includes('Offline')");
    browser.run(&format!("location.hash = '{token}'"));
    browser.until_anywhere("document.querySelector('#ask').open");
    click(&browser, AGREE);
    browser.until("document.querySelector('#text').value === 'for bob'");
    browser.shows("Private with bob");
    click(&browser, "#everyone");
    browser.until("document.querySelector('#text').value === 'for everybody'");
}

#[test]
fn a_new_account_is_listed_and_a_message_to_one_that_has_just_left_waits() {
    let mesh = durable_mesh(&["alice"]);
    let alice = mesh.peer("alice");
    let Some(browser) = sign_in(&page_of(alice), &add(alice, "ana"), DESK) else { return };
    add(alice, "cy");
    browser.until("document.querySelector('#absent').innerText.includes('cy')");

    let mut mesh = mesh;
    mesh.join("bob");
    click(&browser, "[title=\"Write to bob alone\"]");
    mesh.leave("bob");
    browser.until("document.querySelector('#absent').innerText.includes('bob')");
    browser.types("#text", "one more thing\n");
    browser.until("document.querySelector('#whispers .place')?.textContent.includes('waiting')");
}

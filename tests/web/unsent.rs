//! An unsent message outlives its tab and a move, but neither a sign-out nor its author.

#![cfg(test)]

use mesh_tests::browser::Browser;
use mesh_tests::places::eventually;
use serde_json::json;

use crate::browsing::{DESK, converse, holds};
use crate::crew::{self, durable_mesh};
use crate::mesh;
use crate::outages::disconnect;
use crate::rooms::{must, until_lines};
use crate::signing_in::{AGREE, IS_CONNECTED, add, page_of, sign_in, stores};
use crate::working::click;

const NOTHING_IS_KEPT: &str = "!JSON.stringify(localStorage).includes('unsent:')";

#[test]
fn the_messages_of_two_closed_tabs_are_sent_once_and_in_order() {
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    let page = page_of(alice);
    let Some(browser) = sign_in(&page, &add(alice, "ana"), DESK) else { return };
    let first = browser.tab();
    browser.new_tab(&page);
    browser.until(IS_CONNECTED);
    let second = browser.tab();
    for (tab, typed) in [(&second, "one\ntwo\n"), (&first, "three\n")] {
        browser.switch_to(tab);
        disconnect(&browser);
        browser.types("#text", typed);
    }
    browser.replace_tab("about:blank");
    browser.switch_to(&second);
    browser.replace_tab(&page);
    browser.new_tab(&page);
    browser.until(NOTHING_IS_KEPT);
    until_lines(&browser, &["one", "two", "three"]);
}

#[test]
fn an_old_message_and_a_private_one_wait_for_their_author_to_decide() {
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    let Some(browser) = sign_in(&page_of(alice), &add(alice, "ana"), DESK) else { return };
    browser.run("const { now } = Date; Date.now = () => now() - 3_600_000");
    write_offline(&browser);
    browser.replace_tab(&page_of(alice));
    browser.shows("in a tunnel");
    browser.reload();
    browser.shows("Privately to alice");
    assert_eq!(alice.count(|event| event.is("message") || event.is("private")), 0);
    click(&browser, "#unsent button");
    alice.hears("in a tunnel");
    click(&browser, "#unsent button");
    alice.wait("the private message", |event| event.is("private") && event["text"] == "a secret");
    browser.until(NOTHING_IS_KEPT);
}

#[test]
fn a_sign_out_deletes_unsent_messages() {
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    let Some(browser) = sign_in(&page_of(alice), &add(alice, "ana"), DESK) else { return };
    write_offline(&browser);
    browser.until("JSON.stringify(localStorage).includes('a secret')");
    click(&browser, "#sign-out");
    click(&browser, AGREE);
    browser.shows("This page has forgotten you");
    assert!(!stores(&browser, "tunnel") && !stores(&browser, "secret"));
}

#[test]
fn unsent_messages_do_not_pass_to_the_next_holder_of_a_name() {
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    let Some(browser) = sign_in(&page_of(alice), &add(alice, "ana"), DESK) else { return };
    write_offline(&browser);
    must(alice, json!({"do": "person", "remove": "ana"}));
    browser.replace_tab(&format!("{}#{}", page_of(alice), add(alice, "ana")));
    click(&browser, AGREE);
    browser.until(IS_CONNECTED);
    browser.types("#text", "hello\n");
    until_lines(&browser, &["hello"]);
    assert!(!holds(&browser, "tunnel") && !holds(&browser, "a secret"));
}

#[test]
fn a_move_brings_what_is_unsent_and_leaves_no_private_text_in_its_address() {
    let mesh = durable_mesh(&["alice", "bob"]);
    let [alice, bob] = ["alice", "bob"].map(|name| mesh.peer(name));
    let Some(browser) = sign_in(&page_of(alice), &add(alice, "ana"), DESK) else { return };
    must(alice, json!({"do": "msg", "to": "ana", "text": "psst"}));
    must(bob, json!({"do": "msg", "to": "ana", "text": "well?"}));
    eventually("bob has the second copy", || crew::holds(&mesh.path("bob"), b"psst"));
    browser.run(
        "const ask = fetch;
         window.fetch = (path, options) => (options.body?.includes('queued') ? Promise.reject() : ask(path, options))",
    );
    browser.types("#text", "queued\n");
    converse(&browser, "bob");
    browser.types("#text", "queued too\n");
    browser.shows("does not answer");
    alice.kill();
    browser.until_anywhere(&format!("location.href === '{}' && {IS_CONNECTED}", page_of(bob)));
    let address = browser.run("return performance.getEntriesByType('navigation')[0].name").to_string();
    assert!(address.contains("#moved=") && !address.contains("psst") && !address.contains("queued+too"), "{address}");
    browser.run(
        "const { hash } = new URL(performance.getEntriesByType('navigation')[0].name);
         const { ticket } = JSON.parse(new URLSearchParams(hash.slice(1)).get('moved'));
         const headers = { Authorization: `Bearer ${JSON.parse(localStorage.guest).token}` };
         if (ticket) setInterval(async () => (window.keyOfMove = await (await fetch(`key?${ticket}`, { headers })).json()), 100)",
    );
    browser.until("window.keyOfMove === null");
    browser.shows("psst");
    bob.hears("queued");
    click(&browser, "#unsent button");
    bob.wait("the private message", |event| event.is("private") && event["text"] == "queued too");
}

#[test]
fn a_move_keeps_its_draft_if_another_process_has_issued_the_key() {
    let mesh = durable_mesh(&["alice", "bob"]);
    let [alice, bob] = ["alice", "bob"].map(|name| mesh.peer(name));
    let Some(browser) = sign_in(&page_of(alice), &add(alice, "ana"), DESK) else { return };
    browser.types("#text", "half a thought");
    browser.run(&format!(
        "Promise.all([import('./session.js'), fetch('alive/{}?key').then(answer => answer.json())])
           .then(([session, seal]) => session.moveTo('{}', undefined, false, seal))",
        alice.id(),
        page_of(bob)
    ));
    browser.until_anywhere(&format!("location.href === '{}' && {IS_CONNECTED}", page_of(bob)));
    browser.until("document.querySelector('#text').value === 'half a thought'");
}

/// Cuts the page off, and writes "in a tunnel" to everyone and "a secret" to the only other person.
pub(crate) fn write_offline(browser: &Browser) {
    disconnect(browser);
    browser.types("#text", "in a tunnel\n");
    click(browser, ".person:enabled");
    browser.types("#text", "a secret\n");
    browser.shows("does not answer");
}

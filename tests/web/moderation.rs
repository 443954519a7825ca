//! The owner of a page takes messages down, and every page says who did.

use mesh_tests::browser::Browser;
use mesh_tests::http::Visitor;
use mesh_tests::places::place_of;
use serde_json::{Value, json};

use crate::browsing::{DESK, join, open};
use crate::mesh;

/// The texts of the messages that the page offers to take down.
const OFFERED: &str = "[...document.querySelectorAll('[name=takedown]:not([hidden])')]
    .map(button => button.closest('.line').querySelector('p').textContent)";

/// Waits until the messages and the notes about takedowns are these, in this order.
fn until_log(browser: &Browser, texts: &[&str]) {
    browser.until(&format!(
        "[...document.querySelectorAll('#log p, #log .news')]
           .filter(item => item.matches('p') || item.textContent.includes('took down'))
           .map(item => item.textContent).join('|') === '{}'",
        texts.join("|")
    ));
}

/// Hands an event to the page, as its stream would.
fn inject(browser: &Browser, event: &Value) {
    browser.run(&format!("return import('/events.js').then(events => events.handle({event}, 'injected'))"));
}

fn take_down_the_first(browser: &Browser) {
    browser.run("document.querySelector('[name=takedown]:not([hidden])').click()");
    browser.until("document.querySelector('#ask').open");
    browser.run("document.querySelector('#ask [value=yes]').click()");
}

#[test]
fn the_owner_takes_down_the_message_of_a_guest_and_readers_see_who_did() {
    let mesh = mesh(&["teacher", "bob"]);
    let (teacher, bob) = (mesh.peer("teacher"), mesh.peer("bob"));
    let Some(owner) = open(teacher, DESK) else { return };
    let kim = join(bob, "kim", DESK).expect("there is a browser");
    kim.types("#text", "an insult\n");
    bob.ask(json!({"do": "say", "text": "stop it", "reply_to": bob.hears("an insult")["id"]}));
    Visitor::owner(bob).user("lee").act(r#"{"do":"say","text":"hello"}"#);
    for browser in [&owner, &kim] {
        until_log(browser, &["an insult", "stop it", "hello"]);
    }
    assert_eq!(owner.run(&format!("return {OFFERED}")), json!(["an insult", "hello"]));
    assert_eq!(kim.run(&format!("return {OFFERED}")), json!([]));
    take_down_the_first(&owner);
    for browser in [&owner, &kim] {
        until_log(browser, &["teacher took down a message from kim", "stop it", "hello"]);
        browser.shows("Taken down by teacher");
        assert_eq!(browser.run("return document.body.textContent.includes('an insult')"), false);
    }
}

#[test]
fn the_message_of_a_member_who_has_only_left_stays_and_the_page_says_why() {
    let mesh = mesh(&["teacher", "bob"]);
    let Some(browser) = open(mesh.peer("teacher"), DESK) else { return };
    place_of(mesh.peer("teacher"), &mesh.peer("bob").say("goodbye"));
    browser.shows("goodbye");
    mesh.peer("bob").tell(json!({"do": "leave"}));
    browser.until(&format!("{OFFERED}.length === 1"));
    take_down_the_first(&browser);
    browser.until("document.querySelector('.answer.wrong')");
    until_log(&browser, &["goodbye"]);
}

#[test]
fn takedowns_in_a_row_make_one_note_in_whatever_order_their_events_come() {
    let mesh = mesh(&["kim"]);
    let kim = mesh.peer("kim");
    let Some(browser) = open(kim, DESK) else { return };
    let texts = ["one", "two", "three", "stays", "four", "five"];
    let [one, two, three, _, four, five] = texts.map(|text| kim.say(text));
    browser.until("document.querySelectorAll('.place[title^=Its]').length === 6");
    let plain = |id: &str| json!({"event": "retracted", "id": id});
    let taken = |id: &str| json!({"event": "retracted", "id": id, "by": "teacher"});
    let events = [plain(&one), taken(&three), taken(&one), plain(&three), taken(&two), taken(&two)];
    for event in events.into_iter().chain([taken(&four), plain(&five), taken("not on the page")]) {
        inject(&browser, &event);
    }
    until_log(&browser, &["teacher took down 3 messages from kim", "stays", "teacher took down a message from kim"]);
}

#[test]
fn the_page_asks_a_busy_member_for_the_history_until_it_comes() {
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    let Some(browser) = open(alice, DESK) else { return };
    place_of(alice, &alice.say("earlier"));
    browser.shows("earlier");
    // The page forgets the line, and its first question fails too.
    let busy = json!({"event": "error", "ref": "history", "code": "busy", "message": "wait"});
    browser.run(&format!(
        "const ask = fetch; let asked = 0;
         window.fetch = async (path, options) =>
           options.body?.includes('history') && asked++ === 0 ? Response.json({busy}) : ask(path, options);
         return import('/log.js').then(log => log.catchUp({{entries: [], more: false}}))"
    ));
    until_log(&browser, &[]);
    inject(&browser, &busy);
    inject(&browser, &json!({"event": "error", "code": "omitted", "message": "left out"}));
    until_log(&browser, &["earlier"]);
    assert_eq!(browser.run("return document.querySelectorAll('.answer').length"), 0);
}

//! Rooms on the page: their drafts, links, counts and errors.

#![cfg(test)]

use mesh_tests::Peer;
use mesh_tests::browser::Browser;
use mesh_tests::places::{place_of, until_voters};
use serde_json::{Value, json};

use crate::browsing::{DESK, PHONE, SENDS_HELD_LINE, holds, join, open};
use crate::mesh;
use crate::privacy::draft;
use crate::signing_in::{IS_CONNECTED, add, page_of, sign_in};
use crate::working::{click, drop_file};

const AGREE: &str = "#ask [value=yes]";

/// Loses every message that the page sends, until `window.fetch = window.realFetch`.
const LOSE_MESSAGES: &str = "window.realFetch ??= fetch.bind(window);
    window.fetch = (path, options) =>
      options?.body?.includes?.('\"type\"') ? Promise.reject(new TypeError('lost')) : window.realFetch(path, options)";

#[test]
fn each_room_has_its_own_messages_topic_draft_link_files_and_search() {
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    alice.say("tea for all");
    alice.say("[#db] tea before its room");
    let Some(browser) = open(alice, DESK) else { return };
    until_lines(&browser, &["tea for all", "[#db] tea before its room"]);
    assert_eq!(browser.run("return /Rooms|main/.test(document.body.innerText)"), false);
    browser.types("#text", "for main");
    click(&browser, "#new-room");
    browser.types("#ask [name=topic]", "Replica lag");
    browser.types("#ask [name=room]", "DB\n");
    until_lines(&browser, &["tea before its room"]);
    browser.shows("Replica lag");
    browser.types("#text", "//etc is full\nfor db");
    alice.hears("[#db] /etc is full");
    click(&browser, "#room");
    let link = format!("{}?room=db", page_of(alice));
    assert_eq!(browser.run("return [location.href, document.querySelector('#ask input').value]"), json!([link, link]));

    browser.run("document.querySelector('#ask').close(); history.back()");
    until_lines(&browser, &["tea for all"]);
    assert_eq!(draft(&browser), json!(["#main", "for main"]));
    browser.develop("Page.navigate", &json!({"url": link}));
    until_lines(&browser, &["tea before its room", "/etc is full"]);
    assert_eq!(draft(&browser), json!(["#db", "for db"]));

    drop_file(&browser, "plan.txt", "vacuum");
    browser.shows("Send to #db?");
    browser.run(&format!("document.querySelector('{AGREE}').click(); document.querySelector('#everyone').click()"));
    assert_eq!(alice.wait("the file", |event| event["file"].is_object())["room"], "db");
    browser.types("#search input", "tea\n");
    browser.shows("1 message with “tea” in #main");
    click(&browser, "#everywhere");
    browser.shows("2 messages with “tea”");
    click(&browser, "#found [name=context]");
    browser.until("location.search === '?room=db' && document.activeElement.matches('.line')");
}

#[test]
fn counts_and_mutes_follow_the_person_even_for_a_buried_room() {
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    create(alice, &["db", "noise"]);
    let old = say_in(alice, "db", "before the first visit");
    place_of(alice, &old);
    let token = add(alice, "ana");
    let Some(laptop) = sign_in(&page_of(alice), &token, DESK) else { return };
    enter(&laptop, "noise");
    mute(&laptop);
    enter(&laptop, "main");
    say_in(alice, "db", "one");
    let typo = say_in(alice, "db", "@ana tow");
    must(alice, json!({"do": "edit", "message": typo, "text": "@ana two"}));
    must(alice, json!({"do": "edit", "message": old, "text": "read already"}));
    must(alice, json!({"do": "react", "message": old, "with": "👍"}));
    (0..150).for_each(|number| _ = say_in(alice, "noise", &format!("noise {number}")));
    place_of(alice, &alice.say("read in main"));
    until_lines(&laptop, &["read in main"]);

    let phone = sign_in(&page_of(alice), &token, PHONE).expect("there is a browser");
    for device in [&laptop, &phone] {
        until_listed(device, &["main", "db, 2 unread, 1 for you", "noise, muted, 150 unread"]);
        device.until("document.title === '(2) @ Folkmoot'");
    }
    enter(&phone, "db");
    until_lines(&phone, &["read already", "one", "@ana two"]);
    until_listed(&laptop, &["main", "db", "noise, muted, 150 unread"]);
}

#[test]
fn a_refusal_says_why_and_keeps_what_was_typed() {
    let mesh = mesh(&["alice", "meg"]);
    let alice = mesh.peer("alice");
    create(alice, &["db"]);
    let theirs = place_of(alice, &mesh.peer("meg").say("not yours"));
    let Some(browser) = open(alice, DESK) else { return };
    assert_refused(&browser, "/room nowhere", "nowhere");
    assert_refused(&browser, &format!("/edit #{theirs} mine"), "author");
    browser.types("#text", "/room db\n");
    browser.until("location.search === '?room=db'");
    assert_refused(&browser, "@meg alice the password", "nothing was sent");

    browser.run(LOSE_MESSAGES);
    browser.types("#text", "too late\n");
    click(&browser, "#room");
    click(&browser, "#ask [name=archive]");
    click(&browser, AGREE);
    browser.shows("#db is archived, and can only be read");
    enter(&browser, "main");
    browser.run("window.fetch = window.realFetch");
    browser.shows("To #db: ");
    enter(&browser, "db");
    assert_eq!(draft(&browser), json!(["#db", "too late"]));
    click(&browser, "#closed button");
    browser.until("document.querySelector('#closed').hidden");
    browser.types("#text", "\n");
    alice.hears("[#db] too late");

    browser.run("location.search = '?room=nowhere'");
    browser.until_anywhere("document.querySelector('#closed')?.hidden === false");
    assert_refused(&browser, "anybody?", "#nowhere is not a room");
    (1..100).for_each(|number| create(alice, &[&format!("room{number}")]));
    for (name, reason) in [("9 lives", "letter"), ("DB", "already"), ("more", "100")] {
        click(&browser, "#new-room");
        browser.until("document.querySelector('#ask').open");
        browser.types("#ask [name=room]", &format!("{name}\n"));
        browser.until(&format!("document.querySelector('#ask[open] .wrong')?.textContent.includes('{reason}')"));
        assert_eq!(browser.run("return document.activeElement.value"), name);
        click(&browser, "#ask .buttons .quiet");
    }
}

#[test]
fn a_question_right_after_a_cancelled_one_gets_its_own_answer() {
    let mesh = mesh(&["alice"]);
    let Some(browser) = open(mesh.peer("alice"), DESK) else { return };
    click(&browser, "#new-room");
    // The browser reports that the first dialog has closed only after this script.
    browser.run("document.querySelector('#ask .buttons .quiet').click(); document.querySelector('#new-room').click()");
    browser.until("document.querySelector('#ask').open");
    browser.types("#ask [name=room]", "db\n");
    browser.until("location.search === '?room=db'");
}

#[test]
fn a_waiting_message_keeps_its_room_through_a_move_and_at_a_member_that_ignores_rooms() {
    let mesh = mesh(&["alice", "bob", "carol"]);
    until_voters(&mesh, 3);
    let [alice, bob] = ["alice", "bob"].map(|name| mesh.peer(name));
    create(alice, &["db", "web"]);
    let Some(browser) = join(alice, "dora", DESK) else { return };
    enter(&browser, "db");
    assert_eq!(browser.run("return document.querySelector('#new-room').hidden"), true);
    browser.run(LOSE_MESSAGES);
    browser.types("#text", "queued\n");
    enter(&browser, "web");
    browser.until("document.querySelector('#pending li').hidden");
    browser.types("#text", "@bob look");
    alice.kill();
    bob.hears("[#db] queued");
    browser.until_anywhere(&format!("!window.realFetch && location.search === '?room=web' && {IS_CONNECTED}"));
    assert_eq!(draft(&browser), json!(["#web", "@bob look"]));
    assert!(!holds(&browser, "may not have been sent"));
    browser.run(
        "const { stringify } = JSON;
         JSON.stringify = value => stringify(value?.do === 'type' ? { ...value, room: undefined } : value)",
    );
    browser.types("#text", "\n");
    browser.until(SENDS_HELD_LINE);
    bob.hears("[#web] @bob look");
}

/// Gives a command that must succeed.
pub(crate) fn must(peer: &Peer, command: Value) -> Value {
    let reply = peer.ask(command);
    assert!(reply.is("reply"), "{reply:?}");
    reply.fields().clone()
}

pub(crate) fn create(peer: &Peer, rooms: &[&str]) {
    for room in rooms {
        must(peer, json!({"do": "room", "new": room}));
    }
}

/// Returns the message's id.
pub(crate) fn say_in(peer: &Peer, room: &str, text: &str) -> String {
    peer.ask(json!({"do": "say", "room": room, "text": text})).text("message")
}

/// Opens a room from the list, and waits for its messages.
pub(crate) fn enter(browser: &Browser, room: &str) {
    browser.run("const menu = document.querySelector('#menu'); if (menu.checkVisibility()) menu.click()");
    click(browser, &format!(".room[value={room}]"));
    browser.until("document.querySelector('#scroll').ariaBusy === 'false'");
}

/// Mutes the open room.
pub(crate) fn mute(browser: &Browser) {
    click(browser, "#room");
    click(browser, "#ask [name=mute]");
    browser.until("document.querySelector('.room.muted')");
}

/// Waits until the elements that a selector finds have these values of a property.
pub(crate) fn until_all(browser: &Browser, selector: &str, property: &str, values: &[&str]) {
    let found = format!("[...document.querySelectorAll('{selector}')].map(each => each.{property})");
    browser.until_anywhere(&format!("JSON.stringify({found}) === JSON.stringify({})", json!(values)));
}

pub(crate) fn until_lines(browser: &Browser, texts: &[&str]) {
    until_all(browser, "#log p", "textContent", texts);
}

fn until_listed(browser: &Browser, labels: &[&str]) {
    until_all(browser, ".room", "ariaLabel", labels);
}

/// Sends a line that must come back with a reason, and then deletes it.
fn assert_refused(browser: &Browser, line: &str, reason: &str) {
    browser.types("#text", &format!("{line}\n"));
    browser.until(&format!("[...document.querySelectorAll('#log .wrong')].at(-1)?.textContent.includes('{reason}')"));
    assert_eq!(draft(browser)[1], line);
    browser.types("#text", &"\u{e003}".repeat(line.len()));
}

//! The page in the engine of an iPhone's browsers, at a phone's width.

#![cfg(test)]

use std::fs;

use mesh_tests::browser::Browser;
use mesh_tests::desktop::Desktop;
use serde_json::json;

use crate::browsing::{PHONE, SENDS_HELD_LINE};
use crate::crew::durable_mesh;
use crate::firefox::GIF;
use crate::signing_in::{AGREE, IS_CONNECTED, add, page_of, until_text};
use crate::working::click;

const ENTER: char = '\u{e007}';

#[test]
fn a_person_joins_signs_in_shares_a_picture_writes_privately_and_moves() {
    let mesh = durable_mesh(&["alice", "bob", "carol"]);
    let [alice, bob] = ["alice", "bob"].map(|name| mesh.peer(name));
    let home = tempfile::tempdir().unwrap();
    let page = page_of(alice);
    let link = alice.ask(json!({"do": "web"})).text("link");
    let Some(desktop) = Desktop::start() else { return };
    let Some(browser) = Browser::open_webkit(&link, PHONE, home.path(), &desktop) else { return };
    browser.until("document.querySelector('#join').open");
    browser.types("#join input", &format!("dora{ENTER}"));
    browser.until(IS_CONNECTED);
    browser.types("#text", &format!("Hello{ENTER}"));
    assert_eq!(bob.hears("Hello")["from"], "dora");
    bob.say("Welcome");
    browser.shows("Welcome");

    // Safari does this after seven days without a visit.
    browser.run("localStorage.clear(); sessionStorage.clear()");
    browser.replace_tab(&page);
    browser.shows("You are not signed in");
    browser.types("#signed-out [type=password]", &format!("{page}#{}{ENTER}", add(alice, "ana")));
    until_text(&browser, "Sign in as ana?");
    click(&browser, AGREE);
    browser.until(IS_CONNECTED);

    let picture = home.path().join("dot.gif");
    fs::write(&picture, GIF).unwrap();
    browser.types("#chooser", picture.to_str().unwrap());
    click(&browser, AGREE);
    browser.until("document.querySelector('#log .thumbnail img')?.naturalWidth === 1");

    bob.ask(json!({"do": "msg", "to": "ana", "text": "psst"}));
    click(&browser, "#menu");
    click(&browser, "#partners button");
    browser.types("#text", "Still ");
    browser.reload();
    browser.until(IS_CONNECTED);
    browser.shows("psst");
    browser.until(&format!("document.documentElement.scrollWidth === {}", PHONE.0));

    alice.kill();
    browser.until_anywhere(&format!("location.href !== '{page}' && {IS_CONNECTED}"));
    browser.shows("psst");
    browser.types("#text", &format!("here{ENTER}"));
    browser.until(SENDS_HELD_LINE);
    bob.wait("the answer", |event| event.is("private") && event["text"] == "Still here");
}

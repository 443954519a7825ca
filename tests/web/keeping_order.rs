//! The page's questions and buttons for owners and moderators.

#![cfg(test)]

use mesh_tests::http::Visitor;
use serde_json::json;

use crate::browsing::{DESK, open};
use crate::crew::done;
use crate::mesh;
use crate::signing_in::{AGREE, DECLINE, add, page_of, shown_link, sign_in};
use crate::working::click;

#[test]
fn a_typed_removal_asks_first() {
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    add(alice, "eli");
    let Some(browser) = open(alice, DESK) else { return };
    browser.types("#text", "/remove eli\n");
    browser.shows("keeps those of an account");
    click(&browser, DECLINE);
    browser.shows("Nothing was sent");
    assert_eq!(alice.ask(json!({"do": "person"}))["people"][0]["name"], "eli");
    browser.types("#text", "\n");
    click(&browser, AGREE);
    browser.until("document.querySelector('.answer:not(.wrong)')");
    assert_eq!(alice.ask(json!({"do": "person"}))["people"], json!([]));
}

#[test]
fn the_owner_gives_an_account_a_new_link() {
    let mesh = mesh(&["alice"]);
    let former = add(mesh.peer("alice"), "eli");
    let Some(browser) = open(mesh.peer("alice"), DESK) else { return };
    click(&browser, "#manage-people");
    click(&browser, "#manage [aria-label^=New]");
    click(&browser, AGREE);
    let eli = Visitor::with_link(&shown_link(&browser));
    assert_ne!(eli.token(), former);
    assert_eq!(done(&eli, &json!({"do": "whoami"}))["account"], "eli");
}

#[test]
fn a_moderator_takes_a_reaction_down_and_closes_the_guest_url() {
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    let token = alice.ask(json!({"do": "person", "add": "ana", "moderator": true})).text("token");
    let Some(browser) = sign_in(&page_of(alice), &token, DESK) else { return };
    done(&Visitor::owner(alice).user("kim"), &json!({"do": "react", "message": alice.say("news"), "with": "💩"}));
    browser.until("document.querySelector('.reactions button')");
    browser.run("document.querySelector('[name=react]').click()");
    click(&browser, "#picker li button");
    click(&browser, AGREE);
    browser.until("!document.querySelector('.reactions button')");
    click(&browser, "#manage-people");
    click(&browser, "#door button");
    browser.shows("admits nobody new");
}

//! A person outlives the browser's storage, a lapse of their link, and a new link.

#![cfg(test)]

use mesh_tests::browser::Browser;
use mesh_tests::http::Visitor;
use serde_json::json;

use crate::browsing::{DESK, PHONE};
use crate::crew::{account, done};
use crate::mesh;
use crate::rooms::{must, until_lines};
use crate::signing_in::{AGREE, IS_CONNECTED, add, page_of, sign_in, until_text};
use crate::unsent::write_offline;
use crate::working::click;

/// Poses as a browser on an iPhone, and records what the page asks it to keep.
const RECORDING_PHONE: &str = "navigator.standalone = false;
    Object.defineProperty(navigator, 'maxTouchPoints', { value: 5 });
    navigator.storage.persist = async () => (window.persists = true);
    navigator.credentials.store = async ({ id, password }) => (window.saved = [id, password])";

#[test]
fn a_link_signs_in_as_a_password_and_is_offered_to_the_password_manager() {
    let mesh = mesh(&["alice"]);
    let page = page_of(mesh.peer("alice"));
    let link = format!("{page}#{}", add(mesh.peer("alice"), "ana"));
    let Some(browser) = Browser::open(&page, PHONE) else { return };
    browser.develop("Page.addScriptToEvaluateOnNewDocument", &json!({"source": RECORDING_PHONE}));
    browser.shows("You are not signed in");
    browser.types("#signed-out [autocomplete=current-password]", &format!("{link}\n"));
    until_text(&browser, "Add to Home Screen");
    click(&browser, AGREE);
    browser.until(IS_CONNECTED);
    let kept = browser.run("return [saved, persists, document.cookie, location.href]");
    assert_eq!(kept, json!([["ana", link], true, "", page]));
}

#[test]
fn a_lapsed_page_keeps_what_is_unsent_and_carries_on_once_it_is_confirmed() {
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    let token = add(alice, "ana");
    let Some(browser) = sign_in(&page_of(alice), &token, DESK) else { return };
    write_offline(&browser);
    must(alice, json!({"do": "web", "new": true}));
    browser.reload();
    browser.shows("Your link has ended. Ask a member for a new one");
    browser.replace_tab(&format!("{}#{token}", page_of(alice)));
    browser.shows("Your link has ended");
    done(&Visitor::owner(alice), &json!({"do": "type", "line": "/person confirm ana"}));
    assert_eq!(alice.hears("in a tunnel")["from"], "ana");
    browser.shows("a secret");
}

#[test]
fn a_renewed_account_keeps_its_messages_its_reactions_and_what_is_unsent() {
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    let ana = account(alice, "ana");
    let Some(browser) = sign_in(&page_of(alice), ana.token(), DESK) else { return };
    browser.types("#text", "before\n");
    let id = alice.hears("before").text("id");
    done(&ana, &json!({"do": "react", "message": id, "with": "👍"}));
    write_offline(&browser);
    let token = alice.ask(json!({"do": "person", "renew": "ana"})).text("token");
    browser.reload();
    browser.shows("Your link has been replaced");
    browser.run(&format!("location.hash = '{token}'"));
    until_text(&browser, "Sign in as ana?");
    click(&browser, AGREE);
    alice.hears("in a tunnel");
    browser.shows("a secret");

    must(alice, json!({"do": "say", "text": "when?", "reply_to": id}));
    browser.until("document.querySelector('.line.calls')");
    click(&browser, ".reactions [aria-pressed=true]");
    browser.until("!document.querySelector('.reactions button')");
    browser.run("document.querySelector('[name=edit]').click()");
    browser.types("#text", " noon\n");
    until_lines(&browser, &["before noon", "in a tunnel", "when?"]);
}

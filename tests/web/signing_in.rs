//! Signing in and out of the page, and managing who may.

#![cfg(test)]

use mesh_tests::browser::Browser;
use mesh_tests::http::Visitor;
use mesh_tests::{Cluster, Peer};
use serde_json::json;

use crate::browsing::{DESK, converse, holds, join, open};
use crate::mesh;
use crate::privacy::draft;
use crate::working::click;

pub(crate) const IS_CONNECTED: &str =
    "document.querySelector('#ring .member') && !document.body.classList.contains('away')";

pub(crate) const AGREE: &str = "#ask [value=yes]";
pub(crate) const DECLINE: &str = "#ask .buttons .quiet";

#[test]
fn a_link_names_its_person_and_asks_and_a_revocation_clears_what_was_private() {
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    let Some(browser) = join(alice, "dora", DESK) else { return };
    let shared = alice.ask(json!({"do": "web"})).text("link");
    let token = add(alice, "ana");
    alice.ask(json!({"do": "msg", "to": "dora", "text": "for dora"}));
    for (button, name) in [(DECLINE, "dora"), (AGREE, "ana")] {
        browser.run(&format!("location.hash = '{token}'"));
        until_text(&browser, "Sign in as ana?");
        browser.shows("This signs dora out");
        assert_eq!(browser.run("return location.hash"), "");
        assert!(!stores(&browser, &token));
        click(&browser, button);
        browser.shows(&format!("You are {name}"));
        assert_eq!(holds(&browser, "for dora"), name == "dora");
    }
    click(&browser, "#add-device");
    assert!(shown_link(&browser).ends_with(&token));

    alice.ask(json!({"do": "web", "close": true}));
    browser.new_tab(&shared);
    browser.shows("You are ana");
    alice.ask(json!({"do": "msg", "to": "ana", "text": "a secret"}));
    converse(&browser, "alice");
    browser.types("#text", "another secret");
    alice.ask(json!({"do": "person", "remove": "ana"}));
    browser.shows("You were removed");
    assert!(!holds(&browser, "secret") && !stores(&browser, "secret"));
    assert_eq!(draft(&browser), json!(["Everyone", ""]));
}

#[test]
fn exit_only_signs_an_account_out() {
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    let token = add(alice, "ana");
    let Some(browser) = sign_in(&page_of(alice), &token, DESK) else { return };
    browser.shows("You are ana");
    browser.types("#text", "/exit\n");
    browser.shows("This is my own computer");
    click(&browser, AGREE);
    until_text(&browser, "You are signed out");
    assert!(!stores(&browser, &token));
    assert_eq!(alice.ask(json!({"do": "person"}))["people"][0]["lapsed"], false);
}

#[test]
fn a_shared_name_opens_signed_in_and_a_sign_out_clears_each_origin_or_names_it() {
    let mut mesh = Cluster::empty();
    for name in ["alice", "bob", "carol"] {
        // Chromium resolves every name below `localhost` to this machine.
        mesh.start(mesh.through_first(name).with("--web", 0).with("--web-name", "chat.localhost")).ready();
    }
    mesh.all_linked();
    let alice = mesh.peer("alice");
    let bookmark = format!("http://chat.localhost:{}/", Visitor::owner(alice).port());
    let token = add(alice, "ana");
    let Some(browser) = sign_in(&bookmark, &token, DESK) else { return };
    browser.run("location.href = 'about:blank'");
    browser.new_tab(&bookmark);
    browser.until(IS_CONNECTED);
    alice.ask(json!({"do": "msg", "to": "ana", "text": "psst"}));

    alice.stop();
    browser.until_anywhere(&format!("location.href !== '{bookmark}' && {IS_CONNECTED}"));
    let second = browser.run("return location.href");
    let serving = ["bob", "carol"].map(|name| mesh.peer(name)).into_iter().find(|peer| second == page_of(peer));
    serving.expect("the page is at a member's own URL").kill();
    browser.until_anywhere(&format!("location.href !== {second} && {IS_CONNECTED}"));
    alice.resume();
    mesh.agree();

    // Below level 4, each origin has the link. Only a real key lets the page open its second window.
    browser.types("#sign-out", " ");
    click(&browser, "[name=own-computer]");
    browser.types(AGREE, " ");
    browser.shows(&format!("Could not sign out at {}.", second.as_str().unwrap()));
    browser.shows("No link has ended");
    assert!(!stores(&browser, &token) && !stores(&browser, "psst"));
    browser.new_tab(&bookmark);
    browser.shows("You are not signed in");
    assert!(!stores(&browser, &token));
}

#[test]
fn the_owner_adds_a_moderator_who_pastes_her_link_and_runs_an_incident() {
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    let Some(browser) = open(alice, DESK) else { return };
    let owner = browser.tab();
    let shared = alice.ask(json!({"do": "web"})).text("link");
    let kim = Visitor::owner(alice).user("kim");
    let _present = kim.follow("");
    kim.act(r#"{"do":"say","text":"an insult"}"#);
    click(&browser, "#manage-people");
    click(&browser, "[name=moderator]");
    browser.types("[name=person]", "ana\n");
    let link = shown_link(&browser);
    browser.shows("moderator · away");
    browser.types("[name=person]", "ana\n");
    browser.until("document.querySelector('#outcome.wrong')");
    click(&browser, "#door button");
    browser.shows("admits nobody new");

    browser.new_tab(&shared);
    browser.shows("closed to new guests");
    browser.types("#signed-out [type=password]", &format!("{link}\n"));
    until_text(&browser, "Sign in as ana?");
    click(&browser, AGREE);
    click(&browser, "#set-topic");
    browser.types("#ask input", "db1 is down\n");
    alice.wait("the topic", |event| event.is("topic") && event["text"] == "db1 is down");
    click(&browser, "[name=takedown]");
    click(&browser, AGREE);
    alice.wait("the takedown", |event| event.is("retracted"));
    click(&browser, "#manage-people");
    remove(&browser, "kim");

    browser.switch_to(&owner);
    remove(&browser, "ana");
    browser.shows("no accounts or guests");
    click(&browser, "#door button");
    browser.shows("Anybody with the guest URL can join");
}

#[test]
fn whoever_writes_to_an_account_that_was_added_again_is_warned_and_keeps_the_draft() {
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    add(alice, "ana");
    let Some(browser) = join(alice, "bo", DESK) else { return };
    click(&browser, "#absent .person");
    browser.types("#text", "for the first\n");
    browser.shows("waiting");
    alice.ask(json!({"do": "person", "remove": "ana"}));
    let mut second = Visitor::with_link(&format!("{}#{}", page_of(alice), add(alice, "ana"))).follow("");
    browser.shows("Only the former ana");
    browser.types("#text", "for the second\n");
    // A key that is typed on must not hand the draft to the stranger.
    browser.until("document.activeElement.matches('#ask p')");
    click(&browser, "#ask div button");
    browser.shows("Only ana");
    assert_eq!(draft(&browser), json!(["Only ana", "for the second"]));
    browser.types("#text", "\n");
    browser.shows("This name has changed hands");
    click(&browser, AGREE);
    assert_eq!(second.until("a message", |event| event["event"] == "private").1["text"], "for the second");
}

/// Adds an account, and returns its token.
pub(crate) fn add(peer: &Peer, name: &str) -> String {
    peer.ask(json!({"do": "person", "add": name})).text("token")
}

pub(crate) fn page_of(peer: &Peer) -> String {
    format!("http://localhost:{}/", Visitor::owner(peer).port())
}

pub(crate) fn sign_in(page: &str, token: &str, size: (u32, u32)) -> Option<Browser> {
    let browser = Browser::open(&format!("{page}#{token}"), size)?;
    click(&browser, AGREE);
    browser.until(IS_CONNECTED);
    Some(browser)
}

pub(crate) fn until_text(browser: &Browser, text: &str) {
    browser.until_anywhere(&format!("document.body.innerText.includes('{text}')"));
}

/// Returns true if the storage of the page's origin has a text.
pub(crate) fn stores(browser: &Browser, text: &str) -> bool {
    browser.run(&format!("return JSON.stringify([localStorage, sessionStorage]).includes('{text}')")) == true
}

/// Returns the sign-in link in the dialog, and closes that.
pub(crate) fn shown_link(browser: &Browser) -> String {
    browser.shows("This link is a password");
    let link = browser.run("return document.querySelector('#ask svg + p input').value");
    click(browser, DECLINE);
    link.as_str().unwrap().to_owned()
}

fn remove(browser: &Browser, name: &str) {
    click(browser, &format!("#manage [aria-label^=Remove][aria-label~={name}]"));
    click(browser, AGREE);
    browser.shows(&format!("{name} is removed"));
}

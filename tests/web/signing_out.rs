//! Each browser has a token of its own, and a sign-out ends it at every member.

#![cfg(test)]

use mesh_tests::browser::Browser;
use mesh_tests::desktop::Desktop;
use mesh_tests::firefox::Firefox;
use mesh_tests::http::Visitor;
use mesh_tests::places::eventually;
use mesh_tests::{Cluster, Peer, ports};
use serde_json::{Value, json};

use crate::accounts::{assert_signed_in, is_refused};
use crate::browsing::DESK;
use crate::crew::{account, done, durable_mesh, durable_mesh_with, open_device};
use crate::signing_in::{AGREE, IS_CONNECTED, add, page_of, shown_link, sign_in, stores, until_text};
use crate::working::click;

const LAPTOP: &str = "Mozilla/5.0 (Windows NT 10.0; Win64; x64) Chrome/120.0.0.0 Safari/537.36";
const PHONE: &str = "Mozilla/5.0 (iPhone; CPU iPhone OS 17_1 like Mac OS X) Version/17.1 Safari/604.1";

const HAS_OWN_TOKEN: &str = "JSON.parse(localStorage.guest ?? '{}').isOwn";

#[test]
fn a_sign_out_ends_its_stream_the_link_and_that_kind_of_browser_but_not_the_phone() {
    let mesh = durable_mesh(&["alice", "bob"]);
    let [alice, bob] = ["alice", "bob"].map(|name| mesh.peer(name));
    let link = account(alice, "ana");
    let phone = exchange(&link, PHONE, alice);
    let own = exchange(&link, LAPTOP, alice);
    let borrowed = exchange(&link, LAPTOP, alice);
    let other_address = exchange(&link.at(bob), LAPTOP, bob);

    let (mut stream, _) = open_device(&own.at(bob));
    let reply = act_as(&own, LAPTOP, &json!({"do": "sign_out", "own_computer": true}));
    assert_eq!([&reply["unreached"], &reply["link_needed"]], [&json!([]), &json!(false)], "{reply}");
    alice.say("behind her back");
    while let Some((_, event)) = stream.next_event() {
        assert_ne!(event["text"], "behind her back");
    }
    assert_signed_in(&[&link, &borrowed, &phone], bob);

    assert_eq!(act_as(&borrowed, LAPTOP, &json!({"do": "whoami"}))["other_devices"], true);
    act_as(&borrowed, LAPTOP, &json!({"do": "sign_out"}));
    for peer in [alice, bob] {
        for ended in [&link, &own, &borrowed, &other_address] {
            let answer = ended.at(peer).get("/events");
            assert!(answer.status == 401 && answer.body.contains("ended with a sign-out"), "{answer:?}");
        }
        assert_signed_in(&[&phone], peer);
    }
    let next = Visitor::with_link(done(&phone, &json!({"do": "device"}))["url"].as_str().unwrap());
    assert_eq!(done(&exchange(&next, LAPTOP, alice).at(bob), &json!({"do": "whoami"}))["account"], "ana");
}

#[test]
fn the_key_of_a_move_goes_only_to_a_valid_token_of_its_person() {
    let mesh = durable_mesh(&["alice"]);
    let alice = mesh.peer("alice");
    let ana = exchange(&account(alice, "ana"), LAPTOP, alice);
    let person = done(&ana, &json!({"do": "whoami"}))["person"].take();
    let seal = ana.get(&format!("/alive/{}?key={}", alice.id(), person.as_str().unwrap()));
    let seal: Value = serde_json::from_str(&seal.body).unwrap();
    let route = format!("/key?{}", seal["ticket"].as_str().unwrap());

    assert_eq!(ana.get(&route).body.trim(), seal["key"].to_string());
    assert_eq!(account(alice, "ben").get(&route).body.trim(), "null");
    act_as(&ana, LAPTOP, &json!({"do": "sign_out"}));
    assert_eq!(ana.get(&route).status, 401);
}

#[test]
fn in_chromium_a_sign_out_after_a_move_reaches_the_member_that_was_down() {
    sign_out_while_the_first_member_is_down(|url, _| Some(Box::new(Browser::open(url, DESK)?)));
}

#[test]
fn in_webkit_a_sign_out_after_a_move_reaches_the_member_that_was_down() {
    let Some(desktop) = Desktop::start() else { return };
    sign_out_while_the_first_member_is_down(|url, mesh| {
        Some(Box::new(Browser::open_webkit(url, DESK, mesh.home().dir(), &desktop)?))
    });
}

#[test]
fn in_firefox_a_sign_out_after_a_move_reaches_the_member_that_was_down() {
    sign_out_while_the_first_member_is_down(|url, mesh| Some(Box::new(Firefox::open(url, mesh.home().dir())?)));
}

#[test]
fn a_browser_stays_signed_in_when_a_sign_out_elsewhere_raises_the_level_and_ends_its_link() {
    let mesh = durable_mesh(&["alice"]);
    let alice = mesh.peer("alice");
    let link = account(alice, "ana");
    let Some(browser) = sign_in(&page_of(alice), link.token(), DESK) else { return };
    browser.until("JSON.parse(localStorage.guest).spare");
    assert_eq!(browser.run("return JSON.parse(localStorage.guest).token"), link.token(), "0.1.6 needs the link");
    browser.types("#text", "still ");

    act_as(&link, PHONE, &json!({"do": "sign_out"}));
    browser.until(&format!("{HAS_OWN_TOKEN} && {IS_CONNECTED}"));
    browser.types("#text", "here\n");
    assert_eq!(alice.hears("still here")["from"], "ana");
    assert!(is_refused(&link, alice) && !stores(&browser, link.token()));

    click(&browser, "#add-device");
    assert_signed_in(&[&Visitor::with_link(&shown_link(&browser))], alice);
}

#[test]
fn a_browser_that_was_signed_in_by_its_link_repeats_a_lost_exchange_and_keeps_its_draft() {
    let mesh = at_level_4(&["alice"]);
    let alice = mesh.peer("alice");
    let token = add(alice, "ana");
    let Some(browser) = Browser::open(&page_of(alice), DESK) else { return };
    // The member carries out the exchange, but its answer never arrives.
    let source = "const ask = fetch;
        window.fetch = async (path, options) => {
          const answer = await ask(path, options);
          if (!options?.body?.includes('sign_in') || sessionStorage.hasLost) return answer;
          sessionStorage.hasLost = 'yes';
          throw new TypeError('lost');
        }";
    browser.develop("Page.addScriptToEvaluateOnNewDocument", &json!({"source": source}));
    // Version 0.1.6 stores a sign-in like this.
    browser.run(&format!("localStorage.guest = JSON.stringify({{ link: 'person-1', token: '{token}' }})"));
    browser.reload();
    browser.until(&format!("sessionStorage.hasLost && {IS_CONNECTED}"));
    browser.types("#text", "half a thought");

    for _ in 0..2 {
        browser.reload();
        browser.until(&format!("{HAS_OWN_TOKEN} && {IS_CONNECTED}"));
        assert_eq!(browser.run("return document.querySelector('#text').value"), "half a thought");
    }
    assert!(!stores(&browser, &token));
    browser.new_tab(&format!("{}#{token}", page_of(alice)));
    browser.shows("You are ana");
}

#[test]
fn on_ones_own_computer_the_link_stays_and_a_failed_sign_out_says_so() {
    let mesh = at_level_4(&["alice"]);
    let alice = mesh.peer("alice");
    let link = account(alice, "ana");
    let Some(browser) = sign_in(&page_of(alice), link.token(), DESK) else { return };
    browser.until(HAS_OWN_TOKEN);
    let own = browser.run("return JSON.parse(localStorage.guest).token");
    let own = Visitor::with_link(&format!("{}#{}", page_of(alice), own.as_str().unwrap()));
    click(&browser, "#sign-out");
    browser.shows("No other device of yours stays signed in, so ask somebody who runs a member");
    click(&browser, "[name=own-computer]");
    browser.shows("you need a sign-in link that still works");

    browser.run("window.ask = fetch; window.fetch = () => Promise.reject()");
    click(&browser, AGREE);
    until_text(&browser, "could not sign you out elsewhere");
    assert!(!is_refused(&own, alice));
    browser.run("window.fetch = ask");
    click(&browser, AGREE);
    until_text(&browser, "You are signed out");
    assert!(is_refused(&own, alice) && !is_refused(&link, alice));
}

/// What one test needs of each browser.
trait Engine {
    fn evaluate(&mut self, script: &str) -> Value;

    /// Waits for an expression, also across a navigation.
    fn wait_for(&mut self, expression: &str);

    fn press_button(&mut self, selector: &str) {
        self.wait_for(&format!("document.querySelector('{selector}')?.offsetParent"));
        self.evaluate(&format!("document.querySelector('{selector}').click()"));
    }

    fn wait_for_text(&mut self, text: &str) {
        self.wait_for(&format!("document.body.innerText.includes('{text}')"));
    }
}

impl Engine for Browser {
    fn evaluate(&mut self, script: &str) -> Value {
        self.run(script)
    }

    fn wait_for(&mut self, expression: &str) {
        self.until_anywhere(expression);
    }
}

impl Engine for Firefox {
    fn evaluate(&mut self, script: &str) -> Value {
        self.run(script)
    }

    fn wait_for(&mut self, expression: &str) {
        self.until(expression);
    }
}

fn sign_out_while_the_first_member_is_down(open: impl Fn(&str, &Cluster) -> Option<Box<dyn Engine>>) {
    let mut mesh = Cluster::empty();
    let port = ports::free();
    let launch = mesh.launch("alice").with("--web", port).with("--data-dir", mesh.path("alice").display());
    mesh.start(launch.clone()).ready();
    for name in ["bob", "carol"] {
        mesh.start(mesh.through_first(name).with("--web", 0).with("--data-dir", mesh.path(name).display())).ready();
    }
    mesh.all_linked();
    raise_level(&mesh);
    let bookmark = page_of(mesh.peer("alice"));
    let link = account(mesh.peer("alice"), "ana");
    let Some(mut browser) = open(&format!("{bookmark}#{}", link.token()), &mesh) else { return };
    browser.press_button(AGREE);
    browser.wait_for(&format!("{HAS_OWN_TOKEN} && {IS_CONNECTED}"));

    mesh.peer("alice").kill();
    browser.wait_for(&format!("location.port !== '{port}' && {IS_CONNECTED}"));
    let travelled = browser.evaluate("return performance.getEntriesByType('navigation')[0].name + localStorage.guest");
    assert!(!travelled.to_string().contains(link.token()), "{travelled}");
    browser.evaluate("window.open = () => void (window.hasOpened = true)");
    // WebKit's window is so narrow that this button is in the closed drawer.
    browser.evaluate("document.querySelector('#sign-out').click()");
    browser.press_button(AGREE);
    browser.wait_for_text("Your former link works no more");
    assert_eq!(browser.evaluate("return Boolean(window.hasOpened)"), false);

    mesh.start(launch).ready();
    eventually("alice has met the others", || link.get("/events").body.contains("ended with a sign-out"));
    for address in [bookmark.clone(), format!("{bookmark}?again#{}", link.token())] {
        browser.evaluate(&format!("window.isFormer = true; location.href = '{address}'"));
        browser.wait_for("!window.isFormer && document.body.innerText.includes('has ended with a sign-out')");
        assert_eq!(browser.evaluate("return document.body.innerText.includes('You are ana')"), false);
    }
}

fn at_level_4(names: &[&str]) -> Cluster {
    durable_mesh_with(names, |launch, _| launch.with("--voters", names.len()))
}

fn raise_level(mesh: &Cluster) {
    let alice = mesh.peer("alice");
    let message = alice.ask(json!({"do": "say", "text": "a mistake"})).text("message");
    let reply = alice.ask(json!({"do": "retract", "message": message}));
    assert!(reply["level_notice"].as_str().is_some_and(|notice| notice.contains("has risen")), "{reply:?}");
}

/// Returns the visitor with the token that a browser gets for a link at a member.
fn exchange(link: &Visitor, user_agent: &str, peer: &Peer) -> Visitor {
    let reply = act_as(link, user_agent, &json!({"do": "sign_in"}));
    Visitor::with_link(&format!("{}#{}", page_of(peer), reply["token"].as_str().unwrap()))
}

fn act_as(visitor: &Visitor, user_agent: &str, command: &Value) -> Value {
    let headers = ["Content-Type: application/json", &format!("User-Agent: {user_agent}")];
    let answer = visitor.request("POST /do", &headers, &command.to_string());
    let reply: Value = serde_json::from_str(&answer.body).unwrap_or_else(|_| panic!("{answer:?}"));
    assert_eq!(reply["event"], "reply", "{reply}");
    reply
}

//! One person in several browsers, with the same private messages, read position, calls and mutes in each.
//!
//! `KILLS` sets the number of faults.

#![cfg(test)]

use std::env;
use std::path::Path;
use std::time::{Duration, Instant};

use mesh_tests::browser::Browser;
use mesh_tests::firefox::Firefox;
use mesh_tests::http::Visitor;
use mesh_tests::places::{place_of, until_voters};
use mesh_tests::{Cluster, Launch, Peer, ports};
use serde_json::json;

use crate::browsing::{DESK, PHONE, PRIVATE_LINES, converse};
use crate::mesh;
use crate::signing_in::{IS_CONNECTED, add, page_of, sign_in};
use crate::working::{click, view};

/// The time within which reading on one device clears another.
const IN_STEP: Duration = Duration::from_secs(3);

const ALL_READ: &str = "document.title === 'Folkmoot' && !document.querySelector('.tally:not([hidden])')";

/// A key that does nothing, but shows that somebody is there.
pub(crate) const SHIFT: char = '\u{e008}';

/// The two browsers of one person.
struct Devices {
    chromium: Browser,
    firefox: Firefox,
}

#[test]
fn chromium_and_firefox_show_each_private_message_once_while_their_members_are_killed_in_turn() {
    let disks = tempfile::tempdir().unwrap();
    let profile = tempfile::tempdir().unwrap();
    let mut mesh = Cluster::of(["carol"]);
    let launches = ["alice", "bob"].map(|name| durable(&mesh, name, disks.path()));
    for launch in &launches {
        mesh.start(launch.clone()).ready();
    }
    until_voters(&mesh, 3);
    mesh.all_linked();
    let Some(mut devices) = Devices::sign_in(&mesh, profile.path()) else { return };
    let mut texts = Vec::new();
    for round in 0..env::var("KILLS").map_or(3, |count| count.parse().unwrap()) {
        let launch = &launches[round % 2];
        let [before, during, after, answer] = ["before", "during", "after", "answer"].map(|at| format!("{at} {round}"));
        let victim = mesh.peer(launch.name());
        let port = Visitor::owner(victim).port();
        whisper(mesh.peer("carol"), &before);
        victim.kill();
        whisper(mesh.peer("carol"), &during);
        devices.until(&format!("location.port !== '{port}' && {IS_CONNECTED}"));
        mesh.start(launch.clone()).ready();
        mesh.agree();
        devices.spread(&mesh);
        whisper(mesh.peer("carol"), &after);
        devices.until("document.querySelector('#conversations li .tally')?.textContent === '3'");
        devices.read_and_answer(round % 4 < 2, &answer);
        mesh.peer("carol").wait(&answer, |event| event.is("private") && event["text"] == answer);
        texts.extend([before, during, after, answer]);
        devices.click("#conversations li button");
        devices.until(&format!("{PRIVATE_LINES}.join() === '{}'", texts.join(",")));
        devices.until("document.querySelectorAll('#people li').length === 4");
        devices.click("#everyone");
    }
}

#[test]
fn devices_share_the_position_the_open_calls_and_the_mutes() {
    let mesh = mesh(&["alice", "bob"]);
    let [alice, bob] = ["alice", "bob"].map(|name| mesh.peer(name));
    let token = add(alice, "ana");
    let Some(laptop) = sign_in(&page_of(alice), &token, DESK) else { return };
    laptop.types("#text", "/nick annie\n");
    laptop.shows("now called annie");
    laptop.run("document.hasFocus = () => false");
    bob.say("@ana look");
    (0..60).for_each(|number| _ = place_of(bob, &bob.say(&format!("line {number}"))));
    laptop.until("document.title.startsWith('(61) @')");
    laptop.run("delete document.hasFocus; dispatchEvent(new Event('focus'))");

    // The laptop has passed the call without showing it.
    let phone = sign_in(&page_of(bob), &token, PHONE).expect("there is a browser");
    for device in [&laptop, &phone] {
        device.until("document.title.startsWith('(1) @')");
    }
    click(&phone, "#next-call");
    laptop.until(ALL_READ);

    view(&phone, "group");
    click(&laptop, "[title~=bob]");
    bob.say("news");
    phone.until("document.title === '(1) Folkmoot'");
    click(&laptop, "#mute");
    laptop.shows("Unmute");
    click(&laptop, "#everyone");
    phone.until(&format!("{ALL_READ} && !document.querySelector('.unread')"));
    whisper(bob, "psst");
    phone.until("document.querySelector('.muted .tally') && document.title === 'Folkmoot'");
}

#[test]
fn only_what_was_before_somebodys_eyes_is_reported_as_read_until_the_member_answers() {
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    let Some(browser) = sign_in(&page_of(alice), &add(alice, "ana"), DESK) else { return };
    browser.run(
        "const ask = fetch;
         window.reports = [];
         window.now = Date.now;
         window.fetch = (path, options) => {
           const {messages = []} = JSON.parse(options?.body ?? '{}');
           if (messages.length && reports.push(messages.length) === 1) return Promise.reject(new TypeError('lost'));
           return ask(path, options);
         }",
    );
    let obstacles = [
        ("in another conversation", ""),
        ("without the focus", "document.hasFocus = () => false; document.querySelector('[title~=alice]').click()"),
        ("at an empty desk", "delete document.hasFocus; Date.now = () => now() + 600000"),
    ];
    for (earlier, (text, obstacle)) in obstacles.into_iter().enumerate() {
        browser.run(obstacle);
        whisper(alice, text);
        browser.until(&format!("document.title.startsWith('({})')", earlier + 1));
    }
    assert_eq!(browser.run("return reports"), json!([]));
    browser.press(SHIFT);
    browser.until(&format!("reports.join() === '3,3' && {ALL_READ}"));
}

#[test]
fn a_call_that_appears_just_after_the_last_input_is_not_reported_before_the_next() {
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    let Some(browser) = sign_in(&page_of(alice), &add(alice, "ana"), DESK) else { return };
    browser.run(
        "const ask = fetch;
         window.reports = [];
         window.fetch = (path, options) => (reports.push(JSON.parse(options?.body ?? '{}')), ask(path, options))",
    );
    browser.types("#text", "good night\n");
    alice.say("@ana the database is down");
    let index = place_of(alice, &alice.say("and later"));
    browser.until(&format!("reports.some(report => report.index >= {index})"));
    let is_reported = "reports.some(report => report.messages?.length)";
    assert_eq!(browser.run(&format!("return {is_reported}")), false);
    browser.press(SHIFT);
    browser.until(is_reported);
}

/// A member that returns with its disk and at its address.
fn durable(mesh: &Cluster, name: &str, disks: &Path) -> Launch {
    mesh.through_first(name).with("--web", ports::free()).with("--data-dir", disks.join(name).display())
}

/// Writes to ana, without waiting for the delivery.
fn whisper(from: &Peer, text: &str) {
    from.tell(json!({"do": "msg", "to": "ana", "text": text, "keep": true}));
}

impl Devices {
    fn sign_in(mesh: &Cluster, profile: &Path) -> Option<Self> {
        let token = add(mesh.peer("alice"), "ana");
        let chromium = sign_in(&page_of(mesh.peer("alice")), &token, DESK)?;
        let mut firefox = Firefox::open(&format!("{}#{token}", page_of(mesh.peer("bob"))), profile)?;
        firefox.click("#ask [value=yes]");
        firefox.until(IS_CONNECTED);
        Some(Self { chromium, firefox })
    }

    fn until(&mut self, expression: &str) {
        self.chromium.until_anywhere(expression);
        self.firefox.until(expression);
    }

    fn click(&mut self, selector: &str) {
        click(&self.chromium, selector);
        self.firefox.click(selector);
    }

    /// Takes each browser to its own member. One that has moved away opens its bookmark, and so has only the record.
    fn spread(&mut self, mesh: &Cluster) {
        let [alice, bob] = ["alice", "bob"].map(|name| page_of(mesh.peer(name)));
        let go = |page: &str| format!("if (location.href !== '{page}') setTimeout(() => location.replace('{page}'))");
        self.chromium.run(&go(&alice));
        self.firefox.run(&go(&bob));
        self.chromium.until_anywhere(&format!("location.href === '{alice}' && {IS_CONNECTED}"));
        self.firefox.until(&format!("location.href === '{bob}' && {IS_CONNECTED}"));
    }

    /// Reads in one browser, waits until the other has nothing unread, and answers.
    fn read_and_answer(&mut self, in_chromium: bool, answer: &str) {
        let began = Instant::now();
        if in_chromium {
            self.chromium.press(SHIFT);
            converse(&self.chromium, "carol");
        } else {
            self.firefox.click("#conversations li button");
        }
        self.until(ALL_READ);
        eprintln!("both are clear after {:?}", began.elapsed());
        testkit::timing("clearing the other device", began.elapsed(), IN_STEP);
        let keys = format!("{answer}\u{e007}");
        if in_chromium {
            self.chromium.types("#text", &keys);
        } else {
            self.firefox.types("#text", &keys);
        }
    }
}

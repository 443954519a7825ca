//! The page in real browsers.

use std::time::Duration;

use mesh_tests::browser::Browser;
use mesh_tests::{Cluster, Peer};
use serde_json::{Value, json};

use crate::mesh;

pub(crate) const DESK: (u32, u32) = (1280, 860);
pub(crate) const PHONE: (u32, u32) = (390, 780);

/// The key for the next element.
const TAB: char = '\u{e004}';

/// The time within which a line should stand in the browser, in the middle.
const SOON: Duration = Duration::from_millis(100);

pub(crate) fn open(peer: &Peer, size: (u32, u32)) -> Option<Browser> {
    let browser = Browser::open(&peer.ready().text("web"), size)?;
    browser.until("document.querySelector('#ring .member')");
    Some(browser)
}

/// Opens the page as somebody with the link for others, and joins under a name.
pub(crate) fn join(peer: &Peer, name: &str, size: (u32, u32)) -> Option<Browser> {
    let link = peer.ask(json!({"do": "web"})).text("link");
    let browser = Browser::open(&link, size)?;
    browser.until("document.querySelector('#join').open");
    browser.types("#join input", &format!("{name}\n"));
    browser.until("!document.querySelector('#join').open && document.querySelector('#people li')");
    Some(browser)
}

/// Returns the texts of the messages on the page.
pub(crate) fn lines(browser: &Browser) -> Vec<String> {
    let texts = browser.run("return [...document.querySelectorAll('#log p')].map(line => line.textContent)");
    serde_json::from_value(texts).expect("they are texts")
}

/// An expression for the texts of the open private conversation.
pub(crate) const PRIVATE_LINES: &str = "[...document.querySelectorAll('#whispers p')].map(line => line.textContent)";

/// Opens a private conversation from the list, once it is there.
pub(crate) fn converse(browser: &Browser, name: &str) {
    let entry =
        format!("[...document.querySelectorAll('.conversation bdi')].find(bdi => bdi.textContent === '{name}')");
    browser.until(&entry);
    browser.run(&format!("{entry}.click()"));
}

/// Returns true if a text is anywhere in the page, also out of sight.
pub(crate) fn holds(browser: &Browser, text: &str) -> bool {
    browser.run(&format!("return document.body.textContent.includes({})", json!(text))) == true
}

/// An expression that sends the line which Enter has held back after a move, and is true once nothing is held or in doubt.
pub(crate) const SENDS_HELD_LINE: &str = "!document.querySelector('#unsent button')?.click() && \
    document.querySelector('#unsent').hidden && document.querySelector('#gap').hidden";

/// Types `/exit`, and agrees to what the page says of it.
pub(crate) fn exit(browser: &Browser) {
    browser.run("document.querySelector('#text').value = ''");
    browser.types("#text", "/exit\n");
    browser.shows("revokes your sign-in on every device");
    browser.run("document.querySelector('#ask [value=yes]').click()");
}

#[test]
fn a_line_said_elsewhere_appears_in_the_browser() {
    let mesh = mesh(&["alice", "bob"]);
    let Some(browser) = open(mesh.peer("alice"), DESK) else { return };
    browser.run(
        "window.seen = {}; new MutationObserver(() => { for (const line of document.querySelectorAll('#log p')) \
         window.seen[line.textContent] ??= Date.now(); }).observe(document.querySelector('#log'), {childList: true})",
    );
    let mut delays: Vec<_> = (0..21).map(|number| delay(&mesh, &browser, &format!("line {number}"))).collect();
    delays.sort_unstable();
    let middle = Duration::from_millis(delays[delays.len() / 2]);
    eprintln!("a line stands in the browser after {middle:?} in the middle, {} ms at most", delays[20]);
    testkit::timing("median delivery to a browser", middle, SOON);
}

/// Says a line at bob. Returns the time in ms until the page shows it; author and browser have one clock.
fn delay(mesh: &Cluster, browser: &Browser, text: &str) -> u64 {
    mesh.peer("bob").say(text);
    browser.until(&format!("window.seen['{text}']"));
    let said = mesh.peer("alice").hears(text).text("sent_at");
    let delay = browser.run(&format!("return window.seen['{text}'] - Date.parse('{said}')"));
    delay.as_u64().unwrap_or(0)
}

#[test]
fn two_people_in_browsers_chat_and_outlive_the_leader() {
    let mesh = mesh(&["alice", "bob", "carol"]);
    let Some(bob) = open(mesh.peer("bob"), DESK) else { return };
    let dora = join(mesh.peer("carol"), "dora", PHONE).expect("there is a browser");
    bob.types("#text", "Who is awake?\n");
    dora.shows("Who is awake?");
    dora.types("#text", "I am\n");
    bob.shows("I am");
    bob.until("[...document.querySelectorAll('.place')].every(place => place.textContent.startsWith('#'))");
    bob.shows("alice leads");
    mesh.peer("alice").kill();
    bob.shows("bob leads");
    bob.until("document.querySelector('.member.leader .name').textContent === 'bob'");
    dora.shows("alice is gone");
    dora.types("#text", "/msg bob psst\n");
    bob.shows("psst");
    mesh.peer("carol").wait("dora", |event| event.is("message") && event["from"] == "dora");
    assert_eq!(mesh.peer("carol").count(|event| event["text"] == "psst"), 0, "a private line is for bob alone");
}

#[test]
fn a_page_says_that_its_member_hangs_and_comes_back_with_every_line_once() {
    let mesh = mesh(&["alice", "bob"]);
    let Some(browser) = open(mesh.peer("bob"), DESK) else { return };
    let alice = mesh.peer("alice");
    alice.say("before");
    browser.shows("before");
    mesh.peer("bob").stop();
    browser.until("!document.querySelector('#trouble').hidden");
    browser.shows("Your member is gone");
    alice.say("meanwhile");
    mesh.peer("bob").resume();
    browser.shows("meanwhile");
    browser.until("document.querySelector('#trouble').hidden");
    alice.say("at last");
    browser.shows("at last");
    let lines = browser.run("return [...document.querySelectorAll('#log p')].map(line => line.textContent)");
    assert_eq!(lines, json!(["before", "meanwhile", "at last"]));
}

#[test]
fn markup_in_names_and_texts_is_text() {
    let mesh = mesh(&["alice", "<b>&amp;</b>"]);
    let Some(browser) = open(mesh.peer("alice"), DESK) else { return };
    let text = "<script>window.hurt = 1</script><img src=x onerror='window.hurt = 2'>\u{202e}";
    mesh.peer("<b>&amp;</b>").say(text);
    browser.shows("<script>window.hurt = 1</script>");
    browser.shows("\\u{202e}");
    browser.shows("<b>&amp;</b>");
    assert_eq!(browser.run("return window.hurt ?? document.querySelectorAll('#log script, #log img').length"), 0);
    assert_eq!(browser.run("return location.href.includes('#')"), false, "the token leaves the address");
}

#[test]
fn a_proposal_is_decided_with_buttons() {
    let mesh = mesh(&["alice", "bob"]);
    let Some(browser) = open(mesh.peer("bob"), DESK) else { return };
    mesh.peer("alice").ask(json!({"do": "propose", "text": "Tea at five?"}));
    browser.until("document.querySelector('.proposal.open button')");
    browser.run("document.querySelector('.proposal.open button').click()");
    browser.until("document.querySelector('.proposal.accepted')");
    mesh.peer("alice").wait("accepted", |event| event.is("proposal") && event["state"] == "accepted");
}

#[test]
fn the_history_is_searched_from_the_page() {
    let mesh = mesh(&["alice"]);
    ["tea at five", "coffee", "more tea"].iter().for_each(|text| _ = mesh.peer("alice").say(text));
    let Some(browser) = open(mesh.peer("alice"), DESK) else { return };
    browser.shows("more tea");
    browser.types("#search input", "tea\n");
    browser.until("document.querySelectorAll('#found li').length === 2");
    browser.press('\u{e00d}');
    browser.until("document.querySelector('#found').hidden");
}

#[test]
fn a_phone_has_room_for_the_page_and_a_keyboard_reaches_everything() {
    let mesh = mesh(&["alice", "bob"]);
    let Some(browser) = open(mesh.peer("alice"), DESK) else { return };
    let unnamed = "return [...document.querySelectorAll('button, input, select, textarea')].filter(element => \
                   !(element.ariaLabel || element.textContent.trim() || element.hidden)).map(element => element.outerHTML)";
    assert_eq!(browser.run(unnamed), json!([]), "a screen reader can name everything");
    let reached = tabbed(&browser);
    for wanted in ["text", "everyone", "invite", "manage-people"] {
        assert!(reached.contains(&json!(wanted)), "{wanted}: {reached:?}");
    }
    let phone = join(mesh.peer("bob"), "dora", PHONE).expect("there is a browser");
    for view in ["chat", "group", "proposals"] {
        phone.run(&format!("document.querySelector('nav [data-view={view}]').click()"));
        let wide = phone.run("return document.documentElement.scrollWidth - innerWidth");
        assert_eq!(wide, 0, "{view} is as wide as the phone");
    }
}

#[test]
fn somebody_with_a_keyboard_alone_says_a_line() {
    let mesh = mesh(&["alice"]);
    let Some(browser) = open(mesh.peer("alice"), DESK) else { return };
    let mut presses = 0;
    while browser.run("return document.activeElement.id") != "text" {
        browser.press(TAB);
        presses += 1;
        assert!(presses < 20, "the text is out of reach");
    }
    ['H', 'i', '\u{e007}'].iter().for_each(|key| browser.press(*key));
    mesh.peer("alice").hears("Hi");
    browser.until("document.activeElement.id === 'text' && document.activeElement.value === ''");
}

#[test]
fn the_page_is_dark_on_a_dark_screen() {
    let mesh = mesh(&["alice"]);
    let Some(browser) = open(mesh.peer("alice"), DESK) else { return };
    let ground = |scheme: &str| {
        let feature = json!({"name": "prefers-color-scheme", "value": scheme});
        browser.develop("Emulation.setEmulatedMedia", &json!({"features": [feature]}));
        let colour = browser.run("return getComputedStyle(document.body).backgroundColor.match(/\\d+/g).map(Number)");
        colour[0].as_u64().expect("a colour has three numbers")
    };
    let (light, dark) = (ground("light"), ground("dark"));
    assert!(light > 200 && dark < 60, "{light} {dark}");
}

#[test]
fn one_drawing_shows_who_is_linked_to_whom_however_many_there_are() {
    let mesh = mesh(&["alice", "bob"]);
    let Some(browser) = open(mesh.peer("alice"), DESK) else { return };
    browser
        .until("document.querySelectorAll('svg').length === 1 && document.querySelectorAll('svg circle').length === 2");
    // The page believes in a group of this size. Alice has no link to the second member, and the fourth is not heard by
    // the third.
    browser.run(
        "const ask = fetch; window.fetch = async (path, options) => {
           const response = await ask(path, options);
           if (path !== 'do' || JSON.parse(options.body).do !== 'status') return response;
           const status = await response.json(), names = Array.from({length: window.size}, (_, n) => n ? `m${n}` : 'alice');
           const apart = [[0, 1], [1, 0], [2, 3]].map(String);
           const linked = (row, column) => row !== column && !apart.includes(String([row, column]));
           status.mesh = names.map((name, row) => ({name, linked: names.map((_, column) => linked(row, column))}));
           return new Response(JSON.stringify(status));
         }; window.size = 6",
    );
    browser.until("document.querySelectorAll('#ring .member').length === 6");
    let faults = "return ['relayed', 'one-way'].map(fault => document.querySelectorAll(`#ring .${fault}`).length)";
    assert_eq!(browser.run(faults), json!([1, 1]));
    browser.shows("2 of 15 links do not work");
    browser.run("window.size = 40");
    browser.until("document.querySelectorAll('#ring .cell').length === 2");
    browser.shows("2 of 780 links do not work");
    assert!(
        browser
            .run("return document.querySelector('#ring').ariaLabel")
            .to_string()
            .contains("40 members, led by alice")
    );
}

#[test]
fn separators_of_lines_are_text_too() {
    let mesh = mesh(&["alice", "bob"]);
    let Some(browser) = open(mesh.peer("alice"), DESK) else { return };
    mesh.say_to_all("bob", "one\u{2028}two\u{2029}three");
    browser.shows("three");
    browser.run("location.reload()");
    browser.shows("three");
}

#[test]
fn a_leader_that_has_another_name_still_leads_on_the_page() {
    let mesh = mesh(&["alice"]);
    let Some(browser) = open(mesh.peer("alice"), DESK) else { return };
    browser.shows("alice leads");
    mesh.peer("alice").ask(json!({"do": "nick", "name": "zoe"}));
    browser.shows("zoe leads");
}

#[test]
fn a_reload_keeps_private_lines_and_the_last_ones_said() {
    let mesh = mesh(&["alice", "bob"]);
    mesh.say_to_all("bob", "before the page");
    let Some(browser) = open(mesh.peer("alice"), DESK) else { return };
    mesh.peer("bob").ask(json!({"do": "msg", "to": "alice", "text": "psst"}));
    browser.shows("psst");
    browser.run("location.reload()");
    browser.shows("before the page");
    browser.shows("psst");
}

/// Presses Tab again and again. Returns the ids of the elements that get the focus.
fn tabbed(browser: &Browser) -> Vec<Value> {
    let step = |_| {
        browser.press(TAB);
        browser.run("return document.activeElement.id")
    };
    (0..20).map(step).collect()
}

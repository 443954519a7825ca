//! Every button can be pressed with a real mouse or finger, once, and its answer is seen.

#![cfg(test)]

use std::fs;

use mesh_tests::browser::Browser;
use mesh_tests::http::Visitor;
use mesh_tests::places::{place_of, until_voters};
use serde_json::json;

use crate::browsing::{DESK, PHONE, join, open};
use crate::crew::assert_refused;
use crate::rooms::must;
use crate::signing_in::{AGREE, add};
use crate::working::{click, drop_file, view};
use crate::{mesh, mesh_apart};

const ENTER: char = '\u{e007}';

/// Waits until a text is in an element that nothing covers.
fn until_in_sight(browser: &Browser, selector: &str, text: &str) {
    browser.until(&format!(
        "[...document.querySelectorAll('{selector}')].some(each => {{
           const {{ x, y, width, height }} = each.getBoundingClientRect();
           return each.textContent.includes('{text}') && each.contains(document.elementFromPoint(x + width / 2, y + height / 2));
         }})"
    ));
}

#[test]
fn the_buttons_of_a_message_cover_no_link_and_no_save() {
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    for name in ["Quarterly report 2026 final.pdf", "a.txt", "The minutes of the meeting on the budget, signed.pdf"] {
        fs::write(mesh.path(name), name).unwrap();
        must(alice, json!({"do": "send", "path": mesh.path(name)}));
    }
    for words in [0, 4, 8, 12] {
        alice.say(&format!("{}https://example.org/a/rather/long/path/to/the/runbook/{words}", "word ".repeat(words)));
    }
    place_of(alice, &alice.say("no link here"));
    let Some(browser) = open(alice, DESK) else { return };
    browser.shows("no link here");
    browser.run(
        "window.targets = [...document.querySelectorAll('#log .file button, #log a')];
         targets.forEach((target, number) => (target.dataset.number = number));
         addEventListener('click', event => {
           const pressed = event.target.closest('a, button');
           window.pressed = pressed?.dataset.number ?? pressed?.name;
           event.preventDefault();
           event.stopPropagation();
         }, true)",
    );
    assert_eq!(browser.run("return targets.length"), 7);
    for size in [DESK, (1440, 900), PHONE] {
        browser.resize(size);
        let press = if size == PHONE { Browser::tap } else { Browser::click };
        // Both directions, because the buttons of the message before stay while it has the focus.
        for number in (0..7).chain((0..7).rev()) {
            press(&browser, &format!("[data-number='{number}']"));
            browser.until(&format!("window.pressed === '{number}'"));
            let line = format!(".line:has([data-number='{number}'])");
            press(&browser, &format!("{line} time"));
            press(&browser, &format!("{line} [name=reply]"));
            browser.until("window.pressed === 'reply'");
        }
    }
}

#[test]
fn a_proposal_without_a_quorum_is_made_once_and_answered_on_its_own_screen() {
    let mesh = mesh_apart(&["alice", "bob", "carol"]);
    until_voters(&mesh, 3);
    let [alice, bob, carol] = ["alice", "bob", "carol"].map(|name| mesh.peer(name));
    let Some(browser) = open(alice, PHONE) else { return };
    view(&browser, "proposals");
    for peer in [bob, carol] {
        peer.stop();
    }
    browser.types("#propose input", "tea?");
    browser.tap("#propose button");
    browser.tap("#propose button");
    until_in_sight(&browser, "#proposals > p", "no quorum");
    browser.tap("#propose button");
    for peer in [bob, carol] {
        peer.resume();
    }
    place_of(alice, &alice.say("back"));
    assert_eq!(alice.ask(json!({"do": "proposals"}))["proposals"].as_array().unwrap().len(), 1);
}

#[test]
fn the_buttons_for_votes_stay_after_a_new_name() {
    let mesh = mesh(&["alice", "bob"]);
    let [alice, bob] = ["alice", "bob"].map(|name| mesh.peer(name));
    let Some(browser) = open(alice, DESK) else { return };
    must(bob, json!({"do": "propose", "text": "tea?"}));
    browser.types("#text", "/nick alicia\n");
    browser.shows("You are alicia");
    browser.reload();
    click(&browser, ".proposal button:not(.quiet)");
    bob.wait("the outcome", |event| event["state"] == "accepted");
}

#[test]
fn an_error_is_seen_far_back_in_a_room_and_advises_no_shell_command() {
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    let said: Vec<_> = (0..80).map(|number| alice.say(&format!("line {number}"))).collect();
    place_of(alice, &said[79]);
    let Some(browser) = open(alice, DESK) else { return };
    browser.types("#text", "/reply 999 hello\n");
    browser.shows(": /history shows the messages");
    browser.run("document.querySelector('#scroll').scrollTop = 0");
    browser.until("!document.querySelector('#latest').hidden");

    browser.types("#search input", "???\n");
    until_in_sight(&browser, "#found h2", "Nothing was searched");
    click(&browser, "#found button");
    browser.run("window.fetch = () => Promise.reject()");
    browser.click("#invite");
    until_in_sight(&browser, "#toast", "does not answer");
}

#[test]
fn a_double_tap_makes_one_account_and_no_name_may_imitate_it() {
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    let Some(browser) = open(alice, DESK) else { return };
    click(&browser, "#manage-people");
    browser.types("#add-person input", "ben");
    browser.run(
        "const ask = fetch, button = document.querySelector('#add-person button');
         window.additions = 0;
         window.fetch = (path, options) => ((additions += options?.body?.includes('\"add\"') ?? 0), ask(path, options));
         button.click();
         button.click()",
    );
    browser.shows("This link is a password");
    assert_eq!(browser.run("return additions"), 1);

    add(alice, "ana");
    let url = Visitor::with_link(&alice.ask(json!({"do": "web"})).text("link"));
    // The first letter is Cyrillic.
    assert_refused(&url, &json!({"do": "join", "name": "аna"}), "name_in_use", "looks like that of ana");
    assert_refused(&url.join("eve"), &json!({"do": "nick", "name": "аna"}), "name_in_use", "");
    assert_refused(&Visitor::owner(alice), &json!({"do": "person", "add": "аna"}), "name_in_use", "looks like");
}

#[test]
fn only_a_button_sends_a_file_that_may_tell_its_location() {
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    let Some(browser) = join(alice, "dora", DESK) else { return };
    drop_file(&browser, "clip.mp4", "....ftypmp42");
    browser.shows("may contain where it was taken");
    browser.press(ENTER);
    assert_eq!(browser.run("return document.querySelector('#ask').open"), true);
    browser.click(AGREE);
    assert_eq!(alice.wait("the file", |event| event.is("message"))["file"]["name"], "clip.mp4");
}

//! The page keeps the habits of other chats: Markdown, Enter, and typing without aiming.

use serde_json::json;

use crate::browsing::{DESK, open};
use crate::mesh;
use crate::rooms::until_all;
use crate::working::{GIF, drop_file};

const ENTER: char = '\u{e007}';

#[test]
fn lists_quotes_and_named_links_are_shown_as_such() {
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    let Some(browser) = open(alice, DESK) else { return };
    alice.say("- one\n- **two** @alice\n3. three\n> said\n[the runbook](https://wiki.example/a_(b))");
    until_all(&browser, ".bubble ul li", "textContent", &["one", "two @alice"]);
    until_all(&browser, ".bubble ol li[value=\"3\"]", "textContent", &["three"]);
    until_all(&browser, ".bubble blockquote", "textContent", &["said"]);
    until_all(&browser, ".bubble a", "href", &["https://wiki.example/a_(b)"]);
    browser.shows("the runbook (wiki.example)");
    alice.say("- old\n+ new");
    browser.shows("- old");
}

#[test]
fn a_line_with_any_other_sign_of_a_list_stays_as_it_was_written() {
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    let Some(browser) = open(alice, DESK) else { return };
    for text in ["* alice is getting coffee", "* * * * * /usr/bin/job", "*/5 * * * * job", "1) first", "007. Bond"] {
        alice.say(text);
        browser.shows(text);
    }
}

#[test]
fn hostile_markdown_stays_text_and_a_link_reveals_its_host() {
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    let Some(browser) = open(alice, DESK) else { return };
    for (text, shown) in [
        ("[a](javascript:window.ran=1)", "[a](javascript:window.ran=1)"),
        ("[b](data:text/html,x)", "[b](data:text/html,x)"),
        ("[c](//evil.example)", "[c](//evil.example)"),
        ("- <img src=x onerror=window.ran=1>", "<img src=x onerror=window.ran=1>"),
        ("> <script>window.ran=1</script>", "<script>window.ran=1</script>"),
        ("[<b>d</b>](https://evil.example)", "<b>d</b> (evil.example)"),
        ("![e](https://evil.example/pixel.gif)", "!e (evil.example)"),
        ("[https://bank.example](https://evil.example)", "https://bank.example (evil.example)"),
        ("[f](https://bank.example@evil.example/)", "f (evil.example)"),
        ("[g](https://bаnk.example)", "g (xn--bnk-6cd.example)"),
        ("`[h](https://evil.example)`", "[h](https://evil.example)"),
    ] {
        alice.say(text);
        browser.shows(shown);
    }
    for text in ["> ".repeat(8000), "[".repeat(16_000), "[a](https://b(".repeat(1000), "- a\n".repeat(4000)] {
        alice.say(&text);
    }
    alice.say("still alive");
    browser.shows("still alive");
    assert_eq!(
        browser.run("return document.querySelector('.bubble p :is(img, script, b)') ?? window.ran"),
        json!(null)
    );
    let schemes = "return [...new Set([...document.querySelectorAll('.bubble a')].map(link => link.protocol))]";
    assert_eq!(browser.run(schemes), json!(["https:"]));
}

#[test]
fn typing_anywhere_goes_to_the_message_box_and_enter_in_an_open_fence_adds_a_line() {
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    let Some(browser) = open(alice, DESK) else { return };
    browser.run("document.activeElement.blur()");
    for key in "```\nls\n```\n".chars() {
        browser.press(if key == '\n' { ENTER } else { key });
    }
    assert_eq!(alice.wait("the message", |event| event.is("message"))["text"], "```\nls\n```");
}

#[test]
fn enter_sends_a_picture_that_waits_for_its_question() {
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    let Some(browser) = open(alice, DESK) else { return };
    drop_file(&browser, "graph.gif", GIF);
    browser.until("document.querySelector('#ask').open");
    browser.press(ENTER);
    alice.wait("the picture", |event| event.is("message") && event["file"]["name"] == "graph.gif");
}

//! The chat's features on the page.

use std::fs;

use mesh_tests::browser::Browser;
use mesh_tests::places::place_of;
use mesh_tests::{Cluster, program};
use serde_json::json;

use crate::browsing::{DESK, PHONE, converse, join, lines, open};
use crate::crew::durable_mesh;
use crate::mesh;

/// A picture of one pixel.
pub(crate) const GIF: &str = "GIF89a\x01\0\x01\0\0\0\0,\0\0\0\0\x01\0\x01\0\0\x02\x02D\x01\0;";

pub(crate) fn click(browser: &Browser, selector: &str) {
    browser.until(&format!("document.querySelector('{selector}')?.checkVisibility()"));
    browser.run(&format!("document.querySelector('{selector}').click()"));
}

/// Switches to a part of a phone's page, through the drawer.
pub(crate) fn view(browser: &Browser, part: &str) {
    click(browser, "#menu");
    click(browser, &format!("nav [data-view={part}]"));
}

/// Returns the source of axe-core. Without it, the test says that it is skipped.
pub(crate) fn axe() -> Option<String> {
    let source = fs::read_to_string(program::root().join(".ci/page/node_modules/axe-core/axe.min.js"));
    source.inspect_err(|_| testkit::skip("axe-core is missing (scripts/check page)".to_owned())).ok()
}

pub(crate) fn drop_file(browser: &Browser, name: &str, content: &str) {
    browser.run(&format!(
        "const dataTransfer = new DataTransfer(); dataTransfer.items.add(new File([{}], {}));
         document.body.dispatchEvent(new DragEvent('drop', {{dataTransfer, bubbles: true}}))",
        json!(content),
        json!(name)
    ));
}

#[test]
fn a_mention_is_completed_and_highlighted_and_a_mistyped_command_sends_nothing() {
    let mesh = mesh(&["alice", "bob"]);
    let Some(browser) = open(mesh.peer("alice"), DESK) else { return };
    browser.types("#text", "@b\tcan you look?\n");
    mesh.peer("bob").hears("@bob can you look?");
    mesh.peer("bob").say("yes, @Alice; `@alice` is code");
    browser.until("document.querySelectorAll('.calls mark.me').length === 1");
    browser.types("#text", "@mgs bob hunter2\n");
    browser.shows("did you mean");
    assert_eq!(mesh.peer("alice").count(|event| event.is("message")), 2);
}

#[test]
fn a_retraction_clears_the_message_its_quote_and_its_search_result() {
    let mesh = mesh(&["alice", "bob"]);
    let Some(browser) = join(mesh.peer("alice"), "dora", DESK) else { return };
    browser.types("#text", "hunter2\n");
    click(&browser, "[name=reply]");
    browser.types("#text", "oops\n");
    let bob = mesh.peer("bob");
    assert_eq!(bob.hears("oops")["reply_to"], bob.hears("hunter2")["id"]);
    browser.until("document.querySelector('#log .quote')?.textContent === 'dora hunter2'");
    browser.types("#search input", "hunter2\n");
    browser.until("document.querySelector('#found li')");
    click(&browser, "[name=retract]");
    click(&browser, "#ask [value=yes]");
    browser.until("![...document.querySelectorAll('li')].some(line => line.textContent.includes('hunter2'))");
}

#[test]
fn code_keeps_its_text_and_has_a_button_that_copies_it() {
    let mesh = mesh(&["alice"]);
    let Some(browser) = open(mesh.peer("alice"), DESK) else { return };
    mesh.peer("alice").say("run\n```sh\nif x; then\n\t<b>`y`\n```\nor `ls`");
    click(&browser, ".block .copy");
    let code =
        "return [...document.querySelectorAll('#log code'), getSelection()].map(code => code.textContent ?? `${code}`)";
    assert_eq!(browser.run(code), json!(["if x; then\n\t<b>`y`", "ls", "if x; then\n\t<b>`y`"]));
}

#[test]
fn the_copy_button_says_whether_the_browser_has_copied() {
    let mesh = mesh(&["alice"]);
    let Some(browser) = open(mesh.peer("alice"), DESK) else { return };
    mesh.peer("alice").say("```\nls\n```");
    browser.until("document.querySelector('.copy')");
    // A page on plain HTTP has no clipboard object.
    browser.run("Object.defineProperty(navigator, 'clipboard', {value: undefined})");
    for (succeeds, label) in [(true, "Copied"), (false, "Not copied")] {
        browser.run(&format!("document.execCommand = () => {succeeds}"));
        let press = "const copier = document.querySelector('.copy');
            return copier.onclick().then(() => copier.ariaLabel)";
        assert_eq!(browser.run(press), label);
    }
}

#[test]
fn only_pictures_are_rendered_and_no_file_goes_out_from_a_private_draft() {
    let mesh = mesh(&["alice", "bob"]);
    let Some(browser) = join(mesh.peer("alice"), "dora", DESK) else { return };
    let svg = "<svg xmlns='http://www.w3.org/2000/svg' onload='window.hurt = 1'/>";
    for (count, (name, content)) in [("../<img src=x>.png", svg), ("dot.txt", GIF)].into_iter().enumerate() {
        drop_file(&browser, name, content);
        click(&browser, "#ask [value=yes]");
        browser.until(&format!("document.querySelectorAll('.file').length > {count}"));
    }
    browser.until("document.querySelector('.file img')?.naturalWidth === 1");
    assert_eq!(browser.run("return window.hurt ?? document.querySelectorAll('#log :is(img, svg)').length"), 1);
    let first = mesh.peer("bob").wait("a file", |event| event.is("message"));
    assert!(first["from"] == "dora" && !first["file"]["name"].to_string().contains('/'), "{first:?}");
    click(&browser, ".person:enabled");
    drop_file(&browser, "secret.txt", "psst");
    browser.shows("a file goes to everyone");
}

#[test]
fn a_private_message_shows_that_it_waits_and_that_it_is_delivered() {
    let mut mesh = durable_mesh(&["alice", "bob"]);
    let Some(browser) = open(mesh.peer("alice"), DESK) else { return };
    mesh.leave("bob");
    browser.shows("is leaving");
    browser.types("#text", "@msg bob psst\n");
    converse(&browser, "bob");
    browser.shows("waiting");
    mesh.join("bob").wait("the message", |event| event.is("private"));
    browser.shows("delivered");
}

#[test]
fn the_page_scrolls_both_ways_in_a_bounded_window_and_a_quote_jumps_far_back() {
    let (home, mut mesh) = (tempfile::tempdir().unwrap(), Cluster::empty());
    let alice = mesh.start(mesh.launch("alice").with("--web", 0).with("--data-dir", home.path().display()));
    let ids: Vec<_> = (0..900).map(|number| alice.say(&number.to_string())).collect();
    place_of(alice, &alice.ask(json!({"do": "say", "text": "900", "reply_to": ids[300]})).text("message"));
    let Some(browser) = join(alice, "dora", DESK) else { return };
    let scroll = |top: u32, text: &str| {
        let has = format!("[...document.querySelectorAll('#log p')].some(line => line.textContent === '{text}')");
        browser.until(&format!("(document.querySelector('#scroll').scrollTop = {top}, {has})"));
        let numbers: Vec<u32> = lines(&browser).iter().map(|line| line.parse().unwrap()).collect();
        assert!(numbers.len() <= 400 && numbers.windows(2).all(|pair| pair[0] + 1 == pair[1]), "{numbers:?}");
    };
    scroll(0, "0");
    let before = lines(&browser);
    alice.say("901");
    browser.shows("1 new");
    assert_eq!(lines(&browser), before, "a new message moves no reader");
    scroll(1_000_000, "901");
    click(&browser, "#log .quote");
    browser.until("document.activeElement.querySelector('p')?.textContent === '300'");
    click(&browser, "#latest");
    browser.shows("901");
}

#[test]
fn a_phone_follows_under_its_keyboard_and_keeps_its_draft_and_counts_private_messages() {
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    let Some(browser) = join(alice, "dora", PHONE) else { return };
    (0..40).for_each(|number| _ = alice.say(&format!("line {number}")));
    browser.shows("line 39");
    let screen = json!({"width": 390, "height": 400, "deviceScaleFactor": 1, "mobile": true});
    browser.develop("Emulation.setDeviceMetricsOverride", &screen);
    alice.say("below");
    browser.shows("below");
    browser.until("document.querySelector('#log').lastChild.getBoundingClientRect().bottom < 400");
    browser.types("#text", "にほん");
    browser.run(
        "document.querySelector('#text').dispatchEvent(new KeyboardEvent('keydown', {key: 'Enter', keyCode: 229}))",
    );
    browser.run("location.reload()");
    browser.until("document.querySelector('#people li') && document.querySelector('#text').value === 'にほん'");
    view(&browser, "group");
    alice.ask(json!({"do": "msg", "to": "dora", "text": "psst"}));
    browser.until("document.title.startsWith('(1)') && document.querySelector('#conversations li .tally')");
    view(&browser, "chat");
    converse(&browser, "alice");
    browser.until("document.title === 'Folkmoot' && document.querySelector('.unread.private')");
}

#[test]
fn axe_finds_nothing_serious_on_a_phone_or_a_desktop_in_light_or_dark() {
    let Some(axe) = axe() else { return };
    let mesh = mesh(&["alice", "bob"]);
    let bob = mesh.peer("bob");
    let question = bob.say("@dora see https://example.org and `ls`\n```\ncode\n```");
    bob.ask(json!({"do": "say", "text": "@bob yes", "reply_to": question}));
    bob.ask(json!({"do": "propose", "text": "Tea?"}));
    for (name, size) in [("dora", DESK), ("emil", PHONE)] {
        let Some(browser) = join(mesh.peer("alice"), name, size) else { return };
        bob.ask(json!({"do": "msg", "to": name, "text": "psst"}));
        browser.types("#text", "@bob mine\n@members\n@");
        browser.shows("priority");
        browser.run(&axe);
        for scheme in ["light", "dark"] {
            let feature = json!({"name": "prefers-color-scheme", "value": scheme});
            browser.develop("Emulation.setEmulatedMedia", &json!({"features": [feature]}));
            for button in [
                "#everyone",
                "#conversations li button",
                "nav [data-view=group]",
                "nav [data-view=proposals]",
                "#alerts",
            ] {
                let found = browser.run(&format!(
                    "document.querySelector('#ask').close(); document.querySelector('{button}').click();
                     return axe.run().then(({{violations}}) => violations
                       .filter(({{impact}}) => ['serious', 'critical'].includes(impact))
                       .flatMap(({{id, nodes}}) => nodes.map(({{html, failureSummary}}) => [id, html, failureSummary])))"
                ));
                assert_eq!(found, json!([]), "{name}, {scheme}, {button}");
            }
        }
    }
}

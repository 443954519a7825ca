//! The page gives away no location, keeps a private answer private, and acknowledges only what its owner could see.

use mesh_tests::browser::Browser;
use mesh_tests::places::place_of;
use mesh_tests::{Peer, Seed};
use serde_json::{Value, json};

use crate::browsing::{DESK, converse, exit, holds, join, open};
use crate::mesh;
use crate::working::click;

/// Opens a page that has the functions of `photos.js`.
fn open_with_photos(peer: &Peer) -> Option<Browser> {
    let browser = open(peer, DESK)?;
    browser.run(include_str!("photos.js"));
    Some(browser)
}

/// Sends the content that an expression gives, after a question with a text. Returns an expression for what is stored.
fn send(browser: &Browser, peer: &Peer, [way, name, content]: [&str; 3], question: &str) -> String {
    browser.run(&format!("photos.give('{way}', '{name}', {content})"));
    browser.until("document.querySelector('#ask').open");
    browser.shows(question);
    browser.run("document.querySelector('#ask [value=yes]').click()");
    let message = peer.wait(name, |event| event.is("message") && event["file"]["name"] == name);
    format!("photos.stored({})", message["file"]["id"])
}

/// Clicks the reply button of the line with a text.
fn reply_to(browser: &Browser, text: &str) {
    let line = format!("[...document.querySelectorAll('#log .line')].find(line => line.innerText.includes('{text}'))");
    browser.until(&line);
    browser.run(&format!("{line}.querySelector('[name=reply]').click()"));
}

/// Returns the label of the chosen readers, and the draft.
pub(crate) fn draft(browser: &Browser) -> Value {
    browser.run("return [document.querySelector('#to').textContent, document.querySelector('#text').value]")
}

#[test]
fn a_photo_loses_its_location_and_keeps_its_pixels_and_its_orientation() {
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    let Some(browser) = open_with_photos(alice) else { return };
    for (way, format) in [("change", "jpeg"), ("paste", "png"), ("drop", "webp")] {
        assert_eq!(browser.run(&format!("return photos.faults('{format}')")), json!([]), "{format}");
        let (name, photo) = (format!("{way}.bin"), format!("photos.photo('{format}', 1)"));
        let stored =
            send(&browser, alice, [way, name.as_str(), photo.as_str()], &format!("metadata are removed from {name}"));
        let is_plain = format!("return {stored}.then(content => content === photos.plain('{format}'))");
        assert_eq!(browser.run(&is_plain), true, "{format}");
    }
}

#[test]
fn other_files_stay_as_they_are_and_the_question_names_those_that_may_hold_a_location() {
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    let Some(browser) = open_with_photos(alice) else { return };
    for (name, content, may_hold) in [
        ("truncated", "photos.photo('jpeg').slice(0, 300)", true),
        ("heic", r"'\0\0\0\x18ftypheic' + photos.PLACE", true),
        ("tiff", r"'II*\0' + photos.PLACE", true),
        ("notes.txt", "photos.PLACE", false),
    ] {
        let stored = send(&browser, alice, ["drop", name, content], name);
        let warns = "return document.querySelector('#ask').textContent.includes('may contain where it was taken')";
        assert_eq!(browser.run(warns), may_hold, "{name}");
        assert_eq!(browser.run(&format!("return {stored}.then(stored => stored === {content})")), true, "{name}");
    }
    browser.run("Blob.prototype.arrayBuffer = () => Promise.reject(new Error()); photos.give('drop', 'gone.jpg', 'x')");
    browser.shows("Nothing was sent: gone.jpg cannot be read");
}

#[test]
fn a_damaged_photo_is_cleaned_or_left_alone_and_never_stops_the_page() {
    let seed = Seed::from_env("FUZZ_SEED").number();
    println!("to replay: FUZZ_SEED={seed}");
    let mesh = mesh(&["alice"]);
    let Some(browser) = open_with_photos(mesh.peer("alice")) else { return };
    let cleaned = browser.run(&format!("return photos.mutate({}, 600)", seed % (1 << 32)));
    assert!(cleaned.as_u64().is_some_and(|count| (60..540).contains(&count)), "both outcomes occur: {cleaned}");
}

#[test]
fn a_private_reply_reaches_the_person_and_not_the_next_holder_of_the_name() {
    let mesh = mesh(&["alice", "bob", "carol"]);
    let [alice, bob, carol] = ["alice", "bob", "carol"].map(|name| mesh.peer(name));
    let Some(browser) = open(alice, DESK) else { return };
    bob.ask(json!({"do": "msg", "to": "alice", "text": "the code?"}));
    bob.ask(json!({"do": "nick", "name": "robert"}));
    browser.shows("bob is now called robert");
    carol.ask(json!({"do": "nick", "name": "bob"}));
    browser.shows("carol is now called bob");
    for answer in ["it is 4711", "or 4712"] {
        converse(&browser, "robert");
        assert_eq!(draft(&browser), json!(["Only robert", ""]));
        browser.types("#text", &format!("{answer}\n"));
        bob.wait(answer, |event| event.is("private") && event["text"] == answer);
        click(&browser, "#everyone");
    }
    browser.types("#text", "/msg bob or 4713\n");
    browser.shows("bob may not be the person you mean");
    click(&browser, "#ask .buttons .quiet");
    browser.shows("Nothing was sent");
    assert_eq!(draft(&browser), json!(["Everyone", "/msg bob or 4713"]));
    assert_eq!(carol.count(|event| event.is("private") || event.is("message")), 0);
}

#[test]
fn each_conversation_keeps_its_own_draft_and_nothing_in_a_private_one_goes_public() {
    let mesh = mesh(&["alice", "bob", "carol"]);
    let Some(browser) = open(mesh.peer("alice"), DESK) else { return };
    mesh.peer("bob").say("in public");
    for name in ["bob", "carol"] {
        mesh.peer(name).ask(json!({"do": "msg", "to": "alice", "text": format!("from {name}")}));
    }
    reply_to(&browser, "in public");
    browser.types("#text", "for all");
    for name in ["bob", "carol"] {
        converse(&browser, name);
        assert_eq!(draft(&browser), json!([format!("Only {name}"), ""]));
        browser.until("document.querySelector('#replying').hidden");
        browser.types("#text", &format!("for {name}"));
    }
    browser.run("window.isOld = true; location.reload()");
    browser.until_anywhere("!window.isOld && document.querySelector('#people li')");
    assert_eq!(draft(&browser), json!(["Only carol", "for carol"]));
    click(&browser, "#everyone");
    assert_eq!(draft(&browser), json!(["Everyone", "for all"]));
    browser.until("!document.querySelector('#replying').hidden");
    converse(&browser, "bob");
    browser.types("#text", "\n@carol is late\n@all of it\n/reply #1 no\n/topic secret\n");
    for text in ["for bob", "@carol is late", "@all of it", "/reply #1 no", "/topic secret"] {
        mesh.peer("bob").wait(text, |event| event.is("private") && event["text"] == text);
    }
    assert_eq!(mesh.peer("carol").count(|event| event["from"] == "alice"), 0);
}

#[test]
fn the_owner_acknowledges_private_messages_only_in_a_visible_tab() {
    let mesh = mesh(&["alice", "bob"]);
    let Some(browser) = open(mesh.peer("alice"), DESK) else { return };
    let whisper = |text: &str| mesh.peer("bob").tell(json!({"do": "msg", "to": "alice", "text": text, "keep": true}));
    let hide_and_record = "window.isHidden = true; window.seen = []; const ask = fetch;
        Object.defineProperty(document, 'hidden', {get: () => isHidden});
        window.fetch = (path, options) => {
          const command = JSON.parse(options?.body ?? '{}');
          if (command.do === 'seen') seen.push(command.message);
          return ask(path, options);
        }";
    let only_the_last = "seen.length === 1 && seen[0] === [...document.querySelectorAll('.line')].at(-1).dataset.id";
    browser.run(hide_and_record);
    for text in ["first", "second"] {
        whisper(text);
        browser.shows(text);
    }
    converse(&browser, "bob");
    assert_eq!(browser.run("return seen"), json!([]));
    // After the reload, the messages come with the stream's opening.
    browser.develop("Page.addScriptToEvaluateOnNewDocument", &json!({"source": hide_and_record}));
    browser.run("window.isOld = true; location.reload()");
    browser.until_anywhere("!window.isOld && document.querySelector('#ring .member')");
    assert_eq!(browser.run("return seen"), json!([]));
    browser.run("isHidden = false; document.dispatchEvent(new Event('visibilitychange'))");
    browser.until(only_the_last);
    browser.run("seen = []");
    whisper("third");
    browser.until(only_the_last);
}

#[test]
fn a_private_command_as_a_phone_types_it_stays_private() {
    let mesh = mesh(&["alice", "bob"]);
    let [alice, bob] = ["alice", "bob"].map(|name| mesh.peer(name));
    let Some(browser) = open(alice, DESK) else { return };
    for start in ["／msg bob", "＠msg bob", "/ msg bob", "/msg @bob"] {
        let text = format!("by {start}");
        browser.run(&format!("const text = document.querySelector('#text'); text.value = '{start} {text}'"));
        browser.run("document.querySelector('#compose').requestSubmit()");
        bob.wait(&text, |event| event.is("private") && event["text"] == text);
    }
}

#[test]
fn a_flood_of_private_lines_does_not_displace_the_line_of_somebody_else() {
    let mesh = mesh(&["alice", "bob", "carol"]);
    let [alice, bob, carol] = ["alice", "bob", "carol"].map(|name| mesh.peer(name));
    let Some(browser) = open(alice, DESK) else { return };
    bob.ask(json!({"do": "msg", "to": "alice", "text": "my answer"}));
    browser.shows("my answer");
    for number in 1..=210 {
        carol.ask(json!({"do": "msg", "to": "alice", "text": format!("flood {number}")}));
        // A loaded machine needs longer for the whole flood than one wait allows.
        if number % 10 == 0 {
            browser.shows(&format!("flood {number}"));
        }
    }
    browser.shows("my answer");
    browser.run("window.isOld = true; location.reload()");
    browser.until_anywhere("!window.isOld && document.querySelector('#people li')");
    browser.shows("my answer");
}

#[test]
fn the_question_before_a_retraction_quotes_the_message() {
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    let Some(browser) = open(alice, DESK) else { return };
    alice.say("this very line");
    browser.until("document.querySelector('[name=retract]')");
    browser.run("document.querySelector('[name=retract]').click()");
    browser.until("document.querySelector('#ask').innerText.includes('this very line')");
}

#[test]
fn a_private_message_behind_a_dialog_is_acknowledged_only_once_that_closes() {
    let mesh = mesh(&["alice", "bob"]);
    let Some(browser) = open(mesh.peer("alice"), DESK) else { return };
    click(&browser, ".person:enabled");
    browser.run(
        "const ask = fetch;
         window.isSeen = false;
         window.fetch = (path, options) => {
           isSeen ||= JSON.parse(options?.body ?? '{}').do === 'seen';
           return ask(path, options);
         };
         document.querySelector('#invite').click()",
    );
    browser.until("document.querySelector('#ask').open");
    mesh.peer("bob").tell(json!({"do": "msg", "to": "alice", "text": "psst", "keep": true}));
    browser.until("document.querySelector('.line.private')");
    assert_eq!(browser.run("return isSeen"), false);
    browser.run("document.querySelector('#ask').close()");
    browser.until("isSeen");
}

#[test]
fn a_tab_that_missed_a_sign_out_gives_the_next_guest_nothing_of_the_last() {
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    let Some(browser) = join(alice, "dora", DESK) else { return };
    alice.ask(json!({"do": "msg", "to": "dora", "text": "your mark"}));
    browser.shows("your mark");
    browser.types("#text", "my excuse");
    // This is all that remains of a second tab that the browser has unloaded.
    let kept = browser.run("return sessionStorage.getItem('tab')");
    exit(&browser);
    browser.until_anywhere("document.querySelector('#join')?.open");
    browser.types("#join input", "emil\n");
    browser.until("document.querySelector('#people li')");
    let source = format!("sessionStorage.setItem('tab', {kept})");
    browser.develop("Page.addScriptToEvaluateOnNewDocument", &json!({"source": source}));
    browser.run("window.isOld = true; location.reload()");
    browser.until_anywhere("!window.isOld && document.querySelector('#people li')");
    assert!(!holds(&browser, "your mark"));
    assert_eq!(draft(&browser), json!(["Everyone", ""]));
}

#[test]
fn a_private_draft_does_not_pass_to_the_next_holder_of_the_name() {
    let mesh = mesh(&["alice", "bob", "carol"]);
    let [alice, bob, carol] = ["alice", "bob", "carol"].map(|name| mesh.peer(name));
    let Some(browser) = open(alice, DESK) else { return };
    // The request is held back until the name has changed hands.
    browser.run(
        "const ask = fetch, held = new Promise(resolve => (window.release = resolve));
         window.fetch = (...request) => held.then(() => ask(...request));
         document.querySelector('.person:enabled').click()",
    );
    browser.types("#text", "first\n");
    bob.ask(json!({"do": "nick", "name": "robert"}));
    carol.wait("the free name", |event| event.is("renamed") && event["to"] == "robert");
    carol.ask(json!({"do": "nick", "name": "bob"}));
    browser.until("document.querySelector('#log').textContent.includes('carol is now called bob')");
    browser.run("release()");
    bob.wait("the message", |event| event.is("private"));
    browser.shows("first");
    bob.kill();
    browser.until("document.querySelector('#private small').textContent === 'Away'");
    carol.wait("the departure", |event| event.is("left"));
    carol.ask(json!({"do": "nick", "name": "robert"}));
    browser.until("document.querySelector('#people').textContent.includes('robert')");
    browser.types("#text", "second\n");
    browser.shows("robert may not be the person you mean");
    click(&browser, "#ask .buttons .quiet");
    browser.shows("Nothing was sent");
    assert_eq!(draft(&browser), json!(["Only the former robert", "second"]));
    assert_eq!(carol.count(|event| event.is("private")), 0);
}

#[test]
fn a_namesake_does_not_write_under_the_heading_of_their_predecessor() {
    let mut mesh = mesh(&["alice", "bob"]);
    for text in ["one", "two"] {
        place_of(mesh.peer("alice"), &mesh.peer("bob").say(text));
    }
    mesh.leave("bob");
    let third = mesh.join("bob").say("three");
    place_of(mesh.peer("alice"), &third);
    let Some(browser) = open(mesh.peer("alice"), DESK) else { return };
    browser.shows("three");
    let go_on = "return [...document.querySelectorAll('#log .line')].map(line => line.classList.contains('goes-on'))";
    assert_eq!(browser.run(go_on), json!([false, true, false]));
}

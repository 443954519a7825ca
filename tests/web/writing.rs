//! On the page, text arrives whole and reaches only the chosen readers.

use mesh_tests::http::Hook;
use mesh_tests::places::place_of;
use mesh_tests::{Cluster, ports};
use serde_json::json;

use crate::browsing::{DESK, join, open};
use crate::mesh;

#[test]
fn a_private_draft_follows_a_rename_and_stays_when_its_reader_leaves() {
    let mesh = mesh(&["alice", "carol"]);
    let Some(browser) = open(mesh.peer("alice"), DESK) else { return };
    let carol = mesh.peer("carol");
    browser.run("document.querySelector('.person:enabled').click()");
    carol.ask(json!({"do": "nick", "name": "zoe"}));
    browser.shows("Only zoe");
    browser.types("#text", "first\n");
    carol.wait("the message", |event| event.is("private"));
    browser.shows("first");
    carol.kill();
    browser.until("document.querySelector('#private small').textContent === 'Away'");
    browser.types("#text", "second\n");
    browser.shows("nothing was sent");
    browser.until("document.querySelector('#text').value === 'second'");
    assert_eq!(mesh.peer("alice").count(|event| event.is("message")), 0);
}

#[test]
fn a_paste_is_sent_and_shown_unchanged() {
    let mesh = mesh(&["alice"]);
    let Some(browser) = open(mesh.peer("alice"), DESK) else { return };
    let paste = "/exit\n\tשלום\u{200f} (see https://example.org/a_(b_(c))).";
    browser.run("document.querySelector('#text').focus()");
    browser.develop("Input.insertText", &json!({"text": paste}));
    browser.types("#text", "\n");
    browser.until(&format!("document.querySelector('.bubble p')?.textContent === {}", json!(paste)));
    assert_eq!(browser.run("return document.querySelector('.bubble a').href"), "https://example.org/a_(b_(c))");
}

#[test]
fn a_message_to_a_sleeping_page_is_not_reported_as_delivered() {
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    let Some(browser) = join(alice, "dora", DESK) else { return };
    let is_delivered = || alice.ask(json!({"do": "msg", "to": "dora", "text": "psst"}))["delivered"].clone();
    assert_eq!(is_delivered(), true);
    browser.develop("Page.setWebLifecycleState", &json!({"state": "frozen"}));
    assert_eq!(is_delivered(), false);
}

#[test]
fn the_page_shows_all_that_it_missed_while_its_member_restarted() {
    let (home, mut mesh) = (tempfile::tempdir().unwrap(), Cluster::empty());
    let without_page = mesh.launch("alice").with("--data-dir", home.path().display());
    let with_page = without_page.clone().with("--web", ports::free());
    let alice = mesh.start(with_page.clone());
    place_of(alice, &alice.say("before"));
    let Some(browser) = open(alice, DESK) else { return };
    browser.shows("before");
    alice.kill();
    let alice = mesh.start(without_page);
    (0..150).for_each(|number| _ = place_of(alice, &alice.say(&format!("missed {number}"))));
    alice.kill();
    mesh.start(with_page);
    browser.until("document.querySelectorAll('#log .line').length === 151");
}

#[test]
fn a_mention_in_italics_is_highlighted() {
    let mesh = mesh(&["alice", "bob"]);
    let Some(browser) = open(mesh.peer("bob"), DESK) else { return };
    mesh.peer("alice").say("_@bob_, _`db1` is full @all_");
    browser.until("[...document.querySelectorAll('#log p em > :last-child')].map(call => call.textContent).join() === '@bob,@all'");
}

#[test]
fn a_copied_command_keeps_the_marks_that_show_as_italics() {
    let mesh = mesh(&["alice"]);
    let Some(browser) = open(mesh.peer("alice"), DESK) else { return };
    mesh.peer("alice").say("rm _tmp_ *old*");
    browser.until("document.querySelector('#log p em')");
    let copy = "const line = document.querySelector('#log .bubble p'), clipboardData = new DataTransfer();
        document.activeElement.blur();
        getSelection().setBaseAndExtent(line.firstChild, 0, line.lastChild.firstChild, 3);
        document.dispatchEvent(new ClipboardEvent('copy', {clipboardData}));
        return [clipboardData.getData('text/plain'), line.textContent]";
    assert_eq!(browser.run(copy), json!(["rm _tmp_ *old*", "rm tmp old"]));
}

#[test]
fn a_formula_keeps_its_asterisks_and_underscores() {
    let mesh = mesh(&["alice"]);
    let Some(browser) = open(mesh.peer("alice"), DESK) else { return };
    for formula in
        ["|a|*|b|*|c|", "f'*g + f*(g')", "5!*3!*(2)", "50%*2*(3)", "90°*2*(1+x)", "{x}_{2}+{y}_{3}", "-_- ^_^ ^_^"]
    {
        mesh.peer("alice").say(formula);
        browser.shows(formula);
    }
}

#[test]
fn a_link_includes_the_json_in_its_query_but_not_the_quotes_around_it() {
    let mesh = mesh(&["alice"]);
    let Some(browser) = open(mesh.peer("alice"), DESK) else { return };
    let links =
        [r#"http://g.example/?left={"queries":[{"expr":"up"}]}&id=1"#, "http://a.example/", "http://b.example/"];
    mesh.peer("alice").say(&format!(r#"See "{}" and ["{}","{}"]"#, links[0], links[1], links[2]));
    browser.until("document.querySelector('#log a')");
    assert_eq!(
        browser.run("return [...document.querySelectorAll('#log a')].map(a => a.getAttribute('href'))"),
        json!(links)
    );
}

#[test]
fn the_page_highlights_the_mentions_that_the_member_reports() {
    let mesh = mesh(&["alice", "bob"]);
    let (alice, bob) = (mesh.peer("alice"), mesh.peer("bob"));
    let Some(browser) = open(bob, DESK) else { return };
    for (text, calls) in [
        ("ask @bob.citizen or @channel", false),
        ("请@bob看", true),
        ("http://127.0.0.1/，@here", true),
        ("\x1b[31m@all\x1b[0m", true),
    ] {
        place_of(bob, &alice.say(text));
        assert_eq!(bob.hears(text)["mention"] == true, calls, "{text:?}");
    }
    assert_eq!(Hook::create(alice, "prom").post(alice, "@everyone").status, 200);
    assert_eq!(bob.hears("@everyone")["mention"], true);
    browser.until("[...document.querySelectorAll('#log mark.me')].map(call => call.textContent).join() === '@bob,@here,@all,@everyone'");
}

#[test]
fn a_slow_request_is_not_overtaken_by_what_is_typed_next() {
    let mesh = mesh(&["alice", "bob"]);
    let [alice, bob] = ["alice", "bob"].map(|name| mesh.peer(name));
    let Some(browser) = open(alice, DESK) else { return };
    let submit = |lines: &[&str]| {
        browser.run(&format!(
            "const ask = fetch;
             window.fetch = async (...request) => {{
               window.fetch = ask;
               await new Promise(resolve => setTimeout(resolve, 500));
               return ask(...request);
             }};
             for (const line of {}) {{
               document.querySelector('#text').value = line;
               document.querySelector('#compose').requestSubmit();
             }}",
            json!(lines)
        ));
    };
    browser.types("#text", "keep this\n");
    bob.hears("keep this");
    browser.until("!document.querySelector('#pending li')");
    submit(&["oops", "/retract", "and this"]);
    let retracted = alice.wait("the retraction", |event| event.is("retracted"));
    for text in ["keep this", "and this"] {
        assert_ne!(retracted["id"], bob.hears(text)["id"], "{text}");
    }
    submit(&["/msg bob stop", "/msg bob start"]);
    bob.wait("the second line", |event| event.is("private") && event["text"] == "start");
    assert_eq!(bob.count(|event| event.is("private")), 2);
}

#[test]
fn a_huge_paste_stays_in_the_draft_and_holds_up_nothing() {
    let mesh = mesh(&["alice", "bob"]);
    let Some(browser) = open(mesh.peer("alice"), DESK) else { return };
    // The field is hidden because laying out so much text is slow.
    browser.run(
        "const text = document.querySelector('#text');
         text.style.display = 'none';
         text.value = 'x'.repeat(6e6);
         text.dispatchEvent(new Event('input'));
         document.querySelector('#compose').requestSubmit()",
    );
    browser.shows("Nothing was sent");
    browser.until("document.querySelector('#text').value.length === 6e6");
    browser.run(
        "Storage.prototype.setItem = () => { throw new Error('full'); };
         document.querySelector('#text').value = 'hello';
         document.querySelector('#compose').requestSubmit()",
    );
    mesh.peer("bob").hears("hello");
}

#[test]
fn completion_leaves_another_name_alone_after_the_caret_has_moved() {
    let mesh = mesh(&["alice", "bob"]);
    let Some(browser) = open(mesh.peer("alice"), DESK) else { return };
    for accept in ["text.dispatchEvent(new KeyboardEvent('keydown', { key: 'Enter' }))", "choice.click()"] {
        let draft = browser.run(&format!(
            "const text = document.querySelector('#text');
             text.value = '@alice and @b';
             text.setSelectionRange(13, 13);
             text.dispatchEvent(new Event('input'));
             const choice = document.querySelector('#names li');
             text.setSelectionRange(6, 6);
             {accept};
             return text.value"
        ));
        assert_eq!(draft, "@alice and @b", "{accept}");
    }
}

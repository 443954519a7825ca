//! The member decides whom a message mentions, and the page shows that.
//!
//! Each example in `mentions.json` has a text and its `marks`: what is highlighted, and whom it calls (null for everyone).

#![cfg(test)]

use mesh_tests::browser::Browser;
use mesh_tests::http::Visitor;
use mesh_tests::places::place_of;
use serde_json::{Value, json};

use crate::browsing::{DESK, converse, join, open};
use crate::mesh;

#[test]
fn each_member_is_called_by_the_examples_that_name_it() {
    let names = ["alice", "bob", "Strauß", "José", "Ądam", "d"];
    let mesh = mesh(&names);
    for example in examples() {
        mesh.peer("alice").say(&example.text);
        for name in &names[1..] {
            let heard = mesh.peer(name).hears(&example.text);
            assert_eq!(heard["mention"] == true, example.calls(name), "{name}: {heard:?}");
        }
    }
}

#[test]
fn the_page_highlights_the_examples_live_in_the_history_and_in_a_search() {
    let mesh = mesh(&["alice", "bob"]);
    let alice = mesh.peer("alice");
    let bob = mesh.peer("bob");
    let Some(owner) = open(bob, DESK) else { return };
    let Some(guest) = join(bob, "Strauß", DESK) else { return };
    let _others = ["José", "Ądam", "d"].map(|name| Visitor::owner(bob).user(name).follow(""));
    let examples = examples();
    let ids: Vec<_> = examples.iter().map(|example| alice.say(&example.text)).collect();
    place_of(bob, ids.last().unwrap());
    for (reader, browser) in [("bob", owner), ("Strauß", guest)] {
        let check = |list: &str| {
            for (example, id) in examples.iter().zip(&ids) {
                let shown = highlights(&browser, &format!("{list} [data-id='{id}']"));
                assert_eq!(shown, example.highlights(reader), "{reader} in {list}: {:?}", example.text);
            }
        };
        check("#log");
        reload(&browser);
        check("#log");
        browser
            .run("const form = document.querySelector('#search'); form[0].value = 'from:alice'; form.requestSubmit()");
        check("#found");
    }
}

#[test]
fn private_messages_are_highlighted_for_the_owner_a_guest_and_their_author() {
    let mesh = mesh(&["Strauß"]);
    let member = mesh.peer("Strauß");
    let mut owner = Visitor::owner(member).follow("");
    let Some(guest) = join(member, "Weiß", DESK) else { return };
    member.ask(json!({"do": "msg", "to": "Weiß", "text": "@WEISS"}));
    converse(&guest, "Strauß");
    assert_eq!(highlights(&guest, ".line.private"), json!({"calls": true, "marks": [["@WEISS", true]]}));
    guest.types("#text", "/msg strauss hi @STRAUSS\n");
    assert_eq!(highlights(&guest, ".private.own"), json!({"calls": false, "marks": [["@STRAUSS", false]]}));
    let (_, private) = owner.until("the private message", |event| event["event"] == "private");
    assert_eq!(private["mentions"], json!([{"name": "Strauß", "ranges": [[3, 11]]}]));
}

#[test]
fn a_resumed_stream_has_the_names_of_each_moment_and_the_history_those_of_today() {
    let mesh = mesh(&["alice", "bob"]);
    let alice = mesh.peer("alice");
    let guest = Visitor::owner(alice).user("dora");
    let mut stream = guest.follow("");
    let question = alice.say("hello");
    let (last_id, hello) = stream.hears("hello");
    assert_eq!(hello["mentions"], json!([]));
    drop(stream);
    mesh.peer("bob").leave();
    alice.wait("that bob leaves", |event| event.is("left"));
    alice.ask(json!({"do": "say", "text": "@dora @zoe @bob 1", "reply_to": question}));
    guest.act(r#"{"do":"nick","name":"Zoe"}"#);
    alice.wait("the new name", |event| event.is("renamed"));
    alice.say("@dora @zoe @bob 2");

    let absent = json!({"name": "bob", "ranges": [[11, 15]]});
    let before = json!([absent, {"name": "dora", "ranges": [[0, 5]]}]);
    let after = json!([{"name": "Zoe", "ranges": [[6, 10]]}, absent]);
    let mut resumed = guest.follow(&last_id);
    assert_eq!(resumed.hears("@dora @zoe @bob 1").1["mentions"], before);
    assert_eq!(resumed.hears("@dora @zoe @bob 2").1["mentions"], after);
    assert_eq!(guest.act(r#"{"do":"history"}"#)["entries"][1]["mentions"], after);
}

struct Example {
    text: String,
    marks: Vec<Value>,
}

impl Example {
    fn calls(&self, reader: &str) -> bool {
        self.marks.iter().any(|mark| is_for(mark, reader))
    }

    fn highlights(&self, reader: &str) -> Value {
        let marks: Vec<_> = self.marks.iter().map(|mark| json!([mark["shown"], is_for(mark, reader)])).collect();
        json!({"calls": self.calls(reader), "marks": marks})
    }
}

fn is_for(mark: &Value, reader: &str) -> bool {
    mark["name"].is_null() || mark["name"] == reader
}

fn examples() -> Vec<Example> {
    let all: Vec<Value> = serde_json::from_str(include_str!("mentions.json")).unwrap();
    let read = |example: &Value| Example {
        text: example["text"].as_str().unwrap().into(),
        marks: example["marks"].as_array().unwrap().clone(),
    };
    all.iter().map(read).collect()
}

/// Waits for a message. Returns whether it calls the reader, and the same for each highlighted word.
fn highlights(browser: &Browser, selector: &str) -> Value {
    let line = format!("document.querySelector({})", json!(selector));
    browser.until(&line);
    browser.run(&format!(
        "const marks = [...{line}.querySelectorAll('mark')].map(mark => [mark.textContent, mark.matches('.me')]);
         return {{calls: {line}.matches('.calls'), marks}}"
    ))
}

fn reload(browser: &Browser) {
    browser.run("window.isStale = true; location.reload()");
    browser.until_anywhere("!window.isStale && document.querySelector('#log .line')");
}

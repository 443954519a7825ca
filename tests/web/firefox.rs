//! The page in a browser with another engine.

use std::fs;

use mesh_tests::firefox::Firefox;
use mesh_tests::http::Visitor;
use mesh_tests::places::{eventually, until_voters};
use serde_json::json;

use crate::browsing::SENDS_HELD_LINE;
use crate::mesh;

/// A picture of one pixel.
pub(crate) const GIF: &[u8] = b"GIF89a\x01\0\x01\0\x80\0\0\0\0\0\xff\xff\xff,\0\0\0\0\x01\0\x01\0\0\x02\x02D\x01\0;";

#[test]
fn a_guest_joins_chats_shares_a_picture_and_moves() {
    let mesh = mesh(&["alice", "bob", "carol"]);
    until_voters(&mesh, 3);
    let [alice, bob] = ["alice", "bob"].map(|name| mesh.peer(name));
    let (home, pictures) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let link = alice.ask(json!({"do": "web"})).text("link");
    let Some(mut firefox) = Firefox::open(&link, home.path()) else { return };
    firefox.until("document.querySelector('#join').open");
    firefox.types("#join input", "dora");
    firefox.click("#join button");
    firefox.until("!document.querySelector('#join').open && document.querySelector('#people li')");

    say(&mut firefox, "Hello");
    assert_eq!(bob.hears("Hello")["from"], "dora");
    bob.say("Welcome");
    firefox.shows("Welcome");

    let picture = pictures.path().join("dot.gif");
    fs::write(&picture, GIF).unwrap();
    firefox.types("#chooser", picture.to_str().unwrap());
    firefox.click("#ask [value=yes]");
    firefox.until("document.querySelector('#log .thumbnail img')?.naturalWidth === 1");
    firefox.click("#log .file > button");
    eventually("the picture is saved", || fs::read(home.path().join("dot.gif")).is_ok_and(|saved| saved == GIF));

    let port = Visitor::owner(alice).port();
    firefox.types("#text", "Still ");
    alice.kill();
    bob.say("Anybody there?");
    firefox.until(&format!("location.port !== '{port}' && document.querySelector('#people li')"));
    firefox.shows("Anybody there?");
    say(&mut firefox, "here");
    firefox.until(SENDS_HELD_LINE);
    assert_eq!(bob.hears("Still here")["from"], "dora");
}

/// Types a text, and presses Enter.
fn say(firefox: &mut Firefox, text: &str) {
    firefox.types("#text", &format!("{text}\u{e007}"));
}

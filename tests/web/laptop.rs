//! A page that only its own machine can reach offers no link that would work for nobody else.

#![cfg(test)]

use mesh_tests::browser::Browser;
use mesh_tests::{Process, program, unique_group};

use crate::browsing::DESK;
use crate::working::click;

#[test]
fn a_laptop_offers_its_invitation_and_no_link_to_a_message() {
    let home = tempfile::tempdir().unwrap();
    let mut command = program::clean(program::node());
    command.args(["open", &unique_group(), "--new", "--name", "ana", "--json", "--port", "0", "--web", "0"]);
    command.env("HOME", home.path()).env("XDG_DATA_HOME", home.path());
    let laptop = Process::spawn("ana", &mut command);
    let ready = laptop.line("ready", |line| line.contains(r#""event":"ready""#));
    let ready: serde_json::Value = serde_json::from_str(&ready).unwrap();
    let Some(browser) = Browser::open(ready["web"].as_str().unwrap(), DESK) else { return };

    browser.until("document.querySelector('#ring .member')");
    browser.types("#text", "hello\n");
    browser.until("document.querySelector('#log [name=reply]')");
    let offered = "return [...document.querySelectorAll('#log .actions button')]
        .filter(button => getComputedStyle(button).display !== 'none').map(button => button.name)";
    assert_eq!(browser.run(offered), serde_json::json!(["reply", "react", "edit", "retract"]));

    click(&browser, "#invite");
    browser.until("document.querySelector('#ask input')?.value.startsWith('folkinvite')");
    browser.shows("can join until the group changes its secret");
}

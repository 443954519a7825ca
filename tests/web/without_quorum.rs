//! The page while nothing can be confirmed.

#![cfg(test)]

use mesh_tests::Cluster;
use mesh_tests::browser::Browser;
use mesh_tests::places::{eventually, place_of};
use serde_json::json;

use crate::browsing::{DESK, lines, open};
use crate::crew::durable_mesh;
use crate::rooms::{create, enter, must, say_in, until_all, until_lines};
use crate::working::click;

/// More than the window holds, and than the page remembers by their ids.
const MANY: usize = 520;

/// Returns a group in which ana waits for ben, who breaks ties.
fn minority() -> Cluster {
    let mesh = durable_mesh(&["ben", "ana"]);
    place_of(mesh.peer("ana"), &mesh.peer("ben").say("bye"));
    mesh.peer("ben").kill();
    mesh.peer("ana").wait("the loss", |event| event.is("quorum") && event["held"] == false);
    mesh
}

#[test]
fn the_page_says_one_calm_sentence_and_people_reply_react_and_edit() {
    let mut mesh = minority();
    let ana = mesh.peer("ana");
    let Some(browser) = open(ana, DESK) else { return };
    create(ana, &["db"]);
    enter(&browser, "db");
    browser.types("#text", "tpyo\n");
    until_lines(&browser, &["tpyo"]);
    browser.run("document.querySelector('#log [name=reply]').click()");
    browser.types("#text", "oops\n");
    until_lines(&browser, &["tpyo", "oops"]);
    browser.run("document.querySelector('[name=edit]').click(); document.querySelector('#text').select()");
    "typo\u{e007}".chars().for_each(|key| browser.press(key));
    must(ana, json!({"do": "react", "message": ana.hears("[#db] typo")["id"], "with": "👍"}));
    until_lines(&browser, &["typo", "oops"]);
    reload(&browser);
    until_lines(&browser, &["typo", "oops"]);
    until_all(&browser, "#log .quote", "textContent", &["ana typo"]);
    click(&browser, ".reactions [aria-pressed=true]");
    browser.until("!document.querySelector('.reactions button')");
    browser.shows("chat works; messages get their numbers when ben is back");
    until_all(&browser, "#log .place", "innerText", &["", ""]);
    browser.until("document.querySelector('#trouble').hidden");

    mesh.join("ben");
    browser.until("document.querySelector('#awaited').hidden");
    until_all(&browser, "#log .place", "innerText[0]", &["#", "#"]);
}

#[test]
fn a_long_backlog_is_counted_searched_and_scrolled_through() {
    let mut mesh = minority();
    mesh.join("cy");
    let [ana, cy] = ["ana", "cy"].map(|name| mesh.peer(name));
    create(ana, &["db"]);
    let Some(browser) = open(ana, DESK) else { return };
    browser.shows("bye");
    say_in(cy, "db", "@ana look");
    (1..=MANY).for_each(|number| _ = say_in(cy, "db", &format!("line {number}")));
    ana.hears(&format!("[#db] line {MANY}"));
    reload(&browser);
    browser.until(&format!("document.title.includes('({}) @')", MANY + 1));
    enter(&browser, "db");
    click(&browser, "#next-call");
    browser.shows("@ana look");
    scroll_to(&browser, "1e9", "line 250");

    say_in(cy, "db", "one more");
    click(&browser, "#latest");
    browser.shows("one more");
    enter(&browser, "main");
    say_in(cy, "db", "news");
    ana.hears("[#db] news");
    reload(&browser);
    browser.until("document.title.includes('(1)')");

    browser.types("#search input", "line\n");
    click(&browser, "#everywhere");
    click(&browser, "#older");
    until_all(&browser, "#found li:first-child p", "textContent", &["line 420"]);
    click(&browser, "#found li:last-child [name=context]");
    browser.until("document.activeElement.closest('#log .line')?.textContent.includes('line 321')");
    scroll_to(&browser, "0", "@ana look");
}

#[test]
fn the_owner_of_a_member_that_does_not_lead_gives_up_a_lost_laptop() {
    let mut mesh = minority();
    mesh.join("cy");
    let cy = mesh.peer("cy");
    let waiting = cy.say("anybody?");
    let Some(browser) = open(cy, DESK) else { return };
    click(&browser, "#awaited button");
    browser.shows("laptop gone for good?");
    click(&browser, "#ask [value=yes]");
    browser.shows("messages get their numbers without it");
    assert_eq!(place_of(cy, &waiting), place_of(mesh.peer("ana"), &waiting));
}

#[test]
fn the_page_does_not_promise_the_return_of_a_voter_whose_namesake_is_here() {
    let mut mesh = minority();
    let Some(browser) = open(mesh.peer("ana"), DESK) else { return };
    browser.shows("when ben is back");
    mesh.join("cy");
    must(mesh.peer("cy"), json!({"do": "nick", "name": "ben"}));
    browser.shows("ben is here without their earlier vote");
}

fn reload(browser: &Browser) {
    browser.run("window.isStale = true; location.reload()");
    browser.until_anywhere("!window.isStale && document.querySelector('#ring .member')");
}

/// Scrolls until a message is loaded, and checks that the numbered ones are in order, without gaps or repeats.
fn scroll_to(browser: &Browser, offset: &str, text: &str) {
    eventually(text, || {
        browser.run(&format!("document.querySelector('#scroll').scrollTop = {offset}"));
        lines(browser).iter().any(|line| line == text)
    });
    let numbers: Vec<usize> =
        lines(browser).iter().filter_map(|line| line.strip_prefix("line ")?.parse().ok()).collect();
    assert!(numbers.len() > 200 && numbers.windows(2).all(|pair| pair[0] + 1 == pair[1]), "{numbers:?}");
}

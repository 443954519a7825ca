//! The page at a member that has the latest messages, and is still fetching the earlier ones.

#![cfg(test)]

use mesh_tests::ThinLink;
use mesh_tests::places::place_of;

use crate::browsing::{DESK, open};
use crate::crew::durable_mesh_with;
use crate::working::click;

const WARNING: &str = "This member is still catching up";

#[test]
fn the_page_says_that_messages_are_missing_and_finds_a_call_once_it_has_arrived() {
    let link = ThinLink::open();
    let mut mesh = durable_mesh_with(&["ana", "cy"], |launch, _| match launch.name() {
        "ana" => link.place(launch),
        _ => launch,
    });
    let Some(browser) = open(mesh.peer("cy"), DESK) else { return };
    place_of(mesh.peer("cy"), &mesh.peer("ana").say("before"));
    browser.shows("before");
    let page = mesh.peer("cy").ready().text("web");
    let port = page.split(':').nth(2).and_then(|rest| rest.split('/').next()).expect("the address has a port");
    browser.replace_tab("about:blank");
    mesh.leave("cy");
    ThinLink::fill(mesh.peer("ana"), "@cy the door code is 4711");
    let needle = mesh.peer("ana").hears("@cy the door code is 4711").text("id");

    link.narrow();
    let launch = mesh.through_first("cy").with("--web", port).with("--data-dir", mesh.path("cy").display());
    browser.replace_tab(&mesh.start(launch).ready().text("web"));
    browser.shows(WARNING);
    browser.types("#search input", "door\n");
    browser.until("document.querySelector('#found h2').textContent.includes('still catching up, so search again')");
    browser.run("document.querySelector('#found button').click()");
    let first_tab = browser.tab();
    browser.new_tab(&mesh.peer("cy").ready().text("web").replace("/#", &format!("/?message={needle}#")));
    browser.shows("still fetching");
    assert_eq!(browser.run("return location.search"), format!("?message={needle}"));
    let linked_tab = browser.tab();
    // With a draft in hand, the page offers the message, and so does not count the call as read.
    browser.types("#text", "a draft");
    browser.switch_to(&first_tab);

    link.widen();
    browser.until("!document.querySelector('#next-call').hidden");
    browser.until("document.querySelector('#trouble').hidden");
    browser.run("document.querySelector('#next-call').click()");
    browser.shows("the door code is 4711");

    browser.switch_to(&linked_tab);
    click(&browser, "#log .news button");
    browser.until("document.activeElement.textContent.includes('the door code is 4711') && !location.search");
}

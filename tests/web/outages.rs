//! What the page says and shows during and after a time without its member.

use mesh_tests::Cluster;
use mesh_tests::browser::Browser;
use mesh_tests::places::{eventually, place_of};
use serde_json::json;

use crate::browsing::{PHONE, exit, join};
use crate::crew::durable_mesh_with;
use crate::mesh;
use crate::working::{GIF, click, drop_file};

/// Breaks the stream, and answers every request from now on with the value of an expression.
fn intercept(browser: &Browser, response: &str) {
    browser.run(&format!(
        "window.direct ??= fetch; window.fetch = async (path, options) => {response}; dispatchEvent(new Event('online'))"
    ));
}

pub(crate) fn disconnect(browser: &Browser) {
    intercept(browser, "Promise.reject(new TypeError('offline'))");
    browser.shows("No connection");
}

/// Opens a stream that cannot resume, as after a long gap or a restart of the member.
fn reconnect(browser: &Browser) {
    intercept(browser, "direct(path, { ...options, headers: { ...options.headers, 'Last-Event-ID': '' } })");
}

#[test]
fn a_refusal_by_a_proxy_costs_a_guest_neither_their_name_nor_their_message() {
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    let Some(browser) = join(alice, "dora", PHONE) else { return };
    for status in [401, 403, 200] {
        disconnect(&browser);
        browser.types("#text", &format!("despite {status}\n"));
        intercept(&browser, &format!("new Response('Please sign in', {})", json!({"status": status})));
        browser.shows("A proxy");
        reconnect(&browser);
        assert_eq!(alice.hears(&format!("despite {status}"))["from"], "dora");
    }
}

#[test]
fn a_refusal_is_recognised_by_its_code_or_by_its_text_if_a_proxy_drops_the_code() {
    let mesh = mesh(&["alice"]);
    let Some(browser) = join(mesh.peer("alice"), "dora", PHONE) else { return };
    let verdicts = browser.run(
        "return Promise.all([import('/refusal.js'), import('/session.js')]).then(([{refusalOf}, {tab}]) =>
           Promise.all(['unknown', tab.link].map(async token => {
             const real = await fetch('events', {headers: {Authorization: `Bearer ${token}`}});
             const reworded = new Response('other words', real);
             const stripped = new Response(await real.text(), {status: real.status});
             return Promise.all([reworded, stripped].map(refusalOf));
           })))",
    );
    assert_eq!(verdicts, json!([["stranger", "stranger"], ["nameless", "nameless"]]));
}

#[test]
fn a_takedown_during_an_outage_clears_quotes_search_results_and_the_enlarged_picture() {
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    let Some(browser) = join(alice, "dora", PHONE) else { return };
    drop_file(&browser, "insult.gif", GIF);
    click(&browser, "#ask [value=yes]");
    let id = alice.wait("the file", |event| event.is("message")).text("id");
    place_of(alice, &alice.ask(json!({"do": "say", "text": "stop it", "reply_to": id})).text("message"));
    browser.until("document.querySelector('#log .quote')?.textContent.includes('insult')");
    click(&browser, ".thumbnail");
    browser.run("const form = document.querySelector('#search'); form[0].value = 'from:dora'; form.requestSubmit()");
    browser.until("document.querySelector('#found li') && document.querySelector('#viewer').open");
    disconnect(&browser);
    alice.ask(json!({"do": "retract", "message": id}));
    reconnect(&browser);
    browser
        .until("!document.body.textContent.includes('dora insult') && !document.querySelector('.file, #viewer[open]')");
}

#[test]
fn the_page_says_that_keep_has_deleted_what_it_missed() {
    let (home, mut mesh) = (tempfile::tempdir().unwrap(), Cluster::empty());
    let launch = mesh.launch("alice").with("--web", 0).with("--data-dir", home.path().display());
    let alice = mesh.start(launch.with("--voters", 1).with("--keep", "1s"));
    alice.ready();
    place_of(alice, &alice.say("welcome"));
    let Some(browser) = join(alice, "dora", PHONE) else { return };
    browser.until("Object.keys(localStorage).some(key => key.startsWith('reading:'))");
    disconnect(&browser);
    let missed = place_of(alice, &alice.say("@dora look"));
    eventually("the log is cut", || {
        alice.say("filler");
        alice.ask(json!({"do": "history", "from": 1}))["first"].as_u64() > Some(missed)
    });
    reconnect(&browser);
    browser.shows("you may have missed messages");
}

#[test]
fn a_guest_who_leaves_during_an_outage_is_warned_and_can_still_sign_out() {
    let mesh = mesh(&["alice"]);
    let Some(browser) = join(mesh.peer("alice"), "dora", PHONE) else { return };
    disconnect(&browser);
    exit(&browser);
    browser.until_anywhere("document.body.innerText.includes('may still be valid')");
    click(&browser, "#ask [value=yes]");
    browser.until_anywhere("document.querySelector('#join').open");
}

#[test]
fn unsent_messages_are_shown_after_joining_by_a_new_link() {
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    let Some(browser) = join(alice, "dora", PHONE) else { return };
    disconnect(&browser);
    browser.types("#text", "my answer\n");
    let link = alice.ask(json!({"do": "web", "new": true})).text("link");
    browser.run(&format!("location.href = '{link}'"));
    browser.until_anywhere("document.querySelector('#join').open");
    browser.types("#join input", "dorothy\n");
    browser.shows("my answer");
    assert_eq!(alice.count(|event| event.is("message")), 0);
}

#[test]
fn unanswered_commands_and_private_lines_are_shown_after_a_reload() {
    let mesh = mesh(&["alice"]);
    let Some(browser) = join(mesh.peer("alice"), "dora", PHONE) else { return };
    browser.types("#text", "@msg alice arrived\n");
    browser.shows("Sent privately to alice");
    click(&browser, "#menu");
    browser.shows("You: arrived");
    click(&browser, "#drawer button");
    intercept(&browser, "path === 'do' ? new Promise(() => {}) : direct(path, options)");
    let typed = "@msg alice one\n@msg alice two\n/nick dorothy";
    browser.types("#text", &format!("{typed}\n"));
    browser.run("location.reload()");
    browser.until_anywhere("!window.direct && document.querySelector('#people li')");
    browser.shows("This may not have been sent");
    browser
        .until("/@msg alice one.*@msg alice two.*\\/nick dorothy/.test(document.querySelector('#unsent').textContent)");
}

#[test]
fn a_guest_is_warned_when_fixed_voters_have_no_quorum() {
    let mut mesh = durable_mesh_with(&["alice"], |launch, _| launch.with("--voters", 1));
    let spare = mesh.command_line("bob").with("--voters", 1);
    mesh.start(spare).ready();
    let Some(browser) = join(mesh.peer("bob"), "dora", PHONE) else { return };
    mesh.peer("alice").kill();
    browser.shows("No quorum: messages are shown but not confirmed");
}

//! A guest's page outlives its member.
//!
//! `MOVES` sets the number of faults.

use std::env;
use std::time::{Duration, Instant};

use mesh_tests::browser::Browser;
use mesh_tests::http::Visitor;
use mesh_tests::places::{history, place_of, until_nobody_misses, until_voters};
use mesh_tests::{Launch, Peer};
use serde_json::json;

use crate::browsing::{DESK, PRIVATE_LINES, SENDS_HELD_LINE, converse, exit, holds, join, lines};
use crate::mesh;

#[test]
fn a_guest_types_on_while_one_member_after_the_other_dies_or_hangs() {
    let mut mesh = mesh(&["alice", "bob", "carol"]);
    until_voters(&mesh, 3);
    let Some(browser) = join(mesh.peer("alice"), "dora", DESK) else { return };
    mesh.peer("bob").ask(json!({"do": "msg", "to": "dora", "text": "psst"}));
    let mut said = Vec::new();
    for round in 0..env::var("MOVES").map_or(4, |count| count.parse().unwrap()) {
        let (dies, port) = (round % 2 == 0, browser.run("return Number(location.port)"));
        let (serving, others): (Vec<&Peer>, _) =
            mesh.live().into_iter().partition(|peer| port == Visitor::owner(peer).port());
        let texts = ["before", "during", "elsewhere", "draft"].map(|moment| format!("{moment} {round}"));
        let [before, during, elsewhere, draft] = &texts;
        browser.types("#text", &format!("{before}\n{during}"));
        // The page would leave between a kill and the next key, so it types on as it sees the trouble.
        browser.run(&format!(
            "const [text, form] = ['#text', '#compose'].map(id => document.querySelector(id));
             window.typeOn = () => {{ form.requestSubmit(); text.value = '{draft}'; text.dispatchEvent(new Event('input')); }};
             if ({dies}) new MutationObserver((_, observer) => observer.disconnect() ?? typeOn())
               .observe(document.querySelector('#trouble'), {{childList: true}})"
        ));
        let began = Instant::now();
        if dies {
            serving[0].kill();
        } else {
            serving[0].stop();
            browser.run("typeOn()");
        }
        others[0].say(elsewhere);
        browser.until_anywhere(&format!("location.port !== '{port}' && document.querySelector('#people li')"));
        eprintln!("back {:?} after a {}", began.elapsed(), if dies { "kill" } else { "hang" });
        testkit::timing("the move", began.elapsed(), Duration::from_secs(if dies { 3 } else { 10 }));
        assert_eq!(browser.run("return document.querySelector('#text').value"), *draft);
        browser.types("#text", "\n");
        browser.until(SENDS_HELD_LINE);
        assert_eq!(others[1].hears(draft)["from"], "dora");
        said.extend(texts);
        if dies {
            let launch = mesh.launch(&format!("new-{round}")).with("--web", 0);
            mesh.start(others.iter().map(|peer| peer.address()).fold(launch, Launch::leader)).ready();
        } else {
            serving[0].resume();
        }
        mesh.agree();
        until_voters(&mesh, 3);
        until_nobody_misses(&mesh);
    }
    place_of(mesh.live()[0], &mesh.live()[0].say("end"));
    said.push("end".into());
    said.sort();
    browser.shows("end");
    let mut shown = lines(&browser);
    shown.sort();
    assert_eq!(shown, said);
    assert_eq!(history(mesh.live()[0]).len(), said.len());
    converse(&browser, "bob");
    browser.until(&format!("{PRIVATE_LINES}.join() === 'psst'"));
}

fn open_tab(browser: &Browser, link: &str) {
    browser.new_tab(link);
    browser.until("document.querySelector('#people li')");
}

#[test]
fn tabs_share_one_guest_and_one_stream_and_move_together() {
    let mesh = mesh(&["alice", "bob", "carol"]);
    let [alice, bob] = ["alice", "bob"].map(|name| mesh.peer(name));
    let Some(browser) = join(alice, "dora", DESK) else { return };
    let first = browser.tab();
    for number in 2..=8 {
        open_tab(&browser, &alice.ask(json!({"do": "web"})).text("link"));
        browser.types("#text", &format!("tab {number}\n"));
        assert_eq!(bob.hears(&format!("tab {number}"))["from"], "dora");
    }
    alice.kill();
    bob.say("moved");
    for tab in [browser.tab(), first] {
        browser.switch_to(&tab);
        browser.until_anywhere("document.body.innerText.includes('moved')");
        assert_eq!(lines(&browser).len(), 8);
    }
}

#[test]
fn a_link_cannot_replace_the_guest_that_a_browser_has() {
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    let Some(browser) = join(alice, "dora", DESK) else { return };
    let (link, first) = (alice.ask(json!({"do": "web"})).text("link"), browser.tab());
    let (page, token) = link.split_once('#').unwrap();
    let eve = json!({"link": token, "token": Visitor::owner(alice).user("eve").token()});
    open_tab(&browser, &format!("{page}#moved={}", json!({"guest": eve, "tab": {"link": token}})));
    browser.switch_to(&first);
    open_tab(&browser, &link);
    browser.types("#text", "still me\n");
    assert_eq!(alice.hears("still me")["from"], "dora");
}

#[test]
fn neither_a_guest_who_leaves_nor_one_who_is_removed_leaves_anything_to_the_next() {
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    let Some(browser) = join(alice, "dora", DESK) else { return };
    for (name, next) in [("dora", "emil"), ("emil", "fred")] {
        alice.ask(json!({"do": "msg", "to": name, "text": "psst"}));
        browser.shows("psst");
        if name == "dora" {
            exit(&browser);
        } else {
            alice.ask(json!({"do": "remove", "name": name}));
            browser.shows("Join again");
            browser.run("document.querySelector('#trouble button').click()");
        }
        browser.until_anywhere("document.querySelector('#join').open");
        browser.types("#join input", &format!("{next}\n"));
        browser.until(&format!("document.querySelector('.person:disabled')?.textContent.includes('{next}')"));
        assert!(!holds(&browser, "psst"));
    }
}

#[test]
fn a_message_that_a_load_balancer_passes_to_a_member_that_hangs_is_sent_again() {
    let mesh = mesh(&["alice"]);
    let Some(browser) = join(mesh.peer("alice"), "dora", DESK) else { return };
    browser.run(
        "const ask = fetch; let hung = false; window.fetch = (path, options) => {
           if (hung || !options.body?.includes('first')) return ask(path, options);
           hung = true;
           return new Promise((_, reject) => options.signal.addEventListener('abort', reject));
         }",
    );
    browser.types("#text", "first\nsecond\n");
    mesh.peer("alice").hears("second");
    assert_eq!(mesh.peer("alice").times_heard("first"), 1);
}

#[test]
fn the_address_of_a_move_shows_nothing_private_once_its_guest_has_left() {
    let mesh = mesh(&["alice", "bob"]);
    let [alice, bob] = ["alice", "bob"].map(|name| mesh.peer(name));
    let Some(browser) = join(alice, "dora", DESK) else { return };
    alice.ask(json!({"do": "msg", "to": "dora", "text": "psst"}));
    browser.shows("psst");
    browser.types("#text", "/msg alice secret");
    let port = Visitor::owner(bob).port();
    alice.kill();
    browser.until_anywhere(&format!("location.port === '{port}' && document.querySelector('#people li')"));
    let address = browser.run("return performance.getEntriesByType('navigation')[0].name");
    // This ends the line that was being written during the move.
    browser.types("#text", "\n");
    exit(&browser);
    browser.until_anywhere("document.querySelector('#join').open");
    browser.new_tab(address.as_str().unwrap());
    browser.shows("Join again");
    assert!(!holds(&browser, "psst"));
    assert_eq!(browser.run("return document.querySelector('#text').value"), "");
}

#[test]
fn a_guest_moves_although_their_member_was_cut_off_before_it_died() {
    let mesh = mesh(&["alice", "bob"]);
    let [alice, bob] = ["alice", "bob"].map(|name| mesh.peer(name));
    let Some(browser) = join(alice, "dora", DESK) else { return };
    let port = Visitor::owner(bob).port();
    // A starting browser can stall the members, and what bob or the page has missed cannot be made up for later.
    let mut events = Visitor::owner(alice).follow("");
    events.until("both pages", |event| event["pages"].as_array().is_some_and(|pages| pages.len() == 2));
    bob.meets("dora");
    place_of(alice, &bob.say("in reach"));
    browser.shows("in reach");
    bob.stop();
    events.until("alice's page alone", |event| event["pages"].as_array().is_some_and(|pages| pages.len() == 1));
    alice.say("cut off");
    browser.shows("cut off");
    // The page trusts bob again only once a status has shown that he was not removed. It asks for the status for other
    // reasons too, and a request may fail, so this waits for an answer to that very question.
    browser.run(
        "const ask = fetch; window.fetch = async (path, options) => {
           const isForFallbacks = new Error().stack.includes('notePages'), answer = await ask(path, options);
           if (isForFallbacks && (await answer.clone().json()).barred) window.hasStatus = true;
           return answer;
         }",
    );
    browser.until("window.hasStatus");
    browser.types("#text", "/help\n");
    browser.shows("@members");
    alice.kill();
    bob.resume();
    let alive = Visitor::owner(bob).get(&format!("/alive/{}", bob.id()));
    assert_eq!(alive.status, 200, "bob answers the page's probe");
    browser.until_anywhere(&format!("location.port === '{port}' && document.querySelector('#people li')"));
    browser.types("#text", "still here\n");
    browser.until(SENDS_HELD_LINE);
    assert_eq!(bob.hears("still here")["from"], "dora");
}

#[test]
fn a_guest_keeps_their_identity_while_another_group_uses_the_same_address() {
    let (home, port) = (tempfile::tempdir().unwrap(), mesh_tests::ports::free());
    let [mut maths, mut physics] = [(); 2].map(|()| mesh_tests::Cluster::empty());
    let launch = maths.launch("alice").with("--web", port).with("--data-dir", home.path().display());
    let alice = maths.start(launch.clone());
    alice.ready();
    let Some(browser) = join(alice, "dora", DESK) else { return };
    browser.run("location.href = 'about:blank'");
    alice.leave();
    alice.process().exit_code();
    let other = physics.launch("bob").with("--web", port);
    let bob = physics.start(other);
    bob.ready();
    browser.new_tab(&bob.ask(json!({"do": "web"})).text("link"));
    browser.until("document.querySelector('#join').open");
    browser.types("#join input", "dorothy\n");
    browser.until("document.querySelector('#people li')");
    bob.leave();
    bob.process().exit_code();
    let alice = maths.start(launch);
    alice.ready();
    open_tab(&browser, &alice.ask(json!({"do": "web"})).text("link"));
    browser.types("#text", "still me\n");
    assert_eq!(alice.hears("still me")["from"], "dora");
}

#[test]
fn no_private_message_waits_for_a_guest_who_cannot_return() {
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    for (name, revocation) in
        [("dora", json!({"do": "remove", "name": "dora"})), ("emil", json!({"do": "web", "new": true}))]
    {
        Visitor::owner(alice).user(name);
        alice.meets(name);
        alice.ask(revocation);
        alice.wait(name, |event| event.is("left") && event["name"] == name);
        let reply = alice.ask(json!({"do": "msg", "to": name, "text": "psst", "keep": true}));
        assert_eq!(reply["code"], "unknown_member");
    }
}

#[test]
fn a_guest_moves_although_the_prober_failed_to_load_at_first() {
    let mesh = mesh(&["alice", "bob"]);
    let [alice, bob] = ["alice", "bob"].map(|name| mesh.peer(name));
    let Some(browser) = join(alice, "dora", DESK) else { return };
    let port = Visitor::owner(bob).port();
    let fail_once = "let tries = 0;
        window.Worker = class extends Worker {
          constructor(url, options) {
            super(url === 'probe.js' && tries++ === 0 ? 'missing.js' : url, options);
            if (url !== 'probe.js') return;
            this.addEventListener('message', () => (window.canProbe = true));
            this.postMessage([]);
          }
        }";
    browser.develop("Page.addScriptToEvaluateOnNewDocument", &json!({"source": fail_once}));
    browser.run("location.reload()");
    browser.until_anywhere("window.canProbe && document.querySelector('#people li')");
    alice.kill();
    browser.until_anywhere(&format!("location.port === '{port}' && document.querySelector('#people li')"));
}

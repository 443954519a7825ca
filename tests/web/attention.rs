//! A call reaches a person who is not looking, and the page has room for an incident.
//!
//! `MOVES` sets the number of faults.

#![cfg(test)]

use std::env;

use mesh_tests::browser::Browser;
use mesh_tests::http::{Hook, Visitor};
use mesh_tests::places::{eventually, place_of, until_nobody_misses, until_voters};
use mesh_tests::{Cluster, Launch, Peer};
use serde_json::{Value, json};

use crate::browsing::{DESK, join, open};
use crate::https::Certificate;
use crate::mesh;
use crate::working::click;

const LAPTOP: (u32, u32) = (1280, 720);

/// The title of the notification with which a page leaves for an origin that may have no permission.
const WARNING: &str = "Notifications may be off";

/// Notes each notification in a cookie, which all ports of a host share, so that the list follows the page.
const NOTE_NOTIFICATIONS: &str = "{
  const note = (title, {tag, body}) => {
    (window.notified ??= []).push(body ?? '');
    const earlier = document.cookie.replace('notified=', '');
    if (tag !== 'probe') document.cookie = `notified=${earlier}${tag === 'moved' ? title : body}|`;
  };
  window.Notification = new Proxy(Notification, {construct(real, given) {
    const shown = new real(...given);
    note(...given);
    return shown;
  }});
  const worker = ServiceWorkerRegistration.prototype, show = worker.showNotification;
  worker.showNotification = function (...given) { return show.apply(this, given).then(() => note(...given)); };
}";

/// Dora's tab, behind another. A script in it would bring it to the front, so it is watched from outside.
struct Background {
    browser: Browser,
    tab: Value,
}

#[test]
fn a_tab_in_the_background_counts_and_notifies_each_mention_once_while_its_members_die_or_hang() {
    let Some(certificate) = Certificate::valid_for(90) else { return };
    let mut mesh = secure_mesh(&certificate);
    let Some(dora) = Background::join(mesh.peer("alice"), None) else { return };
    let mut mentions = Vec::new();
    for round in 0..env::var("MOVES").map_or(2, |count| count.parse().unwrap()) {
        let (serving, others): (Vec<&Peer>, _) = mesh.live().into_iter().partition(|peer| dora.is_at(peer));
        let mut mention = |moment: &str| {
            let text = format!("@dora {moment} {round}");
            others[0].say(&text);
            mentions.push(text);
            mentions.clone()
        };
        dora.until_called(&mention("before"));
        let dies = round % 2 == 0;
        if dies {
            serving[0].kill();
        } else {
            serving[0].stop();
        }
        dora.until_called(&mention("during"));
        dora.until_called(&mention("after"));
        if dies {
            let launch = certificate.serve(mesh.launch(&format!("new-{round}")));
            mesh.start(others.iter().map(|peer| peer.address()).fold(launch, Launch::leader)).ready();
        } else {
            serving[0].resume();
        }
        mesh.agree();
        until_voters(&mesh, 3);
        until_nobody_misses(&mesh);
    }
}

#[test]
fn a_page_that_moves_to_where_it_may_not_notify_says_that_alerts_are_off() {
    let Some(certificate) = Certificate::valid_for(90) else { return };
    let mesh = secure_mesh(&certificate);
    let alice = mesh.peer("alice");
    let Some(dora) = Background::join(alice, Some(origin(alice))) else { return };
    alice.kill();
    mesh.peer("bob").say("@dora are you there?");
    eventually("the title warns", || dora.title() == "(1) @ Notifications off · Folkmoot");
    assert_eq!(dora.notifications(), [WARNING]);
    dora.browser.switch_to(&dora.tab);
    dora.browser.shows("Notifications are off");
    dora.browser.until("document.querySelector('#unmute').checkVisibility()");
}

#[test]
fn a_reply_and_a_call_to_everyone_notify_but_code_does_not() {
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    let Some(dora) = Background::join(alice, None) else { return };
    alice.say("try `@dora` or\n```\n@all\n```");
    alice.ask(json!({"do": "say", "text": "welcome", "reply_to": alice.hears("Hello")["id"]}));
    alice.say("@all lunch");
    eventually("two calls are notified", || dora.notifications().len() >= 2 && dora.title() == "(3) @ Folkmoot");
    let mut notified = dora.notifications();
    notified.sort();
    assert_eq!(notified, ["@all lunch", "welcome"]);
}

#[test]
fn a_renamed_guest_is_notified_of_what_the_member_takes_for_a_mention_and_of_nothing_else() {
    let Some(certificate) = Certificate::valid_for(90) else { return };
    let mesh = secure_mesh(&certificate);
    let alice = mesh.peer("alice");
    let Some(dora) = Background::join(alice, None) else { return };
    let front = dora.browser.tab();
    dora.browser.switch_to(&dora.tab);
    dora.browser.types("#text", "/nick Strauß\n");
    dora.browser.shows("now called");
    dora.browser.switch_to(&front);
    for text in ["@dora", "@alice", "\"https://x.org\",@Strauß", "redis://:@all now", "@STRAUSS"] {
        alice.say(text);
    }
    eventually("the mention is notified", || !dora.notifications().is_empty());
    eventually("all are counted", || dora.title() == "(5) @ Folkmoot");
    assert_eq!(dora.notifications(), ["@STRAUSS"]);
}

#[test]
fn unread_mentions_outlast_a_closed_tab() {
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    let Some(dora) = Background::join(alice, None) else { return };
    alice.say("@dora before the tab closes");
    eventually("the mention is counted", || dora.title() == "(1) @ Folkmoot");
    let browser = &dora.browser;
    browser.develop("Target.closeTarget", &json!({"targetId": dora.tab}));
    alice.say("@dora while it is closed");
    // These push both mentions off the screen, where they would count as read.
    (0..60).for_each(|number| _ = place_of(alice, &alice.say(&format!("line {number}"))));
    browser.develop("Emulation.setFocusEmulationEnabled", &json!({"enabled": true}));
    browser.run(&format!("location.href = {}", alice.ask(json!({"do": "web"}))["link"]));
    browser.until_anywhere("document.querySelector('#missed span')?.textContent === '62 new, 2 for you'");
    browser.until("document.title.startsWith('(2) @')");
}

#[test]
fn the_title_says_when_the_member_is_gone() {
    let mesh = mesh(&["alice"]);
    let Some(browser) = open(mesh.peer("alice"), DESK) else { return };
    browser.until("!document.title.includes('Offline')");
    mesh.peer("alice").kill();
    browser.until("document.title.includes('Offline')");
}

#[test]
fn twenty_short_messages_fit_a_laptop_and_a_long_paste_is_folded() {
    let mesh = mesh(&["alice", "bob"]);
    let Some(browser) = open(mesh.peer("alice"), LAPTOP) else { return };
    (0..20).for_each(|number| mesh.say_to_all(["alice", "bob"][number % 2], &format!("line {number}")));
    browser.until(
        "[...document.querySelectorAll('#log p')].map(line => line.getBoundingClientRect()).filter(line => {
           const view = document.querySelector('#scroll').getBoundingClientRect();
           return line.height > 0 && line.top >= view.top && line.bottom <= view.bottom;
         }).length === 20",
    );
    mesh.peer("bob").say(&["at a frame of the stack"; 200].join("\n"));
    browser.shows("Show all 200 lines");
    let height = "document.querySelector('.fold').previousElementSibling.offsetHeight";
    browser.until(&format!("{height} < innerHeight / 2"));
    browser.run("document.querySelector('.fold').click()");
    browser.until(&format!("{height} > innerHeight"));
}

#[test]
fn a_hostile_alert_is_inert_and_cannot_pass_for_a_person() {
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    let Some(browser) = open(alice, DESK) else { return };
    let alert = json!({
        "username": "alice",
        "text": "<script>window.hurt = 1</script> <img src=x onerror='window.hurt = 2'> \
                 <javascript:window.hurt=3|click> [click](javascript:window.hurt=4) \
                 <https://evil.example/|https://bank.example/>",
        "attachments": [{"title": "the end", "title_link": "javascript:window.hurt=5", "image_url": "data:,x"}],
    });
    assert_eq!(Hook::create(alice, "prom").post_as(alice, "application/json", &alert.to_string()).status, 200);
    click(&browser, ".headline");
    browser.shows("the end");
    browser.shows("<script>window.hurt = 1</script>");
    assert_eq!(browser.run("return window.hurt ?? document.querySelectorAll('#log script, #log img').length"), 0);
    let links =
        browser.run("return [...document.querySelectorAll('#log a')].map(link => [link.textContent, link.href])");
    assert_eq!(links, json!(["https://bank.example/", "https://evil.example/"].map(|url| [url, url])));
    let byline = "return ['bdi', '.badge'].map(part => document.querySelector(`.line.hook ${part}`).textContent)";
    assert_eq!(browser.run(byline), json!(["prom", "hook"]));
}

/// Permits notifications at one origin or everywhere, and turns them on. The page lists their texts in `notified`.
pub(crate) fn turn_notifications_on(browser: &Browser, permitted: Option<String>) {
    let mut permission = json!({"permissions": ["notifications"]});
    if let Some(origin) = permitted {
        permission["origin"] = json!(origin);
    }
    browser.develop("Browser.grantPermissions", &permission);
    browser.develop("Page.addScriptToEvaluateOnNewDocument", &json!({"source": NOTE_NOTIFICATIONS}));
    browser.run(NOTE_NOTIFICATIONS);
    browser.run("document.querySelector('#alerts').click(); document.querySelector('[name=notify]').click()");
    browser.until("localStorage.notify === 'on'");
    browser.run("document.querySelector('#ask').close()");
}

/// Three voters whose pages have a certificate.
fn secure_mesh(certificate: &Certificate) -> Cluster {
    let mut mesh = Cluster::empty();
    for name in ["alice", "bob", "carol"] {
        mesh.start(certificate.serve(mesh.through_first(name))).ready();
    }
    until_voters(&mesh, 3);
    mesh.all_linked();
    mesh
}

fn origin(peer: &Peer) -> String {
    format!("https://localhost:{}", Visitor::owner(peer).port())
}

impl Background {
    /// Joins, says hello, turns notifications on and goes to another tab. They are permitted at one origin, or
    /// everywhere.
    fn join(peer: &Peer, permitted: Option<String>) -> Option<Self> {
        let browser = join(peer, "dora", DESK)?;
        browser.types("#text", "Hello\n");
        place_of(peer, &peer.hears("Hello").text("id"));
        turn_notifications_on(&browser, permitted);
        let tab = browser.tab();
        browser.new_tab("about:blank");
        Some(Self { browser, tab })
    }

    /// Waits until the title counts these mentions, and checks that each has had one notification.
    fn until_called(&self, mentions: &[String]) {
        let calls = || self.notifications().into_iter().filter(|text| text != WARNING).collect::<Vec<_>>();
        let title = format!("({}) @ Folkmoot", mentions.len());
        eventually(&format!("{mentions:?} are notified"), || calls().len() >= mentions.len());
        eventually(&format!("the title is {title}"), || self.title() == title);
        assert_eq!(calls(), mentions);
    }

    fn notifications(&self) -> Vec<String> {
        let stored = self.browser.develop("Storage.getCookies", &json!({}));
        stored["cookies"][0]["value"].as_str().unwrap_or_default().split_terminator('|').map(String::from).collect()
    }

    fn is_at(&self, peer: &Peer) -> bool {
        self.property("url").starts_with(&format!("{}/", origin(peer)))
    }

    fn title(&self) -> String {
        self.property("title")
    }

    fn property(&self, name: &str) -> String {
        let target = self.browser.develop("Target.getTargetInfo", &json!({"targetId": self.tab}));
        target["targetInfo"][name].as_str().unwrap().to_owned()
    }
}

//! `--notify-person`: which calls are paged, and how the pagers take turns.

#![cfg(test)]

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use mesh_tests::http::{Hook, Visitor};
use mesh_tests::places::{eventually, eventually_within};
use mesh_tests::{Cluster, Launch, PATIENCE, Peer};
use serde_json::{Value, json};

use crate::crew::{account, done, durable_mesh_with, open_device, output_at};

/// Appends the call to the file `pages`. A file named after the member makes it fail, or hang from the 31st page on.
const COMMAND: &str = r#"cd "$FOLDER" && test ! -e "$FOLKMOOT_NAME.fails" || exit 3
    if test -e "$FOLKMOOT_NAME.hangs" && test "$(wc -l <pages)" -ge 30; then
        while test -e "$FOLKMOOT_NAME.hangs"; do sleep 0.2; done; exit 4
    fi
    read -r event
    printf '{"person":"%s","pager":"%s","call":%s}\n' "$FOLKMOOT_PERSON" "$FOLKMOOT_NAME" "$event" >>pages"#;

#[test]
fn three_pagers_page_each_of_100_alerts_exactly_once() {
    let mesh = pagers(&["alice", "bob", "carol"]);
    let mut alerts = post_alerts(&mesh);
    until_paged(&mesh, &alerts);
    // Repeats have the ten seconds that one more call takes.
    mesh.peer("bob").say("@ana that is all");
    alerts.push("@ana that is all".into());
    until_paged(&mesh, &alerts);
    assert_eq!(pages(&mesh).len(), 101);
    assert!(pages(&mesh).iter().all(|page| page["person"] == "ana"));
    assert!(mesh.live().into_iter().all(|peer| !has_failed(peer)));
}

#[test]
fn each_of_100_alerts_is_paged_although_the_first_pager_is_killed_and_the_second_fails() {
    let mesh = pagers(&["alice", "bob", "carol"]);
    let mut in_turn = mesh.live();
    in_turn.sort_by_key(|peer| peer.id());
    let [killed, failing, working] = in_turn[..] else { panic!("there are three pagers") };
    fs::write(mesh.path(&format!("{}.hangs", killed.name())), "").unwrap();
    fs::write(mesh.path(&format!("{}.fails", failing.name())), "").unwrap();
    let alerts = post_alerts(&mesh);
    eventually("the first pager is under way", || pages(&mesh).len() >= 30);
    killed.kill();

    until_paged(&mesh, &alerts);
    let pages = pages(&mesh);
    assert_eq!(pages[0]["pager"], killed.name());
    assert_eq!(pages[99]["pager"], working.name());
    eventually("the failure is a finding", || has_failed(failing));
    let report = output_at(&mesh, failing.name(), "doctor", 1);
    assert!(report.contains("the --notify-person command for ana has failed (exit status: 3)"), "{report}");
    let metrics = Visitor::owner(failing).get("/metrics").body;
    assert!(
        metrics.lines().any(|line| line.contains(r#"option="notify-person""#) && line.contains("} 1")),
        "{metrics}"
    );
    assert!(!has_failed(working));
}

#[test]
fn only_unread_calls_are_paged_and_a_private_one_without_its_text() {
    let mut mesh = pagers(&["alice"]);
    mesh.join("bob");
    mesh.all_linked();
    let bob = mesh.peer("bob");
    let [ana, _, _] = ["ana", "ben", "leaver"].map(|name| account(bob, name));
    let (mut stream, _) = open_device(&ana);
    let mut whisper = |text: &str| {
        bob.ask(json!({"do": "msg", "to": "ana", "text": text, "keep": true}));
        stream.until(text, |event| event["text"] == text).1["id"].clone()
    };

    done(&ana, &json!({"do": "read", "messages": [bob.say("@ana read"), whisper("secret, and read")]}));
    assert!(bob.ask(json!({"do": "retract", "message": bob.say("@ana retracted")})).is("reply"));
    done(&ana, &json!({"do": "react", "message": bob.say("@ana acknowledged"), "with": "👍"}));
    done(&ana, &json!({"do": "say", "text": "on it", "reply_to": bob.say("@ana answered")}));
    bob.say("@leaver removed");
    output_at(&mesh, "bob", "person remove leaver", 0);
    bob.say("ana is not called");
    let own = done(&ana, &json!({"do": "say", "text": "@ana a note to myself"}));

    done(&ana, &json!({"do": "seen", "message": whisper("secret, and only seen")}));
    done(&ana, &json!({"do": "seen", "message": bob.say("@ana only seen")}));
    bob.ask(json!({"do": "say", "text": "a reply", "reply_to": own["message"]}));
    // Each person's pages keep their order, so these two are the last.
    bob.say("@all everyone");
    let last = || pages(&mesh).iter().filter(|page| page["call"]["text"] == "@all everyone").count();
    eventually("both are paged", || last() >= 2 && pages(&mesh).len() >= 5);

    let pages = pages(&mesh);
    let describe = |page: &Value| format!("{} {}", page["person"], page["call"]["text"]).replace('"', "");
    let mut paged: Vec<_> = pages.iter().map(describe).collect();
    paged.sort();
    assert_eq!(paged, ["ana @all everyone", "ana @ana only seen", "ana a reply", "ana null", "ben @all everyone"]);
    let private = pages.iter().map(|page| &page["call"]).find(|call| call["event"] == "private").unwrap();
    assert_eq!(*private, json!({"event": "private", "at": private["at"], "from": "bob", "to": "ana"}));
}

pub(crate) fn as_pager(launch: Launch, home: &Path) -> Launch {
    launch.with("--notify-person", COMMAND).env("FOLDER", home.display())
}

pub(crate) fn pagers(names: &[&str]) -> Cluster {
    let mesh = durable_mesh_with(names, as_pager);
    fs::write(mesh.path("pages"), "").unwrap();
    mesh
}

/// Posts 100 alerts, at each member in turn, for an account that has never signed in. Returns their texts.
fn post_alerts(mesh: &Cluster) -> Vec<String> {
    account(mesh.peer("alice"), "ana");
    account(mesh.peer("alice"), "ben");
    let hook = Hook::create(mesh.peer("alice"), "prom");
    let alerts: Vec<_> = (0..100).map(|number| format!("@ana disk {number} is full")).collect();
    for (alert, peer) in alerts.iter().zip(mesh.peers().iter().cycle()) {
        assert_eq!(hook.post(peer, alert).status, 200);
    }
    alerts
}

pub(crate) fn pages(mesh: &Cluster) -> Vec<Value> {
    let written = fs::read_to_string(mesh.path("pages")).unwrap();
    let whole = written.split_inclusive('\n').filter(|line| line.ends_with('\n'));
    whole.map(|line| serde_json::from_str(line).unwrap()).collect()
}

pub(crate) fn until_paged(mesh: &Cluster, texts: &[String]) {
    eventually_within(2 * PATIENCE, "each call is paged", || {
        let pages = pages(mesh);
        let paged: BTreeSet<_> = pages.iter().filter_map(|page| page["call"]["text"].as_str()).collect();
        texts.iter().all(|text| paged.contains(text.as_str()))
    });
}

fn has_failed(peer: &Peer) -> bool {
    peer.ask(json!({"do": "doctor"}))["findings"].to_string().contains("paging_failed")
}

//! An alert with Kubernetes' labels says first what is wrong, on a page, in the list and on its card.

#![cfg(test)]

use mesh_tests::Peer;
use mesh_tests::http::{Hook, Visitor};
use mesh_tests::places::{eventually, place_of};
use serde_json::{Value, json};

use crate::browsing::{DESK, PHONE, open};
use crate::crew::{account, durable_mesh};
use crate::mesh;
use crate::paging::{pagers, pages};
use crate::rooms::until_all;
use crate::working::{axe, click};

#[test]
fn a_page_has_the_meaning_of_an_alert_and_says_if_it_is_a_recovery() {
    let mesh = pagers(&["alice"]);
    let alice = mesh.peer("alice");
    account(alice, "ana");
    let hook = Hook::create(alice, "prom");
    for (count, status, mark) in [(1, "firing", "[FIRING]"), (2, "resolved", "[RESOLVED]")] {
        assert_eq!(post(alice, &hook, "mention=ana", &[alert(status, "critical", "orders")]), "ok");
        eventually("ana is paged", || pages(&mesh).len() == count);
        let call = &pages(&mesh)[count - 1]["call"];
        assert_eq!(call["brief"], format!("{mark} critical VolumeFull (instance=db1): It is almost full."));
        assert_eq!(call["summary"], format!("{mark} VolumeFull (severity=critical, instance=db1): It is almost full."));
        assert_eq!(call["resolved"] == true, status == "resolved");
        assert_eq!(call["url"], Value::Null, "the member listens on loopback");
    }
}

#[test]
fn the_list_and_the_card_put_the_urgent_alert_first_and_fold_the_labels_that_all_share() {
    let Some(axe) = axe() else { return };
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    let Some(browser) = open(alice, PHONE) else { return };
    let hook = Hook::create(alice, "prom");
    post(alice, &hook, "", &[alert("firing", "warning", "cache"), alert("firing", "critical", "orders")]);
    until_all(&browser, "#log .gist .severity", "textContent", &["critical", "warning"]);
    let summaries = ["It is almost full. claim=orders", "It is almost full. claim=cache"];
    until_all(&browser, "#log .gist .summary", "textContent", &summaries);
    assert_eq!(browser.run("return document.body.innerText.includes('kubelet')"), false);
    let colours = "return new Set([...document.querySelectorAll('#log .severity')]
        .map(each => getComputedStyle(each).borderColor)).size";
    assert_eq!(browser.run(colours), 2);
    browser.run(&axe);
    let violations = "return axe.run().then(({violations}) => violations.map(({id}) => id))";
    assert_eq!(browser.run(violations), json!([]));
    click(&browser, "#log .headline");
    browser.shows("job=kubelet");

    click(&browser, "#open-alerts");
    until_all(&browser, "#board .severity", "textContent", &["critical", "warning"]);
    until_all(&browser, "#board .summary", "textContent", &summaries);
    assert_eq!(browser.run(violations), json!([]));
}

#[test]
fn an_unknown_name_in_a_mention_gives_a_notice_and_the_alert_calls_the_others() {
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    let Some(browser) = open(alice, DESK) else { return };
    let answer = post(alice, &Hook::create(alice, "prom"), "mention=bne,alice", &[alert("firing", "info", "orders")]);
    assert!(answer.starts_with("ok, but nobody in the chat has the name `bne`:"), "{answer}");
    browser.shows("nobody in the chat has the name bne");
    browser.until("document.querySelector('#log .line.firing.calls')");
}

#[test]
fn a_title_that_calls_somebody_is_shown_without_its_stars() {
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    let Some(browser) = open(alice, DESK) else { return };
    post(alice, &Hook::create(alice, "prom"), "title=@alice", &[alert("firing", "info", "orders")]);
    browser.shows("It is almost full.");
    let shown = browser.run("return document.querySelector('#log .line').innerText");
    assert!(shown.to_string().contains("@alice") && !shown.to_string().contains("**"), "{shown}");
}

#[test]
fn a_restarted_member_still_knows_the_meaning_and_the_start_of_an_alert() {
    let mut mesh = durable_mesh(&["alice"]);
    let alice = mesh.peer("alice");
    let hook = Hook::create(alice, "prom");
    let mut firing = alert("firing", "critical", "orders");
    post(alice, &hook, "", &[firing.clone()]);
    assert!(alice.ask(json!({"do": "ack"})).is("reply"));
    place_of(alice, &alice.say("all is confirmed"));
    alice.leave();

    let alice = mesh.join("alice");
    let listed = || alice.ask(json!({"do": "alerts"}))["alerts"][0].clone();
    eventually("the alert is listed", || listed()["state"] == "taken");
    assert_eq!((&listed()["urgency"], &listed()["summary"]), (&json!("high"), &json!("It is almost full.")));
    firing["startsAt"] = json!("2020-01-01T03:00:00Z");
    post(alice, &hook, "", &[firing]);
    eventually("the next outage is not taken", || listed()["state"] == "open");
}

pub(crate) fn alert(status: &str, severity: &str, claim: &str) -> Value {
    json!({
        "status": status,
        "labels": {
            "alertname": "VolumeFull", "claim": claim, "cluster": "production-eu-west-1", "endpoint": "https-metrics",
            "instance": "db1", "job": "kubelet", "metrics_path": "/metrics", "namespace": "shop",
            "prometheus": "monitoring/kube-prometheus-stack-prometheus", "severity": severity,
        },
        "annotations": {"summary": "It is almost full."},
        "startsAt": "2020-01-01T00:00:00Z",
    })
}

/// Posts alerts as Alertmanager would, and returns the answer.
pub(crate) fn post(peer: &Peer, hook: &Hook, query: &str, alerts: &[Value]) -> String {
    let body = json!({"version": "4", "groupKey": "volumes", "alerts": alerts});
    let answer = Visitor::owner(peer).request(&format!("POST /hooks/{}?{query}", hook.token()), &[], &body.to_string());
    assert_eq!(answer.status, 200, "{answer:?}");
    answer.body.trim_end().to_owned()
}

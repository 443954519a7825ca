//! Alertmanager with the configuration of `examples/alertmanager.yml`.

#![cfg(test)]

use std::fs;
use std::ops::Range;
use std::path::Path;
use std::process::Command;

use mesh_tests::http::{Hook, Visitor, attempt, exchange};
use mesh_tests::places::{eventually, until_voters};
use mesh_tests::{Cluster, Event, Peer, Process, ports, program};
use serde_json::{Value, json};

use crate::crew::account;
use crate::paging::{pagers, pages};
use crate::{has, mesh};

pub(crate) const PROGRAM: &str = "prometheus-alertmanager";

/// The hook of each receiver, and what the example has in the place of its token.
const HOOKS: [(&str, &str); 2] = [("alerts", "/TOKEN"), ("alerts-slack", "/SLACK_TOKEN")];

const MENTION: &str = "?mention=ben,ana";

#[test]
fn each_of_100_alerts_appears_once_although_the_member_that_posts_them_is_killed() {
    if !has(PROGRAM, PROGRAM) {
        return;
    }
    let (home, port, mesh) = (tempfile::tempdir().unwrap(), ports::free(), mesh(&["alice", "bob", "carol"]));
    until_voters(&mesh, 3);
    let _alertmanager = start(&mesh, home.path(), port, "5m", "");
    // The others pass their copies to the member with the lowest id.
    let poster = mesh.peers().iter().min_by_key(|peer| peer.id()).unwrap();
    fire(port, 0..50);
    poster.wait("the first alert", |event| event.is("message"));
    poster.kill();
    fire(port, 50..100);
    until_heard(&mesh, 0..100);
    // Late copies have the time that one more alert takes.
    fire(port, 100..101);
    until_heard(&mesh, 100..101);
    for peer in mesh.live() {
        let (own, slack) = (alerts(peer, "alerts"), alerts(peer, "alerts-slack"));
        assert_eq!((own.len(), slack.len()), (101, 101), "{own:#?} {slack:#?}");
        for (texts, readable) in [
            (
                own,
                "**[FIRING] DiskFull** (instance=db7, severity=critical)\nDisk 7 is full\n\
                 [firing: since 2020-01-01T00:00:00.000Z]\nSource: http://graph.example/7",
            ),
            (slack, "**[FIRING:1] DiskFull db7 (critical)**\n@all Disk 7 is full\n"),
        ] {
            assert!(texts.iter().any(|text| text.starts_with(readable)), "{texts:#?}");
        }
    }
}

#[test]
fn each_alert_of_a_slack_group_has_its_own_severity_and_status() {
    if !has(PROGRAM, PROGRAM) {
        return;
    }
    let (home, port, mesh) = (tempfile::tempdir().unwrap(), ports::free(), mesh(&["alice", "bob", "carol"]));
    until_voters(&mesh, 3);
    let _alertmanager = start(&mesh, home.path(), port, "1s", "");
    let [warning, mut critical] = ["warning", "critical"].map(|severity| {
json!({"labels": {"alertname": "DiskFull", "severity": severity}, "annotations": {"summary": severity}})
});
    let is_shown = |line: &str| alerts(mesh.peer("bob"), "alerts-slack").concat().contains(line);
    report(port, &json!([warning, critical]));
    eventually("the critical alert calls", || is_shown("@all critical"));
    critical["endsAt"] = json!("2020-01-01T00:00:00Z");
    report(port, &json!([critical]));
    eventually("its end is shown", || is_shown("Resolved: critical"));
}

#[test]
fn the_example_pages_the_people_that_its_route_mentions_once_and_tells_them_of_the_recovery() {
    if !has(PROGRAM, PROGRAM) {
        return;
    }
    let (home, port, mesh) = (tempfile::tempdir().unwrap(), ports::free(), pagers(&["alice", "bob", "carol"]));
    for name in ["ana", "ben", "cy"] {
        account(mesh.peer("alice"), name);
    }
    let _alertmanager = start(&mesh, home.path(), port, "1s", MENTION);
    // The receiver in Slack's format calls everyone for a critical alert, and nobody for this one.
    let labels = json!({"alertname": "Lag", "instance": "db1", "severity": "warning"});
    let mut lag = json!({"labels": labels, "annotations": {"summary": "It is behind."}});
    let until_paged = |line: &str| {
        let people = || {
            let about = pages(&mesh).into_iter().filter(|page| page["call"]["brief"].to_string().contains(line));
            let mut people: Vec<_> = about.map(|page| page["person"].as_str().unwrap().to_owned()).collect();
            people.sort();
            people
        };
        eventually(line, || people().len() >= 2);
        assert_eq!(people(), ["ana", "ben"], "{line}");
    };
    report(port, &json!([lag]));
    until_paged("[FIRING] warning Lag (instance=db1): It is behind.");
    lag["endsAt"] = json!("2020-01-01T00:00:00Z");
    report(port, &json!([lag]));
    until_paged("[RESOLVED] warning Lag (instance=db1): It is behind.");
    assert_eq!(pages(&mesh).len(), 4);
}

/// Starts Alertmanager with a new hook for each receiver. `mention` replaces the example's [`MENTION`].
pub(crate) fn start(mesh: &Cluster, home: &Path, port: u16, group_interval: &str, mention: &str) -> Process {
    let example = fs::read_to_string(program::root().join("examples/alertmanager.yml")).unwrap();
    let mut config = example
        .replace(MENTION, mention)
        .replace("group_wait: 10s", "group_wait: 0s")
        .replace("group_interval: 5m", &format!("group_interval: {group_interval}"));
    for (name, placeholder) in HOOKS {
        config = config.replace(placeholder, &format!("/{}", Hook::create(mesh.peer("alice"), name).token()));
    }
    for (number, peer) in (11..).zip(mesh.peers()) {
        let page = format!("127.0.0.1:{}", Visitor::owner(peer).port());
        config = config.replace(&format!("192.168.1.{number}:8080"), &page);
    }
    assert_eq!((config.matches("://").count(), config.matches("://127.0.0.1:").count()), (6, 6), "{config}");
    fs::write(home.join("config.yml"), config).unwrap();
    let mut command = Command::new(PROGRAM);
    command.args(["--config.file=config.yml", "--storage.path=data", "--cluster.listen-address="]);
    command.arg(format!("--web.listen-address=127.0.0.1:{port}")).current_dir(home);
    let process = Process::spawn(PROGRAM, &mut command);
    let is_ready = || attempt(port, b"GET /-/ready HTTP/1.0\r\n\r\n").is_ok_and(|answer| answer.status == 200);
    eventually("Alertmanager is ready", is_ready);
    process
}

/// Reports full disks, as Prometheus would.
pub(crate) fn fire(port: u16, disks: Range<u32>) {
    let alert = |disk: u32| {
        json!({
            "labels": {"alertname": "DiskFull", "instance": format!("db{disk}"), "severity": "critical"},
            "annotations": {"summary": summary(disk)},
            "startsAt": "2020-01-01T00:00:00Z",
            "generatorURL": format!("http://graph.example/{disk}"),
        })
    };
    report(port, &disks.map(alert).collect::<Value>());
}

fn report(port: u16, alerts: &Value) {
    let body = alerts.to_string();
    let head = "POST /api/v2/alerts HTTP/1.0\r\nHost: localhost\r\nContent-Type: application/json\r\n";
    let answer = exchange(port, format!("{head}Content-Length: {}\r\n\r\n{body}", body.len()).as_bytes());
    assert_eq!(answer.status, 200, "{answer:?}");
}

fn summary(disk: u32) -> String {
    format!("Disk {disk} is full")
}

/// Waits until every live member has heard of these disks from both receivers.
fn until_heard(mesh: &Cluster, disks: Range<u32>) {
    for peer in mesh.live() {
        for (hook, _) in HOOKS {
            eventually(&format!("{} has {disks:?} from {hook}", peer.name()), || {
                let heard = alerts(peer, hook).concat();
                disks.clone().all(|disk| heard.contains(&summary(disk)))
            });
        }
    }
}

/// Returns the texts that a member has heard from a hook.
fn alerts(peer: &Peer, hook: &str) -> Vec<String> {
    let author = format!("{hook}[hook]");
    let is_alert = |event: &Event| event.is("message") && event["from"] == author;
    peer.events().into_iter().filter(is_alert).map(|event| event.text("text")).collect()
}

//! Tests of what members make of a rendered post: which alerts it has, whom they call, and which posts are its copies.
//!
//! A monitoring system posts to a hook's URL, and the body is rendered as a chat message. Members then read the alerts
//! back from that message. These tests cover both steps together. For example, naming Ben in the URL must notify him of
//! every alert in the post, without making any of them count as a different alert.

use chat::alerting::{Calls, Report};
use chat::mention::Audience;
use folkmoot::AlertState::{Firing, Resolved};
use folkmoot::Timestamp;
use folkmoot::internal::charset;
use serde_json::{Value, json};

use super::{Complaint, Hints, Mentions, Rendered, render};

const START: &str = "2027-01-03T05:20:00.000Z";

#[test]
fn a_mention_in_the_url_calls_for_every_alert_and_changes_no_identity() {
    let slack = json!({"attachments": [{"title": "[FIRING:2] DiskFull", "text": "db1\ndb2"}]});
    for body in [
        group("firing", &["db1"]).to_string(),
        group("firing", &["db1", "db2", "db3"]).to_string(),
        slack.to_string(),
        "[FIRING] Backup\nof db1".into(),
        "[FIRING] Backup\n[FIRING] Mail".into(),
        "```\n[FIRING] Backup\n```".into(),
        "[FIRING] Backup\n```\nan open fence".into(),
        "the disk is full".into(),
    ] {
        let (plain, calling) = (post(Hints::default(), &body), post(mentioning("ben,@ana"), &body));
        assert_ne!(plain.content, calling.content, "they are no copies: {body}");
        assert_eq!(calling.content, post(mentioning("ana,ben"), &body).content, "{body}");
        let (plain, calling) = (report(&plain), report(&calling));
        assert_eq!(plain.alerts.len(), calling.alerts.len(), "{body}");
        for (plain, calling) in plain.alerts.iter().zip(&calling.alerts) {
            assert_eq!((&plain.identities, plain.state), (&calling.identities, calling.state), "{body}");
            assert_eq!(calling.description.calls, Calls::of("@ben @ana"), "{body}");
        }
    }
}

#[test]
fn a_mention_in_a_groups_own_field_calls_for_every_alert() {
    let mut body = group("firing", &["db1", "db2"]);
    body["routeLabels"] = json!({"oncall": "@ben"});
    for alert in report(&post(Hints::default(), &body.to_string())).alerts {
        let people = Audience::default().with_reserved(["ben".parse().unwrap()].into());
        assert_eq!(Vec::from_iter(alert.description.calls.names(&people)), ["ben"]);
    }
}

#[test]
fn a_mention_that_cannot_be_used_gives_a_complaint_and_keeps_the_others() {
    let too_many: Vec<_> = (0..17).map(|number| format!("p{number}")).collect();
    for (given, rejected) in [("p0,a`b", "`a b`"), (&*too_many.join(","), "`p16`")] {
        let rendered = post(mentioning(given), "[FIRING] Backup");
        assert!(rendered.text.contains("@p0"), "{rendered:?}");
        assert!(answer(&rendered).starts_with(rejected), "{rendered:?}");
    }
}

#[test]
fn one_complaint_about_the_mentions_does_not_hide_another() {
    let mut hints = mentioning("a`b,bne");
    hints.mentions.unknown = hints.mentions.names.clone();
    let complaint = answer(&post(hints, "[FIRING] Backup"));
    assert!(complaint.contains("`a b` is not called") && complaint.contains("the name `bne`"), "{complaint}");
}

#[test]
fn a_hooks_note_is_no_summary_but_a_senders_is() {
    for summary in ["", "Note: the disk is slow"] {
        let mut body = group("firing", &["db1"]);
        body["alerts"][0]["annotations"]["summary"] = summary.into();
        let rendered = post(mentioning("a`b"), &body.to_string());
        assert!(rendered.text.contains("\nNote: `a b` is not called"), "{rendered:?}");
        assert_eq!(report(&rendered).alerts.remove(0).description.gist.unwrap().summary, summary);
    }
}

#[test]
fn a_mention_is_repeated_without_the_parenthesis_that_closes_its_sentence() {
    for (field, repeated) in [("(ask @ben)", "@ben"), ("(ask @ben).", "@ben"), ("@ben(2)", "@ben(2)"), ("@b:)", "@b:)")]
    {
        let mut body = group("firing", &["db1", "db2"]);
        body["routeLabels"] = json!({"oncall": field});
        let text = post(Hints::default(), &body.to_string()).text;
        assert_eq!(text.lines().nth(1), Some(repeated), "{text}");
    }
}

#[test]
fn only_a_post_with_a_group_key_says_when_its_outages_began() {
    let mut body = group("firing", &["db1"]);
    let alert = report(&post(Hints::default(), &body.to_string())).alerts.remove(0);
    assert_eq!(alert.started_at, Timestamp::parse(START));
    assert_eq!(alert.description.detail, "db1 is full");

    body["alerts"][0]["startsAt"] = json!("0001-01-01T00:00:00Z");
    assert!(!post(Hints::default(), &body.to_string()).text.contains("since"));
    body = group("firing", &["db1"]);
    body["groupKey"].take();
    assert!(!post(Hints::default(), &body.to_string()).text.contains("since"));
}

#[test]
fn a_truncated_post_ends_only_the_alerts_that_it_names() {
    for hosts in [&["db1"][..], &["db1", "db2"]] {
        for status in ["resolved", "firing"] {
            for left_out in [0, 2] {
                let mut body = group(status, hosts);
                body["truncatedAlerts"] = json!(left_out);
                let report = report(&post(Hints::default(), &body.to_string()));
                assert_eq!(report.alerts.len(), hosts.len(), "{body}");
                assert_eq!(report.superseded.is_empty(), left_out > 0, "{body}");
            }
        }
    }
}

#[test]
fn grafanas_copies_may_differ_in_the_end_of_a_range_but_alertmanagers_are_hashed_as_they_came() {
    let body = |version: &str, from: u64, to: u64| {
        let mut body = group("firing", &["db1"]);
        body["version"] = json!(version);
        body["alerts"][0]["panelURL"] = json!(format!("http://grafana/d/hosts?from={from}&to={to}&viewPanel=2"));
        body.to_string()
    };
    let content = |body: String| post(Hints::default(), &body).content;
    let time = 1_798_950_000_000;
    assert_eq!(content(body("1", time, time + 1)), content(body("1", time, time + 2)));
    assert_ne!(content(body("1", time, time + 1)), content(body("1", time + 1, time + 1)));
    assert_eq!(content(body("4", time, time + 1)), body("4", time, time + 1));
}

#[test]
fn a_recovery_from_uptime_kuma_ends_its_alert_whatever_the_monitor_is_called() {
    for name in ["shop", "[prod] API", "API [eu]", "OK", "firing"] {
        let [down, up] = ["[🔴 Down] timeout", "[✅ Up] 200 - OK"].map(|state| {
            let body = json!({"text": format!("[{name}] {state}")});
            report(&post(Hints::default(), &body.to_string())).alerts.remove(0)
        });
        assert_eq!((down.state, up.state), (Some(Firing), Some(Resolved)), "{name}");
        assert!(up.identities.iter().any(|ended| ended.overlaps(&down.identities[0])), "{name}");
    }
}

#[test]
fn a_status_beside_a_key_resolves_or_fires_and_never_gives_a_complaint() {
    let keyed = || Hints { key: "k".into(), ..Hints::default() };
    for (value, state, has_note) in [
        (json!("Resolved"), Resolved, false),
        (json!(" resolved "), Resolved, false),
        (json!("ok"), Firing, true),
        (json!("success "), Firing, true),
        (json!("down"), Firing, false),
        (json!("yes"), Firing, false),
        (json!(1), Firing, false),
        (json!(true), Firing, false),
    ] {
        for name in Hints::STATUS_NAMES {
            let word = super::fields::text(&value);
            let in_url = post(Hints { status: Some((name.into(), word.clone())), ..keyed() }, "the disk");
            let in_json = post(keyed(), &json!({"text": "the disk", name: value}).to_string());
            let in_form = post(keyed(), &format!("text=disk&{name}={}", word.replace(' ', "+")));
            for rendered in [in_url, in_json, in_form] {
                assert_eq!(report(&rendered).alerts[0].state, Some(state), "{rendered:?}");
                assert_eq!(rendered.text.contains("Note: "), has_note, "{rendered:?}");
                assert_eq!(rendered.complaint, None);
            }
        }
    }
}

#[test]
fn a_bare_carriage_return_ends_a_line() {
    let alerts = report(&post(Hints::default(), "[FIRING] Backup\r[RESOLVED] Mail\r")).alerts;
    let found: Vec<_> = alerts.iter().map(|alert| (alert.state, &*alert.description.headline)).collect();
    assert_eq!(found, [(Some(Firing), "Backup"), (Some(Resolved), "Mail")]);
}

#[test]
fn a_sender_in_slacks_format_gets_no_complaint_and_its_alert_keeps_its_identity() {
    let mistaken = || Hints { state: "down".into(), ..mentioning("a`b") };
    let body = json!({"text": "[FIRING] Backup\nof db1"}).to_string();
    let rendered = post(mistaken(), &body);
    assert!(matches!(&rendered.complaint, Some(Complaint::InLog(it)) if it.contains("`down`") && it.contains("`a b`")));
    assert_eq!(rendered.text, post(Hints::default(), &body).text);

    let fallback = "[FIRING:1] DiskFull (db1) | http://am/#/alerts?receiver=chat";
    let rendered = post(mistaken(), &json!({"attachments": [{"fallback": fallback}]}).to_string());
    assert!(rendered.complaint.is_none() && rendered.text.contains("Note: `a b` is not called"), "{rendered:?}");
}

#[test]
fn the_recovery_of_a_monitor_of_uptime_kuma_ends_no_namesake_in_another_group() {
    let plain = |group: &str, state: &str| {
        let group_line = if group.is_empty() { String::new() } else { format!("_{group}_\n") };
        json!({"text": format!("{group_line}API\n[API] {state}"), "attachments": []})
    };
    let rich = |group: &str, state: &str| {
        let mut blocks = vec![json!({"type": "header", "text": {"text": "API"}})];
        if !group.is_empty() {
            blocks.push(json!({"type": "context", "elements": [{"text": format!("_{group}_")}]}));
        }
        blocks.push(json!({"type": "section", "fields": [{"text": format!("*Message*\n[API] {state}")}]}));
        json!({"text": format!("[API] {state}"), "attachments": [{"blocks": blocks}]})
    };
    let groups = ["Production", "Shop / Production", ""];
    for body in [plain, rich] {
        let alert = |group, state| report(&post(Hints::default(), &body(group, state).to_string())).alerts.remove(0);
        for (down, up) in groups.into_iter().flat_map(|down| groups.map(|up| (down, up))) {
            let firing = alert(down, "[🔴 Down] no answer\n_in 48 s_");
            let recovery = alert(up, "[✅ Up] 200 - OK");
            assert_eq!([firing.state, recovery.state], [Some(Firing), Some(Resolved)]);
            assert_eq!(recovery.identities[0].overlaps(&firing.identities[0]), down == up, "{down}, {up}");
        }
    }
}

#[test]
fn a_group_names_its_sender_alike_however_long_it_is_and_whatever_its_annotations_link_to() {
    let source = |sender: &str, hosts: usize| {
        let hosts: Vec<_> = (0..hosts).map(|number| format!("db{number}")).collect();
        let mut body = group("firing", &Vec::from_iter(hosts.iter().map(String::as_str)));
        body["externalURL"] = json!(sender);
        body["alerts"][0]["annotations"]["description"] = json!(format!("https://wiki.example/{}", hosts.len()));
        report(&post(mentioning("a`b,ana"), &body.to_string())).source.unwrap()
    };
    for hosts in [1, 2, 1000] {
        assert_eq!(source("http://eu:9093", hosts), source("http://eu:9093", 3), "{hosts}");
        assert_ne!(source("http://us:9093", hosts), source("http://eu:9093", 3), "{hosts}");
    }
}

#[test]
fn a_form_is_read_in_its_declared_charset() {
    let hints = Hints { encoding: charset::declared("windows-1251"), ..Hints::default() };
    assert_eq!(post(hints, "text=%C4%E8%F1%EA").text, "Диск");
}

/// Returns the complaint that the sender is told.
fn answer(rendered: &Rendered) -> String {
    match &rendered.complaint {
        Some(Complaint::InAnswer(complaint)) => complaint.clone(),
        other => panic!("the answer has no complaint: {other:?}"),
    }
}

fn group(status: &str, hosts: &[&str]) -> Value {
    let alert = |host: &&str| {
        let labels = json!({"alertname": "DiskFull", "instance": host});
        let annotations = json!({"summary": format!("{host} is full")});
        json!({"status": status, "labels": labels, "annotations": annotations, "startsAt": START})
    };
    json!({"groupKey": "g", "status": status, "alerts": hosts.iter().map(alert).collect::<Value>()})
}

fn mentioning(names: &str) -> Hints {
    Hints { mentions: Mentions::parse(names), ..Hints::default() }
}

fn post(hints: Hints, body: &str) -> Rendered {
    render(hints, body.as_bytes(), false).unwrap()
}

fn report(rendered: &Rendered) -> Report {
    let series = Some(rendered.series.as_bytes()).filter(|series| !series.is_empty());
    Report::parse(&rendered.text, &"hook".parse().unwrap(), series)
}

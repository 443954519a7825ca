//! Checks that members read from a rendered post the identities and states that its sender gave, whatever its prose.
//!
//! This is a property check for tests and the fuzzer. A monitoring system's JSON is rendered as a chat message, and
//! other members parse only that text to learn which alerts are firing. A summary that contains `[RESOLVED]` or a line
//! break could therefore end an alert, or invent one. [`check()`] puts arbitrary texts into the fields of some posts,
//! renders and parses them, and compares the outcome with what was sent.

use chat::alerting::Report;
use folkmoot::AlertState::{self, Firing, Resolved};
use folkmoot::Timestamp;
use serde_json::{Value, json};

use super::{Hints, Mentions, render};

const START: &str = "2027-01-03T05:20:00.123Z";

/// Puts `texts` into each field of some posts. The bits of `choices` pick the states.
pub(super) fn check(texts: &[&str], choices: usize) {
    let mut texts = texts.iter().cycle().map(|text| text.chars().take(500).collect::<String>());
    let mut text = || texts.next().unwrap_or_default();
    let state = |nth: usize| if choices >> nth & 1 == 0 { Firing } else { Resolved };

    let mut alerts: Vec<_> = (0..=choices % 3)
        .map(|nth| {
            let labels = json!({"alertname": text(), "about": text(), "token": nth});
            let annotations = json!({"summary": text()});
            json!({"status": state(nth), "labels": labels, "fingerprint": nth, "annotations": annotations, "startsAt": START})
        })
        .collect();
    alerts.sort_by_key(|alert| alert["status"] == "resolved");
    if choices.is_multiple_of(7) {
        alerts[0]["annotations"]["description"] = json!("a long story\n".repeat(5000));
    }
    let group = json!({"groupKey": "g", "title": text(), "message": text(), "other": text(), "alerts": alerts});
    let report = read(Hints { mentions: Mentions::parse("zoe"), ..Hints::default() }, &group);
    assert_eq!(report.alerts.len(), alerts.len(), "{group}");
    assert!(!report.superseded.is_empty(), "it is complete: {group}");
    for (found, sent) in report.alerts.iter().zip(&alerts) {
        let bare = json!({"status": "firing", "labels": sent["labels"], "fingerprint": sent["fingerprint"]});
        let alone = read(Hints::default(), &json!({"groupKey": "g", "alerts": [bare]}));
        let calls = found.description.calls.names(&Default::default());
        assert!(calls.contains("zoe") || found.description.calls.is_full(), "{group}");
        // A shortened post has no times.
        let start = if choices.is_multiple_of(7) { None } else { Timestamp::parse(START) };
        assert_eq!(found.started_at, start, "{group}");
        assert_eq!(json!(found.state), sent["status"], "{group}");
        assert_eq!(found.identities, alone.alerts[0].identities, "{group}");
        assert_eq!(report.alerts.iter().filter(|other| other.identities == found.identities).count(), 1, "{group}");
    }

    let status = u8::from(state(0) == Resolved);
    let kuma = json!({"monitor": {"id": 7, "name": text()}, "heartbeat": {"status": status}, "msg": text()});
    check_single(Hints::default(), &kuma, state(0));
    let keyed = Hints { title: text(), key: "k".into(), state: format!("{:?}", state(1)), ..Hints::default() };
    check_single(keyed, &json!({"message": text()}), state(1));
}

fn check_single(hints: Hints, body: &Value, state: AlertState) {
    let whole_series = parse("[FIRING]").alerts.remove(0).identities;
    let title = hints.title.clone();
    let found: Vec<_> = read(hints, body).alerts.into_iter().map(|alert| (alert.state, alert.identities)).collect();
    assert_eq!(found, [(Some(state), whole_series)], "{title:?} {body}");
}

fn read(hints: Hints, body: &Value) -> Report {
    let rendered = render(hints, body.to_string().as_bytes(), true).expect("it is an alert");
    assert!(!rendered.series.is_empty());
    parse(&rendered.text)
}

fn parse(text: &str) -> Report {
    Report::parse(text, &"prom".parse().expect("it is a name"), Some(b"series"))
}

#[cfg(test)]
mod tests {
    use rand::rngs::SmallRng;
    use rand::{RngExt as _, SeedableRng as _};

    const PIECES: &str = "[FIRING] ~[RESOLVED] ~[FIRING:2] ~[OK] ~[FAILED] ~[🔴 Down] ~**[FIRING] A**~**[RESOLVED] A**~\n~\n~\r~ ~\
        **~*~```~`~(~)~[~]~ (a=b)~db1~@ana~<@ana>~<!here|~2 firing, 0 resolved~The sender has left out~\x1b[31m~pg://u:p@db~\
        Shortened to the first line of each alert.~http://am/#/alerts?receiver=x~ | ~> ~\
        [firing: since 2030-01-01T00:00:00.000Z]";

    #[test]
    fn no_prose_changes_the_identity_or_the_state_of_an_alert() {
        let pieces: Vec<_> = PIECES.split('~').collect();
        for seed in testkit::seeds("SIM", 30_000, 1_000) {
            println!("seed {seed}");
            let mut dice = SmallRng::seed_from_u64(seed);
            let mut text =
                || (0..dice.random_range(0..5)).map(|_| pieces[dice.random_range(0..pieces.len())]).collect();
            let texts: [String; 16] = std::array::from_fn(|_| text());
            super::check(&texts.each_ref().map(String::as_str), dice.random_range(0..168));
        }
    }
}

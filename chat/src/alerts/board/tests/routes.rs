//! Tests of groups that come on several routes, or from several senders.

use super::*;

const EU: &str = "http://eu.example:9093";
const US: &str = "http://us.example:9093";

#[test]
fn an_omission_ends_only_what_the_same_sender_has_listed_on_the_same_route() {
    let mut log = Log::new();
    log.post(1, "hosts", &group(EU, &[("A", Firing, 0)]));
    log.post(1, "all", &group(EU, &[("A", Firing, 0)]));
    log.post(2, "hosts", &group(US, &[("B", Firing, 0)]));
    assert_eq!(log.open(), ["A", "A", "B"]);
    log.post(3, "hosts", &group(EU, &[("C", Firing, 0)]));
    assert_eq!(log.open(), ["A", "B", "C"]);
}

#[test]
fn replicas_with_different_addresses_share_one_alert_and_either_resolves_it() {
    let mut log = Log::new();
    log.post(1, "hosts", &group(EU, &[("A", Firing, 0)]));
    log.post(2, "hosts", &group(US, &[("A", Firing, 30)]));
    assert_eq!(log.open(), ["A"]);
    log.post(3, "hosts", &group("http://third.example", &[("A", Resolved, 45)]));
    assert_eq!(log.open(), [""; 0]);
}

#[test]
fn a_resolution_ends_the_same_senders_alert_on_other_routes_in_any_order() {
    let posts = [
        ("old", group(EU, &[("A", Firing, 0), ("B", Firing, 0)])),
        ("theirs", group(US, &[("A", Firing, 0)])),
        ("new", group(EU, &[("A", Resolved, 0)])),
    ];
    for order in [[0, 1, 2], [0, 2, 1], [2, 0, 1], [2, 1, 0]] {
        let mut log = Log::new();
        for nth in order {
            log.post(nth as u64, posts[nth].0, &posts[nth].1);
        }
        assert_eq!(log.open(), ["A", "B"], "{order:?}");
    }
}

#[test]
fn a_resolution_is_ignored_only_if_its_start_was_resolved_and_the_open_alert_began_clearly_later() {
    for route in ["hosts", "other"] {
        for (second_start, resolved_start, is_open) in [(1200, 0, true), (90, 0, false), (1200, 1, false)] {
            let mut log = Log::new();
            log.post(1, "hosts", &group(EU, &[("A", Firing, 0)]));
            log.post(2, "hosts", &group(EU, &[("A", Resolved, 0)]));
            let second = log.post(20, "hosts", &group(EU, &[("A", Firing, second_start)]));
            log.reply(21, "ana", second, "[+] ack");
            log.post(22, route, &group(EU, &[("A", Resolved, resolved_start)]));
            let open: &[_] = if is_open { &["A ana"] } else { &[] };
            assert_eq!(log.open(), open, "{route}: {second_start}, {resolved_start}");
        }
    }
}

#[test]
fn a_stale_resolution_ends_no_alert_that_has_begun_since_and_the_next_one_counts() {
    let mut log = Log::new();
    log.post(1, "hosts", &group(EU, &[("A", Resolved, 0)]));
    log.post(20, "hosts", &group(EU, &[("A", Firing, 1200), ("B", Firing, 1200)]));
    log.post(21, "hosts", &group(EU, &[("A", Resolved, 0)]));
    assert_eq!(log.open(), ["A", "B"]);
    log.post(22, "hosts", &group(EU, &[("B", Firing, 1200), ("A", Resolved, 1200)]));
    assert_eq!(log.open(), ["B"]);
}

#[test]
fn a_resolution_that_is_stale_on_its_own_route_still_ends_its_outage_on_another() {
    let mut log = Log::new();
    log.post(1, "old", &group(EU, &[("A", Resolved, 0)]));
    log.post(5, "old", &group(EU, &[("A", Firing, 0)]));
    log.post(20, "new", &group(EU, &[("A", Firing, 1200)]));
    log.post(21, "new", &group(EU, &[("A", Resolved, 0)]));
    assert_eq!(log.open(), ["A"]);
    log.post(22, "new", &group(US, &[("A", Resolved, 1200)]));
    assert_eq!(log.open(), [""; 0]);
}

#[test]
fn a_taker_keeps_an_omitted_alert_if_the_same_start_returns_even_across_a_restart() {
    for (start, open) in [(0, "A ana"), (30, "A")] {
        let mut log = Log::new();
        let first = log.post(1, "hosts", &group(EU, &[("A", Firing, 0)]));
        log.reply(2, "ana", first, "[+] ack");
        log.restart(|_| true);
        log.post(3, "hosts", &group(EU, &[("B", Firing, 0)]));
        assert_eq!(log.open(), ["B"]);
        log.restart(|_| true);
        log.post(4, "hosts", &group(EU, &[("A", Firing, start), ("B", Firing, 0)]));
        assert_eq!(log.open(), [open, "B"]);
    }
}

#[test]
fn an_omission_that_arrives_after_the_return_frees_nothing() {
    let mut log = Log::new();
    let first = log.post(1, "hosts", &group(EU, &[("A", Firing, 0)]));
    log.reply(2, "ana", first, "[+] ack");
    log.post(4, "hosts", &group(EU, &[("A", Firing, 0), ("B", Firing, 0)]));
    log.post(3, "hosts", &group(EU, &[("B", Firing, 0)]));
    assert_eq!(log.open(), ["A ana", "B"]);
}

#[test]
fn an_alert_that_was_stored_without_its_sender_survives_another_senders_post_and_ends_when_it_is_resolved() {
    let mut log = Log::new();
    let first = log.post(1, "hosts", &group(EU, &[("A", Firing, 0)]));
    log.reply(2, "ana", first, "[+] ack");
    log.restart(|record| record.kind != Record::ALERT_SOURCES);
    log.post(3, "hosts", &group(US, &[("B", Firing, 0)]));
    assert_eq!(log.open(), ["A ana", "B"]);
    log.post(4, "hosts", &group(EU, &[("A", Resolved, 0)]));
    assert_eq!(log.open(), ["B"]);
}

/// Returns a sender's post. Each alert has a name, a state, and the seconds from a fixed time to its start.
fn group(sender: &str, alerts: &[(&str, AlertState, i64)]) -> String {
    let mut lines = Vec::new();
    if alerts.len() > 1 {
        let firing = alerts.iter().filter(|(_, state, _)| *state == Firing).count();
        lines.push(format!("**{firing} firing, {} resolved**", alerts.len() - firing));
    }
    for (name, state, seconds) in alerts {
        lines.push(since(*state, *seconds).replace(" A**", &format!(" {name}**")));
    }
    lines.push(sender.into());
    lines.join("\n")
}

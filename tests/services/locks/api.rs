//! The Consul API, in plain HTTP.

use std::io;
use std::time::{Duration, Instant};

use mesh_tests::places::eventually;
use mesh_tests::{Outcome, ports, write_private};
use serde_json::json;

use super::http::{Api, HOST, receive};
use super::solo;
use crate::trio::Trio;

#[test]
fn keys_are_written_listed_and_watched() {
    let trio = Trio::new();
    let (_alice, api) = solo(&trio, &[]);
    let missing = api.call("GET kv/a/b", "");
    assert!(missing.status == 404 && missing.index > 0 && missing.body.is_empty(), "{missing:?}");
    let watch = api.begin(&format!("GET kv/a/b?raw&index={}", missing.index), HOST, "");
    assert_eq!(
        ["one", "two"].map(|value| api.json(&format!("PUT kv/a/b?cas=0&flags={}", u64::MAX), value)),
        [true, false]
    );
    let woken = receive(watch).unwrap();
    let item = json!({ "Key": "a/b", "Value": "b25l", "Flags": u64::MAX, "LockIndex": 0, "CreateIndex": woken.index, "ModifyIndex": woken.index });
    assert_eq!((&*woken.body, api.json("GET kv/a/b", "")), ("one", json!([item])));
    assert_eq!(["a/c/1", "a/c/2", "a/%C3%A7+%2520", "b"].map(|key| api.json(&format!("PUT kv/{key}"), "")), [true; 4]);
    assert_eq!(api.json("GET kv/a/?keys&separator=/", ""), json!(["a/b", "a/c/", "a/ç+%20"]));
    assert_eq!(api.call(&format!("GET kv/a/b?index={}&wait=50ms", woken.index), "").index, woken.index);
    let watch = api.begin(&format!("GET kv/a/?recurse&index={}", api.call("GET kv/a/?recurse", "").index), HOST, "");
    assert_eq!(["DELETE kv/a/b?cas=1", "DELETE kv/a/?recurse"].map(|request| api.json(request, "")), [false, true]);
    assert_eq!((receive(watch).unwrap().status, api.json("GET kv/?keys", "")), (404, json!(["b"])));
}

#[test]
fn headers_are_spelt_as_consul_spells_them() {
    let trio = Trio::new();
    let (_alice, api) = solo(&trio, &[]);
    let answer = io::read_to_string(api.begin("GET kv/a", HOST, "")).unwrap();
    for header in ["X-Consul-Index: ", "X-Consul-Knownleader: ", "X-Consul-Lastcontact: "] {
        assert!(answer.contains(header), "{answer}");
    }
}

#[test]
fn an_unrelated_deletion_does_not_wake_a_watcher() {
    let trio = Trio::new();
    let (_alice, api) = solo(&trio, &[]);
    assert_eq!(["a/1", "b/1", "b/2"].map(|key| api.json(&format!("PUT kv/{key}"), "")), [true; 3]);
    let index = api.call("GET kv/a/?keys", "").index;
    assert_eq!(api.json("DELETE kv/b/1", ""), true);
    let watch = api.begin(&format!("GET kv/a/?keys&index={index}"), HOST, "");
    assert_eq!(["DELETE kv/b/2", "PUT kv/a/2"].map(|request| api.json(request, "")), [true; 2]);
    assert!(receive(watch).unwrap().body.contains("a/2"));
}

#[test]
fn a_watcher_with_an_index_from_before_a_restore_gets_the_current_value() {
    let trio = Trio::new();
    let (_alice, api) = solo(&trio, &[]);
    assert_eq!(api.json("PUT kv/k", "restored"), true);
    let index = api.call("GET kv/k", "").index;
    let answer = api.call(&format!("GET kv/k?raw&index={}&wait=10m", index + 1_000), "");
    assert_eq!((&*answer.body, answer.index), ("restored", index));
}

#[test]
fn a_session_lasts_twice_its_ttl_and_its_key_waits_out_the_delay() {
    let trio = Trio::new();
    let (_alice, api) = solo(&trio, &[]);
    let next = api.session(r#"{"TTL":"1h"}"#);
    let first = api.session(r#"{"ttl":"1.5s","lockdelay":"1000ms","behavior":"delete","checks":["serfHealth"]}"#);
    let acquire = |session: &str| api.call(&format!("PUT kv/k?acquire={session}"), "");
    assert_eq!(acquire(&first).body, "true");
    let renewed = Instant::now();
    assert_eq!(api.json(&format!("PUT session/renew/{first}"), "")[0]["TTL"], "1.5s");
    eventually("the next session has the key", || acquire(&next).body == "true");
    assert!(renewed.elapsed() >= Duration::from_secs(4), "{:?}", renewed.elapsed());
    assert!(acquire(&first).body.starts_with("invalid session"));
    assert_eq!(api.call(&format!("PUT session/renew/{first}"), "").status, 404);
}

#[test]
fn a_long_lock_delay_is_cut_to_a_minute() {
    let trio = Trio::new();
    let (_alice, api) = solo(&trio, &[]);
    for delay in [json!("120s"), json!(61), json!(3_600_000_000_000_u64)] {
        let session = api.session(&json!({ "TTL": "1h", "LockDelay": delay }).to_string());
        assert_eq!(api.json(&format!("GET session/info/{session}"), "")[0]["LockDelay"], 60_000_000_000_u64);
    }
}

#[test]
fn a_doubled_slash_is_redirected_and_changes_nothing() {
    let trio = Trio::new();
    let (_alice, api) = solo(&trio, &[]);
    assert_eq!(api.json("PUT kv/app/leader", ""), true);
    let session = api.session(r#"{"TTL":"1h"}"#);
    for (request, location) in [
        (&*format!("PUT kv/app//leader?acquire={session}"), &*format!("kv/app/leader?acquire={session}")),
        ("PUT kv//app///%C3%A7%3F//", "kv/app/%C3%A7%3F/"),
        ("PUT kv/app%2F%2fleader", "kv/app/leader"),
        ("GET kv/app//leader?index=1&wait=10m", "kv/app/leader?index=1&wait=10m"),
        ("GET kv/app//?keys&separator=//", "kv/app/?keys&separator=//"),
        ("DELETE kv/app//leader", "kv/app/leader"),
        ("DELETE kv/app//?recurse", "kv/app/?recurse"),
        ("GET /kv/app/leader", "kv/app/leader"),
        ("GET session//list", "session/list"),
    ] {
        let answer = api.call(request, "");
        assert_eq!((answer.status, answer.location), (301, Some(format!("/v1/{location}"))), "{request}");
    }
    assert_eq!(api.json("GET kv/?keys", ""), json!(["app/leader"]));
}

#[test]
fn a_blocked_read_fails_when_its_member_loses_the_quorum() {
    let (trio, api) = (Trio::new(), Api(ports::free()));
    let _alice = trio.start(0, &["--voters", "3", "--consul", &api.0.to_string()]);
    let others = [1, 2].map(|at| trio.start(at, &["--voters", "3", "--locks"]));
    trio.until_leads(0);
    let watch = api.begin(&format!("GET kv/k?index={}", api.call("GET kv/k", "").index.max(1)), HOST, "");
    assert_eq!(api.json("GET status/leader", ""), format!("127.0.0.1:{}", trio.ports[0]));
    others.iter().for_each(|other| assert!(other.stop()));
    let rest = ["GET status/leader", "PUT kv/k", "GET session/list"].map(|request| api.begin(request, HOST, ""));
    assert!(rest.into_iter().chain([watch]).all(|request| receive(request).unwrap().status == 500));
}

#[test]
fn bad_requests_are_refused_with_a_reason_and_change_nothing() {
    let trio = Trio::new();
    let (_alice, api) = solo(&trio, &[]);
    let (key, value) = ("k".repeat(512), "v".repeat(60 * 1024));
    assert_eq!(api.json(&format!("PUT kv/{key}"), &value), true);
    for (request, body, status, why) in [
        (&*format!("PUT kv/{key}k"), "", 413, "512 bytes"),
        (&format!("PUT kv/{key}"), &format!("{value}v"), 413, "61440 bytes"),
        (&format!("PUT kv/{key}?cas="), "", 400, "cas is a number"),
        (&format!("PUT kv/{key}?cas=1&acquire=x"), "", 400, "only one"),
        ("PUT kv/%ff", "", 400, "UTF-8"),
        ("DELETE kv/", "", 400, "name of the key"),
        ("DELETE kv/k?recurse=false", "", 400, "leave out recurse"),
        ("GET kv/k?index=1&wait=soon", "", 400, "wait is a duration"),
        ("GET session/create", r#"{"TTL":"1s"}"#, 405, "use PUT"),
        ("PUT session/create", "", 400, "needs a TTL"),
        ("PUT session/create", r#"{"TTL":"0s"}"#, 400, "needs a TTL"),
        ("PUT session/create", r#"{"TTL":"soon"}"#, 400, "is a duration"),
        ("PUT session/create", "[", 400, "JSON"),
        ("PUT session/create", r#"{"TTL":"999ms"}"#, 500, "Invalid Session TTL"),
        ("PUT session/create", r#"{"TTL":"24h1s"}"#, 500, "Invalid Session TTL"),
        ("PUT session/create", r#"{"TTL":"1s","LockDelay":"long"}"#, 400, "LockDelay is a duration"),
        ("PUT session/create", r#"{"TTL":"1s","NodeChecks":["db"]}"#, 400, "no health checks"),
        ("PUT txn", "[]", 501, "no transactions"),
    ] {
        let answer = api.call(request, body);
        assert!(answer.status == status && answer.body.contains(why), "{request}: {answer:?}");
    }
    assert_eq!(api.call(&format!("GET kv/{key}?raw"), "").body, value);
    assert_eq!((api.json("GET kv/?keys", ""), api.json("GET session/list", "")), (json!([key]), json!([])));
}

#[test]
fn the_most_blocked_reads_keep_no_write_out() {
    let trio = Trio::new();
    let (_alice, api) = solo(&trio, &[]);
    let watches: Vec<_> = (0..257).map(|_| api.begin("GET kv/k?index=1", HOST, "")).collect();
    watches.iter().for_each(|watch| watch.set_nonblocking(true).unwrap());
    eventually("one is refused", || watches.iter().any(|watch| watch.peek(&mut [0]).is_ok()));
    watches.iter().for_each(|watch| watch.set_nonblocking(false).unwrap());
    let is_reported = || trio.json(0, "doctor").to_string().contains("blocking reads");
    eventually("doctor names the limit", is_reported);
    assert_eq!(api.json("PUT kv/k", ""), true);
    let statuses: Vec<_> = watches.into_iter().map(|watch| receive(watch).unwrap().status).collect();
    assert_eq!([200, 503].map(|wanted| statuses.iter().filter(|status| **status == wanted).count()), [256, 1]);
    assert!(!is_reported());
}

#[test]
fn only_a_program_with_the_token_gets_in() {
    let (trio, token) = (Trio::new(), "a-token-that-nobody-guesses");
    write_private(&trio.path("token"), format!("{token}\n"));
    for (options, why) in [(&[][..], "--consul-token-file"), (&["--consul-token-file", "token"], "--insecure-consul")] {
        let refused = Outcome::of("alice", trio.solo(&["--consul", "0", "--consul-bind", "0.0.0.0"]).args(options));
        assert!(refused.code == 2 && refused.stderr.concat().contains(why), "{:?}", refused.stderr);
    }
    let (_alice, api) = solo(&trio, &["--consul-token-file", "token"]);
    for (headers, status) in [
        (HOST.into(), 403),
        (format!("{HOST}\r\nX-Consul-Token: {token}x"), 403),
        (format!("Host: rebound.example\r\nX-Consul-Token: {token}"), 421),
        (format!("{HOST}\r\nOrigin: http://other.example\r\nX-Consul-Token: {token}"), 403),
        (format!("{HOST}\r\nX-Consul-Token: {token}"), 200),
        (format!("{HOST}\r\nAuthorization: Bearer {token}"), 200),
    ] {
        assert_eq!(receive(api.begin("PUT kv/k", &headers, "")).unwrap().status, status, "{headers}");
        assert_eq!(trio.status(0)["locks"]["keys"], u8::from(status == 200));
    }
    assert_eq!([token, "wrong"].map(|given| api.call(&format!("GET kv/k?token={given}"), "").status), [200, 403]);
}

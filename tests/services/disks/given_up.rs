//! Alice's host is repaired after a takeover has given up her latest writes.

use std::pin::pin;

use folkmoot::runtime::block_on;
use folkmoot::{AppendError, Bytes};
use futures::FutureExt as _;
use mesh_tests::doctor;
use serde_json::json;

use super::site::{ALL, Site};
use crate::library::{builder, soon};
use crate::load::on_own_event_loop;

const CHAT: [&str; 3] = ["one", "two", "three"];

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn a_returning_voter_brings_its_chat_but_none_of_its_writes() {
    let site = take_over_without_alice();
    site.start(&[0]);
    site.until("all have alice's chat", || ALL.iter().all(|at| site.texts(*at) == CHAT));
    site.put(0, "y", "next");
    site.until_all_read("x", "latest");
    site.until("doctor advises of the writes", || site.finding(0, "withheld_writes") == json!(["alice"]));
    site.until("that is only advice", || doctor::passes(&site.trio.ask(0, &["doctor"])));

    site.kill(&[0]);
    site.start(&[0]);
    site.put(0, "y", "after a restart");
    site.until_all_read("x", "latest");
}

#[test]
fn an_entry_that_waits_in_the_old_history_fails_and_the_next_is_confirmed() {
    on_own_event_loop(|| {
        let site = take_over_without_alice();
        site.kill(&[1, 2]);
        block_on(async {
            let alice = soon(builder(&site.trio, 0).locks(true).start()).await.unwrap().0;
            let mut waiting = pin!(alice.append(1, Bytes::from("old")));
            assert_eq!(waiting.as_mut().now_or_never(), None);
            alice.status().await.unwrap();
            site.start(&[1, 2]);
            assert!(matches!(soon(waiting).await, Err(AppendError::Dropped)));
            soon(alice.append(1, Bytes::from("new"))).await.unwrap();
        });
    });
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn a_returning_majority_waits_for_the_voters_of_the_takeover_instead_of_undoing_it() {
    let site = take_over_without_alice();
    site.until_ready(&[1, 2]);
    let swap_bobs = || {
        site.kill(&[1]);
        for (from, to) in [("bob", "aside"), ("copy", "bob"), ("aside", "copy")] {
            std::fs::rename(site.trio.path(from), site.trio.path(to)).unwrap();
        }
        site.start(&[1]);
    };
    // Neither old voter may keep a seat, or the new history would have a quorum without the new bob.
    std::fs::rename(site.trio.path("alice"), site.trio.path("old alice")).unwrap();
    site.start(&[0]);
    site.until_ready(&ALL);
    site.put(2, "x", "latest");
    site.wipe(&[0]);
    std::fs::rename(site.trio.path("old alice"), site.trio.path("alice")).unwrap();
    swap_bobs();
    site.start(&[0]);
    site.until("alice explains her wait", || site.ask(0, "doctor").to_string().contains("a takeover has given up"));
    site.until("carol leads", || site.trio.ask(0, &["leader"]).stdout.concat().contains("carol"));
    assert_eq!(site.get(0, "x"), None);

    swap_bobs();
    site.until_all_read("x", "latest");
}

/// Alice and bob confirm writes and chat that carol lacks. Carol then takes over, together with an empty bob.
fn take_over_without_alice() -> Site {
    let site = Site::found();
    site.stop(2);
    for text in CHAT {
        // The new history must be shorter, or the keyspace would refuse these writes as late.
        (0..10).for_each(|_| site.put(0, "x", "stale"));
        site.trio.connect(0).ask(&json!({"do": "say", "text": text})).unwrap();
    }
    site.put(0, "x", "stale");
    site.kill(&[0, 1]);
    site.copy(1);
    site.wipe(&[1]);
    site.start(&[1, 2]);
    site.until("the takeover succeeds", || {
        for at in [1, 2] {
            site.trio.ask(at, &["takeover", "alice", "bob"]);
        }
        site.trio.status(2)["quorum"] == true
    });
    site.put(2, "x", "latest");
    site
}

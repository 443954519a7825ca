//! Incoming webhooks: who may post, what appears, and what `ok` promises.

#![cfg(test)]

use std::path::Path;
use std::{fs, thread};

use mesh_tests::http::{Answer, Hook, Visitor};
use mesh_tests::places::{eventually, history, place_of, until_voters};
use mesh_tests::{Cluster, Peer};
use serde_json::{Value, json};

use crate::mesh;

#[test]
fn a_hook_posts_at_every_member_is_no_person_and_gives_no_command() {
    let mesh = mesh(&["alice", "bob", "carol"]);
    let alice = mesh.peer("alice");
    let hook = Hook::create(alice, "prom");
    for (receiver, content_type, body, text) in [
        ("alice", "text/plain", "@exit", "@exit"),
        (
            "bob",
            "application/x-www-form-urlencoded",
            r#"{"text":"/topic mine","username":"bob"}"#,
            "/topic mine\nusername: bob",
        ),
        ("carol", "application/json", r#"{"text":"<!channel> the disk is full"}"#, "@all the disk is full"),
    ] {
        assert_ok(&hook.post_as(mesh.peer(receiver), content_type, body));
        for peer in mesh.peers() {
            let heard = peer.hears(text);
            assert_eq!((&heard["from"], &heard["hook"]), (&json!("prom[hook]"), &json!(true)));
            assert_eq!(heard["mention"] == true, body.contains("<!channel>"), "{heard:?}");
        }
    }
    assert_eq!(alice.ask(json!({"do": "topic"}))["text"], "");
    assert_eq!((alice.members().len(), alice.view().members.len(), alice.view().users.len()), (3, 3, 0));
    let impostor = Visitor::owner(alice).user("dora");
    assert_eq!(impostor.act(r#"{"do":"nick","name":"prom[hook]"}"#)["event"], "error");
}

#[test]
fn the_token_of_a_hook_opens_nothing_else_and_is_written_nowhere() {
    let (home, mut mesh) = (tempfile::tempdir().unwrap(), Cluster::empty());
    let launch = mesh.launch("alice").with("--web", 0).with("--data-dir", home.path().join("data").display());
    let alice = mesh.start(launch.with("--log-dir", home.path().join("logs").display()).switch("-vv"));
    let hook = Hook::create(alice, "prom");
    assert_ok(&hook.post(alice, "the disk is full"));
    let holder = Visitor::with_link(&format!("http://localhost:{}/#{}", Visitor::owner(alice).port(), hook.token()));
    for route in ["POST /do", "GET /events", "PUT /files?name=notes", "GET /files/0"] {
        let answer = holder.request(route, &["Content-Type: application/json"], r#"{"do":"history"}"#);
        assert_eq!(answer.status, 401, "{route}");
    }
    assert_eq!(holder.get(&format!("/hooks/{}", hook.token())).status, 405);
    let listed = alice.ask(json!({"do": "hook"})).fields().to_string();
    // All that a member writes is there once it has ended.
    leave(alice);
    let written = [content(home.path()), alice.process().stderr().concat().into_bytes(), listed.into_bytes()].concat();
    let has = |bytes: &[u8]| written.windows(bytes.len()).any(|window| window == bytes);
    assert!(has(b"the disk is full"));
    assert!(!has(hook.token().as_bytes()) && !has(&u128::from_str_radix(hook.token(), 16).unwrap().to_be_bytes()));
}

#[test]
fn a_hook_outlasts_the_guest_url_and_a_restart_until_a_member_revokes_it() {
    let (home, mut mesh) = (tempfile::tempdir().unwrap(), Cluster::empty());
    let launch = mesh.launch("alice").with("--web", 0).with("--data-dir", home.path().display());
    let alice = mesh.start(launch.clone());
    let (hook, dora) = (Hook::create(alice, "prom"), Visitor::owner(alice).user("dora"));
    for command in [r#"{"do":"hook"}"#, r#"{"do":"hook","new":"mine"}"#, r#"{"do":"hook","revoke":"prom"}"#] {
        assert_eq!(dora.act(command)["message"], "only members do that: ask alice", "{command}");
    }
    assert_eq!(alice.ask(json!({"do": "remove", "name": "dora"}))["hooks"], json!(["prom"]));
    assert!(alice.ask(json!({"do": "web", "new": true})).is("reply"));
    leave(alice);

    mesh.start(launch).ready();
    mesh.start(mesh.through_first("bob").with("--web", 0)).ready();
    let bob = mesh.peer("bob");
    eventually("bob knows the hook", || bob.ask(json!({"do": "hook"}))["hooks"][0]["name"] == "prom");
    assert_ok(&hook.post(bob, "the disk is full"));
    assert!(bob.ask(json!({"do": "hook", "revoke": "prom"})).is("reply"));
    for peer in mesh.live() {
        assert_eq!(hook.post(peer, "too late").status, 404);
        eventually("the earlier alert stays", || texts(peer) == ["the disk is full"]);
    }
}

#[test]
fn alerts_that_differ_only_in_a_title_beside_the_body_are_no_copies() {
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    let route = format!("POST /hooks/{}", Hook::create(alice, "cron").token());
    let sender = Visitor::owner(alice);
    assert_ok(&sender.request(&route, &["Title: db1"], "full"));
    assert_ok(&sender.request(&route, &["X-Title: db2"], "full"));
    assert_ok(&sender.request(&format!("{route}?title=db3"), &[], "full"));
    place_of(alice, &alice.say("end"));
    assert_eq!(texts(alice), ["**db1**\nfull", "**db2**\nfull", "**db3**\nfull", "end"]);
}

#[test]
fn titles_and_forms_in_windows_1252_keep_their_accents() {
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    let route = format!("POST /hooks/{}", Hook::create(alice, "cron").token());
    let sender = Visitor::owner(alice);
    assert_ok(&sender.request(&format!("{route}?title=p%E5"), &[], "full"));
    assert_ok(&sender.request(&format!("{route}?title=p%F6"), &[], "full"));
    assert_ok(&sender.request(&route, &[], "text=%40J%F6rg+1%2B1"));
    place_of(alice, &alice.say("end"));
    assert_eq!(texts(alice), ["**på**\nfull", "**pö**\nfull", "@Jörg 1+1", "end"]);
}

#[test]
fn a_declared_charset_is_used_and_an_unknown_one_is_ignored() {
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    let hook = Hook::create(alice, "cron");
    assert_ok(&hook.post_as(alice, r#"application/x-www-form-urlencoded; Charset="windows-1251""#, "text=%C4%E0"));
    assert_ok(&hook.post_as(alice, "text/plain;charset=utf-16le", "o\0k\0"));
    for charset in ["us-ascii", "klingon", "a b"] {
        assert_ok(&hook.post_as(alice, &format!("text/plain; charset={charset}"), &format!("Jörg {charset}")));
    }
    place_of(alice, &alice.say("end"));
    assert_eq!(texts(alice), ["Да", "ok", "Jörg us-ascii", "Jörg klingon", "Jörg a b", "end"]);
}

#[test]
fn a_post_in_slacks_format_gets_a_plain_ok_and_its_mistake_is_logged() {
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    let route = format!("POST /hooks/{}?mention=bne", Hook::create(alice, "cron").token());
    let answer = Visitor::owner(alice).request(&route, &[], r#"{"text":"[FIRING] Disk"}"#);
    assert_eq!((answer.status, answer.body.as_str()), (200, "ok"));
    alice.process().complaint("about the name", |line| line.contains("nobody in the chat has the name `bne`"));
}

#[test]
fn any_member_takes_an_alert_down() {
    let mesh = mesh(&["alice", "bob"]);
    let hook = Hook::create(mesh.peer("alice"), "prom");
    for (member, other) in [("alice", "bob"), ("bob", "alice")] {
        let (peer, text) = (mesh.peer(member), format!("the password of {member}"));
        assert_ok(&hook.post(mesh.peer("alice"), &text));
        let id = peer.hears(&text).text("id");
        place_of(peer, &id);
        assert!(peer.ask(json!({"do": "retract", "message": id})).is("reply"));
        mesh.peer(other).wait("the takedown", |event| event.is("retracted") && event["by"] == member);
        assert!(texts(mesh.peer(other)).is_empty());
    }
}

#[test]
fn copies_at_three_members_appear_once_but_an_alert_that_fires_again_appears_again() {
    let mesh = mesh(&["alice", "bob", "carol"]);
    until_voters(&mesh, 3);
    let hook = &Hook::create(mesh.peer("alice"), "prom");
    for text in ["down", "up", "down"] {
        thread::scope(|scope| {
            for peer in mesh.peers() {
                scope.spawn(move || assert_ok(&hook.post(peer, text)));
            }
        });
    }
    let end = mesh.peer("alice").say("end");
    for peer in mesh.peers() {
        place_of(peer, &end);
        assert_eq!(texts(peer), ["down", "up", "down", "end"]);
        assert_eq!((peer.times_heard("down"), peer.times_heard("up")), (2, 1));
    }
}

#[test]
fn without_a_quorum_ok_means_that_the_disk_has_the_alert() {
    let (home, mut mesh) = (tempfile::tempdir().unwrap(), Cluster::empty());
    let launch = mesh.launch("alice").with("--web", 0).with("--data-dir", home.path().display());
    mesh.start(launch.clone()).ready();
    for name in ["bob", "carol"] {
        mesh.start(mesh.apart(name)).ready();
    }
    until_voters(&mesh, 3);
    let hook = Hook::create(mesh.peer("alice"), "prom");
    lose_the_quorum(&mesh, ["bob", "carol"]);
    assert_ok(&hook.post(mesh.peer("alice"), "the rack has no power"));
    mesh.peer("alice").kill();
    mesh.start(launch).hears("the rack has no power");
}

#[test]
fn without_a_quorum_or_a_disk_ok_takes_a_second_member() {
    let mesh = super::mesh_apart(&["alice", "bob", "carol", "dave"]);
    let (carol, dave) = (mesh.peer("carol"), mesh.peer("dave"));
    let hook = Hook::create(carol, "prom");
    lose_the_quorum(&mesh, ["alice", "bob"]);
    assert_ok(&hook.post(carol, "two are left"));
    carol.kill();
    dave.hears("two are left");
    assert_eq!(hook.post(dave, "one is left").status, 503);
}

#[test]
fn huge_and_deeply_nested_bodies_are_refused_and_the_chat_goes_on() {
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    let hook = Hook::create(alice, "prom");
    assert_eq!(hook.post(alice, &"x".repeat(100 << 20)).status, 413);
    for (open, close) in [("[", "]"), (r#"{"blocks":"#, "}")] {
        let nested = format!("{}1{}", open.repeat(100_000), close.repeat(100_000));
        assert_eq!(hook.post_as(alice, "application/json", &nested).status, 400, "{open}");
    }
    assert_ok(&hook.post(alice, "still here"));
    assert_eq!(texts(alice), ["still here"]);
}

#[test]
fn copies_in_slacks_format_appear_once_although_each_has_its_own_timestamp() {
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    let hook = Hook::create(alice, "grafana");
    for (second, text) in ["down", "down", "up", "down"].into_iter().enumerate() {
        let body = json!({"username": "Grafana", "attachments": [{"text": text, "ts": 1_772_590_269 + second}]});
        assert_ok(&hook.post(alice, &body.to_string()));
    }
    place_of(alice, &alice.say("end"));
    assert_eq!(texts(alice), ["down", "up", "down", "end"]);
}

#[test]
#[cfg(target_os = "linux")]
fn bodies_of_many_small_parts_take_bounded_memory() {
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    let hook = Hook::create(alice, "report");
    let peak_mib = || {
        let status = fs::read_to_string(format!("/proc/{}/status", alice.process().pid())).unwrap();
        let peak = status.lines().find_map(|line| line.strip_prefix("VmHWM:")).unwrap();
        peak.trim().trim_end_matches(" kB").parse::<u64>().unwrap() / 1024
    };
    let idle = peak_mib();

    let command = format!(r#"{{"do":"type","line":"Hi","unused":[{}0]}}"#, "[[[[0]]]],".repeat(100_000));
    assert_eq!(Visitor::owner(alice).act(&command)["event"], "reply");
    assert!(peak_mib() < idle + 24, "a command took {} MiB", peak_mib() - idle);

    let alert = format!(r#"{{"text":"failed","results":[{}0]}}"#, r#"{"":{"":0}},"#.repeat(120_000));
    thread::scope(|scope| {
        for _ in 0..3 {
            scope.spawn(|| assert_ok(&hook.post(alice, &alert)));
        }
    });
    assert!(peak_mib() < idle + 150, "three alerts took {} MiB", peak_mib() - idle);
    assert_eq!(hook.post(alice, &"text=a&".repeat(100_001)).status, 413);
}

/// Senders that speak Slack's format compare the body too.
#[track_caller]
fn assert_ok(answer: &Answer) {
    assert_eq!((answer.status, answer.body.as_str()), (200, "ok"));
}

fn texts(peer: &Peer) -> Vec<Value> {
    history(peer).iter().map(|entry| entry["text"].clone()).collect()
}

fn leave(peer: &Peer) {
    peer.tell(json!({"do": "leave"}));
    assert_eq!(peer.process().exit_code(), 0);
}

/// Both stand still before either dies, so that the others cannot vote the first out.
fn lose_the_quorum(mesh: &Cluster, names: [&str; 2]) {
    names.iter().for_each(|name| mesh.peer(name).stop());
    names.iter().for_each(|name| mesh.peer(name).kill());
    for peer in mesh.live() {
        eventually("the quorum is lost", || peer.ask(json!({"do": "status"}))["quorum"] == false);
    }
}

/// Returns the bytes of a file, or of all files below a directory.
fn content(path: &Path) -> Vec<u8> {
    match fs::read_dir(path) {
        Ok(entries) => entries.flat_map(|entry| content(&entry.unwrap().path())).collect(),
        Err(_) => fs::read(path).unwrap(),
    }
}

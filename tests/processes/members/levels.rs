//! The way to level 4 of a group without `--voters`, and what the replies say about it.

use mesh_tests::http::Visitor;
use mesh_tests::places::eventually;
use mesh_tests::{Cluster, Event, Peer};
use serde_json::{Value, json};

const NO_WAY_BACK: &str = "there is no way back to version 0.1.6";

fn level(peer: &Peer) -> Value {
    peer.ask(json!({"do": "status"}))["level"].clone()
}

fn retract(peer: &Peer) -> Event {
    peer.ask(json!({"do": "retract", "message": peer.say("hunter2")}))
}

fn has_announced_the_rise(reply: &Value) -> bool {
    reply["level_notice"].as_str().is_some_and(|notice| notice.contains("has risen") && notice.ends_with(NO_WAY_BACK))
}

fn alone_with_a_page() -> Cluster {
    let mut mesh = Cluster::empty();
    mesh.start(mesh.on_disk("alice").with("--web", 0)).ready();
    mesh
}

#[test]
fn the_first_retraction_raises_the_level_for_good() {
    let mut mesh = Cluster::durable(&["alice", "bob", "carol"]);
    mesh.all_linked();
    mesh.leave("carol");
    let bob = mesh.peer("bob");
    let password = bob.say("hunter2");
    assert!(level(bob).is_null());

    let first = mesh.output("bob", &["retract", &password]);
    assert!(first.contains("has risen to level 4") && first.contains(NO_WAY_BACK), "{first}");
    eventually("alice follows", || level(mesh.peer("alice")) == 4);
    assert!(retract(bob)["level_notice"].is_null());

    mesh.peer("alice").kill();
    mesh.peer("bob").kill();
    assert_eq!(level(mesh.join("bob")), 4);
    let carol = mesh.join("carol");
    eventually("carol follows on her return", || level(carol) == 4);
}

#[test]
fn an_edit_a_new_topic_a_sign_out_and_each_kind_of_removal_raise_the_level() {
    let triggers: [fn(&mut Cluster) -> Value; 6] = [
        |mesh| {
            let alice = mesh.peer("alice");
            alice.ask(json!({"do": "edit", "message": alice.say("typo"), "text": "right"})).fields().clone()
        },
        |mesh| mesh.peer("alice").ask(json!({"do": "topic", "room": "db", "text": "second"})).fields().clone(),
        |mesh| {
            let dora = Visitor::owner(mesh.peer("alice")).user("dora");
            let _stream = dora.follow("");
            dora.act(r#"{"do":"leave"}"#)
        },
        |mesh| {
            Visitor::owner(mesh.peer("alice")).user("dora");
            mesh.peer("alice").ask(json!({"do": "remove", "name": "dora"})).fields().clone()
        },
        |mesh| mesh.peer("alice").ask(json!({"do": "person", "remove": "ana"})).fields().clone(),
        |mesh| {
            mesh.start(mesh.on_disk("bob")).ready();
            mesh.leave("bob");
            mesh.peer("alice").ask(json!({"do": "remove", "name": "bob"})).fields().clone()
        },
    ];
    for (number, trigger) in triggers.into_iter().enumerate() {
        let mut mesh = alone_with_a_page();
        let harmless = [
            json!({"do": "room", "new": "db"}),
            json!({"do": "topic", "room": "db", "text": "first"}),
            json!({"do": "person", "add": "ana"}),
            json!({"do": "person", "renew": "ana"}),
        ];
        for command in harmless {
            assert!(mesh.peer("alice").ask(command).is("reply"));
        }
        assert!(level(mesh.peer("alice")).is_null());
        let reply = trigger(&mut mesh);
        assert!(has_announced_the_rise(&reply), "{number}: {reply}");
        assert_eq!(level(mesh.peer("alice")), 4);
    }
}

#[test]
fn a_founder_without_a_disk_only_hides_a_text_in_its_first_minute() {
    let mut mesh = Cluster::empty();
    let alice = mesh.start(mesh.diskless("alice"));
    alice.ready();
    let reply = retract(alice);
    assert_eq!(reply["only_hidden"], true);
    assert!(reply.text("level_notice").contains("the text is only hidden for now"), "{reply:?}");
    let edited = mesh.output("alice", &["edit", &mesh.peer("alice").say("typo"), "right"]);
    assert!(edited.contains("the earlier text is only hidden for now") && edited.contains(NO_WAY_BACK), "{edited}");
    assert!(level(mesh.peer("alice")).is_null());
}

#[test]
fn open_founds_a_group_at_level_4_which_a_newcomer_adopts() {
    let mut mesh = Cluster::empty();
    let laptop = |mesh: &Cluster, name: &str| {
        std::fs::create_dir(mesh.path(name)).unwrap();
        mesh.launch(name).opening_in(&mesh.path(name)).with("--bind", "127.0.0.1").switch("--discover=false")
    };
    let created = mesh.start(laptop(&mesh, "ana").switch("--new")).ready();
    assert_eq!(level(mesh.peer("ana")), 4);
    mesh_tests::write_private(&mesh.path("invitation"), created.text("invitation"));
    mesh.start(laptop(&mesh, "ben").with("--invite-file", mesh.path("invitation").display())).ready();
    assert_eq!(level(mesh.peer("ben")), 4);
    assert!(retract(mesh.peer("ben"))["level_notice"].is_null());
}

#[test]
fn a_restored_group_has_the_level_of_its_backup_and_waits_for_none_of_the_former_members() {
    let mesh = Cluster::durable(&["alice", "bob"]);
    mesh.output("alice", &["backup", "before.db"]);
    assert!(has_announced_the_rise(retract(mesh.peer("alice")).fields()));
    mesh.output("alice", &["backup", "after.db"]);

    for (name, is_raised) in [("before", false), ("after", true)] {
        let mut restored = Cluster::empty();
        let backup = mesh.path(&format!("{name}.db"));
        restored.home().output(&format!("restore {} --data-dir {name}", backup.display()));
        let member = restored.start(restored.on_disk(name));
        member.ready();
        assert_eq!(level(member) == 4, is_raised);
        assert_eq!(has_announced_the_rise(retract(member).fields()), !is_raised);
    }
}

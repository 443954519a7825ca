//! Members that others remove, and names that somebody else had before.

use std::fs;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use folkmoot::{Secret, SecretFile, Secrets};
use mesh_tests::{Cluster, Home, Launch, Peer};
use serde_json::{Value, json};

/// The exit code of a member that somebody removed.
const REMOVED: i32 = 7;

/// The time between heartbeats, by default.
const HEARTBEAT: Duration = Duration::from_millis(250);

/// A group whose members keep their identities. Each has a secret file of its own.
struct Lasting {
    mesh: Cluster,
    home: Home,
    secrets: Secrets,
}

impl Lasting {
    fn of(names: &[&str]) -> Self {
        let secrets = Secrets::new(Secret::random());
        let mut group = Self { mesh: Cluster::empty(), home: Home::new(), secrets };
        names.iter().for_each(|name| _ = group.start(name));
        group.mesh.agree();
        group.mesh.all_linked();
        group
    }

    /// Returns the command line of a member that joins through the first that is live.
    fn launch(&self, name: &str) -> Launch {
        let file = self.home.path(&format!("{name}-secret"));
        if !file.exists() {
            SecretFile::create(&file, self.secrets.clone()).expect("a file can be made");
        }
        let launch = self.mesh.through_first(name).with("--secret-file", file.display());
        launch.with("--data-dir", self.home.path(name).display())
    }

    fn start(&mut self, name: &str) -> &Peer {
        let launch = self.launch(name);
        let peer = self.mesh.start(launch);
        peer.ready();
        peer
    }

    /// Gives a member a command that must succeed.
    #[track_caller]
    fn must(&self, member: &str, command: &Value) {
        let reply = self.mesh.peer(member).ask(command.clone());
        assert!(reply.is("reply"), "{reply:?}");
    }
}

/// Ends a flood when this is dropped, even if a test fails.
struct End<'a>(&'a AtomicBool);

impl Drop for End<'_> {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Relaxed);
    }
}

#[test]
fn a_removed_member_loses_its_links_however_much_it_says_and_stays_out_under_its_id() {
    let mut group = Lasting::of(&["alice", "bob", "carol", "dave"]);
    let mesh = &group.mesh;
    let (bob, id) = (mesh.peer("bob"), mesh.peer("bob").id());
    let is_over = AtomicBool::new(false);
    let removed_at = thread::scope(|scope| {
        let _end = End(&is_over);
        scope.spawn(|| {
            for line in 0.. {
                if is_over.load(Ordering::Relaxed) || !bob.is_live() {
                    break;
                }
                bob.tell(json!({ "do": "say", "text": format!("{line} {}", "x".repeat(1_000)) }));
            }
        });
        mesh.peer("carol").wait("the flood", |event| event.is("message") && event["from"] == "bob");
        let reply = mesh.peer("carol").ask(json!({ "do": "remove", "name": "bob" }));
        let removed_at = Instant::now();
        assert_eq!(reply["id"], id.as_str(), "{reply:?}");
        assert!(reply.text("notice").contains("still has the group's secret"), "{reply:?}");
        assert_eq!(bob.process().exit_code(), REMOVED);
        removed_at
    });
    assert!(bob.process().stderr().join("\n").contains("somebody removed this member"));
    assert_eq!(bob.wait("bye", |event| event.is("bye"))["reason"], "removed");
    for peer in mesh.live() {
        let left = peer.wait("left", |event| event.is("left") && event["name"] == "bob");
        let late = left.seen.saturating_duration_since(removed_at);
        testkit::timing("news of a removal", late, HEARTBEAT);
        assert!(left.text("detail").contains("somebody removed it"), "{left:?}");
        let status = peer.ask(json!({ "do": "status" }));
        assert_eq!(status["barred"], json!([{ "id": id, "name": "bob" }]));
    }
    mesh.agree();
    mesh.say_to_all("dave", "it is quiet now");

    let again = group.launch("bob").run();
    assert!(again.code == REMOVED && again.stderr.join("\n").contains("@allow"), "{again:?}");

    // With the secret somebody comes back as another peer, until the group changes the secret.
    fs::remove_dir_all(group.home.path("bob")).unwrap();
    let other = group.start("bob").id();
    assert_ne!(other, id);
    let joined = group.mesh.peer("alice").wait("joined", |event| event.is("joined") && event["id"] == other.as_str());
    assert_eq!(joined["known"], false);
    group.mesh.peer("bob").kill();
    let new = Secrets::new(Secret::random());
    for name in ["alice", "carol", "dave"] {
        SecretFile::open(group.home.path(&format!("{name}-secret"))).unwrap().write(new.clone()).unwrap();
    }
    let id = new.first().id().to_string();
    group.mesh.all("the new secret", |peer| {
        let status = peer.ask(json!({ "do": "status" }));
        status["secrets"] == json!([{ "id": id, "members": 3 }])
    });
    let old = group.home.path("bob-secret");
    let late = group.mesh.through_first("bob").with("--secret-file", old.display()).run();
    assert!(late.code == 4 && late.stderr.join("\n").contains("another secret"), "{late:?}");
}

#[test]
fn a_removed_leader_stays_out_even_if_everybody_else_was_away_until_somebody_allows_it() {
    let mut group = Lasting::of(&["alice", "bob", "carol"]);
    mesh_tests::places::until_voters(&group.mesh, 3);
    let alice = group.mesh.peer("alice").id();
    let reply = group.mesh.peer("bob").ask(json!({ "do": "remove", "name": "alice" }));
    assert_eq!(reply["id"], alice.as_str(), "{reply:?}");
    assert_eq!(group.mesh.peer("alice").process().exit_code(), REMOVED);
    assert_eq!(group.mesh.agree().id, group.mesh.peer("bob").id());
    group.mesh.say_to_all("carol", "we go on");
    group.mesh.peer("carol").wait("a place", |event| event.is("confirmed"));

    for name in ["bob", "carol"] {
        group.mesh.peer(name).leave();
    }
    group.start("carol");
    let again = group.launch("alice").run();
    assert_eq!(again.code, REMOVED, "{again:?}");
    let reply = group.mesh.peer("carol").ask(json!({ "do": "allow", "id": alice }));
    assert!(reply.is("reply"), "{reply:?}");
    assert_eq!(group.start("alice").id(), alice);
    group.mesh.agree();
}

#[test]
fn a_readmitted_member_waits_for_one_that_missed_it_and_exits_when_it_is_removed_again() {
    let mut group = Lasting::of(&["alice", "bob", "carol"]);
    let carol = group.mesh.peer("carol").id();
    let remove = json!({ "do": "remove", "name": "carol" });
    let allow = json!({ "do": "allow", "id": carol });
    group.must("alice", &remove);
    assert_eq!(group.mesh.peer("carol").process().exit_code(), REMOVED);
    group.mesh.all("carol is barred", |peer| peer.ask(json!({ "do": "status" }))["barred"] != json!([]));
    group.mesh.leave("bob");
    group.must("alice", &allow);
    group.start("carol");
    group.mesh.leave("carol");
    group.mesh.leave("alice");

    // Bob refuses carol until alice brings him the news.
    group.start("bob");
    assert_eq!(group.start("carol").members().len(), 1);
    group.start("alice");
    group.mesh.all("all three have met", |peer| peer.view().members.len() == 3);
    group.mesh.agree();

    // The latest decision that carol knows still lets her in, both while she runs and at her next start.
    group.must("alice", &remove);
    assert_eq!(group.mesh.peer("carol").process().exit_code(), REMOVED);
    let again = group.launch("carol").run();
    assert_eq!(again.code, REMOVED, "{again:?}");
}

#[test]
fn a_member_starts_although_one_that_it_has_removed_refuses_it() {
    let mut group = Lasting::of(&["alice", "bob"]);
    group.mesh.leave("bob");
    group.must("alice", &json!({ "do": "remove", "name": "bob" }));
    group.mesh.leave("alice");
    group.start("bob");
    group.must("bob", &json!({ "do": "remove", "name": "alice" }));
    assert_eq!(group.start("alice").members().len(), 1);
}

#[test]
fn nobody_gets_a_members_name_by_a_claim_of_its_address() {
    let mut group = Lasting::of(&["alice", "bob"]);
    let (address, id) = (group.mesh.peer("bob").address(), group.mesh.peer("bob").id());
    let arrivals = |group: &Lasting| {
        let events = group.mesh.peer("alice").events();
        let arrivals = events.iter().filter(|event| event.is("joined") && event["name"] == "bob");
        arrivals.map(|event| event["known"] == true).collect::<Vec<_>>()
    };
    let mut claim = group.mesh.through_first("bob").with("--advertise", &address);
    claim = claim.with("--secret-file", group.home.path("alice-secret").display());
    let refused = claim.run();
    assert!(refused.code == 3 && refused.stderr.join("\n").contains("a member has it already"), "{refused:?}");

    group.mesh.peer("bob").kill();
    let stranger = group.mesh.start(claim);
    assert_ne!(stranger.id(), id);
    stranger.kill();
    group.mesh.peer("alice").wait("left", |event| event.is("left") && event["id"] != id.as_str());
    group.start("bob");
    group.mesh.agree();
    assert_eq!(arrivals(&group), [true, false, true]);
}

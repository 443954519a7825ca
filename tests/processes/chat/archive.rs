//! Hosts that keep the whole history, beside a voter that keeps little of it.

#![cfg(test)]

use mesh_tests::places::{eventually, eventually_within, history, place_of};
use mesh_tests::traces::{until_erased, with_secret, with_text};
use mesh_tests::{Cluster, Launch, PATIENCE, Peer, ThinLink};
use serde_json::{Value, json};

const FIRST: &str = "the first postmortem";

/// The number of long messages that take a [`ThinLink`] most of a minute.
const BACKLOG: usize = 300;

#[test]
fn a_host_that_returns_by_snapshot_keeps_its_older_messages() {
    let mut mesh = Cluster::durable(&[]);
    mesh.start(host(&mesh, "voter")).ready();
    mesh.start(host(&mesh, "old")).ready();
    let old = mesh.peer("old");
    let [first, mistake] = [FIRST, "a mistake"].map(|text| old.say(text));
    let index = place_of(old, &first);
    place_of(old, &mistake);
    old.leave();
    trim_voter(&mut mesh);

    let old = mesh.start(host(&mesh, "old"));
    old.wait("a snapshot", |event| event.is("missed"));
    assert!(old.ask(json!({"do": "retract", "message": mistake})).is("reply"));
    let export = mesh.run("old", &["export"]);
    assert!(export.stdout.concat().contains(FIRST) && !export.stdout.concat().contains("a mistake"), "{export:?}");
    assert!(export.stderr.concat().contains("complete only from #"), "{export:?}");
    let old = mesh.peer("old");
    assert_eq!(history(old)[0]["index"], index);
    assert_eq!(old.ask(json!({"do": "search", "words": "postmortem"}))["entries"][0]["index"], index);
    assert_eq!(old.ask(json!({"do": "status"}))["disk"]["stranded"], 0);

    mesh.output("old", &["backup", "backup.db"]);
    mesh.home().output("restore backup.db --data-dir restored");
    for peer in mesh.live() {
        peer.kill();
    }
    let restored = mesh.start(host(&mesh, "restored"));
    restored.ready();
    assert_eq!(history(restored)[0]["text"], FIRST);
}

#[test]
fn a_newcomer_fetches_the_older_messages_once_their_host_is_back_but_no_retracted_text() {
    let mut mesh = Cluster::durable(&[]);
    mesh.start(host(&mesh, "voter")).ready();
    mesh.start(host(&mesh, "old")).ready();
    let voter = mesh.peer("voter");
    let [first, retracted, edited] = [FIRST, "hunter2-retracted", "hunter2-edited"].map(|text| voter.say(text));
    let reply = voter.ask(json!({"do": "reply", "message": first, "text": "agreed"})).text("message");
    place_of(mesh.peer("old"), &reply);
    mesh.leave("old");
    // The old host misses these, so it returns with both texts.
    assert!(voter.ask(json!({"do": "retract", "message": retracted})).is("reply"));
    assert!(voter.ask(json!({"do": "edit", "message": edited, "text": "corrected"})).is("reply"));
    trim_voter(&mut mesh);

    let new = mesh.start(host(&mesh, "new"));
    new.wait("a snapshot", |event| event.is("missed"));
    assert!(!mesh.output("new", &["search", "postmortem"]).contains(FIRST));
    let shown_before = mesh.peer("new").times_heard(FIRST);
    mesh.start(host(&mesh, "old")).ready();

    let new = mesh.peer("new");
    eventually("the export has them", || mesh.output("new", &["export"]).contains(FIRST));
    let fetched = history(new);
    assert_eq!(fetched[..2], history(mesh.peer("old"))[..2]);
    assert_eq!((&fetched[0]["id"], &fetched[1]["reply_to"]), (&json!(first), &json!(first)));
    assert!(mesh.output("new", &["search", "postmortem"]).contains(FIRST));
    assert_eq!(new.times_heard(FIRST), shown_before);
    // Nobody has the rest of the gap, so the backup is as current as it can be.
    mesh.output("new", &["backup", "backup.db", "--require-current"]);
    for path in ["backup.db", "new"].map(|name| mesh.path(name)) {
        assert!(!with_text(&path, FIRST).is_empty() && !with_text(&path, "(retracted)").is_empty(), "{path:?}");
        assert!(with_secret(&path).is_empty(), "{path:?}");
    }
    until_erased(&mesh.path("old"));
    assert!(!mesh.output("voter", &["export"]).contains(FIRST), "its --keep forbids that");
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn while_a_gap_is_being_filled_reads_say_so_and_a_backup_is_not_current() {
    let (mesh, link) = slow_backfill(&[]);
    let new = mesh.peer("new");
    assert_eq!(new.ask(json!({"do": "history", "last": 5000}))["incomplete"], true);
    assert_eq!(new.ask(json!({"do": "search", "words": "postmortem"}))["incomplete"], true);
    assert_eq!(new.ask(json!({"do": "history", "from": 1}))["code"], "busy");
    assert_eq!(new.ask(json!({"do": "history", "from": 1, "since_ms": 1}))["code"], "busy");
    assert!(new.ask(json!({"do": "history", "last": 1}))["incomplete"].is_null());
    let backup = mesh.run("new", &["backup", "early.db"]);
    assert!(backup.code == 1 && backup.stderr.concat().contains("older messages"), "{backup:?}");
    assert!(mesh.run("voter", &["doctor"]).stdout.concat().contains("new is still fetching older messages from old"));

    link.widen();
    assert!(mesh.output("new", &["export"]).contains(FIRST));
    mesh.output("new", &["backup", "later.db"]);
    assert!(new.ask(json!({"do": "history", "last": 5000}))["incomplete"].is_null());
    assert!(!mesh.run("voter", &["doctor"]).stdout.concat().contains("still fetching"));
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn a_host_that_is_killed_again_and_again_finishes_its_backfill() {
    let (mut mesh, link) = slow_backfill(&[]);
    for round in 0..6 {
        // The first kills certainly come in the middle. The later ones meet a disk that is busy with pages.
        if round == 3 {
            link.widen();
        }
        let fetched = count_fetched(mesh.peer("new"));
        eventually("it advances", || {
            let now = count_fetched(mesh.peer("new"));
            now > fetched || now == BACKLOG
        });
        mesh.peer("new").kill();
        mesh.start(behind_link(&mesh, "new")).ready();
    }
    eventually("it has everything", || mesh.output("new", &["export"]).contains(FIRST));
    assert_eq!(count_fetched(mesh.peer("new")), BACKLOG);
    eventually("its store passes the audit", || {
        let diagnosis = mesh.run("new", &["doctor", "--json"]).stdout.concat();
        assert!(!diagnosis.contains("damaged"), "{diagnosis}");
        diagnosis.contains("findings") && !diagnosis.contains("audit_pending")
    });
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn a_host_with_a_limit_in_bytes_fetches_the_newest_messages_that_fit() {
    let (mesh, link) = slow_backfill(&["--keep=2MiB"]);
    link.widen();
    eventually("it has finished", || status(&mesh, "new")["backfill"].is_null());
    let export = mesh.output("new", &["export"]);
    assert!(export.contains(&format!("filler {} ", BACKLOG - 1)) && !export.contains("filler 0 "));
    assert!((30..BACKLOG / 2).contains(&count_fetched(mesh.peer("new"))));
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn a_member_without_a_disk_fills_a_gap_from_its_memory() {
    let mut mesh = Cluster::durable(&[]);
    mesh.start(host(&mesh, "voter").with("--keep", "1MiB")).ready();
    mesh.start(mesh.diskless("laptop")).ready();
    let [voter, laptop] = ["voter", "laptop"].map(|name| mesh.peer(name));
    let first = place_of(laptop, &laptop.say(FIRST));
    eventually_within(2 * PATIENCE, "the voter has cut its log", || {
        place_of(laptop, &voter.say(&"filler ".repeat(2_000)));
        complete_from(voter) > Some(first)
    });
    laptop.stop();
    eventually("the laptop is away", || voter.view().members.len() == 1);

    let launch = mesh.launch("new").leader(voter.address()).with("--voters", 1);
    let new = mesh.start(launch.with("--data-dir", mesh.path("new").display()));
    new.wait("a snapshot", |event| event.is("missed"));
    let new = mesh.peer("new");
    assert!(complete_from(new) > Some(first));
    mesh.peer("laptop").resume();
    eventually("the gap is filled", || {
        let page = new.ask(json!({"do": "history", "from": 1, "limit": 1}));
        page["entries"][0]["text"] == FIRST && page["first"].is_null()
    });
}

/// Returns a group in which the host `new` has begun to fetch a backlog from the archive of `old`, over a thin link.
fn slow_backfill(options: &[&str]) -> (Cluster, ThinLink) {
    let link = ThinLink::open();
    let mut mesh = Cluster::durable(&[]);
    mesh.start(host(&mesh, "voter")).ready();
    let old = mesh.start(link.place(host(&mesh, "old")));
    old.ready();
    old.say(FIRST);
    for number in 0..BACKLOG {
        old.say(&format!("filler {number} {}", "x".repeat(8000)));
    }
    place_of(old, &old.say("the end"));
    old.leave();
    trim_voter(&mut mesh);
    let old = mesh.start(link.place(host(&mesh, "old")));
    old.wait("a snapshot", |event| event.is("missed"));

    link.narrow();
    let launch = options.iter().fold(behind_link(&mesh, "new"), |launch, option| launch.switch(option));
    mesh.start(launch).wait("a snapshot", |event| event.is("missed"));
    eventually("the first page has come", || count_fetched(mesh.peer("new")) > 0);
    (mesh, link)
}

/// Returns the command line of a host that `old` cannot dial, so that all it gets from there crosses the thin link.
fn behind_link(mesh: &Cluster, name: &str) -> Launch {
    host(mesh, name).with("--advertise", format!("127.0.0.1:{}", mesh_tests::ports::free()))
}

/// Returns how many messages of the backlog a host has. They come the newest first.
fn count_fetched(peer: &Peer) -> usize {
    let found = |number: usize| {
        let page = peer.ask(json!({"do": "search", "words": format!("filler {number}"), "last": 1}));
        page["entries"].as_array().is_some_and(|entries| !entries.is_empty())
    };
    let numbers: Vec<usize> = (0..BACKLOG).collect();
    BACKLOG - numbers.partition_point(|number| !found(*number))
}

fn status(mesh: &Cluster, name: &str) -> Value {
    mesh.peer(name).ask(json!({"do": "status"})).fields().clone()
}

/// Returns the command line of a member of a group with one voter, which is the first to start.
fn host(mesh: &Cluster, name: &str) -> Launch {
    mesh.on_disk(name).with("--voters", 1)
}

/// Restarts the voter with a short `--keep`, and waits until it has deleted one more message than the others have seen.
/// It must be alone, or it would pass its seat on.
fn trim_voter(mesh: &mut Cluster) {
    let unseen = place_of(mesh.peer("voter"), &mesh.peer("voter").say("nobody keeps this"));
    mesh.peer("voter").leave();
    let voter = mesh.start(host(mesh, "voter").with("--keep", "1s"));
    voter.ready();
    eventually("the voter has cut its log", || {
        place_of(voter, &voter.say("tick"));
        complete_from(voter) > Some(unseen)
    });
}

fn complete_from(peer: &Peer) -> Option<u64> {
    peer.ask(json!({"do": "history", "from": 1, "limit": 1}))["first"].as_u64()
}

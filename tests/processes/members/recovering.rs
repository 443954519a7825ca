//! Histories on disk come through merges and the loss of every disk.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Read as _;
use std::net::TcpListener;
use std::{fs, thread};

use mesh_tests::places::{eventually, history, place_of, until_voters};
use mesh_tests::{Cluster, Home, Launch, Outcome, PATIENCE, program};
use serde_json::json;

/// More messages than a member with a disk keeps in memory, and than one page of the history holds.
const MANY: usize = 12_000;

fn stored(launch: Launch, home: &Home) -> Launch {
    let directory = home.path(launch.name());
    let socket = home.socket(launch.name());
    launch.with("--data-dir", directory.display()).with("--control", socket.display())
}

/// Runs shell lines in `home`, beside a member.
fn shell(lines: &str, home: &Home, member: &str) -> Outcome {
    let mut command = home.command("sh");
    command.args(["-ec", &format!("folkmoot() {{ \"$0\" \"$@\"; }}\n{lines}")]).arg(program::node());
    Outcome::of(lines, command.env("FOLKMOOT_CONTROL", format!("{member}.sock")))
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn two_long_histories_merge_without_loss_and_old_proposals_are_not_replayed() {
    let (home, mut mesh) = (Home::new(), Cluster::empty());
    let (mut bridge, mut said) = (stored(mesh.launch("carol"), &home), Vec::new());
    for name in ["alice", "bob"] {
        let peer = mesh.start(stored(mesh.launch(name), &home));
        peer.ask(json!({"do": "propose", "text": name}));
        let texts: Vec<_> = (0..MANY).map(|number| format!("{name}-{number:05}")).collect();
        for (last, others) in texts.chunks(500).filter_map(<[_]>::split_last) {
            others.iter().for_each(|text| peer.tell(json!({"do": "say", "text": text})));
            place_of(peer, &peer.say(last));
        }
        said.extend(texts);
        bridge = bridge.leader(peer.address());
    }
    mesh.start(bridge).ready();
    let loser = || mesh.peers()[..2].iter().find(|peer| peer.count(|event| event.is("unconfirmed")) > 0);
    eventually("one history gives way", || loser().is_some());
    let merged = loser().unwrap().wait_within(2 * PATIENCE, "the report", |event| event.is("merged"));
    // Until it gives way, the loser may also confirm some of the winner's messages, which then move as well.
    let mut places = BTreeMap::<_, BTreeSet<_>>::new();
    for event in loser().unwrap().events().iter().filter(|event| event.is("confirmed")) {
        places.entry(event.text("id")).or_default().insert(event["index"].as_u64());
    }
    let moved = places.values().filter(|indexes| indexes.len() > 1).count();
    assert!(moved >= MANY, "{moved}");
    assert_eq!([&merged["moved"], &merged["stranded"], &merged["withheld"]], [moved, 0, 1]);
    let last = mesh.peer("carol").say("zz");
    said.push("zz".into());
    for peer in mesh.live() {
        place_of(peer, &last);
        let lines = shell("folkmoot history 99999", &home, peer.name()).stdout;
        let mut texts: Vec<_> = lines.iter().filter_map(|line| line.rsplit(' ').next()).collect();
        texts.sort_unstable();
        assert!(texts == said, "{} has {} of {}", peer.name(), texts.len(), said.len());
        assert!(peer.times_heard("alice-00000") <= 1 && peer.times_heard("bob-00000") <= 1);
        assert_eq!(peer.ask(json!({"do": "proposals"}))["proposals"].as_array().unwrap().len(), 1);
    }
}

#[test]
fn the_guide_restores_a_group_that_lost_every_disk() {
    let (home, mut mesh) = (Home::new(), Cluster::empty());
    let guide = fs::read_to_string(program::root().join("docs/guide/backup.md")).unwrap();
    let follow = |step: &str| {
        let block =
            guide.split("```").filter_map(|block| block.strip_prefix("sh\n")).find(|block| block.contains(step));
        shell(block.unwrap(), &home, "alice").code
    };
    for name in ["alice", "bob"] {
        mesh.start(stored(mesh.through_first(name), &home)).ready();
    }
    until_voters(&mesh, 2);
    place_of(mesh.peer("alice"), &mesh.peer("alice").say("keep this"));
    let (before, id) = (history(mesh.peer("alice")), mesh.peer("alice").id());
    assert_eq!([follow("folkmoot backup"), follow("folkmoot backup")], [0, 1], "a backup is never overwritten");
    assert_eq!(shell("folkmoot backup file:copy; test -s file:copy", &home, "alice").code, 0);
    for peer in mesh.peers() {
        peer.kill();
        fs::remove_dir_all(home.path(peer.name())).unwrap();
    }
    assert_eq!(follow("history.db"), 0);
    let alice = mesh.start(mesh.launch("alice").with("--data-dir", home.path("restored").display()));
    assert_ne!(alice.id(), id);
    alice.process().complaint("what the restore undoes", |line| {
        ["a backup taken at 20", "hooks", "members removed"].iter().all(|words| line.contains(*words))
    });
    eventually("the takeover", || alice.ask(json!({"do": "takeover", "lost": ["alice", "bob"]})).is("reply"));
    let bob = mesh.start(stored(mesh.through_first("bob"), &home));
    place_of(bob, &bob.say("back"));
    assert_eq!(history(bob)[..1], before);
    let version = env!("CARGO_PKG_VERSION");
    assert_eq!(bob.ask(json!({"do": "status"}))["versions"], json!({"alice": version, "bob": version}));
}

#[test]
fn restoring_an_empty_file_is_reported() {
    let (home, mut mesh) = (Home::new(), Cluster::empty());
    fs::write(home.path("history.db"), "").unwrap();
    let alice = mesh.start(mesh.launch("alice").with("--data-dir", home.dir().display()));
    alice.process().complaint("the empty file", |line| line.contains("history.db is empty"));
}

#[test]
fn members_remember_each_other_after_a_time_alone_and_do_not_wait_out_the_join_timeout() {
    let (home, mut mesh) = (Home::new(), Cluster::empty());
    let [alice, bob] = ["alice", "bob"]
        .map(|name| stored(mesh.launch(name).port(mesh_tests::ports::free()).with("--join-timeout", "1h"), &home));
    let address = mesh.start(alice.clone()).address();
    mesh.start(bob.clone().leader(address)).ready();
    until_voters(&mesh, 2);
    mesh.live().iter().for_each(|peer| peer.kill());
    for launch in [&alice, &bob] {
        let alone = mesh.start(launch.clone());
        alone.ready();
        alone.tell(json!({"do": "leave"}));
        alone.process().exit_code();
    }
    mesh.start(alice).ready();
    mesh.start(bob).meets("alice");
}

#[test]
fn a_returning_member_says_that_its_peer_may_run_an_earlier_version() {
    let (home, mut mesh) = (Home::new(), Cluster::empty());
    let launch = stored(mesh.launch("alice"), &home);
    let alice = mesh.start(launch.clone());
    place_of(alice, &alice.say("hi"));
    alice.kill();
    let earlier = TcpListener::bind("127.0.0.1:0").unwrap();
    let launch = launch.leader(earlier.local_addr().unwrap().to_string()).with("--join-timeout", "2s");
    thread::spawn(move || earlier.incoming().flatten().for_each(|mut stream| _ = stream.read(&mut [0; 1024])));
    mesh.start(launch).process().complaint("the cause", |line| line.contains("earlier version"));
}

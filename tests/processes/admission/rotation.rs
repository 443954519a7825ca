//! The change of a group's secret while everybody talks.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use folkmoot::{SecretFile, SecretId, Secrets};
use mesh_tests::places::eventually;
use mesh_tests::{Cluster, Home, PATIENCE, Peer};
use serde_json::{Value, json};

use super::secret_file;

const NAMES: [&str; 5] = ["alice", "bob", "carol", "dave", "erin"];

/// The longest time from a changed file to the last link with an old secret: the member reads its file within 5 s, and
/// makes all links anew within 5 s more.
const RENEWAL: Duration = Duration::from_secs(10);

/// A group whose members talk without a pause.
struct Talk {
    mesh: Cluster,
    lines: Vec<String>,
}

impl Talk {
    /// Lets each member say a line, again and again, until something is so.
    fn until(&mut self, what: &str, mut is_so: impl FnMut(&Cluster) -> bool) {
        let began = Instant::now();
        while !is_so(&self.mesh) {
            assert!(began.elapsed() < PATIENCE, "not so after {:?}: {what}", began.elapsed());
            for peer in self.mesh.live() {
                let line = format!("{} {}", peer.name(), self.lines.len());
                peer.say(&line);
                self.lines.push(line);
            }
        }
    }
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn five_members_change_their_secret_one_by_one_and_lose_neither_a_line_nor_a_member() {
    let (home, mut mesh) = (Home::new(), Cluster::empty());
    let before = secret_file(&home, "before");
    let file_of = |name: &str| home.path(&format!("{name}-secret"));
    for name in NAMES {
        let file = SecretFile::create(file_of(name), before.secrets().clone()).unwrap();
        let launch = mesh.through_first(name).with("--secret-file", file.path().display());
        mesh.start(launch.with("--data-dir", home.path(name).display())).ready();
    }
    mesh.agree();
    mesh.all_linked();
    let mut talk = Talk { mesh, lines: Vec::new() };
    let change = |talk: &mut Talk, edit: &dyn Fn(&mut Secrets)| {
        let mut files = NAMES.map(|name| SecretFile::open(file_of(name)).unwrap());
        for file in &mut files {
            let mut secrets = file.secrets().clone();
            edit(&mut secrets);
            file.write(secrets.clone()).unwrap();
        }
        let wanted: Vec<_> = files[0].secrets().iter().map(|secret| secret.id()).collect();
        talk.until("all accept these secrets", |mesh| mesh.live().iter().all(|peer| accepted(peer) == wanted));
    };

    let (old, new) = (before.secrets().first().id(), folkmoot::Secret::random());
    change(&mut talk, &|secrets| secrets.add(new.clone()).unwrap());
    // One dies meanwhile, and comes back with the new file.
    let dave = talk.mesh.peer("dave");
    dave.kill();
    let again = dave.launch().clone();
    talk.mesh.start(again).ready();
    change(&mut talk, &Secrets::promote);
    change(&mut talk, &|secrets| secrets.drop(old).unwrap());
    let began = Instant::now();
    talk.until("all links have the new secret", |_| began.elapsed() > RENEWAL);

    let Talk { mesh, lines } = talk;
    mesh.agree();
    mesh.all_linked();
    mesh.say_to_all("alice", "the last line");
    for peer in mesh.live() {
        let mut heard = BTreeMap::<String, usize>::new();
        let messages = peer.events().into_iter().filter(|event| event.is("message"));
        messages.for_each(|message| *heard.entry(message.text("text")).or_default() += 1);
        // What dave said right before his end may be lost, and he heard the first lines in his earlier run.
        for line in lines.iter().filter(|line| !line.starts_with("dave")) {
            let times = heard.get(line).copied().unwrap_or_default();
            let is_right = times == 1 || (times == 0 && peer.name() == "dave");
            assert!(is_right, "{} heard `{line}` {times} times", peer.name());
        }
        let left: Vec<_> =
            peer.events().into_iter().filter(|event| event.is("left") && event["name"] != "dave").collect();
        assert!(left.is_empty(), "{} lost somebody: {left:?}", peer.name());
    }
    let late = mesh.through_first("fay").with("--secret-file", before.path().display()).run();
    assert!(late.code == 4 && late.stderr.join("\n").contains("another secret"), "{late:?}");
}

#[test]
fn doctor_names_a_forgotten_drop_and_status_counts_a_voter_that_is_away() {
    let home = Home::new();
    let mut mesh = Cluster::empty();
    let current = secret_file(&home, "current");
    let mut both = current.secrets().clone();
    both.add(folkmoot::Secret::random()).unwrap();
    let forgotten = SecretFile::create(home.path("forgotten"), both).unwrap();
    for (name, file) in [("alice", &current), ("bob", &current), ("carol", &forgotten)] {
        let launch = mesh.through_first(name).with("--secret-file", file.path().display());
        mesh.start(launch.with("--data-dir", home.path(name).display())).ready();
    }
    let alice = mesh.peer("alice");
    let shown = |command: &str| alice.ask(json!({"do": command, "shown": true})).text("shown");
    eventually("doctor names carol", || shown("doctor").contains("more than one secret is accepted at carol"));
    eventually("all three vote", || alice.ask(json!({"do": "status"}))["voters"] == 3);
    assert!(shown("status").contains("which all members accept"));

    // With a quorum, the group would soon drop an absent voter.
    mesh.peer("bob").kill();
    mesh.peer("carol").kill();
    eventually("status names the absent", || shown("status").contains("members accept (unknown for "));
    eventually("the advice ends", || !shown("doctor").contains("more than one secret"));
}

/// Returns the secrets that all members accept, as far as this one knows.
fn accepted(peer: &Peer) -> Vec<SecretId> {
    let status = peer.ask(json!({"do": "status"}));
    let secrets = status["secrets"].as_array().expect("there are secrets").iter();
    let by_all = secrets.filter(|secret| secret["members"] == status["members"]);
    let id = |secret: &Value| secret["id"].as_str().and_then(|id| id.parse().ok()).expect("a secret has an id");
    by_all.map(id).collect()
}

//! The fixture of the process tests: a group of real members, with their files and their shell commands.
//!
//! A test needs members that no other test disturbs, and that end when it does. A [`Cluster`] gives them a group name of
//! their own, starts them, and kills them when it is dropped. It also owns a [`Home`] for their data directories and
//! control sockets. A member that starts again under its name therefore finds its data:
//!
//! ```no_run
//! let mut mesh = mesh_tests::Cluster::durable(&["alice", "bob"]);
//! mesh.output("alice", &["say", "hello"]);
//! mesh.leave("bob");
//! mesh.join("bob");
//! ```
//!
//! The cluster's [`Recipe`] decides which program and options [`Cluster::join`] uses for each member. If a single start
//! needs other options, the test builds a [`Launch`] and passes it to [`Cluster::start`].

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{self, Command};
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, OnceLock};
use std::thread;
use std::time::Duration;

use serde_json::json;

use crate::bell::{Bell, PATIENCE};
use crate::home::Home;
use crate::launch::{Launch, Outcome};
use crate::peer::Peer;
use crate::polling::eventually;
use crate::view::Seat;

/// The pause between two questions about a state that no event reports.
const POLL: Duration = Duration::from_millis(25);

/// Returns the command line of the member with this name. It can choose a program for each, with [`Launch::using`].
pub type Recipe = fn(&Cluster, &str) -> Launch;

/// A group of its own, and its peers. All are killed when it is dropped.
#[derive(Debug)]
pub struct Cluster {
    group: String,
    bell: Arc<Bell>,
    peers: Vec<Peer>,
    recipe: Recipe,
    /// It is made on first use, because many tests need no files. It stands after `peers`, so that they are killed before
    /// their files are deleted.
    home: OnceLock<Home>,
}

/// A group name that no other test has.
pub fn unique_group() -> String {
    static COUNT: AtomicU32 = AtomicU32::new(0);
    format!("test-{}-{}", process::id(), COUNT.fetch_add(1, Ordering::Relaxed))
}

impl Cluster {
    /// A group without anybody in it.
    pub fn empty() -> Self {
        Self {
            group: unique_group(),
            bell: Arc::default(),
            peers: Vec::new(),
            recipe: Self::through_first,
            home: OnceLock::new(),
        }
    }

    /// Returns a group without members, whose home already has files.
    pub fn in_home(home: Home) -> Self {
        Self { home: OnceLock::from(home), ..Self::empty() }
    }

    /// Starts members with data directories and control sockets, one after the other, and waits until all of them vote.
    pub fn durable(names: &[&str]) -> Self {
        Self::from_recipe(Self::on_disk, names)
    }

    /// Starts members by a recipe, one after the other, and waits until all of them vote. Later joins follow it too.
    pub fn from_recipe(recipe: Recipe, names: &[&str]) -> Self {
        let mut cluster = Self { recipe, ..Self::empty() };
        for name in names {
            cluster.join(name);
        }
        until_voters(&cluster, names.len() as u64);
        cluster
    }

    /// The first founds, the others join through it one after the other: they rank in that order. All are linked and
    /// agree.
    pub fn of<'a>(names: impl IntoIterator<Item = &'a str>) -> Self {
        let mut cluster = Self::empty();
        for name in names {
            cluster.join(name);
        }
        cluster.agree();
        cluster.all_linked();
        cluster
    }

    /// The name of the group.
    pub fn group(&self) -> &str {
        &self.group
    }

    /// Returns the directory in which members keep their files, and commands run.
    pub fn home(&self) -> &Home {
        self.home.get_or_init(Home::new)
    }

    /// Returns the path of a file or folder in the home. A member's data directory has the member's name.
    pub fn path(&self, name: &str) -> PathBuf {
        self.home().path(name)
    }

    /// The command line of a peer that founds this group.
    pub fn launch(&self, name: &str) -> Launch {
        Launch::new(name, &self.group)
    }

    /// The command line of a peer that joins through the first that is live; there being none, it founds the group.
    pub fn through_first(&self, name: &str) -> Launch {
        match self.live().first() {
            Some(first) => self.launch(name).leader(first.address()),
            None => self.launch(name),
        }
    }

    /// Returns the command line of [`through_first`](Self::through_first), with a runtime directory of the peer's own.
    /// As on separate machines, the others then have no proof of its end, and never take over by themselves.
    pub fn apart(&self, name: &str) -> Launch {
        let temporary = self.path(&format!("{name}.tmp"));
        fs::create_dir_all(&temporary).expect("the home is ours");
        self.through_first(name).env("TMPDIR", temporary.display())
    }

    /// Returns the command line of a peer that has a control socket but no data directory. It lists all live peers as
    /// `--leader`.
    pub fn diskless(&self, name: &str) -> Launch {
        let mut launch = self.launch(name);
        for peer in self.live() {
            launch = launch.leader(peer.address());
        }
        launch.with("--control", self.home().socket(name).display())
    }

    /// Returns the command line of [`diskless`](Self::diskless), with a data directory added.
    pub fn on_disk(&self, name: &str) -> Launch {
        self.diskless(name).with("--data-dir", self.path(name).display())
    }

    /// Returns the command line that the recipe gives a member. The default is [`through_first`](Self::through_first).
    pub fn command_line(&self, name: &str) -> Launch {
        (self.recipe)(self, name)
    }

    /// Starts a peer and does not wait for it.
    pub fn start(&mut self, launch: Launch) -> &Peer {
        self.peers.push(Peer::start(launch, Arc::clone(&self.bell)));
        self.peers.last().expect("it was just added")
    }

    /// Starts a peer by the recipe, and waits until it is ready. This also brings back one that has ended.
    pub fn join(&mut self, name: &str) -> &Peer {
        let launch = self.command_line(name);
        let peer = self.start(launch);
        peer.ready();
        peer
    }

    /// Lets a member leave, and starts it again by the recipe, but with this program. It does not wait for the start.
    pub fn restart(&mut self, name: &str, program: &Path) -> &Peer {
        self.peer(name).leave();
        self.start(self.command_line(name).using(program))
    }

    /// Lets a member leave, and waits until the others know.
    pub fn leave(&self, name: &str) {
        let id = self.peer(name).id();
        self.peer(name).leave();
        self.all("it has left", |peer| !peer.view().members.contains_key(&id));
    }

    /// Returns a subcommand for the member that listens at [`Home::socket`]. It runs in the home.
    pub fn shell(&self, member: &str, arguments: &[&str]) -> Command {
        self.home().shell(member, arguments)
    }

    /// Runs a subcommand for a member until it ends.
    pub fn run(&self, member: &str, arguments: &[&str]) -> Outcome {
        Outcome::of(arguments[0], &mut self.shell(member, arguments))
    }

    /// Runs a subcommand for a member, and returns its stdout.
    ///
    /// # Panics
    ///
    /// If its exit code is not 0.
    #[track_caller]
    pub fn output(&self, member: &str, arguments: &[&str]) -> String {
        self.run(member, arguments).expect_success(&arguments.join(" "))
    }

    /// The peer that was last started with that name.
    ///
    /// # Panics
    ///
    /// If there was none.
    pub fn peer(&self, name: &str) -> &Peer {
        let found = self.peers.iter().rev().find(|peer| peer.name() == name);
        found.unwrap_or_else(|| panic!("there is no {name} in this test"))
    }

    /// All peers, those that ended included, in the order of their start.
    pub fn peers(&self) -> &[Peer] {
        &self.peers
    }

    /// The peers that run and are not stopped.
    pub fn live(&self) -> Vec<&Peer> {
        self.peers.iter().filter(|peer| peer.is_live()).collect()
    }

    /// Waits until all that live follow the same leader, one of them, and see each other and nobody else.
    ///
    /// # Panics
    ///
    /// If they do not within [`PATIENCE`].
    pub fn agree(&self) -> Seat {
        self.agree_within(PATIENCE)
    }

    /// The same with a limit of its own.
    pub fn agree_within(&self, limit: Duration) -> Seat {
        let agreed = self.bell.wait(limit, || self.agreement());
        agreed.unwrap_or_else(|| panic!("no agreement within {limit:?}:\n{}", self.opinions()))
    }

    /// The same of some that are apart from the others.
    pub fn agree_among(&self, names: &[&str]) -> Seat {
        let peers: Vec<_> = names.iter().map(|name| self.peer(name)).collect();
        let agreed = self.bell.wait(PATIENCE, || agreement_of(&peers));
        let among = names.join(", ");
        agreed.unwrap_or_else(|| panic!("no agreement among {among} within {PATIENCE:?}:\n{}", self.opinions()))
    }

    /// Returns the leader on which all live peers agree at this moment, if they do.
    pub fn agreement(&self) -> Option<Seat> {
        agreement_of(&self.live())
    }

    /// Waits for what all that live see as it should be.
    ///
    /// # Panics
    ///
    /// If they do not within [`PATIENCE`].
    pub fn all(&self, what: &str, as_it_should_be: impl Fn(&Peer) -> bool) {
        let look = || self.live().into_iter().all(&as_it_should_be).then_some(());
        self.bell.wait(PATIENCE, look).unwrap_or_else(|| {
            let others = self.live().into_iter().filter(|peer| !as_it_should_be(peer));
            let others: Vec<_> = others.map(Peer::name).collect();
            panic!("not so within {PATIENCE:?} at {}: {what}", others.join(", "));
        });
    }

    /// Waits until each that lives has a link to each other.
    ///
    /// # Panics
    ///
    /// If they have not within [`PATIENCE`].
    pub fn all_linked(&self) {
        let began = std::time::Instant::now();
        let live = self.live();
        for peer in &live {
            while peer.links() + 1 != live.len() {
                let links = peer.links();
                assert!(began.elapsed() < PATIENCE, "{} has {links} links in a mesh of {}", peer.name(), live.len());
                thread::sleep(POLL);
            }
        }
    }

    /// Says a line at one and waits until every one that lives has heard it.
    pub fn say_to_all(&self, from: &str, text: &str) {
        self.peer(from).say(text);
        for peer in self.live() {
            peer.hears(text);
        }
    }

    /// Returns the opinion of each live peer, for a failure.
    fn opinions(&self) -> String {
        let opinion = |peer: &&Peer| {
            let view = peer.view();
            let members: Vec<_> = view.members.values().cloned().collect();
            format!("  {} follows {:?} among {}\n", peer.name(), view.leader, members.join(", "))
        };
        self.live().iter().map(opinion).collect()
    }
}

/// Waits until so many vote, as far as each knows.
pub fn until_voters(mesh: &Cluster, voters: u64) {
    let knows = |peer: &&Peer| peer.ask(json!({"do": "status"}))["voters"].as_u64() == Some(voters);
    eventually(&format!("{voters} vote"), || mesh.live().iter().all(knows));
}

/// Returns the leader on which these peers agree at this moment, if they do.
fn agreement_of(peers: &[&Peer]) -> Option<Seat> {
    let views: Vec<_> = peers.iter().map(|peer| peer.view()).collect();
    let ids: BTreeSet<_> = views.iter().map(|view| view.me.as_ref()).collect();
    let seat = views.first()?.leader.clone()?;
    let agree = views.iter().all(|view| {
        let members = view.members.keys().map(Some).collect::<BTreeSet<_>>();
        view.leader.as_ref() == Some(&seat) && members == ids
    });
    (agree && ids.contains(&Some(&seat.id))).then_some(seat)
}

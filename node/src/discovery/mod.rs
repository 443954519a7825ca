//! Members that find each other on a local network, without an address from a person.
//!
//! The network only yields addresses, and anybody can announce some. The handshake decides who is a member.
//!
//! Before Ana's member starts, a [`Search`] listens briefly for announcements, and asks each address who is there. The
//! first member that answers becomes a seed to join through. If none does, she may found the group.
//!
//! Ben may be doing the same at that moment, or be offline. So a running member announces itself, and its [`Follower`]
//! goes on dialling the neighbours that are not in its group, which is how the two groups meet. Announcements may be
//! stale or forged, so the questions run side by side, and everything that is remembered has a bound.

mod network;
mod outreach;

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::fmt;
use std::net::SocketAddr;
use std::pin::pin;
use std::sync::mpsc::{self, Receiver};
use std::time::{Duration, Instant};

use folkmoot::{Address, Config, Node, PeerId, Secret, runtime, text};
use futures::channel::oneshot;
use futures::future::{BoxFuture, select};
use futures::stream::{FuturesOrdered, FuturesUnordered, StreamExt as _};
use futures::{FutureExt as _, select};
use secure::hex;
use tracing::warn;
use transport::runtime::timeout;
use transport::{DialError, PeerInfo, Refusal};

use self::network::{Change, Network};
use self::outreach::{Outreach, Step};
use crate::admission::probe::who_is_at;
use crate::logs::diagnostics;
use crate::process::exit::Failure;

const LOG_TARGET: &str = "node::cli::discovery";

/// The longest search before a member founds a group.
const SEARCH: Duration = Duration::from_millis(1500);

/// The pause between two looks at the members that are announced and not in the group.
const LOOK_AGAIN: Duration = Duration::from_secs(5);

/// The most neighbours that a member remembers.
const MAX_KNOWN: usize = 1024;

/// The most neighbours that a member asks at once who they are.
const MAX_QUESTIONS: usize = 16;

/// The most addresses of one neighbour that a member tries.
const MAX_ADDRESSES: usize = 4;

/// The least time between two complaints about neighbours that do not answer.
const COMPLAINT_PAUSE: Duration = Duration::from_secs(60);

/// The longest wait for the goodbye to the network.
const LAST_WORDS: Duration = Duration::from_millis(300);

/// The wish for discovery on the command line.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct Settings {
    /// The only interface to search on.
    pub(crate) interface: Option<String>,
    /// True if the user did not ask for discovery. The member then also starts without it.
    pub(crate) is_implied: bool,
}

/// The search for members before this one starts.
pub(crate) struct Search(Neighbours);

/// The announcement of a running member, which ends when the value drops.
pub(crate) struct Discovery {
    /// The task's signal to end.
    end: Option<oneshot::Sender<()>>,
    /// This channel ends after the goodbye to the network.
    ended: Receiver<Infallible>,
}

impl Search {
    /// Searches for a member, and adds its address to those to join through. Returns `None` if a search is
    /// impossible here, and the member can do without it.
    ///
    /// # Errors
    ///
    /// The member cannot use the network, or listens only where it cannot search.
    pub(crate) async fn run(
        settings: &Settings,
        config: &mut Config,
        may_found: bool,
    ) -> Result<Option<Self>, Failure> {
        // A member that has an address to join through founds no second group, so a taken port need not stop it.
        let has_other_way = !config.leaders.is_empty() && network::is_port_taken(config.bind);
        match Self::find(settings, config, may_found).await {
            Err(Failure::Discovery { why, .. }) if settings.is_implied || has_other_way => {
                warn!(
                    target: LOG_TARGET,
                    "cannot search the local network: {why}: if addresses have changed, use --leader HOST:PORT"
                );
                Ok(None)
            }
            outcome => outcome.map(Some),
        }
    }

    async fn find(settings: &Settings, config: &mut Config, may_found: bool) -> Result<Self, Failure> {
        if network::is_port_taken(config.bind) {
            return Err(Failure::Discovery {
                why: format!("another program has UDP port {} to itself", network::PORT),
                remedy: "end that program, or use --leader HOST:PORT in place of --discover",
            });
        }
        let unusable =
            |why| Failure::Discovery { why, remedy: "choose another --discover or --bind, or use --leader HOST:PORT" };
        let network =
            Network::open(config, settings.interface.as_deref()).map_err(|error| unusable(error.to_string()))?;
        let mut search = Self(Neighbours::new(network));
        let first = timeout(SEARCH, search.first(config)).await.flatten();
        let searched = search.0.network.searched().join(", ");
        match first {
            Some(found) => {
                diagnostics::tell(&found.to_string());
                if !config.leaders.contains(&found.address) {
                    config.leaders.push(found.address);
                }
            }
            // A laptop is often alone or offline, and the search goes on.
            None if settings.is_implied => {}
            None if searched.is_empty() => return Err(unusable(search.0.network.no_interface())),
            None => diagnostics::tell(&nobody(&searched, config, may_found)),
        }
        Ok(search)
    }

    /// Goes on searching, however long it takes, and returns the address of a member. Returns `None` if the network is
    /// gone.
    pub(crate) async fn until_found(&mut self, config: &Config) -> Option<Address> {
        loop {
            if let Some(outcome) = timeout(LOOK_AGAIN, self.first(config)).await {
                let found = outcome?;
                diagnostics::tell(&found.to_string());
                return Some(found.address);
            }
            // A neighbour that did not answer, for example because of a firewall, is not announced a second time.
            let instances: Vec<_> = self.0.known.keys().cloned().collect();
            for instance in instances {
                self.0.ask(&instance, config);
            }
        }
    }

    /// Returns the first member that answers.
    async fn first(&mut self, config: &Config) -> Option<Found> {
        loop {
            if let News::Answer(_, found) = self.0.next(config).await? {
                return Some(found);
            }
        }
    }

    /// Announces the member, and goes on searching for others. Groups that were founded at the same time meet this way.
    pub(crate) fn announce(self, node: &Node, config: Config) -> Discovery {
        let (end, ending) = oneshot::channel();
        let (at_the_end, ended) = mpsc::channel();
        // Nobody read the answers while the member started. It asks all again.
        let mut neighbours = Neighbours { questions: FuturesUnordered::new(), me: Some(node.id()), ..self.0 };
        neighbours.known.values_mut().for_each(|neighbour| neighbour.is_asked = false);
        let mut follower = Follower { neighbours, node: node.clone(), config };
        runtime::spawn_on_event_loop(async move {
            select(pin!(follower.follow()), ending).await;
            drop((follower, at_the_end));
        });
        Discovery { end: Some(end), ended }
    }
}

impl Drop for Discovery {
    fn drop(&mut self) {
        self.end = None;
        let _ = self.ended.recv_timeout(LAST_WORDS);
    }
}

/// The members that announce themselves. Anybody can announce some, so a dead address delays no other.
struct Neighbours {
    network: Network,
    /// This member, once it runs. A neighbour's outdated address may lead to it.
    me: Option<PeerId>,
    /// The announcements by their names.
    known: BTreeMap<String, Neighbour>,
    /// The questions that wait for an answer, with the names of the announcements.
    questions: FuturesUnordered<BoxFuture<'static, (String, Result<Found, String>)>>,
    /// The time of the last complaint.
    complained: Option<Instant>,
}

/// A member that announces itself.
#[derive(Default)]
struct Neighbour {
    addresses: Vec<SocketAddr>,
    /// The time of the last question.
    asked: Option<Instant>,
    /// True while that question waits for its answer.
    is_asked: bool,
    /// The member's id, once it has answered.
    id: Option<PeerId>,
    /// The address that this member dials to meet it.
    dialled: Option<Address>,
    /// True if the person knows that nobody answered.
    is_reported: bool,
}

/// A change among the neighbours.
enum News {
    /// The member behind an announcement answered.
    Answer(String, Found),
    /// The member that was dialled at this address announces itself no longer.
    Gone(Address),
}

impl Neighbours {
    fn new(network: Network) -> Self {
        Self { network, me: None, known: BTreeMap::new(), questions: FuturesUnordered::new(), complained: None }
    }

    /// Asks all members that announce themselves, and waits for the next news. Returns `None` if the network is gone.
    async fn next(&mut self, config: &Config) -> Option<News> {
        let tags = tags(config);
        loop {
            let change = select! {
                change = pin!(self.network.next(&tags).fuse()) => change?,
                (instance, answer) = self.questions.select_next_some() => {
                    self.known.get_mut(&instance).into_iter().for_each(|neighbour| neighbour.is_asked = false);
                    match answer {
                        Ok(found) => return Some(News::Answer(instance, found)),
                        Err(error) => self.complain(&instance, &error),
                    }
                    continue;
                }
            };
            match change {
                Change::Found { instance, addresses } => {
                    if self.known.len() < MAX_KNOWN || self.known.contains_key(&instance) {
                        let neighbour = self.known.entry(instance.clone()).or_default();
                        neighbour.addresses = addresses;
                        // Ask a member that has answered before only if it is not in the group.
                        if neighbour.id.is_none() {
                            self.ask(&instance, config);
                        }
                    }
                }
                Change::Gone { instance } => {
                    if let Some(address) = self.known.remove(&instance).and_then(|gone| gone.dialled) {
                        return Some(News::Gone(address));
                    }
                }
            }
        }
    }

    /// Asks who announces itself, unless too many questions wait. Even one that is being dialled may have moved.
    fn ask(&mut self, instance: &str, config: &Config) {
        let has_room = self.questions.len() < MAX_QUESTIONS;
        let is_open = |neighbour: &&mut Neighbour| has_room && !neighbour.is_asked;
        let Some(neighbour) = self.known.get_mut(instance).filter(is_open) else { return };
        neighbour.is_asked = true;
        neighbour.asked = Some(Instant::now());
        let instance = instance.to_owned();
        let addresses = neighbour.addresses.clone();
        let config = config.clone();
        let me = self.me;
        let question = async move {
            let answer = timeout(config.timeout * 2, member_at(&addresses, me, &config)).await;
            (instance, answer.unwrap_or_else(|| Err(unreachable("no answer in time"))))
        };
        self.questions.push(question.boxed());
    }

    /// Tells the person about a neighbour that does not answer, once for each, and rarely for a flood of them.
    fn complain(&mut self, instance: &str, error: &str) {
        let is_due = self.complained.is_none_or(|last| last.elapsed() >= COMPLAINT_PAUSE);
        // One that has answered before has died or moved, and its announcement lingers. No firewall is to blame.
        let is_news = |neighbour: &&mut Neighbour| is_due && !neighbour.is_reported && neighbour.id.is_none();
        if let Some(neighbour) = self.known.get_mut(instance).filter(is_news) {
            neighbour.is_reported = true;
            self.complained = Some(Instant::now());
            diagnostics::tell(error);
        }
    }
}

/// A running member that meets its neighbours.
struct Follower {
    neighbours: Neighbours,
    node: Node,
    config: Config,
}

impl Follower {
    /// Meets all members that announce themselves, until this member has left or the network is gone.
    async fn follow(&mut self) -> Option<()> {
        let mut outreach = Outreach::new(Instant::now());
        loop {
            self.config.secrets = self.node.access().secrets_for_discovery();
            let tags = tags(&self.config);
            let follows_another = self.node.leader().await.ok()?.is_some_and(|leader| !leader.me);
            let network = &mut self.neighbours.network;
            match outreach.next_step(&tags, follows_another, Instant::now()) {
                Some(Step::Announce) => match network.announce(self.node.port(), &tags) {
                    Ok(()) => outreach.note_announced(tags),
                    Err(error) => {
                        warn!(target: LOG_TARGET, %error, "others cannot find this member: give them its address")
                    }
                },
                Some(Step::SearchAgain) => {
                    if let Err(error) = network.search_again() {
                        warn!(target: LOG_TARGET, %error, "cannot search the local network again");
                    }
                }
                None => {}
            }
            self.ask_absent().await?;
            let until = Instant::now() + LOOK_AGAIN;
            while let Some(left) = until.checked_duration_since(Instant::now())
                && let Some(news) = timeout(left, self.neighbours.next(&self.config)).await
            {
                self.handle(news?).await?;
            }
        }
    }

    /// Asks the neighbours that are not in the group, the longest-waiting first. Returns `None` if this member has
    /// left.
    async fn ask_absent(&mut self) -> Option<()> {
        let present = self.node.present().await.ok()?;
        let is_present = |neighbour: &Neighbour| present.iter().any(|member| Some(member.id) == neighbour.id);
        let absent = self.neighbours.known.iter().filter(|(_, neighbour)| !is_present(neighbour));
        let mut absent: Vec<_> = absent.map(|(instance, neighbour)| (neighbour.asked, instance.clone())).collect();
        absent.sort_unstable();
        absent.iter().for_each(|(_, instance)| self.neighbours.ask(instance, &self.config));
        Some(())
    }

    /// Dials a neighbour that answered, unless it is in the group already. Returns `None` if this member has left.
    async fn handle(&mut self, news: News) -> Option<()> {
        match news {
            News::Answer(instance, found) => {
                let is_present = self.node.present().await.ok()?.iter().any(|member| member.id == found.id);
                let Some(neighbour) = self.neighbours.known.get_mut(&instance) else { return Some(()) };
                neighbour.id = Some(found.id);
                if !is_present && neighbour.dialled.as_ref() != Some(&found.address) {
                    diagnostics::tell(&found.to_string());
                    if let Some(outdated) = neighbour.dialled.replace(found.address.clone()) {
                        self.stop_dialling(&outdated);
                    }
                    self.node.add_leader(found.address);
                }
            }
            News::Gone(address) => self.stop_dialling(&address),
        }
        Some(())
    }

    /// Forgets an address, unless it now belongs to another announcement.
    fn stop_dialling(&self, address: &Address) {
        if self.neighbours.known.values().all(|neighbour| neighbour.dialled.as_ref() != Some(address)) {
            self.node.remove_leader(address);
        }
    }
}

/// A member of the group that proved its id.
struct Found {
    address: Address,
    id: PeerId,
    /// The member's name, if it told this one.
    name: Option<String>,
}

impl fmt::Display for Found {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("found the group")?;
        if let Some(name) = &self.name {
            write!(f, " of {}", text::escape(name))?;
        }
        write!(f, " at {}", self.address)
    }
}

/// Returns the first of the addresses at which another member of the group answers. An error says why none did.
async fn member_at(addresses: &[SocketAddr], me: Option<PeerId>, config: &Config) -> Result<Found, String> {
    // All are asked at once, or the addresses that a laptop has had before would use up the time.
    let mut answers = FuturesOrdered::new();
    for address in addresses.iter().take(MAX_ADDRESSES).copied().map(Address::from) {
        answers.push_back(async move { (who_is_at(&address, config).await, address) });
    }
    let mut failed = Vec::new();
    while let Some((answer, address)) = answers.next().await {
        match answer {
            Ok(PeerInfo { id, .. }) | Err((_, Some(id))) if Some(id) == me => {
                failed.push(format!("{address}: that is this member's address"));
            }
            Ok(PeerInfo { id, name, .. }) => return Ok(Found { address, id, name: Some(name) }),
            // The group admits only some ids. This member asks without its own, which may be one of them.
            Err((DialError::Refused(Refusal::NotAllowed | Refusal::NotOnRoll), Some(id))) => {
                return Ok(Found { address, id, name: None });
            }
            Err((error, _)) => failed.push(format!("{address}: {error}")),
        }
    }
    Err(unreachable(&failed.join("; ")))
}

fn unreachable(why: &str) -> String {
    let advice = crate::platform::socket::UNREACHABLE_ADVICE;
    format!("a member of the group announces itself, but cannot be reached ({why}): {advice}")
}

/// Returns the tags by which members of the group recognise each other's announcements. Strangers learn nothing from
/// them.
fn tags(config: &Config) -> Vec<String> {
    let tag = |secret: &Secret| hex::encode(&secret.discovery_tag(&config.group));
    config.secrets.iter().map(tag).collect()
}

fn nobody(searched: &str, config: &Config, may_found: bool) -> String {
    let scope = if config.bind.is_loopback() { " (members on this machine only: see --bind)" } else { "" };
    let what = format!("nobody answers on {searched}{scope}");
    if may_found && config.leaders.is_empty() {
        format!(
            "{what}: starting a new group. If others are there, the network blocks multicast: use --leader HOST:PORT"
        )
    } else {
        what
    }
}

//! Runs of large groups: how long they take to agree, and with how many messages.

use std::fmt;
use std::time::Duration;

use super::ids::HostId;
use super::network::Latency;
use super::plan::Start;
use super::processes::Process;
use super::timing::HEARTBEAT;
use super::world::World;
use crate::invariants::cost;

/// The messages of the overlays.
const LINKS: [&str; 5] = ["LinkGreeting", "LinkStates", "LinkChanges", "LinkVersions", "LinkPull"];

/// The longest time until all agree.
const LIMIT: Duration = Duration::from_secs(60);

/// The pause between two looks whether all agree.
const STEP: Duration = Duration::from_millis(5);

/// The cost of a large run.
#[derive(Clone, Copy, Debug)]
pub struct Scale {
    /// The number of peers.
    pub peers: usize,
    /// From the moment at which all but the founder start until all are members, and agree who leads.
    pub join: Duration,
    /// Until, further, everybody is linked with everybody and has the same roster.
    pub rest: Duration,
    /// The messages of all until then: elections, heartbeats, the rest; and link states, until no more are told.
    pub join_messages: Messages,
    /// From the end of the leader until all that are left agree on the next.
    pub agree: Duration,
    /// The messages that they sent until then.
    pub agree_messages: Messages,
}

/// Messages, by what they are for.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Messages {
    /// Of the election, but heartbeats and answers.
    pub elections: u64,
    /// Heartbeats.
    pub heartbeats: u64,
    /// Of the overlays.
    pub links: u64,
    /// All others.
    pub rest: u64,
}

impl Messages {
    /// All that were counted since the world last forgot.
    pub fn of(world: &World) -> Self {
        let all: u64 = world.counters().messages.values().sum();
        let (elections, heartbeats, links) =
            (world.sent(&cost::ELECTION), world.sent(&["Heartbeat"]), world.sent(&LINKS));
        Self { elections, heartbeats, links, rest: all - elections - heartbeats - links }
    }
}

impl fmt::Display for Messages {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { elections, heartbeats, links, rest } = self;
        write!(f, "{elections} of elections, {heartbeats} heartbeats, {links} of link states, {rest} others")
    }
}

impl Scale {
    /// A founder, and all others at once; when they are at rest, the leader is killed.
    ///
    /// # Panics
    ///
    /// If they do not come to rest.
    pub fn run(peers: usize, seed: u64) -> Self {
        let mut world = World::new(seed);
        let ms = Duration::from_millis;
        // A local network: nothing is slow but what there is to do.
        world.set_latency(Latency { usual: ms(0)..ms(1), seldom: ms(1)..ms(5), share: 0.01 });
        let founder = world.add_host();
        world.start(&Start::joining(founder, &[]));
        let joiners: Vec<_> = (1..peers).map(|_| world.add_host()).collect();
        joiners.iter().for_each(|host| world.start(&Start::joining(*host, &[founder])));
        let join = took(&mut world, |world| all_follow(world, founder));
        let rest = took(&mut world, is_settled);
        let mut join_messages = Messages::of(&world);
        // What the overlays gathered is told later.
        world.run(HEARTBEAT * 8);
        join_messages.links = Messages::of(&world).links;
        world.forget_counts();
        world.crash(founder);
        let agree = took(&mut world, |world| joiners.first().is_none_or(|next| has_successor(world, *next)));
        let agree_messages = Messages::of(&world);
        Self { peers, join, rest, join_messages, agree, agree_messages }
    }
}

/// Returns true if all processes are members and follow this leader.
fn all_follow(world: &World, leader: HostId) -> bool {
    let id = world.group(leader).map(|group| group.me().id);
    world.processes().map(Process::group).all(|group| group.is_member() && group.leader().map(|it| it.id) == id)
}

/// Returns true if all processes have converged. The cheap comparisons come first, since they usually fail.
fn is_settled(world: &World) -> bool {
    let others = world.running().len().saturating_sub(1);
    let is_linked = |process: &Process| process.links.len() == others && process.group().partners().len() == others;
    let versions = || world.processes().map(|process| process.group().roster_version());
    world.processes().all(is_linked)
        && versions().zip(versions().skip(1)).all(|(a, b)| a == b)
        && world.agreed().is_ok()
}

/// Returns true if all processes follow the same live leader as the one on `host`.
fn has_successor(world: &World, host: HostId) -> bool {
    let leader = |group: &group::Group| group.leader().map(|leader| (leader.id, leader.epoch));
    let Some(next) = world.group(host).and_then(leader) else { return false };
    world.host_of(next.0).is_some() && world.processes().all(|process| leader(process.group()) == Some(next))
}

fn took(world: &mut World, holds: impl Fn(&World) -> bool) -> Duration {
    let took = world.run_until(LIMIT, STEP, holds);
    took.unwrap_or_else(|| world.fail(&format!("no rest: {:?}", world.agreed())))
}

impl fmt::Display for Scale {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { peers, join, rest, join_messages, agree, agree_messages } = self;
        writeln!(
            f,
            "{peers} peers: all are members after {join:?}, and at rest {rest:?} later, with {join_messages};"
        )?;
        write!(f, "the leader killed: all agree on the next after {agree:?}, with {agree_messages}")
    }
}

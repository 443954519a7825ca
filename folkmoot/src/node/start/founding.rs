//! Tells a starting member who is behind its seeds, so that a group with fixed voters can be founded.
//!
//! With `--voters 3`, a group is founded only when the seeds in `--leader` lead to exactly three members without a
//! history. A looser rule would let a host that has lost its disk found a second group beside the first. The crate
//! `group` decides that, but it does no I/O, so this module looks up the names and asks the transport who has answered
//! where.
//!
//! Suppose that all three hosts have the one seed `db:9000`, a name with three addresses. A seed leads to only one
//! peer, so [`follow`] dials each address as a seed of its own. It then keeps giving the group a list like this:
//!
//! ```text
//! db:9000   this member
//! db:9000   the member b
//! db:9000   nobody yet
//! ```
//!
//! The group answers with its *obstacle*, the reason why it still waits. One that lasts is reported, so that the
//! operator learns which host is missing.

use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;
use std::net::SocketAddr;
use std::time::{Duration, Instant};

use futures::future::{join_all, pending};
use group::service::Obstacle;
use overlay::{Address, PeerId};
use transport::{Mesh, runtime};

use crate::driver::{Context, Handle};

/// The pause between two looks at who is behind the seeds.
const SAMPLE_INTERVAL: Duration = Duration::from_millis(50);

/// The same pause for a member that dials no further addresses. It is longer because hundreds may join at once.
const JOINING_INTERVAL: Duration = Duration::from_millis(200);

/// The pause between two lookups of the names, and the longest wait for one.
const RESOLVE_INTERVAL: Duration = Duration::from_secs(2);

/// How long an obstacle lasts before it is reported. Members that start together would report several in a row.
const REPORT_AFTER: Duration = Duration::from_millis(400);

/// How long a list that is too long or too short to found a group lasts before it is reported. That is normal for a new
/// replica in a deploy, so the group gets time to answer, and a name gets looked up once more.
const REPORT_COUNT_AFTER: Duration = Duration::from_secs(3);

/// The most addresses behind one name that are dialled.
const MAX_RESOLVED: usize = 32;

/// Keeps the group informed about the seeds in `addresses`, and passes each lasting obstacle to `report`, with a
/// description. It never returns. The start drops it once the member is admitted or has failed.
///
/// A member that `dials_all` dials each machine behind a name. A founder needs them all. So does a member that only
/// joins, because the first machine to answer may be as new as itself.
pub(crate) async fn follow(
    addresses: &[Address],
    dials_all: bool,
    (mesh, driver): (&Mesh, &Handle),
    report: &(dyn Fn(&Obstacle, &str) + Send + Sync),
) -> Infallible {
    let mut machines: BTreeMap<_, Vec<SocketAddr>> = addresses.iter().map(|at| (at.clone(), Vec::new())).collect();
    let mut extra = ExtraSeeds { mesh, dialled: BTreeSet::new() };
    let mut resolve_at = Instant::now();
    let mut seen = None;
    let mut seen_since = Instant::now();
    let mut reported = None;
    loop {
        if dials_all && resolve_at <= Instant::now() {
            join_all(machines.iter_mut().map(|(name, known)| resolve(name, known))).await;
            for socket in machines.values().flatten() {
                extra.add(Address::from(*socket), addresses);
            }
            resolve_at = Instant::now() + RESOLVE_INTERVAL;
        }
        let machines = machines.clone();
        let looked = driver.call(move |cx| {
            let listed = machines.iter().flat_map(|(name, at)| listed(name, at, &cx)).collect();
            cx.member.group_mut().handle_listed(listed, cx.now);
            cx.member.group().obstacle().map(|obstacle| (explain(&obstacle, &machines, &cx), obstacle))
        });
        // The member has ended, and the start gets the reason from the driver.
        let Ok(obstacle) = looked.await else { return pending().await };
        let is_count = matches!(obstacle, Some((_, Obstacle::Count { .. })));
        let longest_wait = if is_count { REPORT_COUNT_AFTER } else { REPORT_AFTER };
        // An obstacle is reported once, and only after it has stayed the same for a while.
        if obstacle != seen {
            seen = obstacle;
            seen_since = Instant::now();
        } else if obstacle != reported && longest_wait <= seen_since.elapsed() {
            if let Some((text, obstacle)) = &obstacle {
                report(obstacle, text);
            }
            reported = obstacle;
        }
        runtime::sleep(if dials_all { SAMPLE_INTERVAL } else { JOINING_INTERVAL }).await;
    }
}

/// Describes an obstacle. For absent members it adds where their names lead, and what has become of the last dial.
fn explain(obstacle: &Obstacle, machines: &BTreeMap<Address, Vec<SocketAddr>>, cx: &Context<'_>) -> String {
    let (Obstacle::Absent(absent) | Obstacle::NoGroup(absent)) = obstacle else { return obstacle.to_string() };
    let mut text = obstacle.to_string();
    for (name, sockets) in machines {
        if !absent.contains(name) {
            continue;
        }
        let Some(error) = cx.monitor.seed_error(name) else { continue };
        let sockets: Vec<_> = sockets.iter().map(SocketAddr::to_string).filter(|at| at != name.as_str()).collect();
        let resolved =
            if sockets.is_empty() { String::new() } else { format!(", which is {} here", sockets.join(" or ")) };
        text += &format!("; {name}{resolved}: {error}");
    }
    text
}

/// Looks up a name. If that fails, the earlier answer stands.
async fn resolve(name: &Address, known: &mut Vec<SocketAddr>) {
    if let Some(Ok(found)) = runtime::timeout(RESOLVE_INTERVAL, runtime::resolve(name)).await {
        *known = BTreeSet::from_iter(found).into_iter().take(MAX_RESOLVED).collect();
    }
}

/// Returns a name once for each machine behind it, with the peer that has answered there, if any.
///
/// A machine may have both an IPv4 and an IPv6 address, and must not count as two founders. So only one family counts:
/// that in which most have answered, or else the one with more addresses.
fn listed(name: &Address, sockets: &[SocketAddr], cx: &Context<'_>) -> Vec<(Address, Option<PeerId>)> {
    let peer_at = |at: &Address| match cx.monitor.is_own(at) {
        true => Some(cx.member.group().me().id),
        false => cx.outputs.mesh().found_at(at),
    };
    let family = |is_v4| {
        let of_family = sockets.iter().filter(|socket| socket.is_ipv4() == is_v4);
        of_family.map(|socket| peer_at(&(*socket).into())).collect::<Vec<_>>()
    };
    let score = |peers: &[Option<PeerId>]| (peers.iter().flatten().count(), peers.len());
    let ipv6 = family(false);
    let ipv4 = family(true);
    let mut peers = if score(&ipv6) > score(&ipv4) { ipv6 } else { ipv4 };
    // A name that has not been looked up counts as one machine.
    if peers.is_empty() {
        peers.push(peer_at(name));
    }
    peers.into_iter().map(|peer| (name.clone(), peer)).collect()
}

/// The addresses that are dialled only because a name leads to them. Dropping this stops those dials.
struct ExtraSeeds<'a> {
    mesh: &'a Mesh,
    dialled: BTreeSet<Address>,
}

impl ExtraSeeds<'_> {
    /// Dials an address, unless it is among the `given` seeds, which must stay when this is dropped.
    fn add(&mut self, address: Address, given: &[Address]) {
        if given.contains(&address) {
            return;
        }
        let is_new = self.dialled.insert(address.clone());
        if is_new {
            self.mesh.add_seed(address);
        }
    }
}

impl Drop for ExtraSeeds<'_> {
    fn drop(&mut self) {
        for address in &self.dialled {
            self.mesh.remove_seed(address);
        }
    }
}

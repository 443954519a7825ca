//! Describes a running member, for `Node::status` and the command `folkmoot status`.
//!
//! Suppose that Ana wants to know why nothing is confirmed. The group's state machine knows who leads and which voters
//! are missing. The mesh of connections knows who has a link to whom, and the storage knows the disk. This module puts
//! the three together, and gives her names in place of ids.

use std::iter;

use group::service::Level;
use group::{Fence, Group, Member, Name, Now};
use overlay::PeerId;
use secure::Secret;
use transport::Mesh;

use crate::status::reports::Details;
use crate::status::{AcceptedSecret, BarredPeer, Link, Row, Status, outage};
use crate::storage::Storage;

/// Returns this member's view of its links, its leader and its history.
pub(super) fn status(member: &member::Member, mesh: &Mesh, storage: Option<&Storage>, now: Now) -> Status {
    let group = member.group();
    let members = group.members();
    let me = group.me();
    Status {
        id: me.id,
        name: group.name().clone(),
        address: me.address.clone(),
        links: links(&members, mesh),
        mesh: matrix(&members, mesh),
        leader: group.recorded_leader(),
        fence: fence(group, mesh),
        epoch: group.epoch(),
        members: members.len(),
        confirmed: group.confirmed(),
        unconfirmed: group.unconfirmed(),
        voters: group.voters(),
        quorum: group.has_quorum(),
        missing: group.missing_voters(),
        secrets: secrets(&members, mesh),
        traffic: mesh.traffic(),
        syncs: storage.map(Storage::syncs),
        barred: group.register().barred().cloned().map(BarredPeer::from).collect(),
        details: details(member, storage, now),
    }
}

/// Returns the versions, the disk, the state of each voter, and the locks and runs.
fn details(member: &member::Member, storage: Option<&Storage>, now: Now) -> Details {
    let group = member.group();
    let log = group.history().log();
    let version = |member: Member| Some((member.name, group.version_of(member.id)?.to_owned()));
    let versions = group.members().into_iter().filter_map(version).collect();

    // A missing voter counts as replaced if a member with another id has its name, as after the loss of its disk.
    let members = group.members();
    let has_namesake =
        |voter: &PeerId| members.iter().any(|member| member.id != *voter && member.name == group.name_of(*voter));
    let replaced = log.missing_voters().into_iter().filter(has_namesake).collect();
    let removed = log.missing_voters().into_iter().filter(|voter| group.register().is_barred(*voter)).collect();

    let mut with_disks = if group.initial_config().is_none() { log.voters() } else { Vec::new() };
    with_disks.retain(|voter| group.voter_view().has_disk(*voter));

    let voter_goal = match group.voter_goal() {
        Some((goal, is_reached)) if !is_reached => Some(goal.get()),
        _ => None,
    };
    Details {
        versions,
        disk: storage.map(Storage::details),
        backfill: member.holes().backfill().count().try_into().ok(),
        fixed_voters: log.fixed_voters(),
        voter_goal,
        // Programs of 0.1.6 expect no level without fixed voters, so there it appears only once the group has risen.
        level: if group.initial_config().is_some() || Level::FOUR <= group.level() {
            Some(group.level())
        } else {
            None
        },
        voter_names: sorted_names(log.voters(), group),
        voters_with_disks: sorted_names(with_disks, group),
        observer: group.is_observer(group.me().id) || group.voter_view().is_seated_observer(),
        is_seated_observer: group.voter_view().is_seated_observer(),
        failed_voters: sorted_names(log.failed_voters(), group),
        replaced_voters: sorted_names(replaced, group),
        removed_voters: sorted_names(removed, group),
        locks: member.lock_status(),
        runs: member.run_counts(),
        missed_runs: member.missed_runs(now).len(),
        halt: outage::halt(group),
    }
}

fn sorted_names(mut peers: Vec<PeerId>, group: &Group) -> Vec<Name> {
    peers.sort_by_key(|peer| group.name_of(*peer));
    peers.into_iter().map(|peer| group.name_of(peer)).collect()
}

/// Returns the fencing token, if this member leads and can be sure of it.
fn fence(group: &Group, mesh: &Mesh) -> Option<Fence> {
    let ballot = group.fence()?;
    // Voters that have not heard this member lately may follow another leader already, even if it still hears them.
    let is_heard = group.history().log().has_quorum_of(|voter| mesh.is_heard_by(voter));
    if is_heard { Some(Fence(ballot)) } else { None }
}

/// Returns this member's links to other members, direct or through a relay. Links to strangers are left out.
fn links(members: &[Member], mesh: &Mesh) -> Vec<Link> {
    let name_of = |id: PeerId| members.iter().find(|member| member.id == id).map(|member| member.name.clone());
    let mut links = Vec::new();
    for link in mesh.links() {
        let Some(name) = name_of(link.peer.id) else { continue };
        // A peer that is no member yet may relay messages as well.
        let through = link.through.map(|id| name_of(id).unwrap_or_else(|| Name::of_stranger(id)));
        links.push(Link { id: link.peer.id, name, through, round_trip: link.round_trip });
    }
    links
}

/// Returns which of the reachable members have links to each other, with a row and a column for each.
fn matrix(members: &[Member], mesh: &Mesh) -> Vec<Row> {
    let edges = mesh.edges();
    let reached: Vec<_> = members.iter().filter(|member| edges.contains_key(&member.id)).collect();
    let row = |one: &&Member| {
        let neighbours = &edges[&one.id];
        // Usually everybody has a link to everybody. Comparing the two sorted lists shows that, and is much cheaper
        // than a lookup for each member.
        let has_all = edges.keys().filter(|peer| **peer != one.id).eq(neighbours);
        let is_linked = |other: &&Member| if has_all { other.id != one.id } else { neighbours.contains(&other.id) };
        Row { name: one.name.clone(), linked: reached.iter().map(is_linked).collect() }
    };
    reached.iter().map(row).collect()
}

/// Counts the members that accept each secret, which shows how far a change of the group's secret has come. This
/// member's own secrets come first, and then those that only others accept.
fn secrets(members: &[Member], mesh: &Mesh) -> Vec<AcceptedSecret> {
    let own = mesh.secrets().iter().map(Secret::id).collect();
    // A group without a secret uses this well-known one, which is not worth listing.
    let open = Secret::open().id();
    let links = mesh.links().into_iter().filter(|link| members.iter().any(|member| member.id == link.peer.id));
    let accepted = iter::once(own).chain(links.map(|link| link.accepts)).flatten();

    let mut secrets = Vec::<AcceptedSecret>::new();
    for id in accepted.filter(|id| *id != open) {
        match secrets.iter_mut().find(|secret| secret.id == id) {
            Some(secret) => secret.members += 1,
            None => secrets.push(AcceptedSecret { id, members: 1 }),
        }
    }
    secrets
}

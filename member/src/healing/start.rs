//! What a starting member makes of the presence files: where its group is, and which files nobody needs any more.
//!
//! Ada has founded a group on port 8000, Bob and Cy have joined her, and then she is killed. Her file stays, and names
//! the group's family. If she starts again, or if Dee starts with `--leader localhost:8000`, that file leads to the
//! running members of the same family.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use overlay::{Address, PeerId};

use crate::presence::{Found, PresenceFile};

/// The most files of ended members that are kept although no running member waits for them. Each start reads them all.
const MAX_IDLE_FILES: usize = 256;

/// Returns the members through which a newcomer can join if its seeds fail. `own` is its file.
///
/// A seed on this machine stands for the group of the last member on its port. A newcomer without seeds looks at its own
/// port. If another name was there last, the newcomer means to found another group, which is possible only if nobody
/// still dials that port. Otherwise the two groups would merge at once, and the empty history could win.
pub fn fallbacks(own: &PresenceFile, seeds: &[Address], found: &[Found]) -> Vec<(PeerId, Address)> {
    let last = last_on_each_port(found);
    let last_on = |port: u16| last.get(&(own.group.as_str(), port)).copied();
    let former = if seeds.is_empty() {
        last_on(own.port).filter(|former| former.has_name(&own.name) || is_dialled(own.port, &own.group, found))
    } else {
        // One seed is enough, and two could stand for two groups.
        seeds.iter().filter(|seed| seed.is_local()).find_map(|seed| last_on(seed.host_and_port().1))
    };
    let Some(former) = former else { return Vec::new() };

    let mut members: BTreeMap<PeerId, Address> = former.peers.iter().cloned().collect();
    for Found { file, is_running } in found {
        if file.group != own.group || file.family != former.family {
            continue;
        }
        if *is_running {
            members.insert(file.id, file.address.clone());
        } else {
            members.remove(&file.id);
        }
    }
    members.retain(|peer, address| *peer != own.id && *address != own.address);
    members.into_iter().collect()
}

/// Returns true if a newcomer that is free to choose should leave a port alone, because running members still look for
/// another member there. It would join their group to its own, and keep that member from starting again.
pub fn is_port_reserved(port: u16, group: &str, name: &str, found: &[Found]) -> bool {
    let was_own = last_on_each_port(found).get(&(group, port)).is_some_and(|former| former.has_name(name));
    !was_own && is_dialled(port, group, found)
}

fn is_dialled(port: u16, group: &str, found: &[Found]) -> bool {
    // A member without a history is still waiting for somebody to start there.
    let mut members = found.iter().filter(|it| it.is_running && it.file.family.is_some());
    members.any(|it| it.file.group == group && it.file.seed_ports.contains(&port))
}

/// Returns the positions of the files that can be deleted.
pub fn unneeded(found: &[Found]) -> Vec<usize> {
    let mut lasting_families = BTreeSet::new();
    let mut awaited_by_running: BTreeSet<PeerId> = BTreeSet::new();
    let mut awaited_by_stopped: BTreeSet<PeerId> = BTreeSet::new();
    for member in found.iter().filter(|it| !it.is_gone()) {
        lasting_families.insert(member.file.family);
        let awaited = if member.is_running { &mut awaited_by_running } else { &mut awaited_by_stopped };
        awaited.extend(&member.file.voters);
    }
    let last = last_on_each_port(found);

    let mut unneeded = Vec::new();
    let mut idle = Vec::new();
    for (position, Found { file, is_running }) in found.iter().enumerate() {
        if *is_running || awaited_by_running.contains(&file.id) {
            continue;
        }
        let is_last_on_port = last.get(&(file.group.as_str(), file.port)).is_some_and(|last| last.id == file.id);
        let knows_other_machines = file.is_networked && !file.peers.is_empty();
        let leads_to_a_group = is_last_on_port && (lasting_families.contains(&file.family) || knows_other_machines);
        if file.has_disk || awaited_by_stopped.contains(&file.id) || leads_to_a_group {
            idle.push(position);
        } else {
            unneeded.push(position);
        }
    }
    idle.sort_by_key(|position| Reverse(found[*position].file.written_at));
    unneeded.extend(idle.into_iter().skip(MAX_IDLE_FILES));
    unneeded
}

/// Returns the last member with a history for each group's name and port. One that never got in leads to no group.
fn last_on_each_port(found: &[Found]) -> BTreeMap<(&str, u16), &PresenceFile> {
    let mut members: Vec<_> = found.iter().filter(|it| it.file.family.is_some()).collect();
    members.sort_by_key(|it| (it.is_running, it.file.written_at));
    members.into_iter().map(|it| ((it.file.group.as_str(), it.file.port), &it.file)).collect()
}

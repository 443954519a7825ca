//! Writes a starting member's presence file, and learns from those of the others on this machine.
//!
//! Each member without fixed voters locks a *presence file* while it runs, which names its group and its port. Suppose
//! that ada has founded a group on port 8000, bob has joined through that port, and ada is killed. When she starts
//! again without a data directory, nothing in her options leads to bob. His file does, so she joins him instead of
//! founding a second group.
//!
//! `member::healing` has the rules, and decision 41 in `docs/decisions` the design.

use member::healing::{self, PresenceFile};
use tracing::warn;
use transport::{Mesh, runtime};

use crate::presence::{Arrival, Presence};
use crate::settings::config::Config;
use crate::settings::extras::Extras;
use crate::storage::Saved;
use crate::time::clock::now;

const LOG_TARGET: &str = "node::presence";

/// Returns true if a member that joins, and may take any port, should not take the usual one.
///
/// Running members may still dial that port for somebody else. They would find this member there, and join their group
/// to its own.
pub(super) async fn is_usual_port_reserved(config: &Config, extras: &Extras) -> bool {
    // Beyond loopback, a firewall may let only the usual port through.
    if !config.any_port || !config.bind.is_loopback() {
        return false;
    }
    let Some(directories) = extras.runtime_directories.clone() else { return false };
    let found = runtime::spawn_blocking(move || directories.presence_files()).await.unwrap_or_default();
    healing::is_port_reserved(config.port, &config.group, config.name.as_str(), &found)
}

/// Writes the member's presence file before it dials anybody. Returns `None` if it keeps none.
pub(super) async fn arrive(config: &Config, extras: &Extras, mesh: &Mesh, saved: Option<&Saved>) -> Option<Arrival> {
    let directories = extras.runtime_directories.clone()?;
    // A group with fixed voters never takes over by itself, and its members have disks.
    if saved.is_some_and(|saved| saved.initial_config.is_some()) {
        return None;
    }
    let mut file =
        PresenceFile::new(mesh.me(), &config.group, mesh.port(), &config.leaders, saved.is_some(), now().wall);
    let knows_other_machine = saved.is_some_and(|saved| saved.addresses().any(|address| !address.is_local()));
    // The files prove nothing about members on other machines, so a group that may have any never heals by itself.
    file.is_networked |= !config.bind.is_loopback() || knows_other_machine;

    let seeds = config.leaders.clone();
    let arriving = runtime::spawn_blocking(move || Presence::arrive(&directories, file, &seeds));
    match arriving.await.flatten() {
        Ok(mut arrival) => {
            // A member with a history knows its own group, which need not be the one that was last on a port.
            if saved.is_some_and(|saved| !saved.restored.log.is_empty()) {
                arrival.fallbacks.clear();
            }
            Some(arrival)
        }
        Err(error) => {
            warn!(
                target: LOG_TARGET,
                "cannot write a presence file in the runtime directory: {error}: if this member is killed together with \
                 others, the group may need `takeover`"
            );
            None
        }
    }
}

//! The invitations that `scripts/spawn_mesh.sh` leaves for its own user.
//!
//! Each mesh has a folder `mesh.*` in the runtime directory, with one invitation for each peer, named after its port.

use std::path::{Path, PathBuf};

use folkmoot::text::escape;
use folkmoot::{Address, Config, Secrets};
use secure::Invitation;
use transport::DialError;

use crate::admission::invitation;
use crate::admission::probe::who_is_at;
use crate::logs::diagnostics;
use crate::settings::directories::{self, entries};

/// Returns the settings with which to join a running mesh, if `--leader` names one of its ports, and tells the user.
pub(super) async fn find(config: &Config) -> Option<Config> {
    for leader in config.leaders.iter().filter(|leader| leader.is_local()) {
        for mesh in meshes() {
            if let Some(invited) = try_mesh(&mesh, leader, config).await {
                let group = escape(&invited.group);
                diagnostics::tell(&format!("joining the group {group} with the invitation that spawn_mesh.sh left"));
                return Some(invited);
            }
        }
    }
    None
}

fn meshes() -> impl Iterator<Item = PathBuf> {
    directories::runtimes().flat_map(entries).filter(|path| path.file_stem().is_some_and(|stem| stem == "mesh"))
}

/// A killed script leaves its files behind, so an invitation counts only once a peer has proved that it has its secret.
async fn try_mesh(mesh: &Path, leader: &Address, config: &Config) -> Option<Config> {
    let invitation = invitation::from_file(&mesh.join(leader.host_and_port().1.to_string())).ok()?;
    let mut invited = config.clone();
    invited.group = invitation.group().into();
    invited.secrets = Secrets::new(invitation.secret().clone());
    match who_is_at(leader, &invited).await {
        Ok(_) => return Some(invited),
        // The mesh is there to have its peers killed or stopped, so any other will do.
        Err((DialError::NobodyThere | DialError::Connect(_) | DialError::TimedOut, _)) => {}
        Err(_) => return None,
    }
    let others: Vec<_> = entries(mesh).iter().filter_map(|path| invitation::from_file(path).ok()).collect();
    for address in others.iter().flat_map(Invitation::addresses) {
        if who_is_at(address, &invited).await.is_ok() {
            invited.leaders.push(address.clone());
            return Some(invited);
        }
    }
    None
}

//! A member's first steps on the network: it listens, and dials its seeds and the members of its last run.
//!
//! Whoever answers at the address of a seed is welcome. A remembered address is dialled only for the member that had
//! it. So when Ana restarts without any `--leader`, her member still finds Ben's where it was last time.
//!
//! Laptops get their addresses anew from each network, so Ben's may by then be Cy's. A laptop therefore also dials its
//! latest remembered addresses as seeds: see [`dial_for_anybody`].

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use overlay::{Address, Incarnation, PeerId};
use transport::{Events, KeptRoll, ListenError, Mesh};

use super::{arrival, ports};
use crate::settings::config::Config;
use crate::settings::extras::Extras;
use crate::storage::Saved;

/// The most remembered addresses at which a laptop accepts any member.
const MAX_REASSIGNED: usize = 8;

/// Returns the settings with the address and the port that the member tries by default. `joins` is true if any port
/// will do.
pub(super) async fn choose_address(config: &Config, extras: &Extras, saved: Option<&Saved>, joins: bool) -> Config {
    let mut config = Config { bind: address_to_bind(config, extras, saved), ..config.clone() };
    if joins && arrival::is_usual_port_reserved(&config, extras).await {
        config.port = 0;
    }
    config
}

/// Returns the address to listen on. By default that is loopback, unless the member joins another machine.
///
/// On loopback it could not be dialled from there, so two such members would reach each other only through the one that
/// they joined, and lose each other with it. A member without a secret stays on loopback, or anybody could get in.
fn address_to_bind(config: &Config, extras: &Extras, saved: Option<&Saved>) -> IpAddr {
    let remembered = saved.into_iter().flat_map(Saved::addresses);
    let remote: Vec<_> = config.leaders.iter().chain(remembered).filter(|address| !address.is_local()).collect();
    if !extras.has_default_bind || !config.has_secret() || remote.is_empty() {
        return config.bind;
    }
    let is_ipv6 = |address: &&Address| address.host_and_port().0.contains(':');
    if remote.iter().all(is_ipv6) { Ipv6Addr::UNSPECIFIED.into() } else { Ipv4Addr::UNSPECIFIED.into() }
}

/// Listens under the identity that the disk has, or else under a new one. `joins` is true if any port will do.
pub(crate) async fn listen(
    config: &Config,
    saved: Option<&Saved>,
    roll: Option<KeptRoll>,
    joins: bool,
) -> Result<(Mesh, Events), ListenError> {
    let new = transport::Config::new(config.name.as_str());
    let settings = transport::Config {
        listen: config.listening_address(),
        advertise: config.advertise.clone(),
        group: config.group.clone(),
        secrets: config.secrets.clone(),
        roll,
        incarnation: saved.map_or(Incarnation::only(new.identity.id()), |saved| saved.incarnation),
        identity: saved.map_or(new.identity, |saved| saved.identity.clone()),
        priority: config.priority,
        heartbeat: config.heartbeat,
        timeout: config.timeout,
        ..new
    };
    let last = saved.and_then(|saved| saved.address.as_ref());
    let (mesh, events) = ports::listen(settings, ports::to_try(config, last, joins)).await?;
    // From this call on, the log of connections calls a peer accepted only once it is a member. Its name may still be
    // refused after its link is up.
    mesh.record_members(&[]);
    mesh.set_allowed(config.allowed.clone());
    Ok((mesh, events))
}

/// Tells the mesh which members were removed in earlier runs. The driver does that too, but a dial can finish before
/// its first turn. If a removed member then refused this one, this member would believe it and exit.
pub(super) fn bar_removed(mesh: &Mesh, saved: &Saved) {
    let me = mesh.me().id;
    mesh.set_barred(saved.restored.register.bans().filter(|(peer, _)| *peer != me).collect());
}

/// Dials the seeds, and each remembered member at its last address.
pub(crate) fn dial(mesh: &Mesh, seeds: &[Address], remembered: Vec<(PeerId, Address)>) {
    seeds.iter().for_each(|address| mesh.add_seed(address.clone()));
    for (peer, address) in remembered.into_iter().filter(|(_, address)| !seeds.contains(address)) {
        // Ids that are derived from keys are UUIDs of version 8. An id from before members had keys changes with the
        // upgrade, so only the address can identify its owner.
        if peer.uuid().get_version_num() == 8 { mesh.remember(peer, address) } else { mesh.add_seed(address) }
    }
}

/// Dials the latest addresses of other members for whoever has them now, because a network hands them out anew.
pub(crate) fn dial_for_anybody(mesh: &Mesh, saved: &Saved) {
    let latest = saved.recovered.absent.iter().chain(&saved.peers).rev().take(MAX_REASSIGNED);
    latest.for_each(|(_, address)| mesh.add_seed(address.clone()));
    // Where two members have swapped, the other now has this member's address.
    if let Some(former) = saved.address.as_ref().filter(|former| !mesh.addresses().contains(former)) {
        mesh.add_seed(former.clone());
    }
}

//! The start of a member: its storage, its mesh, its gateway, and the driver that connects them.

use std::net::SocketAddr;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use async_channel::{Receiver, Sender};
use chat::{Chat, Record};
use futures::FutureExt as _;
use futures::channel::oneshot;
use futures::future::{BoxFuture, Either, OptionFuture, select};
use group::{Group, Member, Memory, Restored, Settings};
use overlay::{Address, Farewell, Incarnation, PeerId, PeerInfo};
use store::{OpenError, Shortage, Unusable};
use transport::{ListenError, Mesh, PlainListener, runtime};

use crate::cast::Casts;
use crate::clock::now;
use crate::config::Config;
use crate::driver::{Call, Channels, Driver, Feed, Handle, Layers, Reader, Services, Shared, Submit};
use crate::error::{BuildError, StartError};
use crate::events::Events;
use crate::exchange::Exchange;
use crate::extras::Extras;
use crate::files::{Files, Shelf};
use crate::gateway_token::GatewayToken;
use crate::storage::{Kept, Storage};
use crate::user::{Users, users};
use crate::{gateway, listing, ports, retention, tickets};

/// The most parts of `say` and `say_all` that may wait before their callers do.
const LINE_QUEUE: usize = 1024;

/// The most calls that may wait before their callers do. This is more than the open questions of a front end, because
/// those must keep their order.
const CALL_QUEUE: usize = 1280;

/// Other members with their last addresses, the latest last.
type AddressBook = Vec<(PeerId, Address)>;

/// Restores a state machine once the data directory is locked, and starts it. Resolves to the driver's end of it, and
/// the index that its saved state covers.
pub(crate) type StartMachine =
    Box<dyn FnOnce(Handle, Arc<Exchange>) -> BoxFuture<'static, Result<(Feed, u64), BuildError>> + Send>;

/// A running member: what does not change while it runs, and the ways to its driver.
pub(crate) struct Started {
    pub(crate) me: PeerInfo,
    /// The address for clients of the gateway.
    pub(crate) gateway: Option<SocketAddr>,
    pub(crate) admitted_with: Vec<Member>,
    pub(crate) calls: Sender<Call>,
    pub(crate) lines: Sender<Submit>,
    pub(crate) users: Users,
    pub(crate) casts: Arc<Casts>,
    pub(crate) mesh: Mesh,
    pub(crate) shared: Shared,
    pub(crate) events: Events,
}

/// Starts a member: see [`Node::start`](crate::Node::start).
pub(crate) async fn start(
    config: Config,
    extras: Extras,
    machine: Option<StartMachine>,
) -> Result<Started, BuildError> {
    config.validate().map_err(StartError::from)?;
    let mut service = extras.service(&config)?;
    let listener = config.gateway.map(|port| PlainListener::bind(SocketAddr::from((config.gateway_bind, port))));
    let listener = listener.transpose().map_err(StartError::Gateway)?;
    let Opened { storage, kept, records, shelf } = open(&config, extras.file_quota).await.map_err(StartError::from)?;
    let (first, fits) = (kept.as_ref().map_or(0, |kept| kept.first), extras.check(&config, kept.as_ref()));
    service.charter = kept.as_ref().and_then(|kept| kept.charter.clone());
    let may_found = service.voters.is_some() && service.charter.is_none();
    let (transport, mut remembered, last, restored) = identity(&config, kept);
    let leaders: Vec<_> = config.leaders.iter().chain(remembered.iter().map(|(_, address)| address)).cloned().collect();
    let ports = ports::to_try(&config, last.as_ref(), !leaders.is_empty() && !may_found);
    let listening = async {
        fits.map(|()| ports::listen(transport, ports))?.await.map_err(|error| StartError::Listen(error).into())
    };
    let (mesh, links) = match listening.await {
        Ok(listening) => listening,
        Err(error) => return Err(release(None, storage, error).await),
    };
    mesh.set_allowed(config.allowed.clone());
    if let Some(directory) = config.data_dir.clone() {
        runtime::spawn(tickets::keep(directory, mesh.clone()));
    }

    let me = mesh.me().clone();
    let (call_sender, calls) = async_channel::bounded(CALL_QUEUE);
    let (line_sender, lines) = async_channel::bounded(LINE_QUEUE);
    let (user_sender, users) = users(me.id);
    let ((layers, shared), handle) = (layers(&mesh, records, shelf), Handle(call_sender.downgrade()));
    let address = listener.as_ref().map(PlainListener::local);
    let beside = async {
        let feed = OptionFuture::from(machine.map(|start| start(handle.clone(), shared.exchange.clone())))
            .await
            .transpose()?;
        Ok((feed, serve_clients(listener, config.gateway_token.clone(), &user_sender).map_err(StartError::Gateway)?))
    };
    let (feed, (mut readers, gateway)) = match beside.await {
        Ok(started) => started,
        Err(error) => return Err(release(Some(&mesh), storage, error).await),
    };

    let mut group = Group::with_service(settings(&config, &mesh, leaders, restored), service, now());
    group.enable_extensions();
    if let Some((storage, _)) = &storage {
        remembered.splice(..0, storage.recovered().absent);
        group.recover(storage.recovered(), now());
    }
    let mut services = Services::new(user_sender.notices.clone());
    if let Some((feed, saved)) = feed {
        services.feed = Some(feed);
        group.handle_state(saved, first <= saved, now());
    }
    dial(&mesh, &config.leaders, remembered);

    let ((started, start), (reader, events)) = (oneshot::channel(), Reader::new());
    let (casts, is_unattended) = (Arc::new(Casts::new(mesh.clone())), extras.is_unattended);
    readers.push(reader);
    let channels = Channels {
        mesh: mesh.clone(),
        links,
        casts: casts.clone(),
        storage,
        calls,
        lines,
        users,
        layers,
        services,
        is_unattended,
        readers,
        started,
        gateway,
    };
    runtime::spawn(Driver::new(channels, group, &config).run());
    let report = |obstacle: &_| extras.report(obstacle);
    let admitted =
        match select(start, pin!(listing::follow(&config.leaders, may_found, (&mesh, &handle), &report))).await {
            Either::Left((admitted, _)) => admitted,
        };
    let admitted_with = admitted.unwrap_or(Err(StartError::Interrupted.into()))?;
    if let Some(keep) = extras.keep {
        runtime::spawn(retention::run(keep, handle, shared.files.clone()).map(drop));
    }
    let (calls, lines, users) = (call_sender, line_sender, user_sender);
    Ok(Started { me, gateway: address, admitted_with, calls, lines, users, casts, mesh, shared, events })
}

/// What a member has from its data directory, or begins with if it has none.
struct Opened {
    storage: Option<(Storage, Receiver<store::Event>)>,
    kept: Option<Kept>,
    records: Vec<Record>,
    shelf: Shelf,
}

async fn open(config: &Config, file_quota: Option<u64>) -> Result<Opened, OpenError> {
    let Some(path) = config.data_dir.clone() else {
        return Ok(Opened { storage: None, kept: None, records: Vec::new(), shelf: Shelf::open(None, file_quota) });
    };
    let (storage, events, kept) = Storage::open(&path, config.timeout).await?;
    let unusable = |why| OpenError { path: path.clone(), why };
    // Without its records, a member would show retracted messages and admit revoked guests.
    let records = storage.archive().0.records().await.map_err(|error| unusable(Unusable::Disk(error.to_string())))?;
    let directory = path.clone();
    let shelf = runtime::spawn_blocking(move || Shelf::open(Some(&directory), file_quota)).await;
    let shelf = shelf.map_err(|_| unusable(Unusable::Short(Shortage::Threads)))?;
    Ok(Opened { storage: Some((storage, events)), kept: Some(kept), records, shelf })
}

/// Starts the chat's features above the group.
fn layers(mesh: &Mesh, records: Vec<Record>, shelf: Shelf) -> (Layers, Shared) {
    let (me, exchange) = (mesh.me().id, Arc::new(Exchange::new(mesh.clone())));
    let (chat, held) = (Chat::new(me, records, now().instant), shelf.list());
    let files = Files::start(me, shelf, exchange.clone());
    held.into_iter().filter(|(id, _)| chat.is_withdrawn(*id)).for_each(|(id, _)| files.remove(id));
    let shared = Shared { exchange, files, guests: Arc::default() };
    let mut layers = Layers::new(chat, shared.clone());
    layers.follow_secrets(mesh);
    (layers, shared)
}

/// Dials the addresses to join through, and the members of earlier runs.
fn dial(mesh: &Mesh, seeds: &[Address], remembered: AddressBook) {
    seeds.iter().for_each(|address| mesh.add_seed(address.clone()));
    for (peer, address) in remembered.into_iter().filter(|(_, address)| !seeds.contains(address)) {
        // An id from before members had keys changes with the upgrade, so only the address can identify its owner.
        if peer.uuid().get_version_num() == 8 { mesh.remember(peer, address) } else { mesh.add_seed(address) }
    }
}

/// Releases the port and the data directory of a member that does not start, so that the caller may try again at once.
async fn release(
    mesh: Option<&Mesh>,
    storage: Option<(Storage, Receiver<store::Event>)>,
    why: BuildError,
) -> BuildError {
    if let Some(mesh) = mesh {
        mesh.close(Farewell::Left, Duration::ZERO).await;
    }
    if let Some((storage, _events)) = storage {
        storage.close().await;
    }
    why
}

/// Starts the gateway, if there is one. It answers clients at once, if only to say that nobody can join yet. Returns
/// its reader of events, and the channel that closes at its end.
fn serve_clients(
    listener: Option<PlainListener>,
    token: Option<GatewayToken>,
    users: &Users,
) -> Result<(Vec<Reader>, oneshot::Receiver<()>), ListenError> {
    let (end, gateway) = oneshot::channel();
    let Some(listener) = listener else { return Ok((Vec::new(), gateway)) };
    let (reader, events) = Reader::of(gateway::shows);
    gateway::start(listener, token, users.clone(), events, end)?;
    Ok((vec![reader], gateway))
}

/// Returns the settings of the mesh, the members of the last run, and the last address of this member. Also returns
/// the state from which the group goes on.
fn identity(
    config: &Config,
    kept: Option<Kept>,
) -> (transport::Config, AddressBook, Option<Address>, Option<Restored>) {
    let mut transport = mesh_config(config);
    let Some(Kept { identity, incarnation, addresses, address, restored, .. }) = kept else {
        return (transport, Vec::new(), None, None);
    };
    (transport.identity, transport.incarnation) = (identity, incarnation);
    (transport, addresses, address, Some(restored))
}

fn settings(config: &Config, mesh: &Mesh, seeds: Vec<Address>, disk: Option<Restored>) -> Settings {
    Settings {
        me: mesh.me().clone(),
        name: config.name.clone(),
        seeds,
        join_timeout: config.join_timeout,
        heartbeat: config.heartbeat,
        timeout: config.timeout,
        seed: rand::random(),
        memory: Memory::default(),
        disk,
    }
}

fn mesh_config(config: &Config) -> transport::Config {
    let unnamed = transport::Config::new(config.name.as_str());
    transport::Config {
        listen: config.listening_address(),
        advertise: config.advertise.clone(),
        group: config.group.clone(),
        secrets: config.secrets.clone(),
        incarnation: Incarnation::only(unnamed.identity.id()),
        priority: config.priority,
        heartbeat: config.heartbeat,
        timeout: config.timeout,
        ..unnamed
    }
}

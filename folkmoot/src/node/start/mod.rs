//! Starts a member: acquires its disk, port and threads, and joins them to a driver, the event loop that runs it.
//!
//! [`start_holding`] has the steps, each of which needs those before it:
//!
//! 1. It checks the settings, and opens the data directory, which has the member's identity and the addresses of its
//!    group.
//! 2. It listens under that identity. The result is the mesh of the member's links to the others.
//! 3. It starts the parts beside the driver: files, the state machine and the gateway.
//! 4. It creates the member from what the disk has kept, dials its seeds, and spawns the driver.
//! 5. It waits until the group has admitted the member, or the member has founded one.
//!
//! Suppose that step 2 fails because the port is taken, and Ana's program tries again at once with another. The
//! directory must be unlocked by then, which a mere drop would not wait for. So what is acquired stays in [`Held`]
//! until the driver takes it over, and a failed start closes it before it returns.

mod arrival;
mod expiry;
mod founding;
mod ports;
mod predecessors;
pub(super) mod seeds;

use std::net::SocketAddr;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use async_channel::{Receiver, Sender};
use futures::FutureExt as _;
use futures::channel::oneshot;
use futures::future::{BoxFuture, Either, OptionFuture, join, select};
use group::{Memory, Settings};
use member::{Member, Setup};
use overlay::{Address, Farewell, PeerId};
use store::{OpenError, Shortage, Unusable};
use transport::{ListenError, Mesh, PlainListener, runtime};

use super::{About, Node};
use crate::admission::roll_file::{self, RollFileError};
use crate::admission::tickets;
use crate::driver::{Driver, Handle, Inputs, Layers, Outputs, Reader, Readers, Replies, Shared, follow_secrets};
use crate::events::Events;
use crate::gateway;
use crate::messaging::cast::Casts;
use crate::messaging::user::{Users, users};
use crate::services::leading::Guards;
use crate::services::machine;
use crate::settings::config::Config;
use crate::settings::error::StartError;
use crate::settings::extras::Extras;
use crate::storage::{Job, Saved, Storage};
use crate::time::clock::now;
use crate::transfer::exchange::Exchange;
use crate::transfer::files::{BlobStore, Files};

/// The most parts of `say` and `say_all` that may wait before their callers do.
const MESSAGE_QUEUE: usize = 1024;

/// The most calls that may wait before their callers do. This is more than the open questions of a front end, because
/// those must keep their order. A state machine's requests have a queue of the same size.
const CALL_QUEUE: usize = 1280;

/// Restores a state machine once the data directory is locked, and starts it.
pub(super) type StartMachine = Box<
    dyn FnOnce(Sender<machine::Input>, Arc<Exchange>) -> BoxFuture<'static, Result<machine::Started, StartError>>
        + Send,
>;

/// What a start that fails must release, so that the caller may try again at once.
#[derive(Default)]
struct Held {
    storage: Option<(Storage, Receiver<store::Event>)>,
    mesh: Option<Mesh>,
}

/// Starts a member: see [`Node::start`].
///
/// The body of an `async fn` is compiled in the crate that awaits it, along with the destructors of all that it holds.
/// Behind a trait object, the member and its driver are compiled only here, and stay off the caller's stack.
pub(super) fn start(
    config: Config,
    extras: Extras,
    machine: Option<StartMachine>,
) -> BoxFuture<'static, Result<(Node, Events), StartError>> {
    Box::pin(start_or_release(config, extras, machine))
}

/// Starts a member, and closes whatever it has acquired if that fails before there is a driver.
async fn start_or_release(
    config: Config,
    extras: Extras,
    machine: Option<StartMachine>,
) -> Result<(Node, Events), StartError> {
    let mut held = Held::default();
    let started = start_holding(&mut held, &config, &extras, machine).await;
    if let Some(mesh) = held.mesh {
        mesh.close(Farewell::Left, Duration::ZERO).await;
    }
    if let Some((storage, _events)) = held.storage {
        storage.close().await;
    }
    let (node, events) = started?;
    // An observer learns only from its group whether the voters are fixed.
    if (extras.is_roaming || extras.is_observer)
        && let Some(feature) = extras.feature_that_needs_voters()
        && node.call(|cx| cx.member.group().initial_config().is_none()).await == Ok(true)
    {
        node.leave().await;
        return Err(StartError::NeedsVoters(feature));
    }
    Ok((node, events))
}

/// Takes the steps of a start. Until the driver runs, `held` has what the caller must close after an error.
async fn start_holding(
    held: &mut Held,
    config: &Config,
    extras: &Extras,
    machine: Option<StartMachine>,
) -> Result<(Node, Events), StartError> {
    config.validate().map_err(StartError::from)?;
    let mut setup = extras.setup(config)?;
    predecessors::await_their_end(config).await;
    let listener = config.gateway.map(|port| PlainListener::bind(SocketAddr::from((config.gateway_bind, port))));
    let listener = listener.transpose().map_err(StartError::Gateway)?;
    let (saved, blobs) = open(held, config, extras).await.map_err(StartError::from)?;
    extras.check(config, saved.as_ref())?;

    let may_found = extras.voters.is_some() && saved.as_ref().is_none_or(|saved| saved.initial_config.is_none());
    let remembered = saved.iter().flat_map(|saved| &saved.peers).map(|(_, address)| address);
    let seeds: Vec<_> = config.leaders.iter().chain(remembered).cloned().collect();
    // A founder of fixed voters keeps its port, because the other founders have it in their lists.
    let takes_any_port = (extras.is_roaming || !seeds.is_empty()) && !may_found;
    let config = &seeds::choose_address(config, extras, saved.as_ref(), takes_any_port).await;
    let listening = seeds::listen(config, saved.as_ref(), read_roll(config).await?, takes_any_port).await;
    let (mesh, links) = listening.map_err(StartError::Listen)?;
    held.mesh = Some(mesh.clone());
    let tickets = config.data_dir.clone().map(|directory| tickets::keep(directory, mesh.clone()));
    let tickets_end = OptionFuture::from(OptionFuture::from(tickets).await);

    let me = mesh.me().clone();
    let stored_files = blobs.list();
    let (users, user_inputs) = users(me.id);
    let mut layers = start_layers(extras, &mesh, blobs, &users);
    let mut fallbacks = Vec::new();
    if let Some(arrival) = arrival::arrive(config, extras, &mesh, saved.as_ref()).await {
        layers.presence = Some(arrival.presence);
        setup.presence = Some(arrival.file);
        fallbacks = arrival.fallbacks;
    }
    let shared = layers.shared.clone();
    let (requests, machine_inputs) = async_channel::bounded(CALL_QUEUE);
    let machine = OptionFuture::from(machine.map(|start| start(requests, shared.exchange.clone()))).await;
    if let Some(machine::Started { link, snapshot, keyspace }) = machine.transpose()? {
        layers.machine = Some(link);
        setup.snapshot = Some(snapshot);
        setup.keyspace = keyspace;
    }

    let gateway = listener.as_ref().map(PlainListener::local);
    let (reader, events) = Reader::new();
    let (gateway_reader, gateway_end) = start_gateway(listener, config, &users).map_err(StartError::Gateway)?;
    let readers = gateway_reader.into_iter().chain([reader]).collect();

    if let Some(saved) = &saved {
        seeds::bar_removed(&mesh, saved);
        if extras.is_roaming {
            seeds::dial_for_anybody(&mesh, saved);
        }
    }
    let member = new_member(config, &mesh, seeds, fallbacks, setup, saved);
    // The disk may still have files whose messages are all retracted.
    for (file, _) in stored_files.into_iter().filter(|(file, _)| member.chat().is_withdrawn(*file)) {
        shared.files.remove(file);
    }
    let (calls, call_inputs) = async_channel::bounded(CALL_QUEUE);
    let (lines, message_inputs) = async_channel::bounded(MESSAGE_QUEUE);
    // From here on the driver closes the disk and the mesh, so `held` is emptied.
    let (storage, storage_events) = std::mem::take(held).storage.unzip();
    let inputs = Inputs::new(storage_events, machine_inputs, links, call_inputs, message_inputs, user_inputs);
    let casts = Arc::new(Casts::new(mesh.clone()));
    let (started, admitted) = oneshot::channel();
    // The owner's pager reads private messages too, though it has no stream.
    let is_unattended = extras.is_unattended() && extras.paging.owner.is_none();
    let readers = Readers::new(readers, config.timeout / 5, is_unattended);
    let outputs = Outputs::new(mesh.clone(), casts.clone(), storage, layers, readers, Replies::new(started));
    let handle = Handle(calls.downgrade());
    let ports = [mesh.port()].into_iter().chain(gateway.map(|address| address.port())).collect();
    let lifetime = predecessors::register(config, ports, handle.clone());
    let driver = Driver::new(member, inputs, outputs, config.clone());
    runtime::spawn_on_event_loop(driver.run(join(gateway_end, tickets_end)).map(|()| drop(lifetime)));

    let report = |obstacle: &_, why: &_| extras.report(obstacle, why);
    expiry::start(extras, handle.clone(), &shared.files);
    let following = founding::follow(&config.leaders, may_found || extras.never_founds(), (&mesh, &handle), &report);
    // `following` never ends, and runs only for as long as the admission takes.
    let Either::Left((admitted, _)) = select(admitted, pin!(following)).await;
    let admitted_with = admitted.unwrap_or(Err(StartError::Interrupted))?;
    // The name may differ from the requested one, if two groups met meanwhile.
    let name = admitted_with.iter().find(|member| member.id == me.id).map_or(&config.name, |me| &me.name).clone();
    let about = About {
        id: me.id,
        name,
        address: me.address,
        gateway,
        group: config.group.clone(),
        admitted_with,
        is_observer: extras.is_observer,
        file_expiry: extras.file_expiry,
    };
    Ok((Node { about: Arc::new(about), calls, lines, users, casts, mesh, shared }, events))
}

/// Reads the list of the only ids that the secret still admits after a removal, if there is one. It must be in force
/// before the member listens, or a removed person could get in under a new id.
async fn read_roll(config: &Config) -> Result<Option<transport::KeptRoll>, RollFileError> {
    let Some(path) = config.data_dir.as_deref().map(roll_file::path) else { return Ok(None) };
    let file = path.clone();
    tickets::on_a_thread(&path, move || Ok(roll_file::read(&file))).await?
}

/// Starts the parts beside the driver, except the state machine.
fn start_layers(extras: &Extras, mesh: &Mesh, blobs: BlobStore, users: &Users) -> Layers {
    let exchange = Arc::new(Exchange::new(mesh.clone()));
    let shared = Shared {
        files: Files::start(blobs, exchange.clone()),
        exchange,
        guests: Arc::default(),
        rooms: Arc::default(),
        delays_exit: Arc::default(),
        seat_deadline: Arc::default(),
    };
    Layers {
        shared,
        guards: Guards::new(users.notices.clone()),
        locks: Default::default(),
        checks: extras.checks.clone(),
        pager: extras.pager.clone(),
        concerns: extras.concerns,
        machine: None,
        presence: None,
    }
}

/// Opens the data directory, if there is one, and the store of files.
async fn open(held: &mut Held, config: &Config, extras: &Extras) -> Result<(Option<Saved>, BlobStore), OpenError> {
    let quota = extras.file_quota;
    let Some(path) = config.data_dir.clone() else { return Ok((None, BlobStore::open(None, quota))) };
    let (mut storage, events, saved) = Storage::open(&path, extras.keep).await?;
    if extras.keep.is_some() {
        storage.push(Job::NoteLimit);
    }
    held.storage = Some((storage, events));
    let no_thread = OpenError { path: path.clone(), why: Unusable::Short(Shortage::Threads) };
    let blobs = runtime::spawn_blocking(move || BlobStore::open(Some(&path), quota)).await.map_err(|_| no_thread)?;
    Ok((Some(saved), blobs))
}

/// Starts the gateway, if there is one. It answers clients at once, if only to say that nobody can join yet. Returns
/// its reader of events, and a channel that closes at its end.
fn start_gateway(
    listener: Option<PlainListener>,
    config: &Config,
    users: &Users,
) -> Result<(Option<Reader>, oneshot::Receiver<()>), ListenError> {
    let (end, ended) = oneshot::channel();
    let Some(listener) = listener else { return Ok((None, ended)) };
    let (reader, events) = Reader::of(gateway::shows);
    gateway::start(listener, config.gateway_token.clone(), users.clone(), events, end)?;
    Ok((Some(reader), ended))
}

/// Creates the member from what its disk has kept, and dials everybody whom it knows of. `fallbacks` are members on
/// this machine, which it dials only if all `seeds` fail.
fn new_member(
    config: &Config,
    mesh: &Mesh,
    seeds: Vec<Address>,
    fallbacks: Vec<(PeerId, Address)>,
    mut setup: Setup,
    saved: Option<Saved>,
) -> Member {
    let mut disk = None;
    let mut remembered = Vec::new();
    if let Some(Saved { peers, restored, recovered, records, authors, initial_config, level, log_base, gaps, .. }) =
        saved
    {
        setup.service.member_addresses = peers.iter().map(|(_, address)| address.clone()).collect();
        disk = Some(restored);
        remembered = [recovered.absent.clone(), peers].concat();
        setup.recovered = Some(recovered);
        setup.chat.records = records;
        setup.service.initial_config = initial_config;
        setup.log_base = log_base;
        setup.gaps = gaps;
        setup.service.level = level;
        setup.service.remembered.clone_from(&remembered);
        setup.authors = authors;
    }
    let Config { join_timeout, heartbeat, timeout, .. } = *config;
    let settings = Settings {
        me: mesh.me().clone(),
        name: config.name.clone(),
        seeds,
        fallbacks,
        join_timeout,
        heartbeat,
        timeout,
        seed: rand::random(),
        memory: Memory::default(),
        disk,
    };
    setup.chat.repairs_files = true;
    setup.audits = true;
    let mut member = Member::new(settings, setup, now());
    follow_secrets(&mut member, mesh, now());
    seeds::dial(mesh, &config.leaders, remembered);
    member
}

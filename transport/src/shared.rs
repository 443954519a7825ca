//! The state that the tasks of one mesh share: its links, and the connections that may become links.
//!
//! Every change happens under one lock, which no task holds across a wait. A task may take it while it holds the lock
//! of the overlay, but not the other way round. A task that holds the lock of the door, the certificates or the keys
//! takes no other.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{Shutdown, SocketAddr};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::{Duration, Instant};

use futures::channel::oneshot;
use futures::future::Shared as SharedFuture;
use futures::{AsyncWriteExt, FutureExt};
use overlay::{Action, Overlay, PROTOCOL_VERSION, PeerId, Peering, Unreachable};
use secure::{Channel, PlainRefusal, RelayKeys};
use tracing::{debug, warn};

use crate::addresses::Addresses;
use crate::certificates::Certificates;
use crate::config::Config;
use crate::congestion::Congestion;
use crate::door::Door;
use crate::event::Event;
use crate::events::EventSender;
use crate::handshake::Handshaken;
use crate::heartbeat::Heartbeat;
use crate::link::{Common, Link, Neighbour};
use crate::local::LocalPeer;
use crate::lock::lock;
use crate::meter::Meter;
use crate::runtime::{self, TcpStream};
use crate::signal::Signal;
use crate::strangers::{MAX_GREETED, MAX_SILENT, Strangers};
use crate::wire::Wire;

/// The interval at which the mesh checks on an application that is far behind.
const APPLICATION_POLL_INTERVAL: Duration = Duration::from_millis(10);

/// The state that the tasks of one mesh share.
#[derive(Debug)]
pub(crate) struct Shared {
    pub(crate) local: LocalPeer,
    pub(crate) addresses: Addresses,
    pub(crate) door: Mutex<Door>,
    pub(crate) certificates: Mutex<Certificates>,
    pub(crate) relay_keys: Mutex<RelayKeys>,
    pub(crate) heartbeat: Duration,
    pub(crate) timeout: Duration,
    pub(crate) congestion: Arc<Congestion>,
    pub(crate) beat: Arc<Heartbeat>,
    pub(crate) meter: Arc<Meter>,
    pub(crate) overlay: Mutex<Overlay>,
    /// True while a task announces gathered links.
    pub(crate) announcing: AtomicBool,
    /// The signal for that task that something may be due sooner.
    pub(crate) announcement_changed: Signal,
    /// The signal that there may be something to dial.
    pub(crate) dialling: Signal,
    /// The signal that a one-time invitation was made or used, or that the secrets have changed.
    pub(crate) tickets_changed: Signal,
    /// The bearers that wait until the use of their tickets is saved, or `None` if nobody saves tickets.
    pub(crate) bearers: Mutex<Option<Vec<oneshot::Sender<()>>>>,
    /// The peers whose links are recorded as accepted, or `None` if all are.
    pub(crate) members: Mutex<Option<BTreeSet<PeerId>>>,
    /// True once a warning said that others cannot dial this peer.
    is_warned: AtomicBool,
    events: EventSender,
    registry: Mutex<Registry>,
    gone: SharedFuture<oneshot::Receiver<()>>,
}

#[derive(Debug)]
struct Registry {
    /// The rules by which this peer dials others and links them. It knows of the `links` that are not suspected.
    peering: Peering,
    links: BTreeMap<PeerId, Entry>,
    /// Accepted connections that have not proved a secret, or wait for an answer to their proof.
    silent: Strangers<TcpStream>,
    /// Connections that got an answer, but are not links yet.
    greeted: Strangers<TcpStream>,
    next_token: u64,
}

/// This peer's end of a connection.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Role {
    Dialler,
    Acceptor,
}

/// How a link came about.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Origin {
    /// There was no link to the peer, or the one before counts as lost.
    New,
    /// It takes over from a working link that was made with another secret. The peer stays reachable meanwhile.
    Renewal,
}

#[derive(Debug)]
struct Entry {
    link: Arc<Link>,
    /// A future that resolves after the link's last event.
    told: SharedFuture<oneshot::Receiver<()>>,
}

/// Closes a connection to make room for another.
fn close(stream: Option<TcpStream>) {
    if let Some(stream) = stream {
        debug!("too many connections that are no links: one is closed");
        let _ = stream.shutdown(Shutdown::Both);
    }
}

/// Tells a stranger that too many wait here, if the connection takes that at once.
fn excuse(mut stream: &TcpStream) {
    let _ = stream.write(&PlainRefusal::Busy.to_bytes(PROTOCOL_VERSION)).now_or_never();
}

impl Shared {
    pub(crate) fn new(addresses: Addresses, config: &Config, events: EventSender, gone: oneshot::Receiver<()>) -> Self {
        let Config { heartbeat, timeout, .. } = *config;
        let local = LocalPeer::new(config, addresses.current(&[]).swap_remove(0));
        let registry = Registry {
            peering: Peering::new(&local.info, timeout, rand::random()).with_probes(),
            links: BTreeMap::new(),
            silent: Strangers::new(MAX_SILENT),
            greeted: Strangers::new(MAX_GREETED),
            next_token: 0,
        };
        Self {
            heartbeat,
            timeout,
            congestion: Arc::default(),
            meter: Arc::default(),
            beat: Arc::new(Heartbeat::new(heartbeat)),
            overlay: Mutex::new(Overlay::new(local.info.clone())),
            door: Mutex::new(Door::new(config.secrets.clone(), Instant::now())),
            certificates: Mutex::new(Certificates::new(local.group.clone(), local.certificate.clone())),
            relay_keys: Mutex::new(RelayKeys::new(local.run_key.clone(), local.certificate.clone())),
            announcing: AtomicBool::new(false),
            announcement_changed: Signal::default(),
            dialling: Signal::default(),
            tickets_changed: Signal::default(),
            bearers: Mutex::new(None),
            members: Mutex::new(None),
            is_warned: AtomicBool::new(false),
            local,
            addresses,
            events,
            registry: Mutex::new(registry),
            gone: gone.shared(),
        }
    }

    /// Returns a future that resolves when the mesh begins to close.
    pub(crate) fn closing(&self) -> SharedFuture<oneshot::Receiver<()>> {
        self.events.closing()
    }

    /// Returns a future that resolves when the mesh has been closed.
    pub(crate) fn gone(&self) -> SharedFuture<oneshot::Receiver<()>> {
        self.gone.clone()
    }

    pub(crate) fn emit(&self, event: Event) {
        self.events.emit(event);
    }

    /// Returns a way for frames to the layers above.
    pub(crate) fn outlet(&self) -> EventSender {
        self.events.clone()
    }

    /// Waits while the application is far behind with the events.
    pub(crate) async fn wait_for_application(&self) {
        while self.events.is_full() && self.closing().peek().is_none() {
            runtime::sleep(APPLICATION_POLL_INTERVAL).await;
        }
    }

    /// Ends the stream of events.
    pub(crate) fn end_events(&self) {
        self.events.clone().end();
    }

    // Dials.

    /// Passes an input to the rules of dialling, emits the events that follow, and wakes the task that dials.
    pub(crate) fn peering<T>(&self, input: impl FnOnce(&mut Peering, Instant) -> T) -> T {
        let decided = self.decide(input);
        self.dialling.give();
        decided
    }

    /// Returns all actions that are due, and the time at which something is due next.
    pub(crate) fn due_dials(&self) -> (Vec<Action>, Option<Instant>) {
        self.decide(|peering, now| {
            peering.handle_timeout(now);
            (std::iter::from_fn(|| peering.poll_action()).collect(), peering.poll_timeout())
        })
    }

    /// Like [`peering`](Self::peering), for an input that causes no dial.
    pub(crate) fn decide<T>(&self, input: impl FnOnce(&mut Peering, Instant) -> T) -> T {
        let mut registry = lock(&self.registry);
        let decided = input(&mut registry.peering, Instant::now());
        while let Some(event) = registry.peering.poll_event() {
            self.emit(event.into());
        }
        decided
    }

    /// Warns, once, if this peer has a link to another machine but advertises a loopback address.
    pub(crate) fn check_advertised(&self, own_end: Option<SocketAddr>) {
        let Some(own_end) = own_end.filter(|own_end| !own_end.ip().is_loopback()) else { return };
        let address = &self.local.info.address;
        if address.is_local() && !self.addresses.are_learnt() && !self.is_warned.swap(true, Ordering::Relaxed) {
            warn!(
                "members on other machines cannot dial {address}, and lose this one with the member it joined through: start it \
                 with --bind {}",
                own_end.ip()
            );
        }
    }

    // Connections that may become links.

    /// Adds an accepted connection and returns its token. Closes another one if there are too many.
    pub(crate) fn arrived(&self, stream: TcpStream, from: SocketAddr) -> u64 {
        let mut registry = lock(&self.registry);
        registry.next_token += 1;
        let token = registry.next_token;
        let closed = registry.silent.arrive(token, from.ip().into(), stream);
        closed.iter().for_each(excuse);
        close(closed);
        token
    }

    /// Notes that a connection has said hello.
    pub(crate) fn greeted(&self, token: u64) {
        let mut registry = lock(&self.registry);
        if let Some((source, stream)) = registry.silent.remove(token) {
            close(registry.greeted.arrive(token, source, stream));
        }
    }

    /// Forgets a connection that became a link, or that was refused or closed.
    pub(crate) fn settled(&self, token: u64) {
        let mut registry = lock(&self.registry);
        registry.silent.remove(token);
        registry.greeted.remove(token);
    }

    /// Makes an accepted connection the link, as its dialler decided, unless a later run of the peer was quicker.
    pub(crate) fn handle_up(self: &Arc<Self>, handshaken: Handshaken, token: u64, patience: Duration) {
        let mut registry = lock(&self.registry);
        if registry.peering.handle_up(&handshaken.hello.peer, token, Instant::now()) {
            self.establish(registry, handshaken, Role::Acceptor, patience);
        }
    }

    /// Makes a dialled connection the link after the other end's consent. Hands it back if another one stays.
    pub(crate) fn handle_consent(self: &Arc<Self>, handshaken: Handshaken, patience: Duration) -> Option<Handshaken> {
        let mut registry = lock(&self.registry);
        if !registry.peering.handle_consent(&handshaken.hello.peer, Instant::now()) {
            return Some(handshaken);
        }
        self.establish(registry, handshaken, Role::Dialler, patience);
        None
    }

    // Links.

    /// Returns the links whose connections are open, suspected or not.
    pub(crate) fn connections(&self) -> Vec<Arc<Link>> {
        let registry = lock(&self.registry);
        registry.links.values().filter(|entry| entry.link.is_up()).map(|entry| entry.link.clone()).collect()
    }

    pub(crate) fn links(&self) -> Vec<Arc<Link>> {
        self.connections().into_iter().filter(|link| link.is_usable()).collect()
    }

    pub(crate) fn link(&self, peer: PeerId) -> Option<Arc<Link>> {
        let registry = lock(&self.registry);
        registry.links.get(&peer).filter(|entry| entry.link.is_usable()).map(|entry| entry.link.clone())
    }

    /// Ends the links to peers that may not be linked any longer.
    pub(crate) fn end_unwelcome_links(&self) {
        for link in self.connections() {
            let reason = self.peering(|peering, _| peering.end_of(link.peer.id));
            reason.into_iter().for_each(|reason| link.end(reason));
        }
    }

    /// Makes a connection the link to its peer. It replaces an older link to the same peer, and has `patience` for its
    /// first proof.
    fn establish(
        self: &Arc<Self>,
        mut registry: MutexGuard<'_, Registry>,
        handshaken: Handshaken,
        role: Role,
        patience: Duration,
    ) {
        let Handshaken { wire: Wire { stream, channel }, certificate, hello } = handshaken;
        let Channel { sealer, opener, secret, .. } = *channel;
        lock(&self.certificates).insert(certificate);
        let now = Instant::now();
        let common = Common {
            timeout: self.timeout,
            congestion: self.congestion.clone(),
            beat: self.beat.clone(),
            meter: self.meter.clone(),
        };
        let neighbour = Neighbour { peer: hello.peer, secret, accepts: hello.accepts };
        let link = Arc::new(Link::new(neighbour, stream, sealer, common, now));
        link.liveness().extend(now + patience);
        let (emit, told) = oneshot::channel();
        let entry = Entry { link: link.clone(), told: told.shared() };
        let replaced = registry.links.insert(link.peer.id, entry);
        let origin = match &replaced {
            Some(old) => self.replace(&old.link, &link, role),
            None => Origin::New,
        };
        if role == Role::Dialler {
            link.confirm();
        }
        drop(registry);
        link.ping(self.overlay(Overlay::table_hash), now);
        // The writer starts at once: the other end waits for the decision, however busy the application is.
        let writer = link.clone();
        runtime::spawn_on_event_loop(async move { writer.write().await });
        let shared = self.clone();
        runtime::spawn_on_event_loop(async move {
            if let Some(old) = replaced {
                let _ = old.told.await;
            }
            shared.run_link(link.clone(), opener, origin).await;
            lock(&shared.registry).links.retain(|_, entry| !Arc::ptr_eq(&entry.link, &link));
            drop(emit);
        });
    }

    /// Ends a link that another one replaces, and returns how the new one relates to it.
    fn replace(&self, old: &Arc<Link>, new: &Link, role: Role) -> Origin {
        let is_same_run = old.peer.incarnation == new.peer.incarnation;
        if is_same_run {
            // What was measured of a slow path still holds, and the new link may need as much time as the old one.
            let former = old.liveness().clone();
            new.liveness().succeed(&former);
        }
        let is_renewal = old.is_usable() && is_same_run && old.secret != new.secret;
        if !is_renewal {
            old.end(Unreachable::Replaced);
            return Origin::New;
        }
        old.renew();
        match role {
            Role::Acceptor => old.end(Unreachable::Replaced),
            Role::Dialler => {
                // The acceptor has not heard of the new link yet. If the old one closed first, it would take this peer
                // for lost. It closes the old link itself when it hears, so this timer is only a fallback.
                let old = old.clone();
                let limit = self.timeout / 2;
                runtime::spawn_on_event_loop(async move {
                    runtime::sleep(limit).await;
                    old.end(Unreachable::Replaced);
                });
            }
        }
        Origin::Renewal
    }

    /// Dials the peer of a link that has gone down, unless another link has replaced it.
    pub(crate) fn redial(&self, link: &Arc<Link>, reason: Unreachable) {
        let (peer, health) = (link.peer.id, link.liveness().health(Instant::now()));
        self.meter.note_end(reason);
        let mut registry = lock(&self.registry);
        if registry.links.get(&peer).is_some_and(|entry| Arc::ptr_eq(&entry.link, link)) {
            registry.peering.note_last_link(&link.peer, health.patience);
            registry.peering.handle_link_down(peer, reason, Instant::now());
            self.dialling.give();
        }
    }

    /// Waits until every link has emitted its last event.
    pub(crate) async fn all_emitted(&self) {
        let told: Vec<_> = lock(&self.registry).links.values().map(|entry| entry.told.clone()).collect();
        futures::future::join_all(told).await;
    }
}

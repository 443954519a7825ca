//! Holds the state that the tasks of one mesh share, and turns finished handshakes into links.
//!
//! When host b dials host a, the connection passes through three stages at a. It is *silent* until b has proved the
//! group's secret, and *greeted* until both ends have agreed to use it. Both stages are bounded, so that strangers
//! cannot use up a's descriptors. Then [`Shared::establish`] makes it the link to b, and starts the two tasks that
//! write and read it. There is at most one link to each peer, so a new one replaces the old.
//!
//! The decisions are made by two state machines without I/O. [`Peering`] says whom to dial, and which connection
//! becomes the link. [`Overlay`] says who is reachable, and `connection` drives it. A link that has timed out stays
//! open for a while, as a suspected one, in case it recovers.
//!
//! # Locks
//!
//! The links and [`Peering`] are under one lock, that of the [`Registry`], so that the two cannot disagree. No task
//! holds it across a wait. To avoid deadlocks, a task may take it while it holds the lock of the overlay, but not the
//! other way round. A task that holds the lock of the handshake filter, the certificates or the relay keys takes no
//! other.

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
use crate::control::Control;
use crate::event::Event;
use crate::events::EventSender;
use crate::handshake::Handshaken;
use crate::handshake_filter::HandshakeFilter;
use crate::heartbeat::Heartbeat;
use crate::keys::Keys;
use crate::link::{Common, Link, Neighbour};
use crate::local::{LocalPeer, ids};
use crate::lock::lock;
use crate::meter::Meter;
use crate::runtime::{self, TcpStream};
use crate::signal::Signal;
use crate::strangers::{MAX_GREETED, MAX_SILENT, Strangers};
use crate::wire::Wire;

/// The interval at which a task checks whether an application that is far behind with its events has caught up.
const APPLICATION_POLL_INTERVAL: Duration = Duration::from_millis(10);

/// The state that the tasks of one mesh share.
#[derive(Debug)]
pub(crate) struct Shared {
    pub(crate) local: LocalPeer,
    pub(crate) addresses: Addresses,
    pub(crate) handshake_filter: Mutex<HandshakeFilter>,
    pub(crate) certificates: Mutex<Certificates>,
    pub(crate) relay_keys: Mutex<RelayKeys>,
    /// The configured interval of pings. `beat` has the one that applies at the mesh's present size.
    pub(crate) heartbeat: Duration,
    pub(crate) timeout: Duration,
    pub(crate) congestion: Arc<Congestion>,
    pub(crate) beat: Arc<Heartbeat>,
    pub(crate) meter: Arc<Meter>,
    pub(crate) overlay: Mutex<Overlay>,
    /// True while a task waits to announce the changes of links that the overlay has gathered.
    pub(crate) announcing: AtomicBool,
    /// The signal for the announcing task that something may be due sooner.
    pub(crate) announcement_changed: Signal,
    /// The signal that there may be something to dial.
    pub(crate) dialling: Signal,
    /// The signal that a one-time invitation was made or used, or that the secrets or the roll have changed.
    pub(crate) tickets_changed: Signal,
    /// The newcomers that wait until the use of their one-time invitations is saved, or `None` if nobody saves that.
    pub(crate) bearers: Mutex<Option<Vec<oneshot::Sender<()>>>>,
    /// The peers whose links are recorded as accepted, or `None` if all are.
    pub(crate) members: Mutex<Option<BTreeSet<PeerId>>>,
    /// True once a warning said that others cannot dial this peer.
    is_warned: AtomicBool,
    events: EventSender,
    registry: Mutex<Registry>,
    gone: SharedFuture<oneshot::Receiver<()>>,
}

/// The links, the connections that may become links, and the rules that decide between them.
#[derive(Debug)]
struct Registry {
    /// The rules by which this peer dials others and links them. It knows of the `links` that are not suspected.
    peering: Peering,
    links: BTreeMap<PeerId, Entry>,
    /// Accepted connections that have not proved a secret, or wait for an answer to their proof.
    silent: Strangers<TcpStream>,
    /// Connections that got an answer, but are not links yet.
    greeted: Strangers<TcpStream>,
    /// The last token given out. A token is the number by which an accepted connection is known until it is a link.
    next_token: u64,
}

/// This peer's end of a connection.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Role {
    Dialler,
    Acceptor,
}

/// The work of the dialling task.
pub(crate) struct DueDials {
    /// What is due at once.
    pub(crate) actions: Vec<Action>,
    /// The time at which something is due next.
    pub(crate) next_due: Option<Instant>,
}

/// How a link came about.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Origin {
    /// There was no link to the peer, or the one before counts as lost.
    New,
    /// It takes over from a working link that was made with another secret. The peer stays reachable meanwhile.
    Renewal,
}

/// A link in the registry.
#[derive(Debug)]
struct Entry {
    link: Arc<Link>,
    /// Resolves once the link's task has emitted its last event.
    finished: SharedFuture<oneshot::Receiver<()>>,
}

/// Closes a connection to make room for another.
fn close(stream: Option<TcpStream>) {
    if let Some(stream) = stream {
        debug!("too many connections that are no links: one is closed");
        let _ = stream.shutdown(Shutdown::Both);
    }
}

/// Tells a stranger that too many connections wait here. It does not wait if the socket takes nothing.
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
            handshake_filter: Mutex::new(HandshakeFilter::new(
                Keys::new(config.secrets.clone(), config.roll.clone()),
                Instant::now(),
            )),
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

    /// Returns a sender of messages to the application. Each link has its own, and so its own place in their queue.
    pub(crate) fn event_sender(&self) -> EventSender {
        self.events.clone()
    }

    /// Waits while the application is far behind with the events, so that no more pile up. A mesh that is closing does
    /// not wait.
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
    pub(crate) fn update_peering<T>(&self, input: impl FnOnce(&mut Peering, Instant) -> T) -> T {
        let decided = self.with_peering(input);
        self.dialling.give();
        decided
    }

    /// Returns the look-ups and dials that are due.
    pub(crate) fn due_dials(&self) -> DueDials {
        self.with_peering(|peering, now| {
            peering.handle_timeout(now);
            let actions = std::iter::from_fn(|| peering.poll_action()).collect();
            DueDials { actions, next_due: peering.poll_timeout() }
        })
    }

    /// Gives access to the rules of dialling, for a look-up or an input that causes no dial, and emits the events that
    /// follow.
    pub(crate) fn with_peering<T>(&self, input: impl FnOnce(&mut Peering, Instant) -> T) -> T {
        let mut registry = lock(&self.registry);
        let decided = input(&mut registry.peering, Instant::now());
        while let Some(event) = registry.peering.poll_event() {
            self.emit(event.into());
        }
        decided
    }

    /// Warns, once, if this peer has a link to another machine but advertises a loopback address.
    pub(crate) fn check_advertised(&self, own_end: Option<SocketAddr>) {
        let Some(own_end) = own_end else { return };
        let address = &self.local.info.address;
        if own_end.ip().is_loopback() || !address.is_local() || self.addresses.are_learnt() {
            return;
        }
        let was_warned = self.is_warned.swap(true, Ordering::Relaxed);
        if !was_warned {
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
        let evicted = registry.silent.arrive(token, from.ip().into(), stream);
        if let Some(stream) = &evicted {
            excuse(stream);
        }
        close(evicted);
        token
    }

    /// Notes that a connection has proved a secret, so that a flood of silent ones cannot push it out any longer.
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
    pub(crate) fn handle_up(self: &Arc<Self>, handshaken: Handshaken, token: u64, adaptive_timeout: Duration) {
        let mut registry = lock(&self.registry);
        let is_link = registry.peering.handle_up(&handshaken.hello.peer, token, Instant::now());
        if is_link {
            self.establish(registry, handshaken, Role::Acceptor, adaptive_timeout);
        }
    }

    /// Makes a dialled connection the link after the other end's consent. Hands it back if another one stays.
    pub(crate) fn handle_consent(
        self: &Arc<Self>,
        handshaken: Handshaken,
        adaptive_timeout: Duration,
    ) -> Option<Handshaken> {
        let mut registry = lock(&self.registry);
        let is_link = registry.peering.handle_consent(&handshaken.hello.peer, Instant::now());
        if !is_link {
            return Some(handshaken);
        }
        self.establish(registry, handshaken, Role::Dialler, adaptive_timeout);
        None
    }

    /// Returns a future that succeeds when the tickets and the roll have next been saved, or `None` if nobody saves them.
    pub(crate) fn next_save(&self) -> Option<oneshot::Receiver<()>> {
        let (sender, saved) = oneshot::channel();
        let mut bearers = lock(&self.bearers);
        let waiting = bearers.as_mut()?;
        // Bearers that have given up are dropped, or the list would grow for as long as the disk hangs.
        waiting.retain(|bearer| !bearer.is_canceled());
        waiting.push(sender);
        Some(saved)
    }

    // Links.

    /// Returns the links whose connections are open, suspected or not.
    pub(crate) fn connections(&self) -> Vec<Arc<Link>> {
        let registry = lock(&self.registry);
        registry.links.values().filter(|entry| entry.link.is_up()).map(|entry| entry.link.clone()).collect()
    }

    /// Returns the links that carry messages: those that are open and not suspected.
    pub(crate) fn links(&self) -> Vec<Arc<Link>> {
        self.connections().into_iter().filter(|link| link.is_usable()).collect()
    }

    /// Returns the link to a peer, if it carries messages.
    pub(crate) fn link(&self, peer: PeerId) -> Option<Arc<Link>> {
        let registry = lock(&self.registry);
        registry.links.get(&peer).filter(|entry| entry.link.is_usable()).map(|entry| entry.link.clone())
    }

    /// Ends the links to peers that may not be linked any longer.
    pub(crate) fn end_unwelcome_links(&self) {
        for link in self.connections() {
            let reason = self.update_peering(|peering, _| peering.end_of(link.peer.id));
            if let Some(reason) = reason {
                link.end(reason);
            }
        }
    }

    /// Tells the peer of a link which secrets this peer accepts.
    pub(crate) fn announce_secrets(&self, link: &Link) {
        // The lock is held while sending, so that an older list cannot overtake a newer one.
        let handshake_filter = lock(&self.handshake_filter);
        link.send_control(&Control::Accepts(ids(handshake_filter.secrets())).to_bytes());
    }

    /// Makes a connection the link to its peer, in place of any older one. The link has `adaptive_timeout` to prove
    /// itself for the first time.
    ///
    /// The caller passes the lock under which it decided, so that no other connection can come between the decision and
    /// its effect.
    fn establish(
        self: &Arc<Self>,
        mut registry: MutexGuard<'_, Registry>,
        handshaken: Handshaken,
        role: Role,
        adaptive_timeout: Duration,
    ) {
        let Handshaken { wire: Wire { stream, channel }, certificate, hello, announced } = handshaken;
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
        link.liveness().extend(now + adaptive_timeout);
        let (finish, finished) = oneshot::channel();
        let entry = Entry { link: link.clone(), finished: finished.shared() };
        let replaced = registry.links.insert(link.peer.id, entry);
        let origin = match &replaced {
            Some(old) => self.replace(&old.link, &link, role),
            None => Origin::New,
        };
        // The confirmation must be the first frame. Under the lock, no other task can find the link and send on it.
        if role == Role::Dialler {
            link.confirm();
        }
        // The overlay's lock, which the next line takes, must not be taken under this one.
        drop(registry);
        self.greet_with_roll(&link);
        link.ping(self.with_overlay(Overlay::table_hash), now);
        // If the secrets have changed during the handshake, there was no link yet on which to announce that.
        let accepted = ids(lock(&self.handshake_filter).secrets());
        if accepted != announced {
            self.announce_secrets(&link);
        }
        // The writer starts at once, because the other end waits for the decision however busy the application is.
        let writer = link.clone();
        runtime::spawn_on_event_loop(async move { writer.write().await });
        let shared = self.clone();
        runtime::spawn_on_event_loop(async move {
            // The old link reports its end first. Afterwards, that report would take the new link out of the overlay.
            if let Some(old) = replaced {
                let _ = old.finished.await;
            }
            shared.run_link(link.clone(), opener, origin).await;
            // The entry is found by the link and not by the peer, because a newer link may have taken its place.
            lock(&shared.registry).links.retain(|_, entry| !Arc::ptr_eq(&entry.link, &link));
            drop(finish);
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
        let peer = link.peer.id;
        let health = link.liveness().health(Instant::now());
        self.meter.note_end(reason);
        let mut registry = lock(&self.registry);
        if registry.links.get(&peer).is_some_and(|entry| Arc::ptr_eq(&entry.link, link)) {
            // If the link was slow, the next dials get as much time as it needed.
            registry.peering.note_last_link(&link.peer, health.adaptive_timeout);
            registry.peering.handle_link_down(peer, reason, Instant::now());
            self.dialling.give();
        }
    }

    /// Waits until every link has emitted its last event.
    pub(crate) async fn all_emitted(&self) {
        let finished: Vec<_> = lock(&self.registry).links.values().map(|entry| entry.finished.clone()).collect();
        futures::future::join_all(finished).await;
    }
}

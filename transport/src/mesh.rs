//! The interface of this crate: [`Mesh`] listens, dials, sends and closes.
//!
//! Suppose that Ben joins Ana's group. His member calls [`Mesh::listen`], and gives Ana's address to
//! [`Mesh::add_seed`]. The mesh dials it and makes an encrypted link. Once [`Events`] reports Ana's member as
//! reachable, [`Mesh::send`] takes messages for it. In the end [`Mesh::close`] says goodbye, so that Ana sees that Ben
//! has left and not failed.
//!
//! Messages go directly to a neighbour, and are relayed to any other reachable peer. A newcomer with a one-time
//! invitation first trades its ticket for the group's secret (see `tickets`). "The layers above" are the users of this
//! crate.
//!
//! Most methods only pass a request on to the state in `shared`. A message goes from here through `connection`, which
//! picks the link, to `link`.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;
use std::net::IpAddr;
use std::pin::pin;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use bytes::Bytes;
use futures::FutureExt;
use futures::channel::oneshot;
use futures::future::{Either, Shared as SharedFuture, select};
use overlay::{Address, Class, Farewell, Incarnation, LinkHealth, Overlay, PeerId, PeerInfo, Route, Unreachable};
use secure::{SecretId, Secrets};

use crate::addresses::Addresses;
use crate::batch::Batch;
use crate::config::Config;
use crate::connection::NextHop;
use crate::error::{ListenError, SendError};
use crate::events::{Events, events};
use crate::link::Link;
use crate::lock::lock;
use crate::meter::Traffic;
use crate::runtime;
use crate::shared::Shared;
use crate::tickets::Ticket;
use crate::{accept, clock, dial, renewal, supervisor};

/// The longest batch that the caller encrypts and writes itself, in bytes. Longer ones go to the links' writer tasks,
/// so that they do not hold up the caller.
const IN_PLACE_BYTES: usize = 8 * 1024;

/// The path to one peer.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LinkStatus {
    /// The peer.
    pub peer: PeerInfo,
    /// The neighbour that relays to the peer; `None` if this peer has a link to it.
    pub through: Option<PeerId>,
    /// The time from a message to its answer over this peer's own link; `None` until the first measurement.
    pub round_trip: Option<Duration>,
    /// The secrets that the peer accepts; none if this peer has no link to it, and so does not know them.
    pub accepts: Vec<SecretId>,
}

/// A signal that is given once, by dropping the sender. Any clone of the mesh can give it.
type Switch = Arc<Mutex<Option<oneshot::Sender<()>>>>;

/// One member's end of the mesh. Clones are the same mesh.
#[derive(Clone, Debug)]
pub struct Mesh {
    pub(crate) shared: Arc<Shared>,
    /// The port on which the mesh listens.
    port: u16,
    /// The signal that the mesh begins to close. From then on it dials and accepts nobody.
    close: Switch,
    /// The signal that the mesh has been closed.
    gone: Switch,
    /// A future that resolves when the mesh no longer listens.
    unbound: SharedFuture<oneshot::Receiver<()>>,
}

impl Mesh {
    /// Listens, and starts to prove links. The mesh dials nobody before [`Mesh::add_seed`] or [`Mesh::add_member`].
    ///
    /// # Errors
    ///
    /// The operating system refuses the address, or a setting is invalid.
    pub async fn listen(config: Config) -> Result<(Self, Events), ListenError> {
        config.validate()?;
        let cannot_bind = |source| ListenError::Bind { address: config.listen, source };
        let listener = runtime::bind(config.listen).map_err(cannot_bind)?;
        let local = listener.local_addr().map_err(cannot_bind)?;
        let addresses = Addresses { listening: local, advertised: config.advertise.clone() };
        let (close, closing) = oneshot::channel();
        let (gone, is_gone) = oneshot::channel();
        let (outlet, events) = events(closing);
        let shared = Arc::new(Shared::new(addresses, &config, outlet, is_gone));
        // Three tasks serve the mesh. The first owns the listener, so its end tells `close` that the port is free.
        let (bound, unbound) = oneshot::channel();
        let accepting = accept::accept(shared.clone(), listener);
        runtime::spawn_on_event_loop(accepting.map(|()| drop(bound)));
        runtime::spawn_on_event_loop(supervisor::pulse(shared.clone()));
        runtime::spawn_on_event_loop(dial::dial_all(shared.clone()));
        let switch = |sender| Arc::new(Mutex::new(Some(sender)));
        let mesh =
            Self { shared, port: local.port(), close: switch(close), gone: switch(gone), unbound: unbound.shared() };
        Ok((mesh, events))
    }

    /// Returns this peer's description of itself, with the address that others dial.
    pub fn me(&self) -> &PeerInfo {
        &self.shared.local.info
    }

    /// Returns the addresses at which others can dial this peer now: at least one, the best first.
    pub fn addresses(&self) -> Vec<Address> {
        let links = if self.shared.addresses.are_learnt() { self.shared.links() } else { Vec::new() };
        let in_use: Vec<_> = links.iter().filter_map(|link| Some(link.stream().local_addr().ok()?.ip())).collect();
        self.shared.addresses.current(&in_use)
    }

    /// Returns true if this peer was given no address of its own, and follows the machine's interfaces.
    pub fn learns_addresses(&self) -> bool {
        self.shared.addresses.are_learnt()
    }

    /// Returns true if the machine no longer has the address on which this peer listens.
    pub fn has_lost_address(&self) -> bool {
        self.shared.addresses.is_lost()
    }

    /// Returns the IP address at which this peer sees a neighbour. Behind NAT, the neighbour cannot know it.
    pub fn observed_address(&self, peer: PeerId) -> Option<IpAddr> {
        Some(self.shared.link(peer)?.address?.ip().to_canonical())
    }

    /// Returns the health of the link to each neighbour.
    pub fn health(&self) -> BTreeMap<PeerId, LinkHealth> {
        let now = Instant::now();
        self.shared.links().iter().map(|link| (link.peer.id, link.liveness().health(now))).collect()
    }

    /// Returns the reachable members that this peer cannot dial.
    pub fn undialable(&self) -> Vec<PeerId> {
        self.shared.with_peering(|peering, _| peering.undialable())
    }

    /// Dials a member of an earlier run, and accepts no stranger at its address. Until it is linked, failures are
    /// reported as those of a seed.
    pub fn remember(&self, peer: PeerId, address: Address) {
        self.shared.update_peering(|peering, now| peering.remember(peer, address, now));
    }

    /// Replaces the further addresses at which a known member is dialled.
    pub fn set_alternates(&self, peer: PeerId, addresses: &[Address]) {
        self.shared.update_peering(|peering, now| peering.set_alternates(peer, addresses, now));
    }

    /// Returns the port on which this peer listens, whatever address others dial.
    pub fn port(&self) -> u16 {
        self.port
    }

    /// Dials an address until it leads to a peer, and again whenever that peer is lost.
    pub fn add_seed(&self, address: Address) {
        self.shared.update_peering(|peering, now| peering.add_seed(address, now));
    }

    /// Stops dialling an address. A link that is up stays.
    pub fn remove_seed(&self, address: &Address) {
        self.shared.update_peering(|peering, _| peering.remove_seed(address));
    }

    /// Dials a member until it is linked, and again whenever it is lost, ever more rarely. The dials end when the
    /// member leaves, or another peer answers at its address.
    ///
    /// If two members hear of each other at the same time, the higher id leaves the lower one the first dial for half a
    /// second. With `eager` the mesh dials at once all the same, for a peer that has not heard of this one.
    pub fn add_member(&self, peer: PeerId, address: Address, eager: bool) {
        self.shared.update_peering(|peering, now| peering.add_member(peer, address, eager, now));
    }

    /// Replaces the voters, which are dialled every few seconds for as long as they are missing.
    pub fn set_voters(&self, voters: BTreeSet<PeerId>) {
        self.shared.with_peering(|peering, _| peering.set_voters(voters));
    }

    /// Returns the secrets that this peer accepts.
    pub fn secrets(&self) -> Secrets {
        lock(&self.shared.handshake_filter).secrets().clone()
    }

    /// Replaces the secrets of the group. Links that were made with another secret than these are made anew one by one,
    /// within a few seconds, and their peers stay in reach. Tickets end with the secret that they give.
    pub fn set_secrets(&self, secrets: Secrets) {
        renewal::replace_secrets(&self.shared, secrets);
    }

    /// Adds the ticket of a one-time invitation. Returns false if too many are open.
    pub fn add_ticket(&self, ticket: Ticket) -> bool {
        let is_added = lock(&self.shared.handshake_filter).add_ticket(ticket, clock::now());
        self.shared.tickets_changed.give();
        is_added
    }

    /// Returns the open tickets, and the last spent ones.
    pub fn tickets(&self) -> Vec<Ticket> {
        lock(&self.shared.handshake_filter).tickets(clock::now())
    }

    /// Waits until somebody adds or uses a ticket, or changes the secrets or the roll. Resolves to false once the mesh has closed.
    /// Only one task may wait.
    pub async fn tickets_changed(&self) -> bool {
        let changed = pin!(self.shared.tickets_changed.given());
        matches!(select(changed, self.shared.gone()).await, Either::Left(_))
    }

    /// Makes the bearer of a ticket wait for the secret until [`save_tickets`](Self::save_tickets) has recorded its
    /// use.
    pub fn require_saved_tickets(&self) {
        lock(&self.shared.bearers).get_or_insert_with(Vec::new);
    }

    /// Passes the [tickets](Self::tickets) to `save`, and then answers the bearers that were waiting for that.
    ///
    /// # Errors
    ///
    /// That of `save`. The bearers get no answer, and may ask again.
    pub async fn save_tickets<E, F: Future<Output = Result<(), E>>>(
        &self,
        save: impl FnOnce(Vec<Ticket>) -> F,
    ) -> Result<(), E> {
        // The bearers are taken before the tickets are read, so the ticket of each is saved as used. One who comes in
        // between waits for the next save.
        let bearers = lock(&self.shared.bearers).as_mut().map(std::mem::take).unwrap_or_default();
        save(self.tickets()).await?;
        for bearer in bearers {
            let _ = bearer.send(());
        }
        Ok(())
    }

    /// Replaces the peers that the group has removed, each with the number of that decision. Their links end at once,
    /// and nothing leads to them any longer.
    pub fn set_barred(&self, barred: BTreeMap<PeerId, u64>) {
        self.shared.update_peering(|peering, now| peering.set_barred(barred.clone(), now));
        self.shared.update_overlay(|overlay| overlay.set_barred(barred.into_keys().collect(), Instant::now()));
        self.shared.end_unwelcome_links();
    }

    /// Replaces the list of the only peers that may be linked; `None` allows everybody. Other links end at once. Their
    /// peers stay in reach while others have links to them.
    pub fn set_allowed(&self, allowed: Option<BTreeSet<PeerId>>) {
        self.shared.update_peering(|peering, now| peering.set_allowed(allowed, now));
        self.shared.end_unwelcome_links();
    }

    /// Replaces the peers whose history cannot be mixed with this one's. They are refused like peers that are not
    /// allowed.
    pub fn set_foreign(&self, foreign: BTreeSet<PeerId>) {
        self.shared.update_peering(|peering, now| peering.set_foreign(foreign, now));
        self.shared.end_unwelcome_links();
    }

    /// Closes the link to a peer, if there is one, as if it had fallen silent. It is dialled again as usual.
    pub fn disconnect(&self, peer: PeerId) {
        if let Some(link) = self.shared.link(peer) {
            link.end(Unreachable::Silent);
        }
    }

    /// From now on makes no new links with releases that cannot name this version, such as [`overlay::LEVEL_4_VERSION`].
    pub fn require_version(&self, version: u16) {
        self.shared.local.versions.require(version);
    }

    /// Returns the peer to which a seed last led.
    pub fn found_at(&self, seed: &Address) -> Option<PeerId> {
        self.shared.with_peering(|peering, _| peering.found_at(seed))
    }

    /// Returns true if a seed has led to this peer itself. A name may lead to others too.
    pub fn is_own_seed(&self, seed: &Address) -> bool {
        self.shared.with_peering(|peering, _| peering.is_own_seed(seed))
    }

    /// Sends a message to one peer, over its link or through others. The message arrives at most once. It is lost if a
    /// link on its way ends before it was written.
    ///
    /// # Errors
    ///
    /// Nothing was sent: the peer is unreachable, the queue of the link to it is full, or the message is too long.
    pub fn send(&self, to: PeerId, class: Class, message: &[u8]) -> Result<(), SendError> {
        let hop = self.shared.next_hop(to).ok_or(SendError::NotLinked)?;
        self.shared.dispatch(&hop, class, message, Instant::now())
    }

    /// Sends an urgent message to each of several peers, as [`Mesh::send`] does. A peer that is unreachable, or whose
    /// queue is full, misses it.
    pub fn multicast_urgent(&self, to: &[PeerId], message: &[u8]) {
        let now = Instant::now();
        // This may be a leader's heartbeat. Pings that are nearly due then share its wake-up and its write.
        self.shared.beat.signal_beat();
        for hop in to.iter().filter_map(|peer| self.shared.next_hop(*peer)) {
            // The message is lost to that peer, as documented. If the queue stays stuck, the link goes down.
            let _ = self.shared.dispatch(&hop, Class::Urgent, message, now);
        }
    }

    /// Sends a batch of bulk messages to each of several peers. It writes a short batch in place where nothing else
    /// waits, and otherwise queues it. A peer that is unreachable, or whose queue is full, misses the batch.
    pub fn multicast(&self, to: &[PeerId], batch: Batch) {
        let now = Instant::now();
        let chunks = batch.into_chunks();
        for hop in to.iter().filter_map(|peer| self.shared.next_hop(*peer)) {
            // On an error the batch is lost to that peer, as documented.
            let _ = self.send_chunks(&hop, &chunks, now);
        }
    }

    /// Sends the chunks of a batch to one peer.
    fn send_chunks(&self, hop: &NextHop, chunks: &[Bytes], now: Instant) -> Result<(), SendError> {
        if let Some(relay) = hop.relay {
            // Relays must not read the messages, so this peer gets a copy that is encrypted for it alone.
            let seal = self.shared.seal_for(relay.to, Class::Bulk).ok_or(SendError::NotLinked)?;
            return hop.link.send_chunks(&Batch::relayed(chunks, relay, seal).into_chunks(), now);
        }
        match chunks {
            [chunk] if chunk.len() <= IN_PLACE_BYTES => hop.link.send_chunk_in_place(chunk, now),
            _ => hop.link.send_chunks(chunks, now),
        }
    }

    /// Returns true if some link's queue holds up senders: a sender that can wait should.
    pub fn is_congested(&self) -> bool {
        self.shared.congestion.any()
    }

    /// Waits until no queue holds up senders. Each queue does so for about the timeout at most. Only one task may wait.
    pub async fn uncongested(&self) {
        self.shared.congestion.cleared().await;
    }

    /// Returns every reachable peer and the path to it, sorted by id.
    pub fn links(&self) -> Vec<LinkStatus> {
        let reached = self.shared.with_overlay(|overlay| {
            let status = |peer: &PeerInfo| {
                let through = match overlay.route(peer.id)? {
                    Route::Direct => None,
                    Route::Through(neighbour, _) => Some(neighbour),
                };
                Some(LinkStatus { peer: peer.clone(), through, round_trip: None, accepts: Vec::new() })
            };
            overlay.reachable().filter_map(status).collect::<Vec<_>>()
        });
        let mut links: Vec<_> = reached.into_iter().map(|status| self.with_link(status)).collect();
        links.sort_by_key(|status| status.peer.id);
        links
    }

    /// Returns true if a peer has heard this one within a timeout, as far as the first link on the way to it proves.
    /// Otherwise the peer may have given this one up, although this one still reaches it.
    pub fn is_heard_by(&self, peer: PeerId) -> bool {
        self.shared.next_hop(peer).is_some_and(|hop| hop.link.is_heard(Instant::now()))
    }

    /// Returns the neighbours of this peer and of each reachable peer. All of them know the same.
    pub fn edges(&self) -> BTreeMap<PeerId, BTreeSet<PeerId>> {
        self.shared.with_overlay(|overlay| overlay.edges())
    }

    /// Returns the traffic since the start.
    pub fn traffic(&self) -> Traffic {
        let queued = |link: &Arc<Link>| (link.peer.id, link.queued_bytes());
        self.shared.meter.read(self.shared.links().iter().map(queued).collect())
    }

    /// Returns the latest run of this peer that a neighbour has proved, if it is later than the present one.
    pub fn later_run(&self) -> Option<Incarnation> {
        lock(&self.shared.certificates).later_run()
    }

    /// Names the peers that the layers above have admitted. From the first call on, only their links are recorded as
    /// accepted in [`CONNECTIONS`](crate::CONNECTIONS), because any other peer may still be rejected.
    pub fn record_members(&self, members: &[PeerId]) {
        *lock(&self.shared.members) = Some(members.iter().copied().collect());
        for link in members.iter().filter_map(|peer| self.shared.link(*peer)) {
            link.record_acceptance();
        }
    }

    /// Records, in [`CONNECTIONS`](crate::CONNECTIONS), that the layers above rejected a linked peer. A peer that is
    /// reached only through others has no connection to this one, and leaves no record.
    pub fn record_rejection(&self, peer: PeerId, reason: impl Display) {
        if let Some(link) = self.shared.link(peer) {
            link.other().rejected(reason);
        }
    }

    /// Ends the mesh at once, without a goodbye, as if the process had ended: for an application that cannot go on.
    pub fn abort(&self) {
        self.shared.update_peering(|peering, _| peering.leave());
        drop(lock(&self.close).take());
        for link in self.shared.connections() {
            link.end(Unreachable::Ended);
        }
        self.shared.end_events();
        drop(lock(&self.gone).take());
    }

    /// Adds the round trip and the accepted secrets, which are known only of a neighbour.
    fn with_link(&self, status: LinkStatus) -> LinkStatus {
        match self.shared.link(status.peer.id) {
            Some(link) if status.through.is_none() => {
                LinkStatus { round_trip: link.round_trip(), accepts: link.accepts(), ..status }
            }
            _ => status,
        }
    }

    /// Says goodbye on every link behind the queued frames, and closes all links, in `limit` at most. The port is free
    /// afterwards. The stream of events ends too. The mesh does not wait for the application to read it, and drops
    /// frames that find no room there.
    pub async fn close(&self, farewell: Farewell, limit: Duration) {
        // New links are stopped first, or one could come up behind the goodbyes and get none.
        self.shared.update_peering(|peering, _| peering.leave());
        drop(lock(&self.close).take());
        let _ = self.unbound.clone().await;
        let version = self.shared.with_overlay(Overlay::leave);
        let links = self.shared.connections();
        for link in &links {
            // A link that has timed out is not waited for.
            if link.is_usable() { link.say_goodbye(farewell, version) } else { link.end(Unreachable::Silent) }
        }
        // The other end answers a goodbye by closing the connection: by then it has read everything.
        runtime::timeout(limit, self.shared.all_emitted()).await;
        for link in &links {
            link.end(Unreachable::Left);
        }
        self.shared.end_events();
        drop(lock(&self.gone).take());
    }
}

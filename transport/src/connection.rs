//! Runs each link from its start to its end, and connects the links with the overlay.
//!
//! The [`Overlay`] is a state machine without I/O. From every peer's list of its neighbours (its link state), it works
//! out who is reachable and by which route.
//!
//! - **Sending.** If host a has a link to b, a message goes straight to that link. Otherwise the overlay names a
//!   neighbour c that relays it, and a encrypts it so that only b can read it.
//! - **Receiving.** [`Shared::run_link`] passes messages to the application, relayed ones onwards, and link states to
//!   the overlay.
//! - **Coming and going.** A link is *announced* while the overlay counts it as up. One that is silent for too long is
//!   *suspected*: it is taken out of the overlay and its peer is dialled again, but the connection stays open. If it
//!   recovers first, both ends start over on it with a *greeting*, the link state that opens every link.
//!
//! The overlay handles one input at a time, and the messages and events that follow go out before its lock is released.
//! So everybody hears of all changes in the order of the decisions, whichever link they came from.

use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Instant;

use bytes::Bytes;
use futures::future::select;
use overlay::{Class, MAX_MESSAGE_BYTES, Message, Overlay, PeerId, Relay, Route, Unreachable, Verdict};
use secure::Opener;
use tracing::{debug, info, trace};

use crate::certificates::Links;
use crate::control::Control;
use crate::error::SendError;
use crate::event::Event;
use crate::events::EventSender;
use crate::frame::PIECE_BYTES;
use crate::link::{Link, MAX_URGENT_BYTES};
use crate::lock::lock;
use crate::reader::{Reader, Received};
use crate::shared::{Origin, Shared};
use crate::{relay, runtime};

/// The first step of the way to a peer.
pub(crate) struct NextHop {
    pub(crate) link: Arc<Link>,
    /// The header for the relays, if the link leads to another peer than the receiver.
    pub(crate) relay: Option<Relay>,
}

impl Shared {
    /// Gives access to the overlay, for look-ups and for changes that cause no messages or events.
    pub(crate) fn with_overlay<T>(&self, look: impl FnOnce(&mut Overlay) -> T) -> T {
        look(&mut lock(&self.overlay))
    }

    /// Returns the way to a peer: over its link if there is one, and otherwise by the route of the overlay.
    pub(crate) fn next_hop(&self, to: PeerId) -> Option<NextHop> {
        if let Some(link) = self.link(to) {
            return Some(NextHop { link, relay: None });
        }
        match self.with_overlay(|overlay| overlay.route(to))? {
            // The link has just ended, or is just coming up.
            Route::Direct => None,
            Route::Through(neighbour, relay) => Some(NextHop { link: self.link(neighbour)?, relay: Some(relay) }),
        }
    }

    /// Sends a message over a link. If the link leads to another peer, the message is sealed, behind a relay header.
    pub(crate) fn dispatch(&self, hop: &NextHop, class: Class, message: &[u8], now: Instant) -> Result<(), SendError> {
        let NextHop { link, relay } = hop;
        match (relay, class) {
            (None, Class::Urgent) => link.send_urgent(message),
            (None, Class::Bulk) => link.send_bulk(message, now),
            (Some(_), Class::Urgent) if message.len() > MAX_URGENT_BYTES => Err(SendError::TooLong(message.len())),
            (Some(_), Class::Bulk) if message.len() > MAX_MESSAGE_BYTES => Err(SendError::TooLong(message.len())),
            (Some(relay), class) => {
                let seal = self.seal_for(relay.to, class).ok_or(SendError::NotLinked)?;
                link.send_relayed(class, *relay, &seal(message), now)
            }
        }
    }

    /// Returns a function that encrypts messages for a peer to which others relay them, or `None` without that peer's
    /// certificate, which has the key.
    pub(crate) fn seal_for(&self, to: PeerId, class: Class) -> Option<impl Fn(&[u8]) -> Vec<u8>> {
        let certificate = lock(&self.certificates).get(to)?.clone();
        Some(move |message: &[u8]| lock(&self.relay_keys).seal(&certificate, relay::kind(class) as u8, message))
    }

    /// Opens a message that others relayed to this peer. Returns `None` if its sender did not seal it, or if it came
    /// before.
    fn open(&self, from: PeerId, class: Class, sealed: Bytes) -> Option<Bytes> {
        let certificate = lock(&self.certificates).get(from)?.clone();
        let opened = lock(&self.relay_keys).open(&certificate, relay::kind(class) as u8, sealed.into());
        match opened {
            Ok(message) => Some(message.into()),
            Err(error) => {
                debug!(peer = %from, %error, "dropped");
                None
            }
        }
    }

    /// Passes an input to the overlay, and sends the messages and emits the events that follow.
    pub(crate) fn update_overlay(&self, input: impl FnOnce(&mut Overlay)) {
        self.with_overlay(|overlay| {
            input(overlay);
            while let Some((to, message)) = overlay.poll_transmit() {
                self.send_links(&to, message);
            }
            while let Some(event) = overlay.poll_event() {
                let lost = if let overlay::Event::Unreachable { peer, .. } = event { Some(peer) } else { None };
                self.emit(event.into());
                if let Some(peer) = lost {
                    self.update_peering(|peering, _| peering.handle_unreachable(peer));
                }
            }
        });
    }

    /// Sends a message of the overlay to these neighbours, with the certificates that prove its link states.
    fn send_links(&self, to: &[PeerId], message: Message) {
        trace!(?to, ?message, "link states");
        let control = Control::Links(lock(&self.certificates).attach(message));
        let bytes = control.to_bytes();
        let long = match &control {
            // Link states that are too long for an urgent frame travel in pieces.
            Control::Links(links) if bytes.len() > PIECE_BYTES => overlay::encode(links).ok(),
            _ => None,
        };
        for link in to.iter().filter_map(|peer| self.link(*peer)) {
            match &long {
                Some(long) => link.send_links(long, Instant::now()),
                None => link.send_control(&bytes),
            }
        }
    }

    /// Runs a link until it ends: announces it, handles everything that arrives on it, and reports its end.
    pub(crate) async fn run_link(self: &Arc<Self>, link: Arc<Link>, opener: Opener, origin: Origin) {
        let peer = link.peer.id;
        let mut events = self.event_sender();
        self.begin_link(&link, origin);
        let mut reader = Reader::new(link.clone(), opener);
        let mut is_announced = true;
        let reason = loop {
            self.wait_for_application().await;
            let received = reader.next().await;
            is_announced = self.follow_liveness(&link, &received, is_announced);
            let is_stale = !is_announced || link.liveness().is_stale();
            match received {
                Received::Silence => {}
                // These were sent before the two ends started over. They are dropped, as if the connection had closed.
                Received::Frames(_) | Received::Relayed(..) | Received::Links(_) if is_stale => {}
                Received::Frames(frames) => {
                    let has_application = events.emit_frames(peer, frames).await;
                    if !has_application {
                        link.end(Unreachable::Left);
                    }
                }
                Received::Relayed(class, frame) => self.relay(&link, class, frame, &mut events).await,
                Received::Links(_) if self.is_leftover(&link) => {}
                Received::Links(links) => self.handle_links(peer, links).await,
                Received::Roll(roll) => self.handle_roll(&link, &roll),
                Received::Hash(hash) => {
                    let now = Instant::now();
                    self.update_overlay(|overlay| overlay.handle_hash(peer, hash, now));
                    link.answer_ping(|| self.with_overlay(Overlay::table_hash), now);
                }
                Received::Farewell { farewell, version } => {
                    self.update_overlay(|overlay| overlay.handle_farewell(peer, farewell, version, Instant::now()));
                    link.end(Unreachable::Left);
                }
                // A suspected link went down for its silence, whatever closed the connection afterwards.
                Received::Ended(reason) => break if is_announced { reason } else { Unreachable::Silent },
            }
        };
        info!(%peer, name = link.peer.name, %reason, "link ended");
        if self.update_peering(|peering, _| peering.is_leaving()) {
            link.other().closed("this member left");
        } else {
            link.other().closed(reason);
        }
        // After a change of the secret another link has taken over, and the peer must not seem to have gone.
        if !link.is_renewed() {
            self.announce_down(&link, reason);
        }
        // The peer of a suspected link has been dialled since the suspicion began.
        if is_announced {
            self.redial(&link, reason);
        }
    }

    /// Logs a new link, and announces it.
    fn begin_link(self: &Arc<Self>, link: &Link, origin: Origin) {
        let peer = link.peer.id;
        info!(%peer, name = link.peer.name, "linked");
        let is_admitted = lock(&self.members).as_ref().is_none_or(|members| members.contains(&peer));
        if is_admitted {
            link.record_acceptance();
        }
        if origin == Origin::Renewal && self.with_overlay(|overlay| overlay.is_reachable(peer)) {
            // Messages on the old link may be lost. A change of the path is what tells the layers above of that.
            self.emit(Event::Path { peer, direct: false });
            self.emit(Event::Path { peer, direct: true });
        }
        if !self.is_leftover(link) {
            self.announce_up(link);
        }
    }

    /// Returns true if a lost peer has closed this link already. A peer that dies just after a handshake leaves a link
    /// and a greeting behind, and either could bring it back for a moment.
    fn is_leftover(&self, link: &Link) -> bool {
        let peer = link.peer.id;
        link.stream().is_read_closed()
            && self.with_overlay(|overlay| overlay.knows(peer) && !overlay.is_reachable(peer))
    }

    /// Takes a link out of the overlay while it is suspected, and puts it back once it has recovered. `is_announced`
    /// says whether it was in the overlay so far, and the result whether it is afterwards.
    fn follow_liveness(self: &Arc<Self>, link: &Arc<Link>, received: &Received, is_announced: bool) -> bool {
        let is_greeting = matches!(received, Received::Links(Links { message: Message::Greeting(_), .. }));
        let starts_over = if is_greeting { link.liveness().handle_greeting(Instant::now()) } else { false };
        let is_suspected = link.liveness().is_suspected();
        if is_suspected && is_announced {
            // The link has just timed out.
            self.announce_down(link, Unreachable::Silent);
            self.redial(link, Unreachable::Silent);
            // A mesh that is closing would otherwise wait for this link to end.
            if self.with_peering(|peering, _| peering.is_leaving()) {
                link.end(Unreachable::Silent);
            }
        } else if !is_suspected && !is_announced {
            // The link has recovered. It counts again only if the rules for links still accept it.
            let is_resumed =
                link.is_up() && self.update_peering(|peering, now| peering.handle_resumed(&link.peer, now));
            if !is_resumed {
                link.end(Unreachable::Silent);
                return false;
            }
            info!(peer = %link.peer.id, name = link.peer.name, "link resumed");
            self.announce_up(link);
        } else if starts_over {
            // Only the other end suspected the link. It has dropped messages and waits for a greeting, so this end
            // starts over too.
            self.announce_down(link, Unreachable::Replaced);
            self.announce_up(link);
        }
        !is_suspected
    }

    /// Tells the overlay that a link is up, unless its peer is known to have restarted since it made the link.
    fn announce_up(self: &Arc<Self>, link: &Link) {
        // The overlay soon forgets a run of a peer's process that has ended, but its certificate stays and keeps
        // earlier runs out.
        let latest = lock(&self.certificates).run_of(link.peer.id);
        self.update_overlay(|overlay| match latest {
            Some(later) if later > link.peer.incarnation => overlay.handle_outdated_link(&link.peer, later),
            _ => overlay.handle_link_up(&link.peer, Instant::now()),
        });
        self.announce_when_due();
    }

    fn announce_down(self: &Arc<Self>, link: &Link, reason: Unreachable) {
        self.update_overlay(|overlay| overlay.handle_link_down(link.peer.id, reason, Instant::now()));
        self.announce_when_due();
    }

    /// Checks a neighbour's link states, and passes on to the overlay what is proved.
    async fn handle_links(self: &Arc<Self>, from: PeerId, links: Links) {
        let admitted = lock(&self.certificates).admit(links);
        if let Some(message) = admitted {
            let due_before = self.with_overlay(|overlay| overlay.gathered_at());
            self.update_overlay(|overlay| overlay.handle_message(from, message, Instant::now()));
            if self.with_overlay(|overlay| overlay.gathered_at()) != due_before {
                self.announce_when_due();
            }
            for departed in self.with_overlay(|overlay| lock(&self.certificates).trim(|peer| overlay.knows(peer))) {
                lock(&self.relay_keys).forget(departed);
            }
        }
        // Checking signatures takes time, and the other tasks on this thread must not wait for a long series of checks.
        runtime::yield_now().await;
    }

    /// Makes sure that the overlay gets its timeout when the changes that it has gathered are due to be announced. One
    /// task does that for the whole mesh, and exists only while something is due.
    fn announce_when_due(self: &Arc<Self>) {
        // The flag changes only under the overlay's lock. Otherwise the task could find nothing due and end, just as
        // this call decides to rely on it.
        let is_running = self.with_overlay(|_| self.announcing.swap(true, Ordering::SeqCst));
        if is_running {
            self.announcement_changed.give();
            return;
        }
        let shared = self.clone();
        runtime::spawn_on_event_loop(async move {
            while let Some(due) = shared.with_overlay(|overlay| shared.next_announcement(overlay)) {
                select(pin!(runtime::sleep_until(due)), pin!(shared.announcement_changed.given())).await;
                shared.update_overlay(|overlay| overlay.handle_timeout(Instant::now()));
            }
        });
    }

    /// Returns the time of the next announcement. If there is none, it marks the announcing task as ended, while the
    /// caller still holds the overlay's lock.
    fn next_announcement(&self, overlay: &Overlay) -> Option<Instant> {
        let due = overlay.gathered_at();
        self.announcing.store(due.is_some(), Ordering::SeqCst);
        due
    }

    /// Delivers or forwards a relayed frame.
    async fn relay(&self, link: &Link, class: Class, frame: Bytes, events: &mut EventSender) {
        let Ok((header, message)) = relay::split(frame) else {
            link.end(Unreachable::Malformed);
            return;
        };
        match self.with_overlay(|overlay| overlay.judge(header)) {
            Verdict::Deliver(from) => {
                if let Some(message) = self.open(from, class, message) {
                    events.emit_frames(from, vec![message]).await;
                }
            }
            Verdict::Forward(to, header) => {
                // A frame that finds no room is lost, as over a direct link.
                if let Some(next) = self.link(to) {
                    let _ = next.send_relayed(class, header, &message, Instant::now());
                }
            }
            Verdict::Drop => trace!(?header, "a frame that leads nowhere"),
        }
    }
}

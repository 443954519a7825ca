//! Accepts connections, and takes each to a link or a refusal within a few seconds.
//!
//! Anybody can connect to the port: host b of the same group, a newcomer with an invitation, or a port scanner. Each
//! connection gets a task, [`welcome`], which leads it through the steps of `handshake`:
//!
//! 1. The dialler proves the group's secret, and says who it is in its hello.
//! 2. The rules in `overlay::Peering` say whether that peer may have a link. If so, this peer consents.
//! 3. The dialler decides whether this connection is the link, because the two may have dialled each other at once.
//!
//! A newcomer may prove the ticket of a one-time invitation instead. It then gets the secret and no link, and dials
//! again.
//!
//! Every step has a time limit, and the number of waiting connections is bounded (see `strangers`), so that strangers
//! cannot keep members out. Meanwhile a connection is known by a number, its *token*.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures::future::{Either, select};
use overlay::{AdaptiveTimeout, DialError, LEVEL_2_VERSION, PROTOCOL_VERSION, Refusal};
use tracing::debug;

use crate::clock;
use crate::connection_log::OtherEnd;
use crate::handshake::{self, Handshaken, Rejection};
use crate::lock::lock;
use crate::runtime::{self, TcpListener, TcpStream};
use crate::shared::Shared;
use crate::tcp::next_connection;

/// The longest time from the first byte of a connection to the link or the refusal, however slowly the bytes come. A
/// peer that has proved the secret over a slow link gets more.
const STRANGER_TIMEOUT: Duration = Duration::from_secs(5);

/// The most connections that are accepted between two turns of the other tasks. It is well below the number of
/// strangers that may wait, so that one burst cannot push out a connection whose task has not run yet.
const MAX_BURST: u128 = 16;

/// Accepts connections until the mesh begins to close.
pub(crate) async fn accept(shared: Arc<Shared>, listener: TcpListener) {
    let next = || Box::pin(next_connection("a connection", || runtime::accept(&listener)));
    let mut burst = 1;
    // `select` looks at the closing first. Otherwise connections that arrive without a pause would keep the port open.
    while let Either::Right(((stream, from), _)) = select(shared.closing(), next()).await {
        debug!(%from, "connection");
        runtime::prepare(&stream);
        let token = shared.arrived(stream.clone(), from);
        let shared = shared.clone();
        runtime::spawn_on_event_loop(async move {
            welcome(&shared, stream, from, token).await;
            shared.settled(token);
        });
        // During a flood of connections the other tasks must still have their turn. On a busy machine those turns are
        // long, and accepting one connection for each would let newcomers time out in the kernel's queue. So the next
        // burst has one connection for each millisecond that the turn took.
        burst -= 1;
        if burst == 0 {
            let began = Instant::now();
            runtime::yield_now().await;
            burst = began.elapsed().as_millis().clamp(1, MAX_BURST);
        }
    }
}

/// Takes an accepted connection from its first byte to the link, or refuses it.
async fn welcome(shared: &Arc<Shared>, stream: TcpStream, from: SocketAddr, token: u64) {
    let began = Instant::now();
    let other = |name| OtherEnd::peer(Some(from), name);
    let greeted = runtime::timeout(STRANGER_TIMEOUT, greet(shared, stream, token)).await;
    let handshaken = match greeted.unwrap_or(Err(DialError::TimedOut.into())) {
        Ok(handshaken) => handshaken,
        Err(Rejection { error, name }) => {
            debug!(%error, "connection without a usable hello");
            // At this step the refusal means that the dialler is a later process with this peer's own identity.
            if error == DialError::Refused(Refusal::Leaving) {
                shared.update_peering(|peering, _| peering.handle_copy());
            }
            other(name.as_deref().unwrap_or_default()).rejected(describe(&error));
            return;
        }
    };
    // What was proved may be a ticket, or a secret that has been dropped since. Neither earns a link.
    let has_group_secret = lock(&shared.handshake_filter).is_of_group(handshaken.wire.channel.secret);
    if !has_group_secret {
        return redeem(shared, handshaken, other("")).await;
    }

    let info = &handshaken.hello.peer;
    let expected = handshaken.hello.expected;
    let peer = info.id;
    let name = info.name.clone();
    // A removed member is told of its removal instead, so that it stops.
    let is_admitted = lock(&shared.handshake_filter).keys().admits(peer, handshaken.wire.channel.secret);
    if !is_admitted && shared.with_peering(|peering, _| peering.ban_of(peer)).is_none() {
        other(&name).rejected(Refusal::NotOnRoll);
        let refused = handshake::refuse(handshaken.wire, &shared.local, Refusal::NotOnRoll, None);
        runtime::timeout(shared.timeout, refused).await;
        return;
    }
    // The handshake so far is the only measure of the round trip. A slow peer gets extra time by that measure.
    let adaptive_timeout = AdaptiveTimeout::for_round_trip(began.elapsed(), shared.timeout);
    let usual = shared.beat.adaptive_timeout(shared.timeout).min(STRANGER_TIMEOUT.saturating_sub(began.elapsed()));
    let limit = usual + (adaptive_timeout - shared.timeout);
    let (verdict, ban) =
        shared.update_peering(|peering, now| (peering.handle_hello(info, expected, token, now), peering.ban_of(peer)));
    if let Err(refusal) = verdict {
        debug!(%peer, %refusal, "refused");
        other(&name).rejected(refusal);
        if let (Refusal::Barred, Some(ban)) = (refusal, ban) {
            runtime::timeout(limit, handshake::refuse_removed(handshaken.wire, &shared.local, ban)).await;
            return;
        }
        let latest = lock(&shared.certificates).get(peer).cloned();
        let refused = handshake::refuse(handshaken.wire, &shared.local, refusal, latest.as_ref());
        runtime::timeout(limit, refused).await;
        return;
    }
    // Linked members dial each other now and then, to learn whether they could. Such a *probe* ends as a duplicate,
    // which is not worth a line in the connection log.
    let is_probe = shared.link(peer).is_some();
    let secrets = lock(&shared.handshake_filter).secrets().clone();
    let consent = runtime::timeout(limit, handshake::consent(handshaken, &shared.local, &secrets)).await;
    match consent.unwrap_or(Err(DialError::TimedOut)) {
        Ok(handshaken) => shared.handle_up(handshaken, token, adaptive_timeout),
        Err(error) => {
            shared.update_peering(|peering, _| peering.handle_withdrawal(peer, token));
            debug!(%peer, %error, "the dialler decided otherwise");
            if !is_probe || error != DialError::Refused(Refusal::Duplicate) {
                other(&name).closed(describe(&error));
            }
        }
    }
}

/// Hands out the group's secret to the first bearer of a one-time invitation. The ticket is used up and saved
/// before, so that nobody else can use it, even after a crash. The same bearer may ask again.
async fn redeem(shared: &Shared, handshaken: Handshaken, other: OtherEnd<'_>) {
    let Handshaken { wire, hello, .. } = handshaken;
    let redeemed = lock(&shared.handshake_filter).redeem(wire.channel.secret, hello.peer.id, clock::now());
    let saved = if redeemed.is_ok() { shared.next_save() } else { None };
    // This signal causes the save, so it comes after the bearer has joined those who wait for it.
    shared.tickets_changed.give();
    if let Some(saved) = saved {
        let outcome = runtime::timeout(STRANGER_TIMEOUT, saved).await;
        if outcome != Some(Ok(())) {
            other.closed("the use of its invitation could not be saved");
            return;
        }
    }
    match redeemed {
        Ok(secret) => {
            other.closed("it got the secret for its invitation");
            runtime::timeout(shared.timeout, handshake::hand_out(wire, &shared.local, &secret)).await;
        }
        Err(refusal) => {
            other.rejected(refusal);
            runtime::timeout(shared.timeout, handshake::refuse(wire, &shared.local, refusal, None)).await;
        }
    }
}

/// Lets a stranger prove the group's secret, and then who it is.
async fn greet(shared: &Shared, stream: TcpStream, token: u64) -> Result<Handshaken, Rejection> {
    let first = handshake::first_flight(&stream, &shared.local, &shared.handshake_filter).await?;
    handshake::turn(&shared.handshake_filter).await;
    shared.greeted(token);
    handshake::answer(stream, first, &shared.local).await
}

/// Returns the reason why there is no link, in the words of the peer that accepted the connection.
fn describe(error: &DialError) -> String {
    match error {
        DialError::TimedOut => "it said nothing in time".into(),
        DialError::NoPeer(what) => what.clone(),
        DialError::Version(PROTOCOL_VERSION | LEVEL_2_VERSION) => {
            "it has not shown that it understands the group's level".into()
        }
        DialError::Version(_) => "it speaks another version of the protocol".into(),
        DialError::NotLetIn => "not let in: it has another secret or another group".into(),
        DialError::Refused(Refusal::Malformed) => "its hello makes no sense".into(),
        DialError::Refused(refusal) => refusal.to_string(),
        other => other.to_string(),
    }
}

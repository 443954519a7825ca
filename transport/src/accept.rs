//! The accepting side of the mesh: a new connection has a few seconds to become a link.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures::channel::oneshot;
use futures::future::{Either, select};
use overlay::{DialError, LEVEL_2_VERSION, PROTOCOL_VERSION, Patience, Refusal};
use tracing::debug;

use crate::clock;
use crate::connection_log::OtherEnd;
use crate::handshake::{self, Handshaken};
use crate::lock::lock;
use crate::runtime::{self, TcpListener, TcpStream};
use crate::shared::Shared;
use crate::tcp::next_connection;

/// The longest time from the first byte of a connection to the link or the refusal, however slowly the bytes come. A
/// peer that has proved the secret over a slow link gets more.
const STRANGER_TIMEOUT: Duration = Duration::from_secs(5);

/// The most connections that are accepted between two turns of the other tasks. It is well below the number of strangers
/// that may wait.
const MAX_BURST: u128 = 16;

/// Accepts connections until the mesh begins to close.
pub(crate) async fn accept(shared: Arc<Shared>, listener: TcpListener) {
    let next = || Box::pin(next_connection("a connection", || runtime::accept(&listener)));
    let mut burst = 1;
    // The end comes first: connections may arrive without a pause.
    while let Either::Right(((stream, from), _)) = select(shared.closing(), next()).await {
        debug!(%from, "connection");
        runtime::prepare(&stream);
        let token = shared.arrived(stream.clone(), from);
        let shared = shared.clone();
        runtime::spawn_on_event_loop(async move {
            welcome(&shared, stream, from, token).await;
            shared.settled(token);
        });
        // While strangers come in a flood, everybody else has their turn too. On a busy machine those turns are long,
        // and one connection for each would let newcomers time out in the queue. So take one for each millisecond.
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
    let handshaken = match greeted.unwrap_or(Err((DialError::TimedOut, None))) {
        Ok(handshaken) => handshaken,
        Err((error, name)) => {
            debug!(%error, "connection without a usable hello");
            if error == DialError::Refused(Refusal::Leaving) {
                shared.update_peering(|peering, _| peering.handle_copy());
            }
            other(name.as_deref().unwrap_or_default()).rejected(clause(&error));
            return;
        }
    };
    if !lock(&shared.door).is_of_group(handshaken.wire.channel.secret) {
        return redeem(shared, handshaken, other).await;
    }
    let (info, expected) = (&handshaken.hello.peer, handshaken.hello.expected);
    let (peer, name) = (info.id, info.name.clone());
    let patience = Patience::for_round_trip(began.elapsed(), shared.timeout);
    let usual = shared.beat.patience(shared.timeout).min(STRANGER_TIMEOUT.saturating_sub(began.elapsed()));
    let limit = usual + (patience - shared.timeout);
    if let Err(refusal) = shared.update_peering(|peering, now| peering.handle_hello(info, expected, token, now)) {
        debug!(%peer, %refusal, "refused");
        other(&name).rejected(refusal);
        let latest = lock(&shared.certificates).get(peer).cloned();
        let refused = handshake::refuse(handshaken.wire, &shared.local, refusal, latest.as_ref());
        runtime::timeout(limit, refused).await;
        return;
    }
    let is_probe = shared.link(peer).is_some();
    let secrets = lock(&shared.door).secrets().clone();
    let consent = runtime::timeout(limit, handshake::consent(handshaken, &shared.local, &secrets)).await;
    match consent.unwrap_or(Err(DialError::TimedOut)) {
        Ok(handshaken) => shared.handle_up(handshaken, token, patience),
        Err(error) => {
            shared.update_peering(|peering, _| peering.handle_withdrawal(peer, token));
            debug!(%peer, %error, "the dialler decided otherwise");
            if !is_probe || error != DialError::Refused(Refusal::Duplicate) {
                other(&name).closed(clause(&error));
            }
        }
    }
}

/// Hands out the group's secret to the first bearer of a one-time invitation. The ticket is used up and saved
/// before, so that nobody else can use it, even after a crash. The same bearer may ask again.
async fn redeem<'a>(shared: &Shared, handshaken: Handshaken, other: impl FnOnce(&'a str) -> OtherEnd<'a>) {
    let Handshaken { wire, hello, .. } = handshaken;
    let redeemed = lock(&shared.door).redeem(wire.channel.secret, hello.peer.id, clock::now());
    let saved = redeemed.is_ok().then(|| next_save(shared)).flatten();
    shared.tickets_changed.give();
    if let Some(saved) = saved
        && runtime::timeout(STRANGER_TIMEOUT, saved).await != Some(Ok(()))
    {
        other("").closed("the use of its invitation could not be saved");
        return;
    }
    match redeemed {
        Ok(secret) => {
            other("").closed("it got the secret for its invitation");
            runtime::timeout(shared.timeout, handshake::hand_out(wire, &shared.local, &secret)).await;
        }
        Err(refusal) => {
            other("").rejected(refusal);
            runtime::timeout(shared.timeout, handshake::refuse(wire, &shared.local, refusal, None)).await;
        }
    }
}

/// Returns the outcome of the next attempt to save the tickets, if anybody saves them.
fn next_save(shared: &Shared) -> Option<oneshot::Receiver<()>> {
    let (sender, saved) = oneshot::channel();
    let mut bearers = lock(&shared.bearers);
    let waiting = bearers.as_mut()?;
    // While a write hangs, the list stays as short as that of the open connections.
    waiting.retain(|bearer| !bearer.is_canceled());
    waiting.push(sender);
    Some(saved)
}

/// Lets a stranger prove the group's secret, and then who it is.
async fn greet(shared: &Shared, stream: TcpStream, token: u64) -> Result<Handshaken, (DialError, Option<String>)> {
    let first = handshake::first_flight(&stream, &shared.local, &shared.door).await;
    let first = first.map_err(|error| (error, None))?;
    handshake::turn(&shared.door).await;
    shared.greeted(token);
    handshake::answer(stream, first, &shared.local).await
}

/// Returns the reason why there is no link, in the words of the peer that accepted the connection.
fn clause(error: &DialError) -> String {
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

//! Makes the outgoing connections, and takes each to a link.
//!
//! [`Peering`](overlay::Peering) decides whom to dial and when to try again, but does no I/O. When it wants host b, the
//! task [`dial_all`] starts another task that looks up b's name or connects to an address, and reports the outcome
//! back. So one host that does not answer delays no other dial.
//!
//! After the steps of `handshake`, b has consented, and the decision is this end's: the connection becomes the one link
//! to b, or is refused with a reason.

use std::future;
use std::io;
use std::pin::pin;
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures::future::{Either, select};
use overlay::{Action, AdaptiveTimeout, Connection, DialError, DialFailure, MAX_TIMEOUT_FACTOR, PeerId, Refusal};
use tracing::debug;

use crate::connection_log::OtherEnd;
use crate::handshake::{self, Handshaken};
use crate::lock::lock;
use crate::runtime::{self, TcpStream};
use crate::shared::{DueDials, Shared};

/// How many times as long as the TCP connection the handshake may take. The peer that accepted the connection is there,
/// but may have many others to answer first.
const MAX_TIMEOUTS: u32 = 4;

/// Dials whenever a dial is due, until the mesh is closed.
pub(crate) async fn dial_all(shared: Arc<Shared>) {
    let mut gone = shared.gone();
    loop {
        let DueDials { actions, next_due } = shared.due_dials();
        for action in actions {
            runtime::spawn_on_event_loop(carry_out(shared.clone(), action));
        }
        let timer = async {
            match next_due {
                Some(due) => runtime::sleep_until(due).await,
                None => future::pending().await,
            }
        };
        if let Either::Right(_) = select(select(pin!(timer), pin!(shared.dialling.given())), &mut gone).await {
            return;
        }
    }
}

/// Makes one look-up or one connection, and reports the outcome to the rules of dialling.
async fn carry_out(shared: Arc<Shared>, action: Action) {
    match action {
        Action::Resolve(address) => {
            let found = runtime::resolve(&address).await.map_err(|error| error.to_string());
            shared.update_peering(|peering, now| peering.handle_resolved(&address, found, now));
        }
        Action::Connect(connection) => {
            let reached = connect(&shared, &connection).await;
            // A failure may cause an event and the next dial. Neither should pile up while nobody reads the events.
            if reached.is_err() {
                shared.wait_for_application().await;
            }
            // A failed dial may report its peer as gone. The overlay stays locked meanwhile, so that the peer cannot
            // become reachable between the check and the report.
            shared.with_overlay(|overlay| {
                let is_reachable = |peer| overlay.is_reachable(peer);
                shared
                    .update_peering(|peering, now| peering.handle_dialled(connection.dial, reached, is_reachable, now));
            });
        }
    }
}

/// Makes one connection, from the dial to the link.
async fn connect(shared: &Arc<Shared>, connection: &Connection) -> Result<PeerId, DialFailure> {
    let Connection { to, expected, deadline, .. } = *connection;
    let began = Instant::now();
    let connect_limit = deadline.saturating_duration_since(began);
    let connected = runtime::timeout(connect_limit, runtime::connect(to)).await;
    let stream = match connected {
        Some(Ok(stream)) => stream,
        Some(Err(error)) => return Err((connect_error(error), None)),
        None => return Err((DialError::TimedOut, None)),
    };
    // Connecting took one round trip, which is the first measure of how slow this link is.
    let adaptive_timeout = AdaptiveTimeout::for_round_trip(began.elapsed(), shared.timeout);
    let handshake_limit = (connect_limit * MAX_TIMEOUTS).clamp(adaptive_timeout, shared.timeout * MAX_TIMEOUT_FACTOR);
    let greeted = runtime::timeout(handshake_limit, greet(shared, stream, expected, adaptive_timeout)).await;
    greeted.unwrap_or(Err((DialError::TimedOut, None)))
}

/// Takes a new connection through the handshake, and makes it the link unless something speaks against that. `expected`
/// is the member that was dialled, if any.
async fn greet(
    shared: &Arc<Shared>,
    stream: TcpStream,
    expected: Option<PeerId>,
    adaptive_timeout: Duration,
) -> Result<PeerId, DialFailure> {
    runtime::prepare(&stream);
    let own_end = stream.local_addr().ok();
    let to = stream.peer_addr().ok();
    let greeted = introduce(shared, stream, expected).await;
    // A duplicate only means that the two have a link already, which is not worth a line in the connection log.
    if let Err((error, _)) = &greeted
        && *error != DialError::Refused(Refusal::Duplicate)
    {
        OtherEnd::peer(to, "").rejected(error);
    }
    let handshaken = greeted?;
    let peer = handshaken.hello.peer.id;
    if let Some(refusal) = shared.update_peering(|peering, _| peering.refusal(peer)) {
        handshake::refuse(handshaken.wire, &shared.local, refusal, None).await;
        return Err((DialError::Excluded, Some(peer)));
    }
    if !lock(&shared.handshake_filter).keys().admits(peer, handshaken.wire.channel.secret) {
        handshake::refuse(handshaken.wire, &shared.local, Refusal::NotOnRoll, None).await;
        return Err((DialError::Excluded, Some(peer)));
    }
    // A stranger may have taken over the member's address. A link to it could merge two groups.
    if shared.with_peering(|peering, _| peering.is_stranger(&handshaken.hello.peer, expected)) {
        handshake::refuse(handshaken.wire, &shared.local, Refusal::Unexpected, None).await;
        return Err((DialError::Refused(Refusal::Unexpected), Some(peer)));
    }
    match shared.handle_consent(handshaken, adaptive_timeout) {
        None => shared.check_advertised(own_end),
        Some(handshaken) => {
            debug!(%peer, "another connection to this peer stays");
            handshake::refuse(handshaken.wire, &shared.local, Refusal::Duplicate, None).await;
        }
    }
    Ok(peer)
}

/// Makes the handshake. If the other end does not know the pass, this dials again with the group's secret.
async fn introduce(shared: &Shared, stream: TcpStream, expected: Option<PeerId>) -> Result<Handshaken, DialFailure> {
    let to = stream.peer_addr().ok();
    let secrets = lock(&shared.handshake_filter).secrets().clone();
    let proofs = lock(&shared.handshake_filter).keys().for_dialling();
    let mut greeted = handshake::introduce(stream, &shared.local, &proofs[0], &secrets, expected).await;
    if matches!(greeted, Err((DialError::NotLetIn, _)))
        && let Some(proof) = proofs.get(1)
        && let Some(to) = to
    {
        let stream = runtime::connect(to).await.map_err(|error| (connect_error(error), None))?;
        runtime::prepare(&stream);
        greeted = handshake::introduce(stream, &shared.local, proof, &secrets, expected).await;
    }
    match greeted {
        // A removed person has the group's secret too, and must not make this member believe that it is the removed one.
        Err((DialError::Barred { .. }, Some(by))) if lock(&shared.handshake_filter).keys().is_off_roll(by) => {
            Err((DialError::Excluded, Some(by)))
        }
        other => other,
    }
}

fn connect_error(error: io::Error) -> DialError {
    match error.kind() {
        io::ErrorKind::ConnectionRefused => DialError::NobodyThere,
        io::ErrorKind::TimedOut => DialError::TimedOut,
        _ => DialError::Connect(error.to_string()),
    }
}

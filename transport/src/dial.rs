//! Look-ups and connections that this peer's [`Peering`](overlay::Peering) asks for.

use std::future;
use std::io;
use std::pin::pin;
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures::future::{Either, select};
use overlay::{Action, Connection, DialError, DialFailure, MAX_PATIENCE, Patience, PeerId, Refusal};
use tracing::debug;

use crate::connection_log::OtherEnd;
use crate::handshake;
use crate::lock::lock;
use crate::runtime::{self, TcpStream};
use crate::shared::{DueDials, Shared};

/// The number of timeouts within which a handshake must end. The peer that accepted the connection is there, but may
/// have many others to answer first.
const PATIENCE: u32 = 4;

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

async fn carry_out(shared: Arc<Shared>, action: Action) {
    match action {
        Action::Resolve(address) => {
            let found = runtime::resolve(&address).await.map_err(|error| error.to_string());
            shared.update_peering(|peering, now| peering.handle_resolved(&address, found, now));
        }
        Action::Connect(connection) => {
            let reached = connect(&shared, &connection).await;
            if reached.is_err() {
                shared.wait_for_application().await;
            }
            // Nobody comes into reach meanwhile who is about to be reported as gone.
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
    let limit = deadline.saturating_duration_since(began);
    let stream = runtime::timeout(limit, runtime::connect(to)).await.unwrap_or(Err(io::ErrorKind::TimedOut.into()));
    let stream = stream.map_err(|error| (connect_error(error), None))?;
    let patience = Patience::for_round_trip(began.elapsed(), shared.timeout);
    let limit = (limit * PATIENCE).clamp(patience, shared.timeout * MAX_PATIENCE);
    let greeted = runtime::timeout(limit, greet(shared, stream, expected, patience)).await;
    greeted.unwrap_or(Err((DialError::TimedOut, None)))
}

/// Takes a connection from the hello to the link.
async fn greet(
    shared: &Arc<Shared>,
    stream: TcpStream,
    expected: Option<PeerId>,
    patience: Duration,
) -> Result<PeerId, DialFailure> {
    runtime::prepare(&stream);
    let (own_end, to) = (stream.local_addr().ok(), stream.peer_addr().ok());
    let secrets = lock(&shared.door).secrets().clone();
    let greeted = handshake::introduce(stream, &shared.local, &secrets, expected).await;
    let handshaken = greeted.inspect_err(|(error, _)| {
        if *error != DialError::Refused(Refusal::Duplicate) {
            OtherEnd::peer(to, "").rejected(error);
        }
    })?;
    let peer = handshaken.hello.peer.id;
    if let Some(refusal) = shared.update_peering(|peering, _| peering.refusal(peer)) {
        handshake::refuse(handshaken.wire, &shared.local, refusal, None).await;
        return Err((DialError::Excluded, Some(peer)));
    }
    if shared.with_peering(|peering, _| peering.is_stranger(&handshaken.hello.peer, expected)) {
        handshake::refuse(handshaken.wire, &shared.local, Refusal::Unexpected, None).await;
        return Err((DialError::Refused(Refusal::Unexpected), Some(peer)));
    }
    match shared.handle_consent(handshaken, patience) {
        None => shared.check_advertised(own_end),
        Some(handshaken) => {
            debug!(%peer, "another connection to this peer stays");
            handshake::refuse(handshaken.wire, &shared.local, Refusal::Duplicate, None).await;
        }
    }
    Ok(peer)
}

fn connect_error(error: io::Error) -> DialError {
    match error.kind() {
        io::ErrorKind::ConnectionRefused => DialError::NobodyThere,
        io::ErrorKind::TimedOut => DialError::TimedOut,
        _ => DialError::Connect(error.to_string()),
    }
}

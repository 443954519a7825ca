//! The handshake that makes a connection a link: both ends prove the group's secret and their identities.
//!
//! `secure` has the flights. The dialler's hello comes with the last one, and the acceptor's in the first record.

use std::sync::Mutex;
use std::time::Instant;

use futures::{AsyncReadExt, AsyncWriteExt};
use overlay::{DialError, DialFailure, LEVEL_2_VERSION, LEVEL_3_VERSION, PROTOCOL_VERSION, PeerId, Refusal};
use secure::{
    ANSWER_BYTES, Certificate, Cipher, Dialler, FirstFlight, HandshakeError, PREAMBLE_BYTES, PlainRefusal, Preamble,
    PreambleError, Secret, Secrets, last_flight_length,
};

use crate::control::{Control, HandedSecret, Hello};
use crate::door::{Door, Stranger};
use crate::frame::{Kind, push_frame};
use crate::local::LocalPeer;
use crate::lock::lock;
use crate::runtime::{self, TcpStream};
use crate::wire::{Wire, broken, close_politely, read};

/// A connection whose other end has proved who it is.
#[derive(Debug)]
pub(crate) struct Handshaken {
    pub(crate) wire: Wire,
    pub(crate) certificate: Certificate,
    pub(crate) hello: Hello,
}

/// Reads the first flight of a new connection, and turns strangers away: the acceptor's first step.
///
/// # Errors
///
/// The other end is no peer of this version, or has not proved the group's secret.
pub(crate) async fn first_flight(
    stream: &TcpStream,
    local: &LocalPeer,
    door: &Mutex<Door>,
) -> Result<FirstFlight, DialError> {
    let from = stream.peer_addr().ok().map(|from| from.ip());
    let preamble = match local.versions.read(&read(stream).await?, from) {
        Ok(preamble) => preamble,
        Err(PreambleError::Version(theirs)) => {
            if matches!(theirs, PROTOCOL_VERSION | LEVEL_2_VERSION)
                && let Some(from) = from
            {
                local.versions.await_return(from);
            }
            turn_away(stream, &PlainRefusal::Version.to_bytes(local.versions.own())).await;
            return Err(DialError::Version(theirs));
        }
        Err(error) => {
            if error == PreambleError::Unencrypted {
                turn_away(stream, &early_refusal()).await;
            }
            return Err(DialError::NoPeer(error.to_string()));
        }
    };
    let flight = read(stream).await?;
    let checked = lock(door).check(preamble, &flight, &local.group);
    match checked {
        Ok(first) => Ok(first),
        Err(Stranger::NotLetIn) => {
            turn_away(stream, &PlainRefusal::NotLetIn.to_bytes(PROTOCOL_VERSION)).await;
            Err(DialError::NotLetIn)
        }
        Err(Stranger::Repeated) => Err(DialError::NoPeer("its first bytes came before".into())),
    }
}

/// Waits until this peer may answer one more first flight.
pub(crate) async fn turn(door: &Mutex<Door>) {
    loop {
        let next = lock(door).poll_answer(Instant::now());
        let Some(next) = next else { return };
        runtime::sleep_until(next).await;
    }
}

/// Answers a first flight, and reads who dialled: the acceptor's second step.
///
/// # Errors
///
/// The other end is no peer, or this peer refused it and sent the reason. The error holds the other end's name if its
/// hello was readable.
pub(crate) async fn answer(
    stream: TcpStream,
    first: FirstFlight,
    local: &LocalPeer,
) -> Result<Handshaken, (DialError, Option<String>)> {
    let (wire, introduction) = accept(stream, first, local).await.map_err(|error| (error, None))?;
    let Ok(hello) = overlay::decode::<Hello>(&introduction) else {
        refuse(wire, local, Refusal::Malformed, None).await;
        return Err((DialError::Refused(Refusal::Malformed), None));
    };
    match local.judge(&hello, wire.channel.run_key) {
        Ok(certificate) => Ok(Handshaken { wire, certificate, hello }),
        Err(refusal) => {
            refuse(wire, local, refusal, Some(&local.certificate)).await;
            Err((DialError::Refused(refusal), Some(hello.peer.name)))
        }
    }
}

/// Consents, and waits for the dialler's decision: the acceptor's third step.
///
/// # Errors
///
/// The dialler decided for another connection, or broke off.
pub(crate) async fn consent(
    mut handshaken: Handshaken,
    local: &LocalPeer,
    secrets: &Secrets,
) -> Result<Handshaken, DialError> {
    let wire = &mut handshaken.wire;
    wire.send(&Control::Hello(local.hello(None, secrets))).await?;
    match wire.receive().await? {
        Control::Up => Ok(handshaken),
        Control::Refused(refused) => Err(DialError::Refused(refused.reason)),
        _ => Err(DialError::NoPeer("a hello without a decision".into())),
    }
}

/// Sends the reason for a refusal, and closes the connection once the other end has had the chance to read it. `later`
/// proves a later run of the other end, for the refusal as outdated.
pub(crate) async fn refuse(mut wire: Wire, local: &LocalPeer, reason: Refusal, later: Option<&Certificate>) {
    let later = later.filter(|_| reason == Refusal::Outdated);
    if wire.send(&Control::Refused(local.refused(reason, later))).await.is_ok() {
        close_politely(&wire.stream).await;
    }
}

/// Proves the first secret, says hello, names the member that it looks for, and reads the acceptor's hello: the
/// dialler's first step.
///
/// # Errors
///
/// One end refused the other, or the acceptor is no peer or broke off.
pub(crate) async fn introduce(
    stream: TcpStream,
    local: &LocalPeer,
    secrets: &Secrets,
    expected: Option<PeerId>,
) -> Result<Handshaken, DialFailure> {
    let mut wire = dial(stream, local, secrets, expected).await.map_err(|error| (error, None))?;
    let run_key = wire.channel.run_key;
    match wire.receive().await.map_err(|error| (error, None))? {
        Control::Hello(hello) => match local.judge(&hello, run_key) {
            Ok(certificate) => Ok(Handshaken { wire, certificate, hello }),
            Err(refusal) => {
                refuse(wire, local, refusal, Some(&local.certificate)).await;
                // A peer that sends a malformed hello has not proved its id.
                Err((DialError::Refused(refusal), Some(hello.peer.id).filter(|_| refusal != Refusal::Malformed)))
            }
        },
        Control::Refused(refused) => Err(local.believe(&refused, run_key)),
        _ => Err((DialError::NoPeer("no hello".into()), None)),
    }
}

/// Shows the ticket of a one-time invitation. Returns the secret of the group, and the peer that handed it out.
///
/// # Errors
///
/// The acceptor does not know the ticket, or refuses it.
pub(crate) async fn redeem(
    stream: TcpStream,
    local: &LocalPeer,
    ticket: &Secrets,
) -> Result<(PeerId, Secret), DialFailure> {
    let mut wire = dial(stream, local, ticket, None).await.map_err(|error| (error, None))?;
    let run_key = wire.channel.run_key;
    match wire.receive().await.map_err(|error| (error, None))? {
        Control::Secret(HandedSecret { certificate, secret }) => {
            let by = local.certificate_of(&certificate, run_key).map(|certificate| certificate.id());
            let handed = by.zip(secret.parse().ok());
            handed.ok_or_else(|| (DialError::NoPeer("it handed out no secret".into()), by))
        }
        Control::Refused(refused) => Err(local.believe(&refused, run_key)),
        _ => Err((DialError::NoPeer("it did not answer to an invitation".into()), None)),
    }
}

/// Hands out the secret of the group for a ticket, and closes the connection.
pub(crate) async fn hand_out(mut wire: Wire, local: &LocalPeer, secret: &Secret) {
    let handed = HandedSecret { certificate: local.proof(), secret: secret.to_text().to_string() };
    if wire.send(&Control::Secret(handed)).await.is_ok() {
        close_politely(&wire.stream).await;
    }
}

/// Makes the three flights of the dialler, on a second connection if the acceptor's group is at a higher level.
async fn dial(
    stream: TcpStream,
    local: &LocalPeer,
    secrets: &Secrets,
    expected: Option<PeerId>,
) -> Result<Wire, DialError> {
    let to = stream.peer_addr();
    let own = local.versions.own();
    match dial_with(own, stream, local, secrets, expected).await {
        Err(DialError::Version(theirs @ (LEVEL_2_VERSION | LEVEL_3_VERSION))) if own < theirs => {
            let stream = runtime::connect(to.map_err(broken)?).await.map_err(broken)?;
            runtime::prepare(&stream);
            dial_with(theirs, stream, local, secrets, expected).await
        }
        outcome => outcome,
    }
}

async fn dial_with(
    version: u16,
    stream: TcpStream,
    local: &LocalPeer,
    secrets: &Secrets,
    expected: Option<PeerId>,
) -> Result<Wire, DialError> {
    let preamble = Preamble { version, cipher: Cipher::fastest() };
    let (dialler, first) = Dialler::start(preamble, &local.group, secrets.first(), &local.run_key);
    (&stream).write_all(&first).await.map_err(broken)?;
    let start: [u8; PREAMBLE_BYTES] = read(&stream).await.map_err(|error| match error {
        // Versions without encryption hang up on the preamble.
        DialError::NoPeer(what) => DialError::NoPeer(format!("{what}; it may run an earlier version")),
        other => other,
    })?;
    match PlainRefusal::read(&start) {
        Some((PlainRefusal::Version, theirs)) => return Err(DialError::Version(theirs)),
        Some((PlainRefusal::NotLetIn, _)) => return Err(DialError::NotLetIn),
        Some((PlainRefusal::Busy, _)) => return Err(DialError::Busy),
        None => {}
    }
    let mut answer = [0; ANSWER_BYTES];
    let (known, rest) = answer.split_at_mut(PREAMBLE_BYTES);
    known.copy_from_slice(&start);
    (&stream).read_exact(rest).await.map_err(broken)?;
    let introduction = overlay::encode(&local.hello(expected, secrets)).expect("a hello is a few plain fields");
    let (channel, last) = dialler.finish(&answer, &introduction).map_err(foreign)?;
    (&stream).write_all(&last).await.map_err(broken)?;
    Ok(Wire { stream, channel: Box::new(channel) })
}

/// Makes the flights of the acceptor behind the first one, and returns the dialler's introduction.
async fn accept(stream: TcpStream, first: FirstFlight, local: &LocalPeer) -> Result<(Wire, Vec<u8>), DialError> {
    let (acceptor, answer) = first.answer(&local.run_key).map_err(foreign)?;
    (&stream).write_all(&answer).await.map_err(broken)?;
    let length = last_flight_length(read(&stream).await?).map_err(foreign)?;
    let mut last = vec![0; length];
    (&stream).read_exact(&mut last).await.map_err(broken)?;
    let (channel, introduction) = acceptor.finish(&last).map_err(foreign)?;
    Ok((Wire { stream, channel: Box::new(channel) }, introduction))
}

/// Says a few bytes to a stranger, and closes the connection.
async fn turn_away(mut stream: &TcpStream, refusal: &[u8]) {
    if stream.write_all(refusal).await.is_ok() {
        close_politely(stream).await;
    }
}

/// Returns the refusal that peers of version 4 and earlier understand. They framed their messages and did not encrypt
/// them: a nil id, the reason 0 (another version), and the version of this peer.
fn early_refusal() -> Vec<u8> {
    let mut frame = Vec::new();
    push_frame(&mut frame, Kind::Control, &[&1_u32.to_be_bytes(), &[0; 16], &[0; 4], &PROTOCOL_VERSION.to_be_bytes()]);
    frame
}

fn foreign(error: HandshakeError) -> DialError {
    DialError::NoPeer(error.to_string())
}

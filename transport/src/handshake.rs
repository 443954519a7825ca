//! Makes both ends of a new connection prove the group's secret and their identities.
//!
//! When host a dials host b, they exchange three flights of a Noise handshake, whose cryptography is in the crate
//! `secure`. Then they agree on whether to use the connection:
//!
//! 1. The first flight proves that a knows the secret. Checking it costs b only hashes ([`first_flight`]).
//! 2. Host b answers, and a's last flight brings its *hello*: its id, name and certificate ([`answer`]).
//! 3. Host b *consents* with its own hello, or refuses ([`consent`]). So it tells who it is only to a peer that has the
//!    secret.
//! 4. Host a decides that this connection is the link, or refuses. Without this step, two hosts that dial each other at
//!    once could each keep another connection (decision 1 in `docs/decisions`).
//!
//! [`introduce`] is the dialler's side of the first three steps. A newcomer with a one-time invitation proves its
//! ticket in place of the secret, and gets the secret in place of a hello ([`redeem`], [`hand_out`]).
//!
//! Nothing here has a time limit. The callers in `accept`, `dial` and `probe` set one. `docs/internals/links.md` has
//! the bytes.

use std::sync::Mutex;
use std::time::Instant;

use futures::{AsyncReadExt, AsyncWriteExt};
use overlay::{
    DialError, DialFailure, LEVEL_2_VERSION, LEVEL_3_VERSION, LEVEL_4_VERSION, PROTOCOL_VERSION, PeerId, Refusal,
};
use secure::{
    ANSWER_BYTES, Certificate, Cipher, Dialler, FirstFlight, HandshakeError, PREAMBLE_BYTES, PlainRefusal, Preamble,
    PreambleError, Secret, SecretId, Secrets, last_flight_length,
};

use crate::control::{Control, HandedSecret, Hello};
use crate::frame::{Kind, push_frame};
use crate::handshake_filter::{HandshakeFilter, Stranger};
use crate::local::{LocalPeer, ids};
use crate::lock::lock;
use crate::runtime::{self, TcpStream};
use crate::wire::{Wire, broken, close_politely, read};

/// A connection whose other end has proved who it is.
#[derive(Debug)]
pub(crate) struct Handshaken {
    pub(crate) wire: Wire,
    pub(crate) certificate: Certificate,
    pub(crate) hello: Hello,
    /// The secrets that this peer has listed in its own hello. An acceptor lists none until it consents.
    pub(crate) announced: Vec<SecretId>,
}

/// The reason why an accepted connection got no further than the dialler's hello.
#[derive(Debug)]
pub(crate) struct Rejection {
    pub(crate) error: DialError,
    /// The name that the other end gave, if its hello was readable.
    pub(crate) name: Option<String>,
}

impl From<DialError> for Rejection {
    fn from(error: DialError) -> Self {
        Self { error, name: None }
    }
}

/// Reads the first flight of a new connection, and turns strangers away: the acceptor's first step.
///
/// # Errors
///
/// The other end is no peer of this version, or has not proved the group's secret.
pub(crate) async fn first_flight(
    stream: &TcpStream,
    local: &LocalPeer,
    handshake_filter: &Mutex<HandshakeFilter>,
) -> Result<FirstFlight, DialError> {
    let from = stream.peer_addr().ok().map(|from| from.ip());
    let preamble = match local.versions.read(&read(stream).await?, from) {
        Ok(preamble) => preamble,
        Err(PreambleError::Version(theirs)) => {
            // This may be a current release that does not know the group's level yet, and dials again. If it does not,
            // `versions` warns.
            if matches!(theirs, PROTOCOL_VERSION | LEVEL_2_VERSION | LEVEL_3_VERSION)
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
    let checked = lock(handshake_filter).check(preamble, &flight, &local.group);
    match checked {
        Ok(first) => Ok(first),
        Err(Stranger::NotLetIn) => {
            turn_away(stream, &PlainRefusal::NotLetIn.to_bytes(PROTOCOL_VERSION)).await;
            Err(DialError::NotLetIn)
        }
        // Somebody may have recorded a member's first flight and sent it again. That gets no answer at all.
        Err(Stranger::Repeated) => Err(DialError::NoPeer("its first bytes came before".into())),
    }
}

/// Waits until this peer may answer one more first flight. Answers are costly, so their rate is limited.
pub(crate) async fn turn(handshake_filter: &Mutex<HandshakeFilter>) {
    loop {
        let next = lock(handshake_filter).poll_answer(Instant::now());
        let Some(next) = next else { return };
        runtime::sleep_until(next).await;
    }
}

/// Answers a first flight, and reads who dialled: the acceptor's second step.
///
/// # Errors
///
/// The other end is no peer, or this peer refused it and sent the reason.
pub(crate) async fn answer(stream: TcpStream, first: FirstFlight, local: &LocalPeer) -> Result<Handshaken, Rejection> {
    let (wire, introduction) = accept(stream, first, local).await?;
    let Ok(hello) = overlay::decode::<Hello>(&introduction) else {
        refuse(wire, local, Refusal::Malformed, None).await;
        return Err(DialError::Refused(Refusal::Malformed).into());
    };
    match local.judge(&hello, wire.channel.run_key) {
        Ok(certificate) => Ok(Handshaken { wire, certificate, hello, announced: Vec::new() }),
        Err(refusal) => {
            // If the dialler is an earlier process with this peer's identity, this peer's certificate proves that.
            refuse(wire, local, refusal, Some(&local.certificate)).await;
            Err(Rejection { error: DialError::Refused(refusal), name: Some(hello.peer.name) })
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
    handshaken.announced = ids(secrets);
    let wire = &mut handshaken.wire;
    wire.send(&Control::Hello(local.hello(None, secrets))).await?;
    match wire.receive().await? {
        Control::Up => Ok(handshaken),
        Control::Refused(refused) => Err(DialError::Refused(refused.reason)),
        _ => Err(DialError::NoPeer("a hello without a decision".into())),
    }
}

/// Sends the reason for a refusal, and closes the connection once the other end has had the chance to read it.
///
/// `later` is the certificate of a later process with the other end's identity. It is sent only with
/// [`Refusal::Outdated`], which nobody believes without that proof.
pub(crate) async fn refuse(mut wire: Wire, local: &LocalPeer, reason: Refusal, later: Option<&Certificate>) {
    let later = if reason == Refusal::Outdated { later } else { None };
    if wire.send(&Control::Refused(local.refused(reason, later))).await.is_ok() {
        close_politely(&wire.stream).await;
    }
}

/// Refuses a peer that the group has removed by the decision with the number `ban`, and closes the connection.
pub(crate) async fn refuse_removed(mut wire: Wire, local: &LocalPeer, ban: u64) {
    let refusal = Control::Refused(local.refused(Refusal::Barred, None));
    if wire.send(&refusal).await.is_ok() && wire.send(&Control::Ban(ban)).await.is_ok() {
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
    proof: &Secret,
    secrets: &Secrets,
    expected: Option<PeerId>,
) -> Result<Handshaken, DialFailure> {
    let mut wire = dial(stream, local, proof, secrets, expected).await.map_err(|error| (error, None))?;
    let run_key = wire.channel.run_key;
    match wire.receive().await.map_err(|error| (error, None))? {
        Control::Hello(hello) => match local.judge(&hello, run_key) {
            Ok(certificate) => Ok(Handshaken { wire, certificate, hello, announced: ids(secrets) }),
            Err(refusal) => {
                refuse(wire, local, refusal, Some(&local.certificate)).await;
                // A peer that sends a malformed hello has not proved its id.
                let proved_id = if refusal == Refusal::Malformed { None } else { Some(hello.peer.id) };
                Err((DialError::Refused(refusal), proved_id))
            }
        },
        Control::Refused(refused) => match local.believe(&refused, run_key) {
            (DialError::Refused(Refusal::Barred), by) => {
                // An acceptor of 0.1.6 ends the stream instead.
                let ban = if let Ok(Control::Ban(ban)) = wire.receive().await { Some(ban) } else { None };
                Err((DialError::Barred { ban }, by))
            }
            failure => Err(failure),
        },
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
    let mut wire = dial(stream, local, ticket.first(), ticket, None).await.map_err(|error| (error, None))?;
    let run_key = wire.channel.run_key;
    match wire.receive().await.map_err(|error| (error, None))? {
        Control::Secret(HandedSecret { certificate, secret }) => {
            let by = local.certificate_of(&certificate, run_key).map(|certificate| certificate.id());
            match (by, secret.parse::<Secret>()) {
                (Some(by), Ok(secret)) => Ok((by, secret)),
                _ => Err((DialError::NoPeer("it handed out no secret".into()), by)),
            }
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

/// Makes the dialler's side of the three flights. If the acceptor asks for a newer version that this release speaks
/// too, it starts again on a second connection (see `versions`).
async fn dial(
    stream: TcpStream,
    local: &LocalPeer,
    proof: &Secret,
    secrets: &Secrets,
    expected: Option<PeerId>,
) -> Result<Wire, DialError> {
    let to = stream.peer_addr();
    let own = local.versions.own();
    match dial_with(own, stream, local, proof, secrets, expected).await {
        Err(DialError::Version(theirs @ LEVEL_2_VERSION..=LEVEL_4_VERSION)) if own < theirs => {
            let stream = runtime::connect(to.map_err(broken)?).await.map_err(broken)?;
            runtime::prepare(&stream);
            dial_with(theirs, stream, local, proof, secrets, expected).await
        }
        outcome => outcome,
    }
}

/// Makes the dialler's side of the three flights, with one version of the protocol.
async fn dial_with(
    version: u16,
    stream: TcpStream,
    local: &LocalPeer,
    proof: &Secret,
    secrets: &Secrets,
    expected: Option<PeerId>,
) -> Result<Wire, DialError> {
    let preamble = Preamble { version, cipher: Cipher::fastest() };
    let (dialler, first) = Dialler::start(preamble, &local.group, proof, &local.run_key);
    (&stream).write_all(&first).await.map_err(broken)?;
    // A refusal is shorter than an answer, so only that much is read at first.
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
    let (channel, last) = dialler.finish(&answer, &introduction).map_err(no_peer)?;
    (&stream).write_all(&last).await.map_err(broken)?;
    Ok(Wire { stream, channel: Box::new(channel) })
}

/// Answers the first flight and reads the last. Returns the connection and the dialler's hello, still encoded.
async fn accept(stream: TcpStream, first: FirstFlight, local: &LocalPeer) -> Result<(Wire, Vec<u8>), DialError> {
    let (acceptor, answer) = first.answer(&local.run_key).map_err(no_peer)?;
    (&stream).write_all(&answer).await.map_err(broken)?;
    let length = last_flight_length(read(&stream).await?).map_err(no_peer)?;
    let mut last = vec![0; length];
    (&stream).read_exact(&mut last).await.map_err(broken)?;
    let (channel, introduction) = acceptor.finish(&last).map_err(no_peer)?;
    Ok((Wire { stream, channel: Box::new(channel) }, introduction))
}

/// Says a few bytes to a stranger, and closes the connection.
async fn turn_away(mut stream: &TcpStream, refusal: &[u8]) {
    if stream.write_all(refusal).await.is_ok() {
        close_politely(stream).await;
    }
}

/// Returns the refusal that peers of protocol version 4 and earlier understand, which is a frame without encryption.
fn early_refusal() -> Vec<u8> {
    let message_is_refusal = 1_u32.to_be_bytes();
    let nil_id = [0; 16];
    let reason_is_version = [0; 4];
    let own_version = PROTOCOL_VERSION.to_be_bytes();
    let mut frame = Vec::new();
    push_frame(&mut frame, Kind::Control, &[&message_is_refusal, &nil_id, &reason_is_version, &own_version]);
    frame
}

fn no_peer(error: HandshakeError) -> DialError {
    DialError::NoPeer(error.to_string())
}

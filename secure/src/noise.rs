//! The handshake of a link, by the Noise framework: `XXpsk0` with X25519 and SHA-256. Bytes go in, and bytes come out.
//!
//! ```text
//!  dialler                                                        acceptor
//!     |-- preamble (12)  gate (16)  e (32)  tag (16) -------------->|    76 bytes
//!     |<- e (32)  s (32 + 16)  tag (16) ----------------------------|    96 bytes
//!     |-- length (2)  s (32 + 16)  introduction  tag (16) --------->|    at most 1,202 bytes
//! ```
//!
//! `e` is a new X25519 key of each end, and `s` its run key. The group's secret is part of all keys from the first
//! flight on. The gate proves the secret by one hash, so a stranger costs the acceptor no computation on curves.
//!
//! No other file names snow. snow does not erase its keys: they stay in memory until something overwrites them.

mod preamble;
#[cfg(test)]
mod tests;

use snow::{Builder, HandshakeState};
use subtle::ConstantTimeEq;
use zeroize::Zeroizing;

pub use self::preamble::{PREAMBLE_BYTES, PlainRefusal, Preamble, PreambleError};
use crate::crypto::{Cipher, RunKey, TAG_BYTES, hmac};
use crate::record::{Opener, Sealer};
use crate::secret::{Secret, SecretId};

/// The length of a public key, in bytes.
const KEY_BYTES: usize = 32;

/// The length of the gate, in bytes: enough that nobody guesses it.
const GATE_BYTES: usize = 16;

/// The length of the dialler's first flight behind the preamble, in bytes.
pub const FIRST_FLIGHT_BYTES: usize = GATE_BYTES + KEY_BYTES + TAG_BYTES;

/// The length of the acceptor's flight, in bytes.
pub const ANSWER_BYTES: usize = KEY_BYTES + KEY_BYTES + TAG_BYTES + TAG_BYTES;

/// The longest last flight behind its length, in bytes: a certificate and a hello with room to grow.
const MAX_LAST_BYTES: usize = 1200;

/// The last flight without an introduction, in bytes.
const MIN_LAST_BYTES: usize = KEY_BYTES + TAG_BYTES + TAG_BYTES;

/// The longest introduction, in bytes.
pub const MAX_INTRODUCTION_BYTES: usize = MAX_LAST_BYTES - MIN_LAST_BYTES;

/// The reasons why a handshake ends without a link.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum HandshakeError {
    /// The other end has another secret or group, or somebody changed the flight on its way.
    #[error("the other end has another secret or group")]
    Forged,
    /// No flight has this length.
    #[error("a flight of {0} bytes, not {MIN_LAST_BYTES} to {MAX_LAST_BYTES}")]
    Length(usize),
}

/// The result of a handshake: an encrypted channel to the owner of a run key.
#[derive(Debug)]
pub struct Channel {
    /// The half that sends.
    pub sealer: Sealer,
    /// The half that receives.
    pub opener: Opener,
    /// The other end's public run key. The certificate that the other end shows must name the same key.
    pub run_key: [u8; 32],
    /// The secret that let the dialler in. A member replaces the link when it no longer accepts this secret.
    pub secret: SecretId,
    /// The hash of all flights. Both ends have it, and no other link does.
    pub hash: [u8; 32],
}

/// The dialling end of a handshake.
pub struct Dialler(Handshake);

impl Dialler {
    /// Begins a handshake, and returns the first flight.
    pub fn start(preamble: Preamble, group: &str, secret: &Secret, run_key: &RunKey) -> (Self, Vec<u8>) {
        let prologue = preamble.prologue(group);
        Self::begin(preamble, &prologue, secret, builder(preamble.cipher, &prologue, secret, run_key))
    }

    fn begin(preamble: Preamble, prologue: &[u8], secret: &Secret, builder: Builder<'_>) -> (Self, Vec<u8>) {
        let mut state = Box::new(builder.build_initiator().expect("a dialler needs no more than a run key"));
        let mut message = [0; KEY_BYTES + TAG_BYTES];
        state.write_message(&[], &mut message).expect("the buffer fits, and the system has random bytes");
        let flight = [&preamble.to_bytes()[..], &gate(secret, prologue, &message), &message].concat();
        (Self(Handshake { state, cipher: preamble.cipher, secret: secret.id() }), flight)
    }

    /// Reads the acceptor's flight, and returns the channel and the last flight, which carries `introduction`.
    ///
    /// # Errors
    ///
    /// The acceptor does not have the secret, or the introduction is longer than [`MAX_INTRODUCTION_BYTES`].
    pub fn finish(
        self,
        answer: &[u8; ANSWER_BYTES],
        introduction: &[u8],
    ) -> Result<(Channel, Vec<u8>), HandshakeError> {
        let Self(mut handshake) = self;
        handshake.state.read_message(answer, &mut []).map_err(|_| HandshakeError::Forged)?;
        let length = MIN_LAST_BYTES + introduction.len();
        let prefix = u16::try_from(length).map_err(|_| HandshakeError::Length(length))?.to_be_bytes();
        let mut message = vec![0; last_flight_length(prefix)?];
        handshake.state.write_message(introduction, &mut message).expect("the buffer fits the last message");
        Ok((handshake.into_channel(), [&prefix[..], &message].concat()))
    }
}

/// The first flight of a dialler that has proved a secret. So far it has cost the acceptor one hash for each secret.
pub struct FirstFlight {
    preamble: Preamble,
    prologue: Vec<u8>,
    secret: Secret,
    flight: [u8; FIRST_FLIGHT_BYTES],
}

impl FirstFlight {
    /// Checks the bytes behind the preamble. Returns `None` unless the dialler has one of the secrets
    /// and the same group. The time that this takes does not depend on how close a guess came.
    pub fn check<'a>(
        preamble: Preamble,
        flight: &[u8; FIRST_FLIGHT_BYTES],
        group: &str,
        secrets: impl IntoIterator<Item = &'a Secret>,
    ) -> Option<Self> {
        let prologue = preamble.prologue(group);
        let (theirs, message) = flight.split_at(GATE_BYTES);
        let proved = |secret: &&Secret| bool::from(gate(secret, &prologue, message).ct_eq(theirs));
        // `last` tries every secret, also behind the right one.
        let secret = secrets.into_iter().filter(proved).last()?.clone();
        Some(Self { preamble, prologue, secret, flight: *flight })
    }

    /// Returns the proof of the secret. No two honest handshakes have the same one.
    pub fn gate(&self) -> [u8; GATE_BYTES] {
        *self.flight.first_chunk().expect("a flight begins with its gate")
    }

    /// Returns the acceptor's flight. This computes on curves, so it costs hundreds of times as much as the check.
    ///
    /// # Errors
    ///
    /// The first flight was changed on its way.
    pub fn answer(self, run_key: &RunKey) -> Result<(Acceptor, [u8; ANSWER_BYTES]), HandshakeError> {
        self.reply(builder(self.preamble.cipher, &self.prologue, &self.secret, run_key))
    }

    fn reply(&self, builder: Builder<'_>) -> Result<(Acceptor, [u8; ANSWER_BYTES]), HandshakeError> {
        let mut state = Box::new(builder.build_responder().expect("an acceptor needs no more than a run key"));
        state.read_message(&self.flight[GATE_BYTES..], &mut []).map_err(|_| HandshakeError::Forged)?;
        let mut answer = [0; ANSWER_BYTES];
        state.write_message(&[], &mut answer).expect("the buffer fits, and the system has random bytes");
        Ok((Acceptor(Handshake { state, cipher: self.preamble.cipher, secret: self.secret.id() }), answer))
    }
}

/// The accepting end of a handshake, behind its answer.
pub struct Acceptor(Handshake);

impl Acceptor {
    /// Reads the last flight behind its length, and returns the channel and the dialler's introduction.
    ///
    /// # Errors
    ///
    /// The dialler did not make the first flight itself, or somebody changed one of the flights.
    pub fn finish(self, flight: &[u8]) -> Result<(Channel, Vec<u8>), HandshakeError> {
        let Self(mut handshake) = self;
        let mut introduction = vec![0; flight.len()];
        let length = handshake.state.read_message(flight, &mut introduction).map_err(|_| HandshakeError::Forged)?;
        introduction.truncate(length);
        Ok((handshake.into_channel(), introduction))
    }
}

/// Returns the length of the last flight behind these two bytes.
///
/// # Errors
///
/// No last flight has this length.
pub fn last_flight_length(prefix: [u8; 2]) -> Result<usize, HandshakeError> {
    let length = u16::from_be_bytes(prefix).into();
    if (MIN_LAST_BYTES..=MAX_LAST_BYTES).contains(&length) { Ok(length) } else { Err(HandshakeError::Length(length)) }
}

/// A handshake under way. It is boxed so that moving it leaves no copies of its keys.
struct Handshake {
    state: Box<HandshakeState>,
    cipher: Cipher,
    secret: SecretId,
}

impl Handshake {
    fn into_channel(mut self) -> Channel {
        let (dialler, acceptor) = self.state.dangerously_get_raw_split();
        let dialler = Zeroizing::new(dialler);
        let acceptor = Zeroizing::new(acceptor);
        let (ours, theirs) = if self.state.is_initiator() { (dialler, acceptor) } else { (acceptor, dialler) };
        let run_key = self.state.get_remote_static().and_then(|key| key.try_into().ok());
        Channel {
            sealer: Sealer::new(self.cipher, &ours),
            opener: Opener::new(self.cipher, &theirs),
            run_key: run_key.expect("both ends of a whole handshake know each other's key"),
            secret: self.secret,
            hash: self.state.get_handshake_hash().try_into().expect("SHA-256 has 32 bytes"),
        }
    }
}

/// Returns the proof that the sender of the message, which begins with its new key, has the secret and the group.
fn gate(secret: &Secret, prologue: &[u8], message: &[u8]) -> [u8; GATE_BYTES] {
    let hash = hmac(secret.gate(), &[prologue, &message[..KEY_BYTES]]);
    *hash.first_chunk().expect("a gate is half a hash")
}

fn builder<'a>(cipher: Cipher, prologue: &'a [u8], secret: &'a Secret, run_key: &'a RunKey) -> Builder<'a> {
    let name = match cipher {
        Cipher::AesGcm => "Noise_XXpsk0_25519_AESGCM_SHA256",
        Cipher::ChaChaPoly => "Noise_XXpsk0_25519_ChaChaPoly_SHA256",
    };
    let builder = Builder::new(name.parse().expect("snow knows both patterns")).psk(0, secret.psk());
    let builder = builder.and_then(|builder| builder.prologue(prologue)?.local_private_key(run_key.private()));
    builder.expect("each parameter is set once")
}

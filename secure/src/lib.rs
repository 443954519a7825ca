//! Encrypted links between the members of a group, without a socket.
//!
//! This crate is internal to Folkmoot, and may change with any release. Programs use the crate `folkmoot`.
//!
//! The crate opens no connection, reads no clock and keeps nothing on disk. Bytes go in, and bytes come out. Its only
//! source of chance is the operating system, for keys.
//!
//! - [`Secrets`]: who is let in. [`Invitation`] is the line that brings a secret to a newcomer
//! - [`Identity`]: who a peer is. A [`Certificate`] binds one run of the peer, and its [`RunKey`], to that identity
//! - [`Dialler`], [`FirstFlight`], [`Acceptor`]: the handshake, which yields a [`Channel`]
//! - [`Sealer`], [`Opener`]: the records that carry frames over a link
//! - [`RelayKeys`]: messages that other peers pass on and cannot read
//! - [`SeenFlights`], [`HandshakeBudget`]: what a stranger can cost
//!
//! `docs/internals/links.md` has all bytes, and reasons for them.
//!
//! # Where to read
//!
//! - **Who is let in:** `secret` is one secret of a group, and `secrets` all that a member accepts. `invite` brings one
//!   to a newcomer. `text` and `words` write them in forms that people can copy or dictate.
//! - **Who a peer is:** `identity` has its lasting key, and `certificate` binds one run of the peer to that key.
//! - **Making a link:** `noise` has the handshake. `seen` recognises a first flight that is replayed, and `budget`
//!   limits how many are answered.
//! - **Sending:** `record` encrypts the frames on a link, and `relay` seals the messages that other peers pass on.
//! - **Underneath:** `crypto` has the ciphers, hashes, signatures and random bytes, and `field` the texts within
//!   messages.
//!
//! # Example
//!
//! Alice dials Bob. Her certificate travels in the last flight, and his in the first record.
//!
//! ```
//! use overlay::Incarnation;
//! use secure::{Certificate, Cipher, Dialler, FirstFlight, Identity, Opened, Preamble, RunKey, Secret, Secrets};
//!
//! let secrets = Secrets::new(Secret::random());
//! let [(alice, alices), (bob, bobs)] = [Identity::random(), Identity::random()].map(|identity| {
//!     let run_key = RunKey::random();
//!     let certificate = identity.certify("ops", Incarnation(1), &run_key);
//!     (run_key, certificate)
//! });
//!
//! // Alice begins, and Bob first checks that she has the secret.
//! let preamble = Preamble { version: 5, cipher: Cipher::fastest() };
//! let (dialler, first) = Dialler::start(preamble, "ops", secrets.first(), &alice);
//! let (start, rest) = first.split_first_chunk().unwrap();
//! let preamble = Preamble::read(start, 5).unwrap();
//! let first = FirstFlight::check(preamble, rest.try_into().unwrap(), "ops", &secrets).expect("she has the secret");
//!
//! // Both finish, and each knows the run key of the other.
//! let (acceptor, answer) = first.answer(&bob).unwrap();
//! let (mut hers, last) = dialler.finish(&answer, alices.as_bytes()).unwrap();
//! let (mut his, introduction) = acceptor.finish(&last[2..]).unwrap();
//! let certificate = Certificate::check(&introduction, "ops").unwrap();
//! assert!(certificate.run_key() == his.run_key && certificate.id() == alices.id());
//!
//! // Frames travel in records.
//! let mut stream = Vec::new();
//! his.sealer.seal(&[bobs.as_bytes()], &mut stream);
//! let frames = hers.opener.open_next(&mut stream, &mut Opened::default()).unwrap();
//! assert_eq!(frames, Some(&bobs.as_bytes()[..]));
//! ```

mod budget;
mod certificate;
#[cfg(folkmoot_clear)]
mod clear;
mod crypto;
mod field;
#[cfg(any(test, fuzzing))]
pub mod fuzz;
mod identity;
mod invite;
mod noise;
mod record;
mod relay;
mod roll;
mod secret;
mod secrets;
mod seen;
mod text;
mod words;

pub use crate::budget::{HandshakeBudget, TokenBucket};
pub use crate::certificate::{CERTIFICATE_BYTES, Certificate, CertificateError};
pub use crate::crypto::{Cipher, RunKey};
pub use crate::identity::Identity;
pub use crate::invite::{Invitation, InviteError};
pub use crate::noise::{
    ANSWER_BYTES, Acceptor, Channel, Dialler, FIRST_FLIGHT_BYTES, FirstFlight, HandshakeError, MAX_INTRODUCTION_BYTES,
    PREAMBLE_BYTES, PlainRefusal, Preamble, PreambleError, last_flight_length,
};
pub use crate::record::{
    LENGTH_BYTES, MAX_FRAMES_BYTES, MAX_RECORD_BYTES, Opened, Opener, RecordError, Sealer, record_length,
};
pub use crate::relay::{RelayError, RelayKeys, SEAL_BYTES};
pub use crate::roll::Roll;
pub use crate::secret::{Secret, SecretId, SecretIdError};
pub use crate::secrets::{MAX_SECRET_FILE_BYTES, Secrets, SecretsError};
pub use crate::seen::SeenFlights;
pub use crate::text::{TextError, hex, is_confidential};
pub use crate::words::WordsError;
/// Bytes as letters and digits, for other texts that must hold some.
pub mod base32 {
    pub use crate::text::{decode, encode};
}

/// A value that disappears from memory when it drops: for texts that hold keys.
pub use zeroize::Zeroizing;

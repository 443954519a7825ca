//! The sealing of relayed messages from end to end: a peer on the way can drop or delay them, and nothing else.
//!
//! If hosts a and b have no link, host c passes their messages on, and the encryption of each link ends at c. So a also
//! encrypts each message for b, with a key that the two derive from the run keys in their certificates. Messages may be
//! lost or overtake each other on the way, so each carries its number, by which b also rejects a repeat.
//!
//! ```text
//! +-----------------+---------------------+----------+
//! | number (8 B)    | message, encrypted  | tag      |
//! | network order)  |                     | (16 B)   |
//! +-----------------+---------------------+----------+
//! ```

mod window;

use std::collections::BTreeMap;

use overlay::PeerId;

use self::window::Window;
use crate::certificate::Certificate;
use crate::crypto::{Cipher, Key, RunKey, TAG_BYTES, derive, sha256};

/// The bytes that sealing adds to a message.
pub const SEAL_BYTES: usize = NUMBER_BYTES + TAG_BYTES;

const NUMBER_BYTES: usize = 8;

/// The reasons to drop a relayed message.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum RelayError {
    /// The message is not one that its sender sealed for this run, or somebody changed it.
    #[error("a relayed message that its sender did not seal")]
    Forged,
    /// The message came before, or so many later ones did that nobody can tell.
    #[error("a relayed message that came before")]
    Repeated,
}

/// The keys of one run for messages that other peers pass on.
#[derive(Debug)]
pub struct RelayKeys {
    run_key: RunKey,
    certificate: Certificate,
    pairs: BTreeMap<PeerId, Pair>,
    /// The number from which new pairs count. It is above all numbers of forgotten pairs, whose keys may come back.
    next_number: u64,
}

/// The two directions between this run and one other.
#[derive(Debug)]
struct Pair {
    theirs: Certificate,
    sending: Key,
    next_number: u64,
    receiving: Key,
    received: Window,
}

impl RelayKeys {
    /// Creates the table of a run. `certificate` is the run's own.
    pub fn new(run_key: RunKey, certificate: Certificate) -> Self {
        Self { run_key, certificate, pairs: BTreeMap::new(), next_number: 0 }
    }

    /// Seals a message for another run. `kind` is the kind of its frame, which nobody can change either.
    pub fn seal(&mut self, to: &Certificate, kind: u8, message: &[u8]) -> Vec<u8> {
        let context = context(&self.certificate, to, kind);
        let pair = self.pair(to);
        let number = pair.next_number;
        pair.next_number += 1;
        let mut sealed = Vec::with_capacity(message.len() + SEAL_BYTES);
        sealed.extend_from_slice(&number.to_be_bytes());
        sealed.extend_from_slice(message);
        let tag = pair.sending.seal(number, &context, &mut sealed[NUMBER_BYTES..]);
        sealed.extend_from_slice(&tag);
        sealed
    }

    /// Opens a message that another run sealed for this one.
    ///
    /// # Errors
    ///
    /// The message is forged or came before. The receiver drops it.
    pub fn open(&mut self, from: &Certificate, kind: u8, mut sealed: Vec<u8>) -> Result<Vec<u8>, RelayError> {
        let context = context(from, &self.certificate, kind);
        let number = u64::from_be_bytes(*sealed.first_chunk().ok_or(RelayError::Forged)?);
        let pair = self.pair(from);
        if !pair.received.is_new(number) {
            return Err(RelayError::Repeated);
        }
        let opened = pair.receiving.open_within(number, &context, &mut sealed, NUMBER_BYTES);
        sealed.truncate(opened.ok_or(RelayError::Forged)?);
        pair.received.insert(number);
        Ok(sealed)
    }

    /// Returns the keys between this run and another. They are made at the first use.
    fn pair(&mut self, theirs: &Certificate) -> &mut Pair {
        let id = theirs.id();
        if self.pairs.get(&id).is_some_and(|pair| pair.theirs != *theirs) {
            self.forget(id);
        }
        self.pairs.entry(id).or_insert_with(|| Pair::new(&self.run_key, &self.certificate, theirs, self.next_number))
    }

    /// Drops the keys for a peer, about 1 KiB. If the same run comes back, what somebody has recorded of its messages
    /// could come a second time. So this is for peers that have long been gone.
    pub fn forget(&mut self, id: PeerId) {
        if let Some(pair) = self.pairs.remove(&id) {
            self.next_number = self.next_number.max(pair.next_number);
        }
    }
}

impl Pair {
    fn new(run_key: &RunKey, ours: &Certificate, theirs: &Certificate, next_number: u64) -> Self {
        let secret = run_key.agree(theirs.run_key());
        let key = |from: &Certificate, to: &Certificate| {
            let salt = sha256(&[from.as_bytes(), to.as_bytes()]);
            Key::new(Cipher::AesGcm, &derive(&*secret, &salt, b"folkmoot relay v1"))
        };
        Self {
            theirs: theirs.clone(),
            sending: key(ours, theirs),
            next_number,
            receiving: key(theirs, ours),
            received: Window::default(),
        }
    }
}

/// Returns the part of a frame's header that nobody may change on the way: all of it but the links that are left.
fn context(from: &Certificate, to: &Certificate, kind: u8) -> Vec<u8> {
    let sender = from.id().uuid();
    let receiver = to.id().uuid();
    [&sender.as_bytes()[..], &from.incarnation().0.to_be_bytes(), receiver.as_bytes(), &[kind]].concat()
}

#[cfg(test)]
mod tests;

//! The least that encryption costs: AES-256-GCM on records of 16 KiB, and nothing around it.
//!
//! A record is its length (u32, little-endian), as many encrypted bytes, and their tag. Keys and numbers are known to
//! everybody: this protects nothing.

use ring::aead::{AES_256_GCM, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};

/// The most bytes in one record.
const RECORD_BYTES: usize = 16 * 1024;

const LENGTH_BYTES: usize = 4;

const TAG_BYTES: usize = 16;

/// One direction of a connection.
pub(crate) struct Direction {
    key: LessSafeKey,
    records: u64,
}

impl Direction {
    /// The direction from one member to another.
    pub(crate) fn new(from: u16, to: u16) -> Self {
        let mut key = [7; 32];
        key[..2].copy_from_slice(&from.to_le_bytes());
        key[2..4].copy_from_slice(&to.to_le_bytes());
        let key = UnboundKey::new(&AES_256_GCM, &key).expect("a key has 32 bytes");
        Self { key: LessSafeKey::new(key), records: 0 }
    }

    /// Appends records with these bytes to `out`.
    pub(crate) fn seal(&mut self, bytes: &[u8], out: &mut Vec<u8>) {
        for record in bytes.chunks(RECORD_BYTES) {
            out.extend_from_slice(&(record.len() as u32).to_le_bytes());
            let start = out.len();
            out.extend_from_slice(record);
            let nonce = self.next_nonce();
            let tag = self.key.seal_in_place_separate_tag(nonce, Aad::empty(), &mut out[start..]);
            out.extend_from_slice(tag.expect("a record is short").as_ref());
        }
    }

    /// Decrypts the whole records that begin at `sealed`, and moves their bytes to the start of `buffer`. Returns the
    /// end of these bytes, and the start of the record that has not wholly arrived.
    ///
    /// # Panics
    ///
    /// A record is not the next one of the other end.
    pub(crate) fn open(&mut self, buffer: &mut [u8], mut sealed: usize) -> (usize, usize) {
        let mut opened = 0;
        while let Some(length) = buffer[sealed..].first_chunk::<LENGTH_BYTES>() {
            let start = sealed + LENGTH_BYTES;
            let end = start + u32::from_le_bytes(*length) as usize + TAG_BYTES;
            let Some(record) = buffer.get_mut(opened..end) else { break };
            let nonce = self.next_nonce();
            let bytes = self.key.open_within(nonce, Aad::empty(), record, start - opened..);
            opened += bytes.expect("the other end has sealed this record").len();
            sealed = end;
        }
        (opened, sealed)
    }

    fn next_nonce(&mut self) -> Nonce {
        let mut nonce = [0; NONCE_LEN];
        nonce[..8].copy_from_slice(&self.records.to_le_bytes());
        self.records += 1;
        Nonce::assume_unique_for_key(nonce)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bytes_come_out_as_they_went_in_however_they_arrive() {
        let bytes: Vec<_> = (0..50_000_u32).map(|number| number as u8).collect();
        let (mut sender, mut receiver) = (Direction::new(1, 2), Direction::new(1, 2));
        let mut sent = Vec::new();
        sender.seal(&bytes, &mut sent);
        assert_eq!(sent.len(), bytes.len() + 4 * (LENGTH_BYTES + TAG_BYTES), "four records");
        assert!(!sent.windows(16).any(|window| window == &bytes[..16]), "they are encrypted");
        let (mut received, mut waiting) = (Vec::new(), Vec::new());
        for part in sent.chunks(9_999) {
            waiting.extend_from_slice(part);
            let (opened, sealed) = receiver.open(&mut waiting, 0);
            received.extend_from_slice(&waiting[..opened]);
            waiting.drain(..sealed);
        }
        assert_eq!((received, waiting), (bytes, Vec::new()));
    }
}

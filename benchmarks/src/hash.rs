//! The floor of ordered throughput: each member computes the log's running hash once per entry, and nothing else.

use std::hint::black_box;
use std::thread;
use std::time::{Duration, Instant};

use group::Timestamp;
use group::body::{Body, Line};
use ring::digest::{SHA256, SHA256_OUTPUT_LEN, digest};

use crate::fleet::MEMBERS;
use crate::machine;

/// The bytes of an entry before its body's length: kind, id, Lamport time, last confirmed index and number of heads.
/// The messages of a lone sender have no heads.
const STAMP_BYTES: usize = 1 + 24 + 8 + 8 + 8;

/// The bytes of an entry after its body: the author's peer and run, and the mark that it is not a user.
const AUTHOR_BYTES: usize = 16 + 8 + 1;

/// The number of hashes between two looks at the clock.
const BATCH: u32 = 256;

/// Hashes for `span`, and returns the deliveries a second that this allows for texts of `size` bytes from one sender.
pub(crate) fn deliveries_per_second(size: usize, span: Duration) -> f64 {
    // A running hash is sequential, so a member cannot use more than one core for it.
    let cores = machine::cores().min(usize::from(MEMBERS));
    let began = Instant::now();
    let threads: Vec<_> = (0..cores).map(|_| thread::spawn(move || hash_until(size, began + span))).collect();
    let hashes: u64 = threads.into_iter().map(|thread| thread.join().expect("hashing does not panic")).sum();
    // Every member hashes a message, and all but its sender count it as a delivery.
    let messages = hashes as f64 / f64::from(MEMBERS);
    messages * f64::from(MEMBERS - 1) / began.elapsed().as_secs_f64()
}

/// Returns the number of entries that it has hashed.
fn hash_until(size: usize, deadline: Instant) -> u64 {
    let mut input = input(&body(size));
    let mut hashes = 0;
    while Instant::now() < deadline {
        for _ in 0..BATCH {
            advance(black_box(input.as_mut_slice()));
        }
        hashes += u64::from(BATCH);
    }
    hashes
}

/// Replaces the hash at the start of the input with the next one.
fn advance(input: &mut [u8]) {
    let hash = digest(&SHA256, input);
    input[..SHA256_OUTPUT_LEN].copy_from_slice(hash.as_ref());
}

/// Returns what the log hashes for a message: the previous hash, and then the entry.
fn input(body: &[u8]) -> Vec<u8> {
    let mut input = vec![0; SHA256_OUTPUT_LEN + STAMP_BYTES];
    input.extend_from_slice(&(body.len() as u64).to_be_bytes());
    input.extend_from_slice(body);
    input.extend_from_slice(&[0; AUTHOR_BYTES]);
    input
}

/// Returns the body of a message from the first member.
fn body(size: usize) -> Vec<u8> {
    let name = "m0".parse().expect("this is a valid name");
    let line = Line { name, sent_at: Timestamp::default(), text: "x".repeat(size) };
    overlay::encode(&Body::Line(line)).expect("the benchmark's messages are short")
}

#[cfg(test)]
mod tests {
    use history::{Author, Entry, LogRecord, MessageId, RunningHash};

    use super::*;

    #[test]
    fn the_floor_computes_the_running_hash_of_the_log() {
        let id: MessageId = "00000000-0000-0000-0000-000000000000:0".parse().unwrap();
        let author = Some(Author::new(id.session.uuid(), 0));
        for size in [64, 1024] {
            let say = LogRecord { id, lamport: 0, after: None, heads: Vec::new(), body: body(size).into(), author };
            let mut input = input(&say.body);
            advance(&mut input);
            advance(&mut input);
            let entry = Entry::<u8>::Record(say);
            let expected = RunningHash::default().then(&entry).then(&entry);
            assert_eq!(&input[..SHA256_OUTPUT_LEN], expected.bytes().as_slice());
        }
    }
}

//! A member that sends any message with any content.
//!
//! It runs the normal protocol, but often corrupts what it sends, and replays others' messages as its own. The honest
//! members may then disagree, but must not panic, exceed their bounds or leave.

use bytes::Bytes;
use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};

use crate::sim::payload::Frame;

/// The number of messages that it remembers, to send them again.
const REMEMBERED: usize = 512;

/// The hostile member.
#[derive(Debug)]
pub(super) struct Hostile {
    random: SmallRng,
    heard: Vec<Frame>,
}

impl Hostile {
    pub(super) fn new(seed: u64) -> Self {
        Self { random: SmallRng::seed_from_u64(seed), heard: Vec::new() }
    }

    /// Returns what it sends instead of a message: the message, changed or not, and some others.
    pub(super) fn instead_of(&mut self, message: Frame) -> Vec<Frame> {
        // It stays a member, so most of what it has to say gets through.
        let frame = if self.random.random_bool(0.2) { self.corrupt(&message.bytes) } else { message.bytes };
        let mut sent = vec![Frame { bytes: frame, ..message }];
        for _ in 0..self.random.random_range(0..4) {
            let other = self.any();
            let frame = if self.random.random_bool(0.8) { self.corrupt(&other.bytes) } else { other.bytes };
            sent.push(Frame { bytes: frame, ..other });
        }
        sent
    }

    /// Remembers a message for replay, evicting a random one when full.
    pub(super) fn record(&mut self, heard: Frame) {
        if self.heard.len() < REMEMBERED {
            self.heard.push(heard);
        } else {
            let at = self.random.random_range(0..REMEMBERED);
            self.heard[at] = heard;
        }
    }

    fn any(&mut self) -> Frame {
        let at = self.random.random_range(0..self.heard.len());
        self.heard[at].clone()
    }

    /// Changes some of a message: numbers, ids, parts of other messages, its length.
    fn corrupt(&mut self, frame: &Bytes) -> Bytes {
        let mut frame = frame.to_vec();
        for _ in 0..self.random.random_range(1..4) {
            let at = self.random.random_range(1..frame.len());
            let room = frame.len() - at;
            match self.random.random_range(0..8) {
                0 => frame.truncate(at + 1),
                1 => frame[at] = self.random.random(),
                2 => frame[at] = frame[at].wrapping_add(1),
                3 => frame[at] = frame[at].wrapping_sub(1),
                4 if room >= 8 => {
                    let number = [0, 1, u64::MAX, u64::MAX - 1, 1 << 63, 1 << 39][self.random.random_range(0..6)];
                    frame[at..at + 8].copy_from_slice(&number.to_be_bytes());
                }
                _ => {
                    let other = self.any().bytes;
                    let length = [8, 16, 24][self.random.random_range(0..3)];
                    if room >= length && other.len() >= length {
                        let from = self.random.random_range(0..=other.len() - length);
                        frame[at..at + length].copy_from_slice(&other[from..from + length]);
                    }
                }
            }
        }
        frame.into()
    }
}

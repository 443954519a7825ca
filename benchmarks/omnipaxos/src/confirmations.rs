//! The times from appending entries until they are decided.

use std::collections::VecDeque;
use std::mem;
use std::time::Duration;

use crate::bench::clock::now_ns;
use crate::bench::contract::Go;
use crate::bench::report::Report;

/// The wait after which an entry counts as dropped by a change of leader. The benchmark would wait for minutes.
const PATIENCE: Duration = Duration::from_secs(5);

/// The entries of one order to append. Times are in nanoseconds.
pub struct Confirmations {
    order: Go,
    began: u64,
    /// When each undecided entry was appended, oldest first.
    undecided: VecDeque<u64>,
    taken: Vec<u64>,
}

impl Confirmations {
    pub fn new(order: Go) -> Self {
        Self { order, began: now_ns(), undecided: VecDeque::new(), taken: Vec::new() }
    }

    pub fn note_appended(&mut self) {
        self.undecided.push_back(now_ns());
    }

    /// Notes that the oldest entry is decided, and reports the phase after its last entry.
    pub fn note_decided(&mut self) {
        let Some(appended) = self.undecided.pop_front() else { return };
        self.taken.push(now_ns() - appended);
        if self.taken.len() == self.order.n as usize {
            let phase = self.order.phase;
            println!("{}", Report::latency(phase, mem::take(&mut self.taken)));
            println!("{}", Report::Sent { phase, began: self.began, ended: now_ns() });
        }
    }

    /// Returns the most entries in flight at once.
    pub fn window(&self) -> u32 {
        self.order.rate
    }

    pub fn is_stuck(&self) -> bool {
        self.undecided.front().is_some_and(|appended| Duration::from_nanos(now_ns() - appended) > PATIENCE)
    }
}

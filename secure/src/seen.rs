//! Recognises a replay of a handshake's opening message, its *first flight*.
//!
//! Answering a first flight costs computation on curves, so the flight must carry a *gate*: 16 bytes of a keyed hash
//! that prove the group's secret. A stranger cannot make one, but could record Ana's and send it a thousand times. The
//! gate differs for each handshake, so remembering the recent ones is enough to recognise such copies.

use std::collections::{BTreeSet, VecDeque};

/// The most remembered flights: those of 16 seconds at the highest rate of handshakes.
const MAX_SEEN: usize = 4096;

/// The first flights that an acceptor has answered.
///
/// Anybody on the way can record a first flight and send it again. The copy passes the gate, but its sender cannot
/// finish the handshake. So the acceptor closes it without the cost of an answer.
#[derive(Debug, Default)]
pub struct SeenFlights {
    known: BTreeSet<[u8; 16]>,
    /// The same gates, the oldest first.
    order: VecDeque<[u8; 16]>,
}

impl SeenFlights {
    /// Records the gate of a first flight. Returns false if it came before.
    pub fn handle_gate(&mut self, gate: [u8; 16]) -> bool {
        if !self.known.insert(gate) {
            return false;
        }
        self.order.push_back(gate);
        if self.order.len() > MAX_SEEN
            && let Some(oldest) = self.order.pop_front()
        {
            self.known.remove(&oldest);
        }
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_repeated_flight_is_known_until_thousands_came_after_it() {
        let gate = |n: usize| (n as u128).to_be_bytes();
        let mut seen = SeenFlights::default();
        assert!((0..MAX_SEEN).all(|n| seen.handle_gate(gate(n))));
        assert!((0..MAX_SEEN).all(|n| !seen.handle_gate(gate(n))));
        assert!(seen.handle_gate(gate(MAX_SEEN)) && seen.handle_gate(gate(0)));
        assert_eq!((seen.known.len(), seen.order.len()), (MAX_SEEN, MAX_SEEN));
    }
}

//! The bytes of hostile clients, for a fuzzer and for the test that replays its corpus.

use std::time::{Duration, Instant};

use overlay::PeerId;

use super::{Gateway, GroupRequest, Input};
use crate::clients::queue::queue;

/// Sends the input through two clients. Each piece has its length before it, and goes to the other client than the one
/// before. The group admits everybody.
pub fn gateway(mut input: &[u8], mut now: Instant) {
    let mut gateway = Gateway::new(None);
    let clients = [1, 2].map(|port| {
        let id = PeerId::random();
        let (queue, drain) = queue();
        gateway.handle_input(Input::Arrived(id, ([127, 0, 0, 1], port).into(), queue), now);
        (id, drain)
    });
    for (id, _) in clients.iter().cycle() {
        let Some((length, rest)) = input.split_first() else { break };
        let (piece, rest) = rest.split_at(usize::from(*length).min(rest.len()));
        gateway.handle_input(Input::Bytes(*id, piece.to_vec()), now);
        while let Some(request) = gateway.poll_request() {
            match request {
                GroupRequest::Admit(id, name) => _ = gateway.handle_admission(id, Ok(name), now),
                GroupRequest::Say(id, _) | GroupRequest::Direct { from: id, .. } => {
                    gateway.handle_done(id, Ok(()), now)
                }
                GroupRequest::List => gateway.handle_members(Vec::new(), now),
                GroupRequest::Drop(..) => {}
            }
        }
        now += Duration::from_millis(100);
        gateway.handle_timeout(now);
        input = rest;
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_corpus_finds_nothing() {
        testkit::replay("gateway", |input| super::gateway(input, testkit::start()));
    }
}

//! Content waits until its receiver knows of every removal that this member knows of.
//!
//! The group decides who is *cleared*, which takes about one round trip after a removal or a new
//! contact. To the protocols the wait looks like a slow link, so none of them has to know about it.

use std::collections::{BTreeMap, VecDeque};

use group::Group;
use group::layer::{LayerInput, OutgoingEnvelope};
use group::tags::{TAG_CLOCK, TAG_RENEWAL, TAG_WORK};
use overlay::PeerId;

use crate::output::{NetAction, Output};

/// The most messages that wait for one peer. Further ones are lost, as in a link's full queue, and are repaired alike.
const MAX_HELD: usize = 256;

#[derive(Clone, Debug, Default)]
pub(crate) struct Embargo {
    /// No queue is empty.
    held: BTreeMap<PeerId, VecDeque<Output>>,
}

impl Embargo {
    /// Returns the part of an output that may be carried out now, and holds the rest.
    pub(crate) fn filter(&mut self, output: Output, group: &Group) -> Option<Output> {
        if group.register().is_blank() {
            return Some(output);
        }
        match output {
            Output::Net(NetAction::Send(to, message)) if message.is_content() => {
                self.split(to, group, |to| Output::Net(NetAction::Send(to, message.clone())))
            }
            // Any other tag counts as content, so that a new layer is safe by default.
            Output::Net(NetAction::SendEnvelope(OutgoingEnvelope { to, tag, content }))
                if !matches!(tag, TAG_WORK | TAG_CLOCK | TAG_RENEWAL) =>
            {
                self.split(to, group, |to| OutgoingEnvelope { to, tag, content: content.clone() }.into())
            }
            // The driver answers requests for files and snapshots by itself, so the request has to wait instead.
            Output::Net(NetAction::TakeEnvelope { from, .. }) => self.split(vec![from], group, |_| output.clone()),
            _ => Some(output),
        }
    }

    /// Drops what waits for a peer that has become unreachable.
    pub(crate) fn handle_input(&mut self, input: &LayerInput) {
        if let LayerInput::Lost(peer) = input {
            self.held.remove(peer);
        }
    }

    /// Returns the next output whose wait is over.
    pub(crate) fn poll(&mut self, group: &Group) -> Option<Output> {
        let (&peer, queue) = self.held.iter_mut().find(|(peer, _)| group.peer_view().is_cleared(**peer))?;
        let output = queue.pop_front();
        if queue.is_empty() {
            self.held.remove(&peer);
        }
        output
    }

    /// Holds a copy for each peer that has to wait, and returns one for the others.
    fn split(&mut self, peers: Vec<PeerId>, group: &Group, copy_for: impl Fn(Vec<PeerId>) -> Output) -> Option<Output> {
        let mut cleared = Vec::new();
        for peer in peers {
            if group.peer_view().is_cleared(peer) && !self.held.contains_key(&peer) {
                cleared.push(peer);
            } else if group.reachable().any(|reached| reached == peer) {
                let queue = self.held.entry(peer).or_default();
                if queue.len() < MAX_HELD {
                    queue.push_back(copy_for(vec![peer]));
                }
            }
        }
        (!cleared.is_empty()).then(|| copy_for(cleared))
    }
}

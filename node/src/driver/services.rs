//! The driver of what services use: the lease, claims of keys, and a state machine.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use futures::channel::oneshot;
use group::Group;
use group::service::{RunKey, RunState};
use history::MessageId;
use overlay::{Address, DialError, Refusal};

use super::feed::Feed;
use super::lease::LeaseWatch;
use super::outputs::Outputs;
use crate::clock::now;
use crate::inbox::Notices;

pub(crate) struct Services {
    pub(crate) lease: LeaseWatch,
    pub(crate) feed: Option<Feed>,
    /// The addresses to join through that lead to this member itself.
    pub(crate) own_addresses: BTreeSet<Address>,
    /// The callers that wait until their entries are confirmed.
    confirming: BTreeMap<MessageId, oneshot::Sender<()>>,
    /// The ends of runs that wait for room in the backlog, each with its caller.
    ends: VecDeque<End>,
}

type End = ((RunKey, MessageId), Option<RunState>, Option<oneshot::Sender<()>>);

impl Services {
    pub(crate) fn new(notices: Notices) -> Self {
        let (feed, own_addresses, confirming, ends) = Default::default();
        Self { lease: LeaseWatch::new(notices), feed, own_addresses, confirming, ends }
    }

    pub(crate) fn await_confirmation(&mut self, id: MessageId, caller: oneshot::Sender<()>) {
        self.confirming.insert(id, caller);
    }

    pub(crate) fn end_run(&mut self, end: End) {
        self.ends.push_back(end);
    }

    pub(super) fn handle_seed_failed(&mut self, address: &Address, error: &DialError) {
        if matches!(error, DialError::Refused(Refusal::Oneself) | DialError::OnlyOneself) {
            self.own_addresses.insert(address.clone());
        }
    }

    /// Ends a turn of the driver, after the group's last output. Returns true if the group has had an input.
    pub(super) fn drive(&mut self, group: &mut Group, outputs: &mut Outputs) -> bool {
        let mut has_input = self.lease.drive(group, &mut outputs.readers);
        if let Some((feed, storage)) = self.feed.as_mut().zip(outputs.storage.as_ref()) {
            has_input |= feed.drive(group, storage, now());
        }
        // The group confirms a member's entries in their order.
        while let Some(first) = self.confirming.first_entry().filter(|first| group.has_confirmed(*first.key())) {
            let _ = first.remove().send(());
        }
        while let Some(Ok(id)) = self.ends.front().map(|(claim, state, _)| group.end_run(*claim, *state, now())) {
            self.confirming.extend(self.ends.pop_front().and_then(|(.., caller)| Some((id, caller?))));
            has_input = true;
        }
        has_input
    }
}

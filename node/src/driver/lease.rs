//! The way of the group's lease to the application: its guards, and the updates about it.

use futures::channel::oneshot;
use group::Group;
use history::Ballot;
use overlay::PeerId;

use super::readers::Readers;
use crate::clock::now;
use crate::handlers::Fence;
use crate::inbox::Notices;
use crate::leading::{Guards, Leading};
use crate::update::Update;

pub(crate) struct LeaseWatch {
    notices: Notices,
    /// The ballot of the lease as the application knows it.
    held: Option<Ballot<PeerId>>,
    guards: Option<Guards>,
    waiting: Vec<oneshot::Sender<Leading>>,
}

impl LeaseWatch {
    pub(crate) fn new(notices: Notices) -> Self {
        Self { notices, held: None, guards: None, waiting: Vec::new() }
    }

    pub(crate) fn await_guard(&mut self, caller: oneshot::Sender<Leading>) {
        self.waiting.retain(|caller| !caller.is_canceled());
        self.waiting.push(caller);
    }

    pub(super) fn handle_unguarded(&mut self, ballot: Ballot<PeerId>, group: &mut Group) {
        // Another caller may have got a guard of the same lease since.
        if self.held != Some(ballot) || self.guards.as_ref().and_then(Guards::another).is_none() {
            group.handle_guards(ballot, false, now());
        }
    }

    /// Follows the lease. Returns true if the group has had an input.
    pub(super) fn drive(&mut self, group: &mut Group, readers: &mut Readers) -> bool {
        let has_updates = group.charter().is_some() && group.is_member();
        if !has_updates && self.held.is_none() && self.waiting.is_empty() {
            return false;
        }
        let now = now();
        let lease = group.lease(now.instant);
        let ballot = lease.map(|lease| lease.ballot);
        if self.held != ballot {
            self.guards = None;
            let changes = [(std::mem::replace(&mut self.held, ballot), false), (ballot, true)].into_iter();
            for (fence, held) in changes.filter_map(|(ballot, held)| Some((Fence(ballot?), held))) {
                has_updates.then(|| readers.push(Update::Lease { fence, held }));
            }
        }
        let Some(lease) = lease else { return false };
        if self.guards.as_ref().is_some_and(|guards| !guards.extend(lease.until)) {
            group.forfeit_lease(now);
            return true;
        }
        if self.waiting.is_empty() {
            return false;
        }
        let guard = self.guards.as_ref().and_then(Guards::another).unwrap_or_else(|| {
            let (guards, first) = Guards::new(lease, self.notices.clone());
            self.guards = Some(guards);
            first
        });
        group.handle_guards(lease.ballot, true, now);
        self.waiting.drain(..).for_each(|caller| _ = caller.send(guard.clone()));
        true
    }
}

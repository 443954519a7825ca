//! The users of this member: who waits for their admission, and where their private messages go.

use std::collections::BTreeMap;

use futures::channel::oneshot;
use group::{Direct, Name, UserRefusal};
use overlay::PeerId;

use crate::messaging::inbox::Inbox;

/// The caller that waits for the admission of a user.
type Caller = oneshot::Sender<Result<Name, UserRefusal>>;

/// The users of this member, those that wait for admission included.
#[derive(Debug, Default)]
pub(super) struct LocalUsers {
    users: BTreeMap<PeerId, LocalUser>,
    /// The answers about admissions that are not out yet.
    answers: Vec<(Caller, Result<Name, UserRefusal>)>,
}

#[derive(Debug)]
struct LocalUser {
    inbox: Inbox,
    /// `None` once the user is admitted.
    caller: Option<Caller>,
}

impl LocalUsers {
    /// Adds a user that waits for admission.
    pub(super) fn add(&mut self, id: PeerId, inbox: Inbox, caller: Caller) {
        self.users.insert(id, LocalUser { inbox, caller: Some(caller) });
    }

    /// Handles the group's answer about a user.
    pub(super) fn handle_admission(&mut self, id: PeerId, outcome: Result<Name, UserRefusal>) {
        let caller = match &outcome {
            Ok(_) => self.users.get_mut(&id).and_then(|user| user.caller.take()),
            Err(_) => self.users.remove(&id).and_then(|user| user.caller),
        };
        self.answers.extend(caller.map(|caller| (caller, outcome)));
    }

    /// Answers the callers whose users are admitted or refused. Call it when the events so far are out: the user's own
    /// arrival comes first.
    pub(super) fn flush(&mut self) {
        self.answers.drain(..).for_each(|(caller, outcome)| _ = caller.send(outcome));
    }

    /// Delivers a private message to its user.
    pub(super) fn deliver(&mut self, direct: Direct) {
        if let Some(user) = self.users.get_mut(&direct.user) {
            user.inbox.push(direct);
        }
    }

    /// Removes a user. Returns false if there is none, because the leader refused it.
    pub(super) fn remove(&mut self, id: PeerId) -> bool {
        self.users.remove(&id).is_some()
    }
}

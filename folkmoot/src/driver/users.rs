//! Keeps track of the users of this member: people who chat through it without being members themselves.
//!
//! When Dora connects, for example through the gateway, her front end calls `Node::add_user`. The group's leader must
//! admit her name, so that call waits here for the answer. Afterwards this module passes her private messages to her
//! inbox, until she is gone.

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
    /// The answers that wait for `flush`.
    answers: Vec<UserAdmission>,
}

/// The name under which a user is admitted, or the reason for the refusal, with the caller that is to hear it.
#[derive(Debug)]
struct UserAdmission {
    caller: Caller,
    outcome: Result<Name, UserRefusal>,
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

    /// Notes the group's answer about a user, and forgets a user that it has refused.
    pub(super) fn handle_admission(&mut self, id: PeerId, outcome: Result<Name, UserRefusal>) {
        let caller = match &outcome {
            Ok(_) => self.users.get_mut(&id).and_then(|user| user.caller.take()),
            Err(_) => self.users.remove(&id).and_then(|user| user.caller),
        };
        if let Some(caller) = caller {
            self.answers.push(UserAdmission { caller, outcome });
        }
    }

    /// Answers the callers whose users are admitted or refused. Call it after the events so far are delivered, so that
    /// the event of a user's arrival comes before the answer.
    pub(super) fn flush(&mut self) {
        for UserAdmission { caller, outcome } in self.answers.drain(..) {
            let _ = caller.send(outcome);
        }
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

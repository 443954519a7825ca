//! The commands about keys and named locks.
//!
//! Each request has a number, and its outcome comes back later under that number. When a program asks for the lock
//! `deploy`, for example, [`LockEvent::Granted`] follows once the leader has ordered and renewed its session. A member
//! without `--locks` takes the same commands, and answers each with [`LockError::Disabled`].

use group::{Group, Now};

use super::{LockOptions, Locks, Request};
use crate::keyspace::SessionId;
use crate::output::response::{LockError, LockEvent};
use crate::output::{Outbox, Output, ServiceAction, ServiceAnswer};

/// The commands of one member about keys and named locks.
#[derive(Debug)]
pub struct LockCommands<'a> {
    locks: Option<&'a mut Locks>,
    group: &'a mut Group,
    outbox: &'a mut Outbox,
}

impl<'a> LockCommands<'a> {
    /// Joins the parts that the commands work on. A member without `--locks` has no [`Locks`].
    pub fn new(locks: Option<&'a mut Locks>, group: &'a mut Group, outbox: &'a mut Outbox) -> Self {
        Self { locks, group, outbox }
    }

    /// Begins a request for the keyspace. [`ServiceAnswer::Keyspace`] follows.
    pub fn ask_keyspace(&mut self, number: u64, request: Request, now: Now) {
        let locks = self.locks.as_deref_mut().ok_or(LockError::Disabled);
        if let Err(error) = locks.and_then(|locks| locks.ask(number, request, self.group, now)) {
            self.outbox.push_back(Output::Answer(number, ServiceAnswer::Keyspace(Err(error))));
        }
    }

    /// Asks for a named lock, of which [`ServiceAction::Lock`] tells from now on.
    pub fn lock(&mut self, request: u64, name: &str, options: LockOptions, now: Now) {
        let locks = self.locks.as_deref_mut().ok_or(LockError::Disabled);
        let terms = options.terms(name, self.group.name().as_str());
        if let Err(error) = locks.and_then(|locks| locks.holds.add(request, terms?, options.if_held(), now.instant)) {
            self.outbox.push_back(Output::App(ServiceAction::Lock(request, LockEvent::Failed(error))));
        }
    }

    /// Continues the hold of a handle whose request was abandoned or has ended with this member's
    /// last process. It is granted again, with the same token, once the leader has renewed it.
    pub fn resume_lock(&mut self, request: u64, handle: SessionId, now: Now) {
        let locks = self.locks.as_deref_mut().ok_or(LockError::Disabled);
        if let Err(error) = locks.and_then(|locks| locks.holds.resume(request, handle, now.instant)) {
            self.outbox.push_back(Output::App(ServiceAction::Lock(request, LockEvent::Failed(error))));
        }
    }

    /// Releases such a hold, whose work has stopped. [`LockEvent::Released`] follows.
    pub fn release_earlier_lock(&mut self, request: u64, handle: SessionId, now: Now) {
        // Only its own member can tell that nobody is using a handle.
        let session = self.locks.as_ref().and_then(|locks| locks.image().keyspace.session(handle));
        let is_own = session.is_none_or(|session| session.terms.member == self.group.name().as_str());
        match &mut self.locks {
            Some(locks) if is_own => locks.holds.release_earlier(request, handle, self.outbox, now.instant),
            _ => self.outbox.push_back(Output::App(ServiceAction::Lock(request, LockEvent::Released(false)))),
        }
    }

    /// Releases a named lock, or stops waiting for it. Unless its work `has_stopped`, it is left to expire.
    pub fn unlock(&mut self, request: u64, has_stopped: bool, now: Now) {
        match &mut self.locks {
            Some(locks) if has_stopped => locks.holds.release(request, self.outbox, now.instant),
            Some(locks) => locks.holds.abandon(request),
            None => {}
        }
    }
}

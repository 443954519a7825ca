//! Drops the facts about rooms and sign-ins that no longer count, so that they do not pile up.
//!
//! That waits for level 4. Version 0.1.6 never drops a fact, and would compare digests for ever with a member that has.

use std::sync::Arc;

use super::{Change, Facts};
use crate::access::sign_ins::{SignInFact, SignIns};
use crate::action::Actions;
use crate::fact::{EncodedFact, ExtendedFact};
use crate::messages::rooms::Room;

impl Facts {
    /// Drops what no longer counts, now and from now on.
    pub(crate) fn begin_level_4(&mut self, actions: &mut Actions) {
        Arc::make_mut(&mut self.guests).is_at_level_4 = true;
        self.changes.push(Change::Guests);
        for fact in std::mem::take(&mut self.superseded) {
            self.drop_fact(&fact, actions);
        }
        self.may_have_spent_sign_ins = true;
        self.drop_spent_sign_ins(actions);
    }

    /// Returns true if a fact that arrives would be dropped at once.
    pub(super) fn would_drop(&self, fact: &ExtendedFact) -> bool {
        match fact {
            _ if !self.guests.is_at_level_4 => false,
            ExtendedFact::Room(room) => self.rooms.supersedes(room),
            ExtendedFact::SignIn(fact) => self.guests.sign_ins.supersedes(fact) || self.guests.is_spent(fact),
            _ => false,
        }
    }

    /// Applies a change of a room. Returns the fact that is to be dropped for it.
    pub(super) fn index_room(&mut self, room: Room) -> Option<ExtendedFact> {
        let current = self.rooms.get(&room).cloned();
        if !Arc::make_mut(&mut self.rooms).apply(&room) {
            return self.supersede(ExtendedFact::Room(room));
        }
        self.changes.push(Change::Room(room));
        self.supersede(ExtendedFact::Room(current?))
    }

    /// Applies a grant or a sweep. Returns the fact that is to be dropped for it.
    pub(super) fn index_sign_in(&mut self, fact: SignInFact) -> Option<ExtendedFact> {
        if self.guests.sign_ins.supersedes(&fact) {
            return self.supersede(ExtendedFact::SignIn(fact));
        }
        self.changes.push(Change::Guests);
        let former = self.sign_ins_mut().add(fact)?;
        self.supersede(ExtendedFact::SignIn(former))
    }

    /// Drops the sign-ins of people who can never sign in again.
    pub(super) fn drop_spent_sign_ins(&mut self, actions: &mut Actions) {
        if !self.guests.is_at_level_4 || !std::mem::take(&mut self.may_have_spent_sign_ins) {
            return;
        }
        let spent: Vec<SignInFact> = self.guests.sign_ins.facts().filter(|fact| self.guests.is_spent(fact)).collect();
        for fact in spent {
            self.sign_ins_mut().remove(&fact);
            self.drop_fact(&ExtendedFact::SignIn(fact), actions);
        }
    }

    fn sign_ins_mut(&mut self) -> &mut SignIns {
        Arc::make_mut(&mut Arc::make_mut(&mut self.guests).sign_ins)
    }

    /// Returns a fact that another has replaced if it can be dropped, and otherwise keeps it for level 4.
    fn supersede(&mut self, fact: ExtendedFact) -> Option<ExtendedFact> {
        if self.guests.is_at_level_4 {
            return Some(fact);
        }
        self.superseded.push(fact);
        None
    }

    fn drop_fact(&mut self, fact: &ExtendedFact, actions: &mut Actions) {
        let fact = EncodedFact::new(fact);
        self.extended.remove(&fact);
        actions.store([fact.record(false)]);
    }
}

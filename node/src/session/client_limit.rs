//! A limit that long-lived clients share, with a reserve for those who did not fill it. It keeps `doctor` informed.
//!
//! Some clients keep a connection to a member for hours, such as those that wait for a lock, so their number must be
//! limited. But if a runaway cron job fills the limit with waiters for the lock `backup`, a client that wants the lock
//! `deploy` should still get in. So each [`Permit`] has a [`Purpose`], and beyond the limit there is a reserve for
//! other purposes.
//!
//! When the limit is near, `folkmoot doctor` names the most common purpose, which leads the operator to the cause.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;

use folkmoot::internal::capacity::WARN_FROM;
use services::keyspace::reserve::{Crowd, most_common};

use crate::display::concerns;

/// What a permit is used for, such as the lock `backup`.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Purpose {
    /// The words that `doctor` puts before the name, such as "the lock".
    pub(crate) kind: &'static str,
    pub(crate) name: String,
}

/// Gives out a limited number of [`Permit`]s, one for each client. Clones share the same permits.
#[derive(Clone)]
pub(crate) struct ClientLimit {
    /// The server and its clients, in words for `doctor`.
    server: &'static str,
    clients: &'static str,
    limit: usize,
    taken: Rc<RefCell<BTreeMap<u64, Purpose>>>,
}

/// Counts one client against a [`ClientLimit`], until it is dropped.
pub(crate) struct Permit {
    limit: ClientLimit,
    /// The key of this permit among those that are taken.
    number: u64,
}

impl ClientLimit {
    pub(crate) fn new(server: &'static str, clients: &'static str, limit: usize) -> Self {
        Self { server, clients, limit, taken: Rc::default() }
    }

    /// Takes a permit below the limit or in its reserve, if there is one for this purpose.
    pub(crate) fn take(&self, purpose: Purpose) -> Option<Permit> {
        self.take_below(self.limit, purpose)
    }

    /// Does the same with a higher limit, for a client whose refusal would stop running work.
    pub(crate) fn take_below(&self, limit: usize, purpose: Purpose) -> Option<Permit> {
        let mut taken = self.taken.borrow_mut();
        let purposes = taken.values().map(|other| (other.kind, &other.name));
        if !Crowd::count(purposes, &purpose.kind, &&purpose.name).has_room(limit) {
            return None;
        }
        let number = taken.last_key_value().map_or(0, |(last, _)| last + 1);
        taken.insert(number, purpose);
        self.report(&taken);
        Some(Permit { limit: self.clone(), number })
    }

    pub(crate) fn count(&self) -> usize {
        self.taken.borrow().len()
    }

    fn report(&self, taken: &BTreeMap<u64, Purpose>) {
        let Self { server, clients, limit, .. } = *self;
        let is_near = taken.len() as f64 >= WARN_FROM * limit as f64;
        let problem = is_near.then(|| most_common(taken.values())).flatten().map(|(Purpose { kind, name }, count)| {
            let name = folkmoot::text::quote(name);
            let used = taken.len().min(limit);
            format!("{server} is serving {used} of at most {limit} {clients}, with {count} for {kind} `{name}`")
        });
        concerns::set_near_limit(clients, problem);
    }
}

impl Drop for Permit {
    fn drop(&mut self) {
        let mut taken = self.limit.taken.borrow_mut();
        taken.remove(&self.number);
        self.limit.report(&taken);
    }
}

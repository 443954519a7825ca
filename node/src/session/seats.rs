//! A limit that long-lived clients share, with a reserve for those who did not fill it. It keeps `doctor` informed.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;

use folkmoot::internal::capacity::WARN_FROM;
use keyspace::reserve::{Crowd, most_common};

use crate::display::concerns;

/// What a seat is used for: a kind, such as "the lock", and a name.
pub(crate) type Purpose = (&'static str, String);

/// Clones are the same seats.
#[derive(Clone)]
pub(crate) struct Seats {
    /// The server and its clients, in words for `doctor`.
    server: &'static str,
    clients: &'static str,
    limit: usize,
    taken: Rc<RefCell<BTreeMap<u64, Purpose>>>,
}

/// One seat, until it is dropped.
pub(crate) struct Seat(Seats, u64);

impl Seats {
    pub(crate) fn new(server: &'static str, clients: &'static str, limit: usize) -> Self {
        Self { server, clients, limit, taken: Rc::default() }
    }

    /// Takes a seat below the limit or in its reserve, if there is one for this purpose.
    pub(crate) fn take(&self, purpose: Purpose) -> Option<Seat> {
        self.take_below(self.limit, purpose)
    }

    /// Does the same with a higher limit, for a client whose refusal would stop running work.
    pub(crate) fn take_below(&self, limit: usize, purpose: Purpose) -> Option<Seat> {
        let mut taken = self.taken.borrow_mut();
        if !Crowd::count(taken.values().map(|(kind, name)| (*kind, name)), &purpose.0, &&purpose.1).has_room(limit) {
            return None;
        }
        let number = taken.last_key_value().map_or(0, |(last, _)| last + 1);
        taken.insert(number, purpose);
        self.report(&taken);
        Some(Seat(self.clone(), number))
    }

    pub(crate) fn count(&self) -> usize {
        self.taken.borrow().len()
    }

    fn report(&self, taken: &BTreeMap<u64, Purpose>) {
        let Self { server, clients, limit, .. } = *self;
        let is_near = taken.len() as f64 >= WARN_FROM * limit as f64;
        let problem = is_near.then(|| most_common(taken.values())).flatten().map(|((kind, name), count)| {
            let name = folkmoot::text::quote(name);
            let used = taken.len().min(limit);
            format!("{server} is serving {used} of at most {limit} {clients}, with {count} for {kind} `{name}`")
        });
        concerns::set_near_limit(clients, problem);
    }
}

impl Drop for Seat {
    fn drop(&mut self) {
        let mut taken = self.0.taken.borrow_mut();
        taken.remove(&self.1);
        self.0.report(&taken);
    }
}

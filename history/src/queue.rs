//! Picks the records that the leader proposes to the log next.
//!
//! Nobody sends the leader a request. Authors broadcast their records, so the leader's pool of unconfirmed records has
//! them like every other pool, and so has that of the next leader.
//!
//! Each author's session must enter the log in the order of its numbers, and an answer should follow its question. So
//! the queue holds only the next record of each session, and proposes the one with the lowest Lamport time. If Ana's
//! record 5 has the time 20 and Ben's reply has 21, hers goes first, and her record 6 then joins the queue.
//!
//! A session's next record may be lost, for example because only a history that the group has given up had confirmed
//! it. The leader asks all peers for it. If no pool or disk has it, the leader logs a skip, or the author's later
//! records would wait for ever.

use std::collections::BTreeSet;
use std::time::Instant;

use crate::log::{Log, MAX_MESSAGE_ENTRIES, Peer};
use crate::pool::{Lost, Pool};
use crate::{Batch, Holes, Offer, Session, is_withheld};

/// The records that the leader may propose. Other peers have none.
#[derive(Clone, Debug, Default)]
pub(crate) struct Queue {
    /// The next record of each session: its Lamport time and its session.
    ready: BTreeSet<(u64, Session)>,
    leads: bool,
    /// True while the first records of this lead wait for the application's notes.
    waits: bool,
    /// True while a reachable disk may still offer records, so that none may be skipped.
    awaits_disks: bool,
    /// The numbers at which skips must end, because a disk holds the records from there on.
    holes: Holes,
}

impl Queue {
    /// Returns true while this peer leads.
    pub(crate) fn leads(&self) -> bool {
        self.leads
    }

    /// Ends the wait for the application's notes.
    pub(crate) fn go_on(&mut self) {
        self.waits = false;
    }

    pub(crate) fn limit_skips(&mut self, holes: Option<Holes>) {
        self.awaits_disks = holes.is_none();
        self.holes = holes.unwrap_or_default();
    }

    /// Proposes the part of an offer that the log needs next. Its sender repeats the rest.
    pub(crate) fn take<P: Peer>(&mut self, offer: Offer, pool: &mut Pool<P>, log: &mut Log<P>, now: Instant) {
        if !self.leads || self.waits {
            return;
        }
        let (session, is_taken) = match offer {
            Offer::Records(records) => {
                let needed = records.numbered(log.next_proposed(records.session())..u64::MAX);
                (records.session(), needed.is_some_and(|records| pool.is_plausible(&records) && log.propose(records)))
            }
            Offer::Withheld(session, numbers) => {
                let next = log.next_proposed(session);
                let kept = pool.oldest(session).map(|records| records.numbers().start);
                let end = kept.filter(|kept| next < *kept).map_or(numbers.end, |kept| kept.min(numbers.end));
                let is_needed = numbers.contains(&next) && pool.delivered_records(session, next).is_none();
                (session, is_needed && end - next <= MAX_MESSAGE_ENTRIES as u64 && log.skip(session, end))
            }
        };
        if is_taken {
            self.make_ready(session, pool, log, now);
        }
    }

    /// Proposes the records that the leader's pool has shown, the earliest first. Returns true if a lead has begun, and
    /// the records wait for the application's notes.
    pub(crate) fn propose<P: Peer>(&mut self, pool: &mut Pool<P>, log: &mut Log<P>, now: Instant) -> bool {
        let leads = log.established().is_some();
        let begins = leads && !self.leads;
        self.leads = leads;
        if !leads {
            pool.forget_delivered();
            pool.close_gaps();
            self.ready = BTreeSet::new();
            self.waits = false;
            return false;
        }
        if begins {
            pool.forget_delivered();
            for session in pool.with_records() {
                self.make_ready(session, pool, log, now);
            }
            self.waits = log.has_state();
        }
        while let Some(session) = pool.pop_delivered() {
            self.make_ready(session, pool, log, now);
        }
        if !self.waits {
            self.skip_what_nobody_has(pool, log, now);
            self.propose_ready(pool, log, now);
        }
        begins && self.waits
    }

    fn propose_ready<P: Peer>(&mut self, pool: &mut Pool<P>, log: &mut Log<P>, now: Instant) {
        while let Some((lamport, session)) = self.ready.first().copied() {
            let next = log.next_proposed(session);
            let records = pool.delivered_records(session, next).filter(|records| records.lamports().0 == lamport);
            if records.is_some_and(|records| !propose_first(records, log)) {
                // Without room the record waits. An expired record would block the queue for ever, so it leaves.
                if log.is_full() {
                    return;
                }
                self.ready.pop_first();
                // An earlier leader may have put this record into the log. This one does not repeat it, but proposes
                // the next.
                if log.next_proposed(session) > next {
                    self.make_ready(session, pool, log, now);
                }
                continue;
            }
            self.ready.pop_first();
            self.make_ready(session, pool, log, now);
        }
    }

    /// Makes a session's next record that is not in the log ready to propose, if the pool has shown it. If the pool has
    /// passed over that record, asks the other peers for it.
    fn make_ready<P: Peer>(&mut self, session: Session, pool: &mut Pool<P>, log: &Log<P>, now: Instant) {
        let next = log.next_proposed(session);
        if let Some(records) = pool.delivered_records(session, next) {
            self.ready.insert((records.lamports().0, session));
        } else if pool.oldest(session).is_some_and(|oldest| log.is_early(oldest)) {
            pool.want_below(session, next, now);
        }
    }

    /// Skips records that were confirmed in a history given up since, and that no peer has kept. Otherwise their
    /// authors' later records would wait for ever.
    fn skip_what_nobody_has<P: Peer>(&mut self, pool: &mut Pool<P>, log: &mut Log<P>, now: Instant) {
        if log.meets_others() || self.awaits_disks {
            return;
        }
        for (session, _) in self.holes.iter().filter(|(session, held)| log.next_proposed(**session) < **held) {
            pool.want_below(*session, log.next_proposed(*session), now);
        }
        while let Some(Lost { session, number, next }) = pool.lost(now) {
            let proposed = log.next_proposed(session);
            let held = self.holes.get(&session).copied();
            match next.into_iter().chain(held).min() {
                // A disk is about to offer the record.
                _ if held.is_some_and(|held| held <= number) => pool.close_gap(session),
                // The leader proposes the records before the lost one first.
                Some(_) if proposed < number => return self.make_ready(session, pool, log, now),
                Some(next) if proposed < next && !log.skip(session, next) => return,
                Some(next) => pool.pass_gap(session, next, now),
                // No later record waits for the lost one.
                None => pool.close_gap(session),
            }
            self.make_ready(session, pool, log, now);
        }
    }
}

/// Proposes the records before the first placeholder, or skips the placeholders with which they begin.
fn propose_first<P: Peer>(records: Batch, log: &mut Log<P>) -> bool {
    let Some(first) = records.bodies().position(is_withheld) else { return log.propose(records) };
    if let Some(before) = records.slice(0..first as u64) {
        return log.propose(before);
    }
    let withheld = records.bodies().take_while(|body| is_withheld(body)).count();
    log.skip(records.session(), records.numbers().start + withheld as u64)
}

//! The rules of single parts of the lock layer. The simulator tests how they work together.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use history::{MessageId, Session};
use uuid::Uuid;

use super::context::Context;
use super::holds::Holds;
use super::renewals::{Message, Renewal, Renewals, SessionKind};
use super::writes::Writes;
use crate::keyspace::{Outcome, SessionId};
use crate::output::Output;
use crate::output::task::Image;
use crate::testing::{Alone, SECOND};
use crate::work::{Work, WorkSetup};

const SESSION: SessionId = SessionId(Uuid::from_u128(7));

#[test]
fn a_member_makes_way_for_the_stale_write_of_another_but_not_for_its_own() {
    let mut alone = Alone::new();
    let own = alone.group.history().pool().session();
    let mut makes_way_for = |session| {
        let mut writes = Writes::default();
        let id = MessageId { session, number: 0 };
        writes.handle_applied(id, 3000, Outcome::Stale, own, &mut VecDeque::<Output>::new(), alone.now.instant);
        // Without a write of its own, the only time for which it waits is the end of its making way.
        poll(&mut alone, |cx| writes.poll(cx)).wake_at.is_some()
    };
    assert!(makes_way_for(Session::new(Uuid::from_u128(2))));
    assert!(!makes_way_for(own));
}

#[test]
fn an_answer_that_dates_its_renewal_in_the_future_prolongs_no_lock() {
    let mut alone = Alone::new();
    let mut renewals = Renewals::new(1, alone.now.instant);
    let earlier = alone.now;
    alone.run_for(SECOND);
    let renewal = renew(&mut renewals, &mut alone);
    let sent = alone.now.instant;

    poll(&mut alone, |cx| assert_eq!(renewals.handle_answer(renewal, None, cx), Some(sent)));
    alone.now = earlier;
    poll(&mut alone, |cx| assert_eq!(renewals.handle_answer(renewal, None, cx), None));
}

#[test]
fn only_a_renewal_that_was_sent_after_the_request_decides_a_resumption() {
    let mut alone = Alone::new();
    let mut holds = Holds::default();
    let asked_at = alone.now.instant;
    holds.resume(1, SESSION, asked_at).unwrap();

    let too_early = asked_at - Duration::from_millis(1);
    assert!(poll(&mut alone, |cx| holds.handle_renewed(SESSION, None, too_early, cx)).outbox.is_empty());
    assert_eq!(poll(&mut alone, |cx| holds.handle_renewed(SESSION, None, asked_at, cx)).outbox.len(), 1);
}

/// What a poll has left behind.
struct Polled {
    outbox: VecDeque<Output>,
    wake_at: Option<Instant>,
}

fn poll(alone: &mut Alone, part: impl FnOnce(&mut Context)) -> Polled {
    let image = Image::default();
    let work = Work::new(WorkSetup::default(), 1, None, Duration::ZERO, alone.now.instant);
    let mut outbox = VecDeque::<Output>::new();
    let mut cx = Context::new(&image, &work, &mut alone.group, &mut outbox, alone.now);
    part(&mut cx);
    let wake_at = cx.next_wake();
    Polled { outbox, wake_at }
}

/// Returns the renewal of a lock that the member sends to the leader, which is itself.
fn renew(renewals: &mut Renewals, alone: &mut Alone) -> Renewal {
    poll(alone, |cx| renewals.renew(SESSION, SessionKind::Lock, &mut None, cx));
    let Some((_, Message::Renew(renewal))) = renewals.next_received() else { panic!("no renewal was sent") };
    renewal
}

use group::{Message, Name};
use history::Session;
use uuid::Uuid;

use super::*;
use crate::annotation::Annotation;

#[test]
fn a_private_message_that_only_the_pager_reads_lasts_as_long_as_an_unread_one() {
    let mut calls = restored_calls();
    calls.is_only_reader = true;
    assert_eq!(calls.expire(|_, _| false, just_after(CALL_LIFETIME)), 1);
    assert_eq!(calls.expire(|_, _| false, just_after(UNREAD_LIFETIME - CALL_LIFETIME)), 0);
    let left = calls.open.values().next().unwrap();
    assert_eq!(left.call.details.private.as_ref().unwrap().text, "psst");
    assert_eq!(calls.expire(|_, _| false, just_after(UNREAD_LIFETIME)), 1);
}

#[test]
fn a_private_message_with_another_reader_is_given_up_like_any_call() {
    assert_eq!(restored_calls().expire(|_, _| false, just_after(CALL_LIFETIME)), 2);
}

fn just_after(time: Duration) -> Timestamp {
    Timestamp::from_millis(time.as_secs() * 1000 + 1)
}

/// Returns a private and a public call for the owner, as a restart finds them.
fn restored_calls() -> Calls {
    let id = |number| MessageId { session: Session::new(Uuid::from_u128(1)), number };
    let from_id = PeerId::new(Uuid::from_u128(2));
    let [from, to] = ["ben", "ana"].map(|name| name.parse::<Name>().unwrap());
    let person = Person([3; 6]);
    let sent_at = Timestamp::from_millis(0);
    let said = Message { id: id(0), from: from.clone(), from_id, text: "@ana".into(), sent_at, earlier: false };
    let public = Call::public(said, Annotation::default(), person, to.clone());
    let mut private = Call::private(CallId { message: id(1), person }, from.clone(), to.clone());
    private.details.private = Some(Private { id: id(1), from, from_id, to, text: "psst".into(), sent_at });
    let now = Now { instant: testkit::start(), wall: sent_at };
    let mut calls = Calls { is_owners: true, ..Calls::default() };
    for call in [public, private] {
        assert!(calls.add(call, Subject::Chat, now));
    }
    Calls::restore(&calls.rows, true, |_| Subject::Chat, now.instant)
}

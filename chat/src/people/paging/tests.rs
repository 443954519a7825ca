use group::Timestamp;
use history::Session;
use overlay::encode;
use uuid::Uuid;

use super::calls::Calls;
use super::open_call::Subject;
use super::*;

/// The rows on the disk have the same calls.
#[test]
fn messages_keep_their_layout() {
    let id = MessageId { session: Session::new(Uuid::from_u128(1)), number: 2 };
    let from_id = PeerId::new(Uuid::from_u128(3));
    let [from, to] = ["ben", "ana"].map(|name| name.parse().unwrap());
    let sent_at = Timestamp::from_millis(4);
    let said = group::Message { id, from, from_id, text: "hi".into(), sent_at, earlier: false };
    let call = Call::public(said, Annotation::default(), Person([5; 6]), to);
    let mut calls = Calls::default();
    calls.add(call.clone(), Subject::Chat, Now { instant: testkit::start(), wall: sent_at });
    let claims = Claims::new(&calls, BTreeSet::new());
    let messages =
        [Message::Hello, Message::Open(call.clone().into()), Message::Closed(vec![call.id]), Message::Claims(claims)];

    let call_id = (id, [5_u8; 6]);
    let open = (1_u32, call_id, "ben", "ana", Some((from_id, "hi", 4_u64, Annotation::default())));
    let layout = (0_u32, open, (2_u32, vec![call_id]), (3_u32, vec![call_id], 0_u64));
    assert_eq!(encode(&messages).unwrap(), encode(&layout).unwrap());
}

//! What `takeover` says about the age of the surviving data.

use mesh_tests::Cluster;
use mesh_tests::places::place_of;
use serde_json::json;

#[test]
fn after_a_burst_of_writes_no_time_in_the_future_is_named() {
    let mesh = Cluster::durable(&["ben", "ana"]);
    let ana = mesh.peer("ana");
    // Each message moves the group's logical clock on by 10 ms, so these take it a minute ahead.
    for _ in 0..12 {
        for _ in 0..500 {
            ana.tell(json!({"do": "say", "text": "x"}));
        }
        place_of(ana, &ana.say("so far"));
    }
    mesh.peer("ben").kill();
    ana.wait("the loss", |event| event.is("quorum") && event["held"] == false);

    let reply = ana.ask(json!({"do": "takeover", "lost": ["ben"], "forward": true}));
    assert_eq!(reply["quorum"], true, "{reply:?}");
    // On a slow machine, the wall clock may have caught up by now. Times of this form compare as text.
    assert!(reply["last_write"].is_null() || reply.text("last_write") <= reply.text("at"), "{reply:?}");
}

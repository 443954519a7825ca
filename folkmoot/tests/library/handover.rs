//! A handover succeeds only if the member that was named takes over.

use std::time::Duration;

use folkmoot::{Config, Node, StepDownError, runtime};

#[test]
fn of_two_handovers_at_once_the_one_that_is_replaced_fails() {
    let all = runtime::timeout(Duration::from_secs(60), async {
        let start = async |name: &str, seed: Option<&Node>| {
            let mut config = Config::new(name.parse().unwrap());
            config.leaders.extend(seed.map(|seed| seed.address().clone()));
            config.timeout = Duration::from_secs(5);
            Node::start(config).await.unwrap().0
        };
        let alice = start("alice", None).await;
        let bob = start("bob", Some(&alice)).await;
        let carol = start("carol", Some(&alice)).await;
        // An heir keeps the lead only against members that it already knows, so the group must have settled.
        for member in [&alice, &bob, &carol] {
            while member.status().await.unwrap().voters < 3 {
                runtime::sleep(Duration::from_millis(5)).await;
            }
        }
        let carols_id = carol.id().to_string();

        // The guard delays the first handover until the member has taken the second. Calls keep their order.
        let guard = alice.leading().await.unwrap();
        let release = async {
            alice.leader().await.unwrap();
            drop(guard);
        };
        let (to_bob, to_carol, ()) =
            futures::join!(alice.step_down(Some("bob")), alice.step_down(Some(&carols_id)), release);
        assert_eq!(to_carol.unwrap().id, carol.id());
        assert_eq!(to_bob, Err(StepDownError::Superseded(carol.name().clone())));
    });
    runtime::block_on(all).expect("both get a verdict");
}

//! The work of Rust programs: checks as closures, and the ways in which a guard or a wait for one ends.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Duration;

use folkmoot::runtime::{block_on, sleep};
use folkmoot::{Builder, MemberWork, Node, WorkState};
use futures::FutureExt as _;
use futures::future::{join, join3};

use crate::library::{builder, soon};
use crate::load::on_own_event_loop;
use crate::trio::Trio;

const INTERVAL: Duration = Duration::from_millis(200);

/// Starts three members, of which alice has further settings.
async fn found(trio: &Trio, alice: impl FnOnce(Builder) -> Builder) -> [Node; 3] {
    let start = |builder: Builder| builder.start().map(|started| started.unwrap().0);
    soon(join3(start(alice(builder(trio, 0))), start(builder(trio, 1)), start(builder(trio, 2)))).await.into()
}

/// Waits until `observer` sees `member` as wanted.
async fn until(observer: &Node, member: &Node, wanted: impl Fn(&MemberWork) -> bool) -> MemberWork {
    let look = async {
        loop {
            let mut members = observer.work().await.unwrap().members.into_iter();
            if let Some(found) = members.find(|it| it.name == *member.name() && wanted(it)) {
                return found;
            }
            sleep(Duration::from_millis(20)).await;
        }
    };
    soon(look).await
}

/// Returns a switch, and a check that fails while that is on.
fn switched() -> (Arc<AtomicBool>, impl Fn() -> Result<(), &'static str> + Send + Sync + 'static) {
    let switch = Arc::new(AtomicBool::new(false));
    (Arc::clone(&switch), move || if switch.load(Ordering::Relaxed) { Err("no database") } else { Ok(()) })
}

#[test]
fn a_failing_closure_ends_the_guard_and_all_members_see_its_error() {
    on_own_event_loop(|| {
        for (kind, state) in [("host", WorkState::Barred), ("job", WorkState::Resting)] {
            let (trio, (is_failing, check)) = (Trio::new(), switched());
            block_on(async {
                let add = |it: Builder| if kind == "host" { it.host_check(check) } else { it.job_check(check) };
                let [alice, bob, carol] = found(&trio, |it| add(it).check_interval(INTERVAL)).await;
                let guard = soon(alice.leading()).await.unwrap();
                until(&alice, &alice, |it| it.state == WorkState::Eligible && it.reason.is_none()).await;
                is_failing.store(true, Ordering::Relaxed);
                let fence = guard.fence();
                let asking_again = async {
                    soon(guard.lost()).await;
                    drop(guard);
                    alice.leading().await
                };
                let succeeding = async {
                    let next = soon(bob.leading()).await.unwrap();
                    assert!(next.fence() > fence);
                    until(&carol, &alice, |it| it.state == state).await.reason
                };
                futures::select! {
                    _ = asking_again.fuse() => panic!("alice has got another guard"),
                    reason = succeeding.fuse() => assert_eq!(reason, Some(format!("its {kind} check fails (no database)"))),
                }
            });
        }
    });
}

#[test]
fn a_closure_that_panics_or_blocks_bars_its_member_and_leaves_it_running() {
    on_own_event_loop(|| {
        let panics: fn() -> Result<(), String> = || panic!("a check's bug");
        let blocks = || {
            thread::sleep(INTERVAL * 3);
            Ok(())
        };
        for (check, why) in [(panics, "its host check fails"), (blocks, "took longer than 200ms")] {
            let trio = Trio::new();
            block_on(async {
                let [alice, bob, carol] = found(&trio, |it| it.host_check(check).check_interval(INTERVAL)).await;
                let barred =
                    until(&bob, &alice, |it| it.reason.as_ref().is_some_and(|reason| reason.contains(why))).await;
                assert_eq!(barred.state, WorkState::Barred);
                carol.leave().await;
                assert!(soon(bob.leading()).await.unwrap().is_valid());
            });
        }
    });
}

#[test]
fn three_failures_or_panics_under_a_guard_give_the_work_to_another_member() {
    on_own_event_loop(|| {
        for (panics, why) in [(false, "its work failed (no database)"), (true, "its work panicked")] {
            let trio = Trio::new();
            block_on(async {
                let [alice, bob, carol] = found(&trio, |it| it).await;
                let mut first = Some(soon(alice.leading()).await.unwrap());
                let failing = async {
                    for count in 1..=3 {
                        let guard = if let Some(guard) = first.take() { guard } else { alice.leading().await.unwrap() };
                        let work = move || {
                            assert!(!panics, "a bug in the work");
                            guard.fail("no database");
                        };
                        assert_eq!(thread::spawn(work).join().is_err(), panics);
                        until(&alice, &alice, |it| it.restarts == count).await;
                    }
                    futures::select! {
                        _ = alice.leading().fuse() => panic!("alice has got a fourth guard"),
                        resting = until(&carol, &alice, |it| it.state == WorkState::Resting).fuse() => resting,
                    }
                };
                let (resting, next) = soon(join(failing, bob.leading())).await;
                assert_eq!(resting.reason.as_deref(), Some(why));
                assert!(next.unwrap().is_valid());
            });
        }
    });
}

#[test]
fn a_member_whose_wait_is_cancelled_has_no_work_any_more() {
    on_own_event_loop(|| {
        let trio = Trio::new();
        block_on(async {
            let [alice, bob, carol] = found(&trio, |it| it).await;
            let guard = soon(alice.leading()).await.unwrap();
            futures::select! {
                _ = bob.leading().fuse() => panic!("bob has got a second guard"),
                _ = until(&alice, &bob, |it| it.state == WorkState::Eligible).fuse() => {}
            }
            until(&alice, &bob, |it| it.state == WorkState::Idle).await;
            drop(guard);
            assert!(soon(carol.leading()).await.unwrap().is_valid());
        });
    });
}

#[test]
fn the_holder_of_a_new_guard_is_told_that_it_has_the_lease() {
    on_own_event_loop(|| {
        let trio = Trio::new();
        block_on(async {
            let [alice, bob, _carol] = found(&trio, |it| it).await;
            let guard = soon(alice.leading()).await.unwrap();
            let succeeding = async {
                let next = bob.leading().await.unwrap();
                assert_eq!(bob.lease().await, Ok(Some(next.fence())));
            };
            soon(join3(succeeding, alice.leave(), async move { guard.lost().await })).await;
        });
    });
}

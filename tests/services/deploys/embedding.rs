//! Members inside a program: requests across handovers, restarts in one process, and the wording of errors.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use folkmoot::runtime::{block_on, sleep};
use folkmoot::{Bytes, Config, Node, RequestId};
use futures::future::{join, join_all, pending};
use futures::{FutureExt as _, StreamExt as _};

use crate::library::{builder, soon};
use crate::load::on_own_event_loop;
use crate::trio::Trio;

/// The ids under which each request has begun to run.
type Runs = Arc<Mutex<BTreeMap<Bytes, Vec<RequestId>>>>;

#[test]
fn half_second_requests_run_once_across_planned_handovers() {
    const ROUNDS: usize = 5;
    const EACH: usize = 60;
    on_own_event_loop(|| {
        let trio = Trio::new();
        let runs = Runs::default();
        block_on(async {
            // An heir has a fifth of the timeout to take the lead. The default 200 ms are too short on a busy machine.
            let nodes = found(&trio, |config| config.timeout = Duration::from_secs(3)).await;
            for node in &nodes {
                let runs = runs.clone();
                let handler = move |id, job: folkmoot::Job| {
                    runs.lock().unwrap().entry(job.bytes.clone()).or_default().push(id);
                    sleep(Duration::from_millis(500)).map(|()| Ok(job.bytes))
                };
                node.handle_requests_with_id("job", handler).await.unwrap();
            }
            for round in 0..ROUNDS {
                let leader = await_leader(&nodes).await;
                let is_last = round == ROUNDS - 1;
                let callers: Vec<_> = nodes.iter().filter(|node| !is_last || node.id() != leader.id()).collect();
                // The requests go out over a second, and the handover begins while the first ones run.
                let requests = join_all((0..EACH).map(async |at| {
                    sleep(Duration::from_millis(15) * at as u32).await;
                    let bytes = Bytes::from(format!("{round}/{at}"));
                    assert_eq!(callers[at % callers.len()].request("job", bytes.clone()).await, Ok(bytes));
                }));
                let handover = async {
                    while runs.lock().unwrap().len() < round * EACH + EACH / 4 {
                        sleep(Duration::from_millis(5)).await;
                    }
                    if is_last { leader.leave().await } else { drop(leader.step_down(None).await.unwrap()) }
                };
                soon(join(requests, handover)).await;
            }
        });
        let runs = runs.lock().unwrap();
        let repeated: Vec<_> = runs.iter().filter(|(_, ids)| ids.len() > 1).map(|(request, _)| request).collect();
        assert!(runs.len() == ROUNDS * EACH && repeated.is_empty(), "of {}, these ran twice: {repeated:?}", runs.len());
    });
}

#[test]
fn a_request_that_outlasts_its_leader_keeps_its_id() {
    on_own_event_loop(|| {
        let trio = Trio::new();
        block_on(soon(async {
            let nodes = found(&trio, |_| ()).await;
            drop(nodes[0].leading().await.unwrap());
            let mut at_alice = nodes[0].requests("job").await.unwrap();
            let mut at_bob = nodes[1].requests("job").await.unwrap();
            let serving = async {
                let unanswered = at_alice.next().await.unwrap();
                nodes[0].leave().await;
                let repeated = at_bob.next().await.unwrap();
                assert_eq!(repeated.id(), unanswered.id());
                repeated.respond(Ok("first".into()));
                let next = at_bob.next().await.unwrap();
                assert_ne!(next.id().to_string(), unanswered.id().to_string());
                next.respond(Ok("second".into()));
            };
            let asking = async {
                for answer in ["first", "second"] {
                    assert_eq!(nodes[2].request("job", Bytes::new()).await.unwrap(), answer);
                }
            };
            join(serving, asking).await;
        }));
    });
}

#[test]
fn the_caller_of_a_slow_handler_is_not_told_to_try_again() {
    on_own_event_loop(|| {
        block_on(soon(async {
            let (node, _) = Node::start(Config::new("alice".parse().unwrap())).await.unwrap();
            node.handle_requests("job", |_| pending()).await.unwrap();
            let error = node.request("job", Bytes::new()).await.unwrap_err().to_string();
            assert!(error.contains("may still be running the request") && !error.contains("try again"), "{error}");
        }));
    });
}

#[test]
fn a_member_starts_again_straight_after_it_was_dropped_but_not_beside_itself() {
    on_own_event_loop(|| {
        let trio = Trio::new();
        let mut config = Config::new("alice".parse().unwrap());
        config.port = trio.ports[0];
        config.data_dir = Some(trio.path("alice"));
        block_on(soon(async {
            let (first, _) = Node::start(config.clone()).await.unwrap();
            let error = Node::start(config.clone()).await.unwrap_err().to_string();
            assert!(error.contains("is in use"), "{error}");
            let id = first.id();
            drop(first);
            for _ in 0..5 {
                assert_eq!(Node::start(config.clone()).await.unwrap().0.id(), id);
            }
        }));
    });
}

#[test]
fn errors_of_the_library_name_its_own_settings() {
    on_own_event_loop(|| {
        let trio = Trio::new();
        let config = |change: fn(&mut Config)| {
            let mut config = Config::new("alice".parse().unwrap());
            config.join_timeout = Duration::from_millis(100);
            change(&mut config);
            Node::builder(config)
        };
        let mut too_many = builder(&trio, 0).voters(1);
        too_many.config.join_timeout = Duration::from_millis(100);
        let mistakes = [
            (config(|_| ()).voters(3), "Config::data_dir"),
            (config(|_| ()).locks(true), "Builder::locks needs a group with fixed voters"),
            (config(|_| ()).join_only(true), "Config::leaders"),
            (config(|config| config.bind = [0, 0, 0, 0].into()), "Config::secrets"),
            (config(|config| config.data_dir = Some("/dev/null".into())), "Config::data_dir"),
            (config(|config| config.group.clear()), "Config::group"),
            (too_many, "Builder::voters(1) takes exactly 1 members, but Config::leaders names 3"),
        ];
        for (builder, setting) in mistakes {
            let error = block_on(soon(builder.start())).unwrap_err().to_string();
            assert!(error.contains(setting) && !error.contains("--"), "{error}");
        }
    });
}

async fn found(trio: &Trio, configure: fn(&mut Config)) -> Vec<Node> {
    let starts = [0, 1, 2].map(|at| {
        let mut builder = builder(trio, at);
        configure(&mut builder.config);
        builder.start().map(|started| started.unwrap().0)
    });
    soon(join_all(starts)).await
}

/// Waits until one of the members holds the lease, and returns it.
async fn await_leader(nodes: &[Node]) -> &Node {
    let waits = nodes.iter().map(|node| node.leading().boxed_local());
    let (guard, at, _) = soon(futures::future::select_all(waits)).await;
    drop(guard.unwrap());
    &nodes[at]
}

//! The library's side of services: guards, and handlers that must not cost the lead.

use std::io::{self, Read, Write};
use std::sync::{Mutex, mpsc};
use std::time::{Duration, Instant};

use folkmoot::runtime::{block_on, timeout};
use folkmoot::{
    Builder, Bytes, ChangeError, Config, DiskError, Entry, Node, RemoveError, StateMachine, SubmitError, Unavailable,
};
use futures::future::{join, join3};
use futures::{FutureExt as _, StreamExt as _};
use mesh_tests::PATIENCE;
use mesh_tests::places::eventually;

use crate::load::on_own_event_loop;
use crate::trio::{NAMES, Trio};

pub(crate) fn builder(trio: &Trio, at: usize) -> Builder {
    let mut config = Config::new(NAMES[at].parse().unwrap());
    (config.port, config.priority, config.data_dir) = (trio.ports[at], 3 - at as u16, Some(trio.path(NAMES[at])));
    config.leaders = trio.ports.iter().map(|port| format!("127.0.0.1:{port}").parse().unwrap()).collect();
    config.group.clone_from(&trio.group);
    Node::builder(config).voters(3)
}

pub(crate) async fn soon<T>(future: impl Future<Output = T>) -> T {
    timeout(PATIENCE, future).await.expect("in time")
}

/// Starts three members, and waits until the first is the one that all follow.
async fn found(trio: &Trio, stop_after: Duration) -> [Node; 3] {
    let start = |at| builder(trio, at).stop_after(stop_after).start().map(|started| started.unwrap().0);
    let nodes: [Node; 3] = soon(join3(start(0), start(1), start(2))).await.into();
    drop(soon(nodes[0].leading()).await.unwrap());
    nodes
}

#[test]
fn a_handover_waits_for_the_guard() {
    on_own_event_loop(|| {
        let trio = Trio::new();
        block_on(async {
            let [alice, bob, _carol] = found(&trio, PATIENCE).await;
            let guard = alice.leading().await.unwrap();
            let fence = guard.fence();
            assert!(guard.is_valid() && guard.valid_until() > Instant::now());
            let stopping = async {
                guard.lost().await;
                assert!(!guard.is_valid() && guard.valid_until() <= Instant::now());
                assert!(timeout(Duration::from_millis(1500), bob.leading()).await.is_none(), "the guard still exists");
                drop(guard);
                bob.leading().await.unwrap()
            };
            let (leader, next) = soon(join(alice.step_down(None), stopping)).await;
            assert!(leader.unwrap().name == *bob.name() && next.fence() > fence);
        });
    });
}

#[test]
fn the_library_removes_no_voter_without_a_quorum() {
    on_own_event_loop(|| {
        let trio = Trio::new();
        let [bob, carol] = [1, 2].map(|at| trio.start(at, &["--voters", "3"]));
        block_on(async {
            let (alice, _) = soon(builder(&trio, 0).start()).await.unwrap();
            drop(soon(alice.leading()).await.unwrap());
            eventually("all three have met", || (1..3).all(|at| trio.status(at)["members"] == 3));
            assert!(bob.stop() && carol.stop());
            assert_eq!(soon(alice.remove("bob".parse().unwrap())).await, Err(RemoveError::NoQuorum));
        });
    });
}

#[test]
fn the_library_reports_a_failed_disk_as_the_program_does() {
    on_own_event_loop(|| {
        let trio = Trio::new();
        let mut config = Config::new("alice".parse().unwrap());
        config.port = 0;
        config.data_dir = Some(trio.path("alice"));
        block_on(soon(async {
            let (alice, _) = Node::start(config).await.unwrap();
            let name = |name: &str| name.parse().unwrap();
            alice.hooks().create(name("prom")).await.unwrap();
            alice.people().add(name("eli"), false).await.unwrap();
            alice.durably(alice.people().set_closed(true)).await.unwrap();

            std::fs::remove_file(trio.path("alice").join("lock")).unwrap();
            assert_eq!(alice.hooks().revoke("prom").await, Err(DiskError::Unstored.into()));
            assert_eq!(alice.speaker().keep("eli", "hi").await.unwrap_err(), DiskError::UnstoredMessage.into());
            assert_eq!(alice.people().remove("eli").await, Err(DiskError::Unstored.into()));
            assert_eq!(alice.hooks().create(name("cron")).await, Err(DiskError::NoWorkingDisk.into()));
            assert_eq!(alice.durably(alice.lobby().replace_link()).await, Err(ChangeError::Disk(DiskError::Unstored)));
        }));
    });
}

#[test]
fn a_takeover_with_the_right_names_and_too_few_disks_mentions_the_disks() {
    on_own_event_loop(|| {
        let trio = Trio::new();
        let others = [1, 2].map(|at| trio.start(at, &["--voters", "3"]));
        let alice = block_on(soon(builder(&trio, 0).start())).unwrap().0;
        drop(block_on(soon(alice.leading())).unwrap());
        drop(others);
        eventually("the refusal names the cause", || {
            let refusal = block_on(alice.takeover(vec!["bob".into(), "carol".into()])).unwrap_err();
            refusal.to_string().contains("members with data directories")
        });
    });
}

#[test]
fn a_handler_that_blocks_keeps_its_lease_and_other_requests_are_served_elsewhere() {
    on_own_event_loop(|| {
        let trio = Trio::new();
        block_on(async {
            let [alice, bob, _carol] = found(&trio, Duration::ZERO).await;
            let ((release, released), (enter, entered)) = (mpsc::channel::<()>(), futures::channel::mpsc::unbounded());
            let released = Mutex::new(released);
            let blocking = move |_| {
                enter.unbounded_send(()).unwrap();
                let _ = released.lock().unwrap().recv_timeout(PATIENCE);
                async { Ok(Bytes::from("done")) }
            };
            alice.handle_requests("slow", blocking).await.unwrap();
            let (mut requests, guard) = (alice.requests("echo").await.unwrap(), alice.leading().await.unwrap());
            let meanwhile = async {
                entered.into_future().await;
                assert!(timeout(Duration::from_millis(2500), guard.lost()).await.is_none(), "the lease was lost");
                let echo = requests.next().map(|request| request.unwrap().respond(Ok("echo".into())));
                assert_eq!(join(bob.request("echo", Bytes::new()), echo).await.0.unwrap(), "echo");
                drop(release);
            };
            assert_eq!(soon(join(bob.request("slow", Bytes::new()), meanwhile)).await.0.unwrap(), "done");
        });
    });
}

struct Count(u64);

impl StateMachine for Count {
    type Output = u64;

    fn apply(&mut self, _: &Entry) -> u64 {
        self.0 += 1;
        self.0
    }

    fn save(&self, to: &mut dyn Write) -> io::Result<()> {
        write!(to, "{}", self.0)
    }

    fn load(&mut self, from: &mut dyn Read) -> io::Result<()> {
        io::read_to_string(from)?.parse().map(|count| self.0 = count).map_err(io::Error::other)
    }
}

#[test]
fn without_a_quorum_writes_are_not_applied_and_only_local_reads_answer() {
    on_own_event_loop(|| {
        let trio = Trio::new();
        block_on(async {
            let start = |at| builder(&trio, at).start_with(Count(0)).map(Result::unwrap);
            let ((alice, mut events, count), (bob, _, at_bob), (carol, ..)) =
                soon(join3(start(0), start(1), start(2))).await;
            assert_eq!(count.submit(1, Bytes::new()).await, Ok(1));
            assert_eq!(at_bob.read(|count| count.0).await, Ok(1));
            let too_long = count.submit(1, vec![0; 1 << 20].into()).await;
            assert_eq!(too_long, Err(SubmitError::NotApplied(Unavailable::TooLong(1 << 20))));
            bob.leave().await;
            carol.leave().await;
            while alice.status().await.unwrap().quorum {
                soon(events.next()).await;
            }
            let refused = join(count.submit(1, Bytes::new()), count.read(|count| count.0)).await;
            assert_eq!(refused, (Err(SubmitError::NotApplied(Unavailable::NoQuorum)), Err(Unavailable::NoQuorum)));
            assert_eq!(count.read_local(|count| count.0).await.unwrap().0, 1);
        });
    });
}

/// A machine that panics at its first entry if it has the bug.
struct Fragile {
    has_bug: bool,
}

impl StateMachine for Fragile {
    type Output = ();

    fn apply(&mut self, _: &Entry) {
        assert!(!self.has_bug, "a bug at one host");
    }

    fn save(&self, _: &mut dyn Write) -> io::Result<()> {
        Ok(())
    }

    fn load(&mut self, _: &mut dyn Read) -> io::Result<()> {
        Ok(())
    }
}

#[test]
fn a_leader_whose_state_machine_panics_hands_over_and_says_why() {
    on_own_event_loop(|| {
        let trio = Trio::new();
        let start = |at| builder(&trio, at).start_with(Fragile { has_bug: at == 0 }).map(Result::unwrap);
        let ((alice, _, at_alice), (bob, _, at_bob), (carol, ..)) = block_on(soon(join3(start(0), start(1), start(2))));
        eventually("alice leads", || block_on(alice.lease()).unwrap().is_some());
        assert_eq!(block_on(at_bob.submit(1, Bytes::new())), Ok(()));

        eventually("bob leads", || block_on(bob.lease()).unwrap().is_some());
        assert_eq!(block_on(alice.unready()), Ok(Some(folkmoot::Unready::Stopped)));
        assert_eq!(block_on(at_alice.submit(1, Bytes::new())), Err(SubmitError::NotApplied(Unavailable::Stopped)));
        assert_eq!(block_on(at_bob.submit(1, Bytes::new())), Ok(()));
        eventually("carol knows why", || {
            block_on(carol.diagnose()).unwrap().iter().any(|found| found.problem.contains("a bug at one host"))
        });
    });
}

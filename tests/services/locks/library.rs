//! Named locks in the Rust library.

use folkmoot::runtime::block_on;
use folkmoot::{LockError, LockOptions, LockRefusal};
use futures::FutureExt as _;
use futures::future::join3;
use mesh_tests::kv::Kv;
use mesh_tests::{Launch, Process, program};
use rustix::process::Signal;

use super::solo;
use crate::library::{builder, soon};
use crate::load::on_own_event_loop;
use crate::trio::{Trio, fails};

#[test]
fn a_lock_passes_on_when_its_guard_is_dropped_and_ends_with_its_member() {
    on_own_event_loop(|| {
        let trio = Trio::new();
        let mut options = LockOptions::default();
        options.ttl *= 100;
        block_on(async {
            let start = |at| builder(&trio, at).locks(true).start().map(|started| started.unwrap().0);
            let (alice, bob, carol) = soon(join3(start(0), start(1), start(2))).await;
            let first = soon(bob.lock_with("a", options)).await.unwrap();
            assert!(alice.lock_with("a", options).now_or_never().is_none(), "it waits, and then leaves the queue");
            let fence = first.fence();
            drop(first);
            let second = soon(carol.lock_with("a", options)).await.unwrap();
            assert!(second.is_valid() && fence < second.fence());
            options.waits = false;
            assert_eq!(
                alice.lock_with("a", options).await.unwrap_err(),
                LockError::Refused(LockRefusal::Held("carol".into()))
            );
            assert!(second.release().await);
            let third = bob.lock_with("a", options).await.unwrap();
            bob.leave().await;
            soon(third.lost()).await;
            assert_eq!(alice.locks().await.unwrap()[0].holder, "bob", "its work may still be stopping");
        });
    });
}

#[test]
fn a_data_directory_keeps_its_kind_of_state_machine() {
    let trio = Trio::new();
    let kv = |name| Kv::start(program::example("kv"), trio.home.dir(), name, trio.ports[0], &[], 1);
    let (alice, _) = solo(&trio, &[]);
    assert!(alice.signal(Signal::TERM) && alice.exit_code() == 0);
    fails(kv("alice").process(), 1, "runs with Builder::locks");
    let bob = kv("bob");
    assert_eq!(["set k 1", "set k 2"].map(|request| bob.ask(request)), ["ok"; 2]);
    drop(bob);
    let with_locks = Launch::new("bob", &trio.group).with("--data-dir", trio.path("bob").display()).switch("--locks");
    fails(&Process::spawn("bob", &mut with_locks.json()), 2, "a program's own state machine");
    assert_eq!(kv("bob").ask("get k"), "value 2");
}

//! An outage while the survivor still runs 0.1.4.

use mesh_tests::places::{eventually, eventually_within};
use mesh_tests::{PATIENCE, Process, program};
use rustix::process::Signal;

use crate::release::V0_1_4;
use crate::trio::{Trio, stop};

#[test]
#[ignore = "it needs an earlier release; `scripts/compatibility --all` runs it"]
fn an_older_leader_is_named_for_the_takeover_and_the_hosts_that_it_removes_do_no_work() {
    let trio = Trio::found([&V0_1_4.node(), program::node(), program::node()]);
    for at in [1, 2] {
        stop(trio.voter(at), Signal::KILL);
    }
    let _dave = Process::spawn("dave", &mut trio.worker("dave", program::node(), "--data-dir dave --port 0"));
    eventually("dave names the leader", || {
        let refused = trio.run("dave", "takeover bob carol --json");
        let reply = refused.stdout.concat();
        reply.contains(r#""not_leader""#) && reply.contains("at alice, type @takeover or run `folkmoot takeover")
    });
    assert_eq!(trio.run("alice", "takeover bob carol").code, 0);
    trio.until_the_job_runs_at("alice");
    for lost in ["bob", "carol"] {
        assert_eq!(trio.run("alice", &format!("remove {lost}")).code, 0);
    }
    let starts = trio.starts();

    // While alice cannot answer, the two lost hosts find each other. Each would exit at once if it met her first.
    assert!(trio.voter(0).stop());
    let lost = [(1, "bob"), (2, "carol")].map(|(at, name)| {
        let port = trio.address(at).rsplit(':').next().unwrap().to_owned();
        Process::spawn(
            name,
            &mut trio.worker(name, program::node(), &format!("--data-dir {name} --port {port} --timeout 8s")),
        )
    });
    eventually("they have met", || trio.ask("bob", "status")["members"] == 2);
    trio.voter(0).signal(Signal::CONT);
    eventually_within(3 * PATIENCE, "they exit", || !lost.iter().any(Process::is_running));

    let later = format!("{:?}", &trio.starts()[starts.len()..]);
    assert!(!later.contains("bob") && !later.contains("carol"), "{later}");
}

//! What the end of a job does to its member, unless `--restart` says otherwise.

use std::fs;

use mesh_tests::Process;
use mesh_tests::places::eventually;
use rustix::process::Signal;

use crate::trio::{NAMES, Trio};

/// A job that runs until a file tells it to end with 0.
const UNTIL_DONE: [&str; 3] =
    ["sh", "-c", r#"echo runs; until rm "$FOLKMOOT_NAME.done" 2>/dev/null; do sleep 0.05; done"#];

impl Trio {
    /// Waits until every member knows that the job has finished at the member `of`.
    fn until_finished(&self, of: usize) {
        for at in 0..3 {
            self.until_state(at, of, "idle", "its job ended with 0");
        }
    }

    /// Lets the job end with 0 where it runs.
    fn finish(&self, worker: usize) {
        self.until_works(worker);
        fs::write(self.path(&format!("{}.done", NAMES[worker])), "").unwrap();
        self.until_finished(worker);
    }
}

#[test]
fn an_outage_that_fails_the_job_on_two_hosts_leaves_the_group_its_quorum() {
    let trio = Trio::new();
    fs::write(trio.path("down"), "").unwrap();
    let job = ["sh", "-c", "test ! -e down && echo works && exec sleep 600"];
    let members = [0, 1, 2].map(|at| trio.start_job(at, &[], &job));
    for member in &members[..2] {
        member.complaint("that its job has failed", |line| line.contains("the command ended with 1"));
    }
    fs::remove_file(trio.path("down")).unwrap();
    eventually("the job works", || members.iter().any(|member| !member.stdout().is_empty()));
    assert!(members.iter().all(Process::is_running));
}

#[test]
fn after_a_success_the_member_stays_without_work_until_it_is_named() {
    let trio = Trio::new();
    let members = [0, 1, 2].map(|at| trio.start_job(at, &[], &UNTIL_DONE));
    trio.finish(0);
    trio.finish(1);
    trio.until_works(2);
    assert_eq!(trio.finding(0, "sole_worker")["members"][0], "carol");
    let refused = trio.ask(2, &["step-down"]);
    assert!(refused.code == 1 && refused.stderr[0].contains("its job ended with 0"), "{refused:?}");

    assert_eq!(trio.ask(0, &["step-down", "bob"]).stdout, ["bob leads now"]);
    trio.finish(1);
    trio.finish(2);

    // Nobody has work, so rank decides. The leader itself can then be named too.
    trio.until_leads(0);
    eventually("carol knows the leader", || trio.json(2, "leader")["name"] == "alice");
    assert_eq!(trio.ask(2, &["step-down", "alice"]).code, 0);
    trio.until_works(0);
    members[1].signal(Signal::TERM);
    assert_eq!(members[1].exit_code(), 0);
}

#[test]
fn the_only_voter_stays_after_a_success_if_it_has_company() {
    let trio = Trio::new();
    let mut command = trio.solo(&["run", "--on-leader"]);
    let alice = Process::spawn("alice", command.arg("--").args(UNTIL_DONE));
    alice.line("its job", |line| line == "runs");
    let address = trio.json(0, "members")["members"][0]["address"].as_str().unwrap().to_owned();
    let mut command = trio.home.node(["--headless", "--name=bob", "--port=0", "--control=none", "--leader", &address]);
    let _bob = Process::spawn("bob", &mut command);
    eventually("bob is here", || trio.status(0)["members"] == 2);
    fs::write(trio.path("alice.done"), "").unwrap();
    trio.until_state(0, 0, "idle", "its job ended with 0");
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn a_job_that_has_succeeded_once_on_every_host_is_a_stall() {
    let trio = Trio::new();
    let members = [0, 1, 2].map(|at| trio.start_job(at, &[], &["echo", "runs"]));
    for at in 0..3 {
        trio.until_finished(at);
    }
    members.iter().for_each(|member| drop(member.line("its job", |line| line == "runs")));
    let runs = members.each_ref().map(Process::stdout);
    for at in 0..3 {
        eventually("it sees the stall", || trio.status(at)["work"]["stalled"] == true);
        let finding = trio.finding(at, "work_stalled");
        assert!(finding["problem"].as_str().is_some_and(|text| text.contains("its job ended with 0")), "{finding}");
    }
    assert_eq!(members.each_ref().map(Process::stdout), runs);
}

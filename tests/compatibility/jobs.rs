//! Three fixed voters with a job are upgraded one at a time, and downgraded again.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use mesh_tests::places::{eventually, eventually_within};
use mesh_tests::{Outcome, PATIENCE, Process, ports, program, unique_group};
use rustix::process::Signal;
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::release::V0_1_1;

/// The members, from the highest priority to the lowest.
const NAMES: [&str; 3] = ["alice", "bob", "carol"];

/// The job holds the lock until it ends, so one that cannot get it has met another.
const JOB: &str = r#"
exec 9>>lock
flock --nonblock 9 || echo "$FOLKMOOT_NAME" >>overlaps
echo "$FOLKMOOT_FENCE $FOLKMOOT_NAME $$" >>starts
exec sleep 600"#;

#[test]
fn a_job_survives_a_roll_that_begins_with_its_leader() {
    roll([0, 1, 2], Signal::TERM);
}

#[test]
fn a_job_survives_a_roll_of_killed_members_that_begins_with_its_successor() {
    roll([1, 0, 2], Signal::KILL);
}

fn roll(order: [usize; 3], stop: Signal) {
    for release in V0_1_1.and_later() {
        let released = release.node();
        let mut group = Group::found(&released);
        for version in [program::node(), &released] {
            order.into_iter().for_each(|at| group.restart(at, version, stop));
        }
        assert!(group.starts().len() >= 5, "the job moves to bob and back in each direction");
    }
}

/// One start of the job.
#[derive(Debug)]
struct Start {
    fence: String,
    member: usize,
    pid: String,
}

struct Group {
    /// Each member with its program.
    members: Vec<(Process, PathBuf)>,
    home: TempDir,
    name: String,
    ports: [u16; 3],
    /// The once-keys that have run, in order.
    keys: Vec<String>,
}

impl Group {
    fn found(version: &Path) -> Self {
        let (home, ports) = (tempfile::tempdir().unwrap(), [(); 3].map(|()| ports::free()));
        let mut group = Self { members: Vec::new(), home, name: unique_group(), ports, keys: Vec::new() };
        group.members = (0..3).map(|at| group.start(at, version)).collect();
        group.settle();
        group
    }

    fn start(&self, at: usize, version: &Path) -> (Process, PathBuf) {
        let (name, port, priority) = (NAMES[at], self.ports[at], 3 - at);
        let options = format!(
            "run --on-leader --voters 3 --stop-after 0.3 --group {} --name {name} --data-dir {name} \
             --control {name}.sock --port {port} --priority {priority}",
            self.name
        );
        let mut command = program::clean(version);
        command.args(options.split(' ')).args(self.ports.map(|port| format!("--leader=127.0.0.1:{port}")));
        command.args(["--", "sh", "-c", JOB]).current_dir(&self.home);
        (Process::start(name, &mut command, Default::default(), |_| ()), version.into())
    }

    fn restart(&mut self, at: usize, version: &Path, stop: Signal) {
        self.members[at].0.signal(stop);
        self.members[at].0.exit_code();
        let others: Vec<_> = (0..3).filter(|other| *other != at).collect();
        self.until_the_job_runs_at(others[0]);
        self.claim_a_key(&others);
        self.members[at] = self.start(at, version);
        self.settle();
        self.keys.iter().for_each(|key| self.run_once(at, key));
        self.check();
    }

    fn settle(&mut self) {
        for at in 0..3 {
            eventually("no voter is missing", || {
                let status = self.ask(at, "status");
                status["quorum"] == true && status["missing"] == json!([])
            });
        }
        self.until_the_job_runs_at(0);
        self.claim_a_key(&[2, 1, 0]);
    }

    /// Waits until the latest job is alive, under the lease that this member holds.
    fn until_the_job_runs_at(&self, at: usize) {
        eventually_within(2 * PATIENCE, &format!("the job runs at {}", NAMES[at]), || {
            let leader = self.ask(at, "leader");
            self.starts().pop().is_some_and(|job| {
                let is_alive = Path::new("/proc").join(&job.pid).join("exe").exists();
                is_alive && job.member == at && leader["lease"] == true && leader["fence"] == job.fence
            })
        });
    }

    /// Lets several members claim a new key in turn.
    fn claim_a_key(&mut self, claimants: &[usize]) {
        let key = format!("key-{}", self.keys.len());
        claimants.iter().for_each(|at| self.run_once(*at, &key));
        self.keys.push(key);
        self.check();
    }

    fn run_once(&self, at: usize, key: &str) {
        let mut command = self.shell(at, "run");
        let outcome = Outcome::of(key, command.args(["--once", key, "--", "sh", "-c", r#"echo "$0" >>runs"#, key]));
        assert_eq!(outcome.code, 0, "{outcome:?}");
    }

    fn check(&self) {
        let starts = self.starts();
        assert_eq!(self.lines("overlaps"), [""; 0], "two jobs ran at once: {starts:#?}");
        assert!(starts.is_sorted_by(|earlier, later| earlier.fence < later.fence), "a token did not grow: {starts:#?}");
        assert_eq!(self.lines("runs"), self.keys, "each key runs once");
    }

    /// Returns a subcommand for a member. It comes from the next member's program, so that the versions mix here too.
    fn shell(&self, at: usize, subcommand: &str) -> Command {
        let mut command = program::clean(&self.members[(at + 1) % 3].1);
        command.args([subcommand, "--control", &format!("{}.sock", NAMES[at])]).current_dir(&self.home);
        command
    }

    /// Returns a member's reply, or null if it gives none.
    fn ask(&self, at: usize, subcommand: &str) -> Value {
        let outcome = Outcome::of(subcommand, self.shell(at, subcommand).arg("--json"));
        serde_json::from_str(&outcome.stdout.concat()).unwrap_or_default()
    }

    fn starts(&self) -> Vec<Start> {
        let parse = |line: &String| {
            let [fence, name, pid] = line.split(' ').collect::<Vec<_>>()[..] else { panic!("the job wrote `{line}`") };
            Start { fence: fence.into(), member: NAMES.iter().position(|each| *each == name).unwrap(), pid: pid.into() }
        };
        self.lines("starts").iter().map(parse).collect()
    }

    fn lines(&self, file: &str) -> Vec<String> {
        fs::read_to_string(self.home.path().join(file)).unwrap_or_default().lines().map(String::from).collect()
    }
}

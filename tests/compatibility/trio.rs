//! Three fixed voters of any versions, with a job and once-keys that record each of their runs.

use std::path::{Path, PathBuf};
use std::process::Command;

use folkmoot::{Secret, SecretFile, Secrets};
use mesh_tests::places::eventually;
use mesh_tests::{Home, Outcome, Process, ports, program, unique_group};
use rustix::process::Signal;
use serde_json::{Value, json};

/// The voters, from the highest priority to the lowest.
pub(crate) const NAMES: [&str; 3] = ["alice", "bob", "carol"];

/// The job holds the lock until it ends, so one that cannot get it has met another.
const JOB: &str = r#"
exec 9>>lock
flock --nonblock 9 || echo "$FOLKMOOT_NAME" >>overlaps
echo "$FOLKMOOT_FENCE $FOLKMOOT_NAME $$" >>starts
exec sleep 600"#;

/// One start of the job.
#[derive(PartialEq, Eq, Debug)]
pub(crate) struct Start {
    fence: String,
    member: String,
    pid: String,
}

pub(crate) struct Trio {
    /// Each voter with its program.
    voters: Vec<(Process, PathBuf)>,
    /// The working directory of every process. It holds the secret, the data directories and the sockets.
    home: Home,
    name: String,
    ports: [u16; 3],
    /// The further options of each voter.
    options: [String; 3],
    /// The once-keys that have run, in order.
    keys: Vec<String>,
}

impl Trio {
    pub(crate) fn found(versions: [&Path; 3]) -> Self {
        Self::found_with(versions, |_| String::new())
    }

    /// Founds a group in which each voter has further options, at every start.
    pub(crate) fn found_with(versions: [&Path; 3], options: impl Fn(usize) -> String) -> Self {
        let options = [0, 1, 2].map(options);
        let home = Home::new();
        let ports = [(); 3].map(|()| ports::free());
        SecretFile::create(home.path("secret"), Secrets::new(Secret::random())).unwrap();
        let mut trio = Self { voters: Vec::new(), home, name: unique_group(), ports, options, keys: Vec::new() };
        trio.start_all(versions);
        trio
    }

    pub(crate) fn start_all(&mut self, versions: [&Path; 3]) {
        self.voters = (0..3).map(|at| self.start_voter(at, versions[at])).collect();
        self.settle();
    }

    /// Starts the current program on alice's restored directory and two empty ones, and takes over from the old voters.
    pub(crate) fn start_restored(&mut self) {
        self.voters = (0..3).map(|at| self.start_voter(at, program::node())).collect();
        eventually("the takeover succeeds", || {
            self.run("alice", "takeover alice bob carol");
            self.ask("alice", "status")["quorum"] == true
        });
        self.settle();
    }

    /// Starts a voter that was stopped.
    pub(crate) fn start(&mut self, at: usize, version: &Path) {
        self.voters[at] = self.start_voter(at, version);
        self.settle();
    }

    fn start_voter(&self, at: usize, version: &Path) -> (Process, PathBuf) {
        let options = format!("--data-dir {} --port {} --priority {}", NAMES[at], self.ports[at], 3 - at);
        let options = format!("{options} {}", self.options[at]);
        (Process::spawn(NAMES[at], &mut self.worker(NAMES[at], version, &options)), version.into())
    }

    /// Returns the command of a member that has the job, the secret and the addresses of all voters.
    pub(crate) fn worker(&self, name: &str, version: &Path, options: &str) -> Command {
        let options = format!("run --on-leader --voters 3 --stop-after 0.3 --secret-file secret {options}");
        let mut command = self.member(name, version, &options);
        command.args((0..3).map(|at| format!("--leader={}", self.address(at)))).args(["--", "sh", "-c", JOB]);
        command
    }

    /// Returns the command of a member that has only its name, its group, a socket and these options.
    pub(crate) fn member(&self, name: &str, version: &Path, options: &str) -> Command {
        let mut command = self.home.command(version);
        let options = format!("{options} --group {} --name {name} --control {name}.sock", self.name);
        command.args(options.split_whitespace());
        command
    }

    pub(crate) fn address(&self, at: usize) -> String {
        format!("127.0.0.1:{}", self.ports[at])
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.home.path(name)
    }

    pub(crate) fn voter(&self, at: usize) -> &Process {
        &self.voters[at].0
    }

    pub(crate) fn restart(&mut self, at: usize, version: &Path, signal: Signal) {
        stop(self.voter(at), signal);
        let others: Vec<_> = NAMES.into_iter().filter(|other| *other != NAMES[at]).collect();
        self.until_the_job_runs_at(others[0]);
        self.claim_a_key(&others);
        self.start(at, version);
        self.claim_the_used_keys(NAMES[at]);
        let log = self.voter(at).stderr().concat();
        assert!(!log.contains("lost writes"), "a change of version has put {} in doubt: {log}", NAMES[at]);
    }

    fn settle(&mut self) {
        for name in NAMES {
            eventually("no voter is missing", || {
                let status = self.ask(name, "status");
                status["quorum"] == true && status["missing"] == json!([])
            });
        }
        self.until_the_job_runs_at("alice");
        self.claim_a_key(&["carol", "bob", "alice"]);
    }

    /// Waits until the latest job is alive, under the lease that this member holds.
    pub(crate) fn until_the_job_runs_at(&self, name: &str) {
        eventually(&format!("the job runs at {name}"), || {
            let leader = self.ask(name, "leader");
            self.starts().pop().is_some_and(|job| {
                let is_alive = Path::new("/proc").join(&job.pid).join("exe").exists();
                is_alive && job.member == name && leader["lease"] == true && leader["fence"] == job.fence
            })
        });
    }

    /// Lets several members claim a new key in turn.
    pub(crate) fn claim_a_key(&mut self, claimants: &[&str]) {
        let key = format!("key-{}", self.keys.len());
        claimants.iter().for_each(|name| self.run_once(name, &key));
        self.keys.push(key);
        self.check();
    }

    /// Checks that no key runs again at this member.
    pub(crate) fn claim_the_used_keys(&self, name: &str) {
        self.keys.iter().for_each(|key| self.run_once(name, key));
        self.check();
    }

    fn run_once(&self, name: &str, key: &str) {
        let mut command = self.shell(name, "run");
        let outcome = Outcome::of(key, command.args(["--once", key, "--", "sh", "-c", r#"echo "$0" >>runs"#, key]));
        assert_eq!(outcome.code, 0, "{outcome:?}");
    }

    fn check(&self) {
        let starts = self.starts();
        assert_eq!(self.lines("overlaps"), [""; 0], "two jobs ran at once: {starts:#?}");
        assert!(starts.is_sorted_by(|earlier, later| earlier.fence < later.fence), "a token did not grow: {starts:#?}");
        assert_eq!(self.lines("runs"), self.keys, "each key runs once");
    }

    /// Returns a subcommand for a member. It comes from the next voter's program, so that the versions mix here too.
    fn shell(&self, name: &str, subcommand: &str) -> Command {
        let next = NAMES.iter().position(|voter| *voter == name).map_or(0, |at| (at + 1) % 3);
        self.home.shell_using(&self.voters[next].1, name, subcommand.split(' '))
    }

    /// Runs a subcommand of the current program for a member.
    pub(crate) fn run(&self, name: &str, words: &str) -> Outcome {
        Outcome::of(words, &mut self.home.shell(name, words.split(' ')))
    }

    /// Returns a member's reply, or null if it gives none.
    pub(crate) fn ask(&self, name: &str, subcommand: &str) -> Value {
        let outcome = Outcome::of(subcommand, self.shell(name, subcommand).arg("--json"));
        serde_json::from_str(&outcome.stdout.concat()).unwrap_or_default()
    }

    pub(crate) fn starts(&self) -> Vec<Start> {
        let parse = |line: &String| {
            let [fence, name, pid] = line.split(' ').collect::<Vec<_>>()[..] else { panic!("the job wrote `{line}`") };
            Start { fence: fence.into(), member: name.into(), pid: pid.into() }
        };
        self.lines("starts").iter().map(parse).collect()
    }

    fn lines(&self, file: &str) -> Vec<String> {
        self.home.read(file).lines().map(String::from).collect()
    }
}

pub(crate) fn stop(member: &Process, signal: Signal) {
    member.signal(signal);
    member.exit_code();
}

//! A platform that runs replicas of the example `leading`, on disks whose syncs can be slow.

use std::collections::BTreeSet;
use std::fs;
use std::path::PathBuf;
use std::process::Command;
use std::time::Duration;

use mesh_tests::places::eventually_within;
use mesh_tests::{Home, Process, ports, program};
use rustix::process::Signal;

use crate::preload::SLOW_DISK;

/// The longest wait for a replica. A start takes dozens of syncs.
const PATIENCE: Duration = Duration::from_secs(90);

pub(super) struct Platform {
    home: Home,
    /// The running replicas, the oldest first.
    pub(super) replicas: Vec<Replica>,
    next_number: usize,
}

pub(super) struct Replica {
    pub(super) name: String,
    pub(super) port: u16,
    pub(super) process: Process,
}

impl Platform {
    /// Starts three replicas, which found the group, and waits until one of them works.
    pub(super) fn found() -> Self {
        let mut platform = Self { home: Home::new(), replicas: Vec::new(), next_number: 0 };
        fs::write(platform.path("work"), "").unwrap();
        let founders = [(); 3].map(|()| ports::free());
        for port in founders {
            let name = platform.next_name();
            let process = Process::spawn(&name, &mut platform.command(&name, port, &founders));
            platform.replicas.push(Replica { name, port, process });
        }
        platform.await_ready();
        platform.await_work();
        platform
    }

    pub(super) fn path(&self, name: &str) -> PathBuf {
        self.home.path(name)
    }

    pub(super) fn set_sync_time(&self, milliseconds: usize) {
        fs::write(self.path("sync"), vec![0; milliseconds]).unwrap();
    }

    /// Starts replicas with empty disks, and waits until they are ready.
    pub(super) fn add(&mut self, count: usize) {
        self.add_unready(count);
        self.await_ready();
    }

    pub(super) fn add_unready(&mut self, count: usize) {
        for _ in 0..count {
            let name = self.next_name();
            self.start(name, ports::free());
        }
    }

    /// Stops a replica, starts it again with its disk, and waits until it is ready.
    pub(super) fn restart(&mut self, name: &str) {
        let [stopped] = &self.stop(&[name.to_owned()])[..] else { panic!("no replica is called {name}") };
        self.start(stopped.name.clone(), stopped.port);
        self.await_ready();
    }

    /// Sends SIGTERM to these replicas at once, and waits until they have ended without a complaint about their seats.
    pub(super) fn stop(&mut self, names: &[String]) -> Vec<Replica> {
        let stopped: Vec<_> = self.replicas.extract_if(.., |replica| names.contains(&replica.name)).collect();
        stopped.iter().for_each(|replica| assert!(replica.process.signal(Signal::TERM)));
        for replica in &stopped {
            assert_eq!(replica.process.exit_code(), 0);
            let log = replica.process.stderr().join("\n");
            assert!(!log.contains("leaves before"), "{log}");
        }
        stopped
    }

    pub(super) fn names(&self) -> Vec<String> {
        self.replicas.iter().map(|replica| replica.name.clone()).collect()
    }

    /// Waits for another piece of work, and checks that the tokens of all pieces so far have never gone back. Two workers
    /// at once would take turns with their tokens.
    pub(super) fn await_work(&self) {
        let before = self.tokens().len();
        eventually_within(PATIENCE, "a replica works", || self.tokens().len() > before);
        assert!(self.tokens().is_sorted(), "{:#?}", self.tokens());
    }

    /// Returns the number of leases under which a replica has worked.
    pub(super) fn leases(&self) -> usize {
        BTreeSet::from_iter(self.tokens()).len()
    }

    fn start(&mut self, name: String, port: u16) {
        let mut addresses: Vec<_> = self.replicas.iter().map(|replica| replica.port).collect();
        addresses.push(port);
        let process = Process::spawn(&name, self.command(&name, port, &addresses).env("FOLKMOOT_JOIN_ONLY", "1"));
        self.replicas.push(Replica { name, port, process });
    }

    /// Returns the command of a replica. All replicas append their work to one file, which thus has its true order.
    fn command(&self, name: &str, port: u16, members: &[u16]) -> Command {
        let mut command = self.home.command("sh");
        command.args(["-c", r#"exec "$@" >>work"#, "sh"]).arg(program::example("leading"));
        command.args([name, name, &format!("127.0.0.1:{port}")]);
        command.args(members.iter().map(|port| format!("127.0.0.1:{port}")));
        command.env("LD_PRELOAD", &*SLOW_DISK).env("SYNC_TIME", self.path("sync"));
        command
    }

    /// Returns a name like that of a pod. It is too long for a member, and differs from the others only in the middle.
    fn next_name(&mut self) -> String {
        self.next_number += 1;
        format!("payment-reconciler-{:010}-x2k4q", self.next_number)
    }

    fn await_ready(&self) {
        let is_ready = |replica: &Replica| replica.process.stderr().iter().any(|line| line == "leading: ready");
        eventually_within(PATIENCE, "all replicas are ready", || self.replicas.iter().all(is_ready));
    }

    fn tokens(&self) -> Vec<String> {
        let work = fs::read_to_string(self.path("work")).unwrap();
        work.lines().map(|line| line.strip_prefix("working with the token ").unwrap().to_owned()).collect()
    }
}

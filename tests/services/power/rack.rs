//! Members on loopback, each with a disk that can lose power.

use std::collections::BTreeMap;
use std::fs;
use std::io::{self, BufRead as _, BufReader, Write as _};
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use mesh_tests::places::eventually_within;
use mesh_tests::{Home, Process, ports, program, unique_group};
use rustix::process::Signal;
use serde_json::{Value, json};

use super::disk::Disk;
use crate::faults::{HOSTS, RECOVERY};
use crate::linearizable::clients::ask;
use crate::load::{Kind, Turn};

/// The longest wait for one answer of `examples/kv`.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(10);

/// The disk of host `a` is the directory `a`, and its data directory is `a/data`.
pub(super) struct Rack {
    members: BTreeMap<&'static str, Process>,
    machines: BTreeMap<&'static str, Machine>,
    /// The hosts in use, which each member lists as `--leader`.
    pub(super) hosts: &'static [&'static str],
    founders: usize,
    group: String,
    home: Home,
    _turn: Turn,
}

struct Machine {
    disk: Disk,
    port: u16,
    client_port: u16,
}

impl Rack {
    pub(super) fn of(founders: usize) -> Self {
        let _turn = Kind::Heavy.wait();
        let home = Home::new();
        let machine =
            |host| Machine { disk: Disk::new(home.path(host)), port: ports::free(), client_port: ports::free() };
        let (machines, hosts) = (HOSTS.map(|host| (host, machine(host))).into(), &HOSTS[..founders]);
        Self { members: BTreeMap::new(), machines, hosts, founders, group: unique_group(), home, _turn }
    }

    pub(super) fn home(&self) -> &Path {
        self.home.dir()
    }

    pub(super) fn path(&self, name: &str) -> PathBuf {
        self.home.path(name)
    }

    pub(super) fn disk(&self, host: &str) -> &Disk {
        &self.machines[host].disk
    }

    pub(super) fn client_address(&self, host: &str) -> String {
        format!("127.0.0.1:{}", self.machines[host].client_port)
    }

    /// Returns the command of any program on a host.
    pub(super) fn command(&self, host: &str, program: &Path) -> Command {
        let mut command = self.disk(host).command(program);
        command.current_dir(&self.home);
        command
    }

    /// Returns the command of a member, with `words` before its options.
    pub(super) fn node(&self, host: &str, words: &str) -> Command {
        let (mut command, port, group) = (self.command(host, program::node()), self.machines[host].port, &self.group);
        let line =
            format!("{words} --name {host} --group {group} --port {port} --data-dir {host}/data --control {host}.sock");
        command.args(line.split(' '));
        if self.hosts.len() > 1 {
            command.args(self.hosts.iter().map(|host| format!("--leader={}", self.address(host))));
        }
        command
    }

    /// Returns the command of a member that only chats.
    pub(super) fn chat(&self, host: &str) -> Command {
        self.node(host, &format!("--json --voters {}", self.founders))
    }

    /// Returns the command of a member of `examples/kv` that keeps as little of its log as it can.
    pub(super) fn kv(&self, host: &str) -> Command {
        let mut command = self.command(host, program::example("kv"));
        command.env("KV_KEEP_MIB", "1").env("KV_VOTERS", self.founders.to_string());
        command.args([host, &format!("{host}/data"), &self.address(host), &self.client_address(host)]);
        if self.hosts.len() > 1 {
            command.args(self.hosts.iter().map(|host| self.address(host)));
        }
        command
    }

    /// Starts a member on each host that has none.
    pub(super) fn start(&mut self, command: impl Fn(&Self, &str) -> Command) {
        for host in self.hosts {
            if !self.members.contains_key(host) {
                self.members.insert(host, Process::spawn(host, &mut command(self, host)));
            }
        }
    }

    pub(super) fn member(&self, host: &str) -> &Process {
        &self.members[host]
    }

    /// Kills members together, and mends their disks. Their unsynced writes stay readable, and unsynced.
    pub(super) fn kill(&mut self, hosts: &[&str]) {
        let victims: Vec<_> = hosts.iter().filter_map(|host| self.members.remove(*host)).collect();
        victims.iter().for_each(|victim| _ = victim.signal(Signal::KILL));
        for victim in victims {
            assert_eq!(victim.exit_code_within(RECOVERY), 128 + Signal::KILL.as_raw(), "{victim:?} ended by itself");
        }
        hosts.iter().for_each(|host| self.disk(host).mend());
    }

    /// Cuts the power of some hosts: see [`Disk::lose_power`].
    pub(super) fn cut_power(&mut self, hosts: &[&str], mut has_flushed: impl FnMut(&Path) -> bool) {
        self.kill(hosts);
        hosts.iter().for_each(|host| self.disk(host).lose_power(&mut has_flushed));
    }

    /// Cuts the power of all hosts, which keep only what was synced.
    pub(super) fn black_out(&mut self) {
        self.cut_power(self.hosts, |_| false);
    }

    /// Waits for a state of the members, none of which may end meanwhile.
    pub(super) fn until(&self, what: &str, so: impl Fn() -> bool) {
        eventually_within(RECOVERY, what, || {
            assert!(self.members.values().all(Process::is_running), "a member has ended before {what}");
            so()
        });
    }

    /// Returns the answer at a control socket, or null if there is none.
    pub(super) fn try_ask(&self, host: &str, command: &Value) -> Value {
        self.home.ask(host, command)
    }

    /// Waits until a member has started, and returns its answer to a command.
    pub(super) fn ask(&self, host: &str, command: &Value) -> Value {
        self.until("it has started", || self.try_ask(host, &json!({ "do": "status" }))["event"] == "reply");
        self.try_ask(host, command)
    }

    /// Returns the answer of `examples/kv`, or an empty text if there is none.
    pub(super) fn ask_kv(&self, host: &str, line: &str) -> String {
        let stream = TcpStream::connect(self.client_address(host));
        stream.and_then(|stream| ask(stream, line, ANSWER_TIMEOUT)).unwrap_or_default()
    }

    /// Lengthens the log of `examples/kv`, but not its state. From 1 MiB on, members take snapshots and trim it.
    pub(super) fn add_ballast(&self, kib: usize) {
        const KIB_PER_ENTRY: usize = 15;
        const BATCH: usize = 10;
        let lines = format!("set ballast {}\n", "x".repeat(KIB_PER_ENTRY << 10)).repeat(BATCH);
        let write = || -> io::Result<bool> {
            let mut stream = TcpStream::connect(self.client_address("a"))?;
            stream.set_read_timeout(Some(ANSWER_TIMEOUT))?;
            stream.write_all(lines.as_bytes())?;
            Ok(BufReader::new(stream).lines().take(BATCH).collect::<io::Result<Vec<_>>>()? == ["ok"; BATCH])
        };
        for _ in 0..kib.div_ceil(BATCH * KIB_PER_ENTRY) {
            self.until("ballast is written", || write().unwrap_or(false));
        }
    }

    /// Waits until all members are linked and can confirm.
    pub(super) fn until_whole(&self) {
        let is_whole = |status: Value| status["quorum"] == true && status["missing"] == json!([]);
        let status = |host: &&str| self.try_ask(host, &json!({ "do": "status" }));
        self.until("nobody is missing", || self.hosts.iter().map(status).all(is_whole));
    }

    /// Says a line, and waits until that member reports it as confirmed.
    pub(super) fn confirm(&self, host: &str, text: &str) {
        assert_eq!(self.ask(host, &json!({ "do": "say", "text": text }))["event"], "reply");
        self.until("the line is confirmed", || self.place(host, text).is_some());
    }

    /// Returns the index of a confirmed line.
    pub(super) fn place(&self, host: &str, text: &str) -> Option<u64> {
        let history = self.ask(host, &json!({ "do": "history" }));
        history["entries"].as_array()?.iter().find(|entry| entry["text"] == text)?["index"].as_u64()
    }

    /// Returns the number of a host's snapshots of the state.
    pub(super) fn snapshots(&self, host: &str) -> usize {
        let files = fs::read_dir(self.path(host).join("data/state")).into_iter().flatten().flatten();
        files.filter(|file| file.path().extension().is_some_and(|end| end == "snapshot")).count()
    }

    /// Returns true if a host's database no longer has an entry with this text.
    pub(super) fn has_trimmed(&self, host: &str, entry: &str) -> bool {
        let backup = self.path("backup");
        let _ = fs::remove_file(&backup);
        folkmoot::backup::write(&self.path(host).join("data"), &backup, |_, _| ())
            .is_ok_and(|_| !String::from_utf8_lossy(&fs::read(&backup).unwrap()).contains(entry))
    }

    fn address(&self, host: &str) -> String {
        format!("127.0.0.1:{}", self.machines[host].port)
    }
}

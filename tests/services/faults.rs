//! Members in network namespaces, and random faults for them. `SERVICE_SEED` repeats the choice of faults.

use std::fs;
use std::path::PathBuf;
use std::process::Command;
use std::time::Duration;

use mesh_tests::places::eventually_within;
use mesh_tests::{Home, Network, Process, program};
use rand::RngExt as _;
use rand::rngs::SmallRng;
use rustix::process::Signal;

use crate::load::{Kind, Turn};

pub(crate) const HOSTS: [&str; 5] = ["a", "b", "c", "d", "e"];

/// The longest wait for a recovery. A member that fell often is held back for up to a minute.
pub(crate) const RECOVERY: Duration = Duration::from_secs(90);

/// Returns the number of faults for a test: `SERVICE_FAULTS`, or 4, divided by `share`.
pub(crate) fn count(share: usize) -> usize {
    std::env::var("SERVICE_FAULTS").map_or(4, |count| count.parse().unwrap()) / share
}

/// The hosts, and a directory for all that they keep.
pub(crate) struct Site {
    pub(crate) network: Network,
    pub(crate) hosts: &'static [&'static str],
    pub(crate) home: Home,
    _turn: Turn,
}

/// The settings that differ from start to start.
pub(crate) struct Start {
    pub(crate) host: &'static str,
    pub(crate) priority: u16,
    pub(crate) timeout_ms: u64,
}

/// The program under the faults.
pub(crate) trait Service {
    /// Adds the program and its arguments to a command that runs on the host.
    fn complete(&self, command: &mut Command, start: &Start, dice: &mut SmallRng);

    /// Returns the host that leads, if one of those that are not `spared` does and the service works.
    fn leader(&self, spared: Option<&str>) -> Option<&'static str>;

    /// Returns true if a host's member misses no voter.
    fn misses_nobody(&self, host: &str) -> bool;

    /// Returns the time after a fault within which the service must work.
    fn bound(&self) -> Duration {
        RECOVERY
    }
}

#[derive(Clone, Copy, Debug)]
enum Fault {
    Kill,
    Pause,
    Drop,
    Reset,
    Wipe,
    Outrank,
}

/// The members of a site.
pub(crate) struct Fleet<'a, S> {
    members: Vec<Process>,
    site: &'a Site,
    service: &'a S,
    dice: SmallRng,
    highest: u16,
}

impl Site {
    pub(crate) fn of(count: usize) -> Option<Self> {
        let hosts = &HOSTS[..count];
        let home = Home::new();
        let created = program::command(["secret", "new"]).arg(home.path("secret")).output().unwrap();
        assert!(created.status.success());
        Some(Self { network: Network::of(hosts.iter().copied())?, hosts, home, _turn: Kind::Heavy.wait() })
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.home.path(name)
    }

    pub(crate) fn address(&self, host: &str) -> String {
        format!("{}:8000", self.network.address(host))
    }
}

impl<'a, S: Service> Fleet<'a, S> {
    pub(crate) fn start(site: &'a Site, service: &'a S, dice: SmallRng) -> Self {
        let mut fleet = Self { members: Vec::new(), site, service, dice, highest: 0 };
        fleet.members = site.hosts.iter().map(|host| fleet.spawn(host, 0)).collect();
        fleet.until_whole();
        fleet
    }

    /// Inflicts a random fault, on the leader more often than not, and waits until the group has recovered.
    pub(crate) fn suffer(&mut self) {
        use Fault::{Drop, Kill, Outrank, Pause, Reset, Wipe};
        let fault =
            [Kill, Kill, Pause, Pause, Drop, Drop, Reset, Reset, Outrank, Outrank, Wipe][self.dice.random_range(0..11)];
        let any = self.site.hosts[self.dice.random_range(0..self.members.len())];
        let victim = if self.dice.random_bool(0.75) && !matches!(fault, Outrank) { self.leader(None) } else { any };
        let lasts = self.dice.random_bool(0.8);
        self.inflict(fault, victim, lasts);
    }

    /// Inflicts a fault. One that `lasts` is mended only when another host has taken the lead.
    fn inflict(&mut self, fault: Fault, victim: &'static str, lasts: bool) {
        println!("{fault:?} at {victim}, lasting: {lasts}");
        let (network, at) = (&self.site.network, self.site.hosts.iter().position(|host| *host == victim).unwrap());
        match fault {
            Fault::Kill | Fault::Wipe => _ = self.members[at].signal(Signal::KILL),
            Fault::Outrank => _ = self.members[at].signal(Signal::TERM),
            Fault::Pause => _ = self.members[at].stop(),
            Fault::Drop => self.cut_off(victim),
            Fault::Reset => network.filter(victim, &["iif eth0 meta l4proto tcp reject with tcp reset"]),
        }
        if lasts {
            self.leader(Some(victim));
        }
        match fault {
            Fault::Pause => _ = self.members[at].signal(Signal::CONT),
            Fault::Drop => network.mend(),
            Fault::Reset => network.filter(victim, &[]),
            Fault::Kill | Fault::Wipe | Fault::Outrank => {
                eventually_within(RECOVERY, "the member has ended", || !self.members[at].is_running());
                if matches!(fault, Fault::Wipe) {
                    fs::remove_dir_all(self.site.path(victim)).unwrap();
                }
                self.highest += u16::from(matches!(fault, Fault::Outrank));
                self.members[at] = self.spawn(victim, if matches!(fault, Fault::Outrank) { self.highest } else { 0 });
            }
        }
        self.until_whole();
    }

    /// Drops all packets between a host and the others, until the network is mended.
    pub(crate) fn cut_off(&self, victim: &str) {
        let others: Vec<_> = self.site.hosts.iter().copied().filter(|host| *host != victim).collect();
        self.site.network.split(&[victim], &others);
    }

    pub(crate) fn leader(&self, spared: Option<&str>) -> &'static str {
        let found = std::cell::Cell::new(None);
        eventually_within(self.service.bound(), "somebody leads", || {
            found.set(self.service.leader(spared));
            found.get().is_some()
        });
        found.get().unwrap()
    }

    /// Waits until the service works and all members are back.
    pub(crate) fn until_whole(&self) {
        self.leader(None);
        eventually_within(RECOVERY, "nobody is missing", || {
            assert!(self.members.iter().all(Process::is_running), "a member has ended by itself");
            self.site.hosts.iter().all(|host| self.service.misses_nobody(host))
        });
        self.leader(None);
    }

    fn spawn(&mut self, host: &'static str, priority: u16) -> Process {
        let mut command = self.site.home.command("ip");
        command.args(&self.site.network.within(host)[1..]);
        let start = Start { host, priority, timeout_ms: [500, 500, 700, 1_500][self.dice.random_range(0..4)] };
        self.service.complete(&mut command, &start, &mut self.dice);
        Process::spawn(host, &mut command)
    }
}

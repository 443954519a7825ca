//! The hosts, and the process that runs on each.

mod application;
mod machine;
mod process;

use std::collections::BTreeMap;
use std::time::Duration;

use chat::backfill::Limit;
use group::{Memory, Name, Now, Settings};
use member::healing::PresenceFile;
use member::{Member, Setup};
use overlay::{Address, Incarnation, PeerId, PeerInfo, Peering};

pub(super) use self::application::{Application, Job, KEEP_ENTRIES, LockedJob, STOPPING};
use self::machine::Machine;
pub(super) use self::process::Process;
use super::disks::{Contents, Disks};
use super::ids::{HostId, Pid};
use super::mutations::{Mutation, Mutations};
use super::plan::Start;
use super::scheduler::Scheduler;
use super::timing::{HEARTBEAT, TIMEOUT};
use crate::workload::{Program, Workload};

/// How long a process tries to become a member.
const JOIN_TIMEOUT: Duration = Duration::from_secs(10);

/// The id of the secret that all members share.
const SECRET: chat::SecretTag = [1; 5];

#[derive(Debug, Default)]
pub(crate) struct Processes {
    hosts: Vec<Host>,
    /// The number of processes started so far.
    runs: u32,
    /// `None` if each host is a machine of its own.
    machine: Option<Machine>,
    /// True if new members of a group with fixed voters run without `--keep`.
    pub(super) keeps_whole_log: bool,
    /// How much of the log new processes keep in memory.
    memory: Memory,
    /// The hosts that a process lists by default, if the voters are fixed.
    founders: Option<Vec<HostId>>,
    /// True if new processes replace lost copies of files.
    pub(super) repairs_files: bool,
    /// True if they also copy every recent small file.
    pub(super) takes_extra_copies: bool,
    pub(super) serves_devices: bool,
    /// What makes the push service refuse a page.
    pub(super) refused_texts: Vec<String>,
    /// How the pagers treat alerts, in a world that checks those.
    pub(super) paging: Option<chat::call::PagingSetup>,
    /// The secrets of the guest URLs, once they have been changed. The links between members ignore them.
    pub(super) secrets: Option<Vec<chat::SecretTag>>,
}

#[derive(Debug, Default)]
struct Host {
    process: Option<Box<Process>>,
    is_off: bool,
    /// The number of processes started here.
    runs: u32,
    /// The identity of the last of them.
    last: Option<(PeerId, Incarnation)>,
    workload: Workload,
    /// The hosts that it lists instead of the founders.
    list: Option<Vec<HostId>>,
    /// The jobs under named locks that have outlived the last process, by their requests.
    survivors: BTreeMap<u64, LockedJob>,
}

impl Processes {
    pub(super) fn add_host(&mut self) -> HostId {
        self.hosts.push(Host::default());
        HostId::at(self.hosts.len() - 1)
    }

    pub(super) fn set_memory(&mut self, memory: Memory) {
        self.memory = memory;
    }

    pub(super) fn set_founders(&mut self, founders: Vec<HostId>) {
        self.founders = Some(founders);
    }

    pub(super) fn set_list(&mut self, host: HostId, list: Vec<HostId>) {
        self.hosts[host.index()].list = Some(list);
    }

    /// Gives a host the identity of a member that has never run, and stops the holders of locks there.
    pub(super) fn install(&mut self, host: HostId, id: PeerId) {
        let host = &mut self.hosts[host.index()];
        host.last = Some((id, Incarnation(0)));
        host.survivors.clear();
    }

    pub(super) fn set_powered(&mut self, host: HostId, is_powered: bool) {
        self.hosts[host.index()].is_off = !is_powered;
    }

    pub(super) fn workload_mut(&mut self, host: HostId) -> &mut Workload {
        &mut self.hosts[host.index()].workload
    }

    pub(super) fn workload(&self, host: HostId) -> Workload {
        self.hosts[host.index()].workload
    }

    /// Creates a process on a free host, from its disk if it has one.
    pub(super) fn spawn(
        &mut self,
        scheduler: &mut Scheduler,
        disks: &mut Disks,
        mutations: &Mutations,
        start: &Start,
        (id, incarnation): (PeerId, Incarnation),
        address: Address,
    ) {
        let disk = disks.mount(scheduler, id, incarnation);
        // A peer without a disk never returns, and its incarnation says so.
        let incarnation = if disk.is_some() { incarnation } else { Incarnation::only(id) };
        let name: Name = start.name.clone().unwrap_or_else(|| start.host.to_string()).parse().expect("a valid name");
        let me = PeerInfo { id, incarnation, name: name.to_string(), address, priority: start.priority };
        let is_on_one_machine = self.machine.is_some();
        let address_of = |host: &HostId| if is_on_one_machine { host.local_address() } else { host.address() };
        let seeds: Vec<_> = start.via.iter().map(address_of).collect();
        let now = scheduler.skewed(0);
        let mut presence = None;
        let mut fallbacks = Vec::new();
        if is_on_one_machine {
            let file =
                presence.insert(PresenceFile::new(&me, "default", start.host.port(), &seeds, disk.is_some(), now.wall));
            fallbacks = self.arrive(file, &seeds);
            // A member with a history knows its own group.
            fallbacks.retain(|_| disk.is_none_or(|disk| disk.log.decided == 0));
        }
        let settings = Settings {
            disk: disk.map(Contents::restored),
            me: me.clone(),
            name,
            seeds,
            fallbacks,
            join_timeout: JOIN_TIMEOUT,
            heartbeat: HEARTBEAT,
            timeout: TIMEOUT,
            seed: scheduler.random(),
            memory: self.memory,
        };
        let mut peering = Peering::new(&me, TIMEOUT, scheduler.random()).with_probes();
        settings.seeds.iter().for_each(|seed| peering.add_seed(seed.clone(), now.instant));
        let member = self.new_member(settings, disk, presence.clone(), self.workload(start.host), mutations, now);
        let wants_guard = self.workload(start.host).program != Program::None;
        let state = disk.map(|disk| disk.saved.clone()).unwrap_or_default();
        let files = disk.map(|disk| disk.files.clone()).unwrap_or_default();
        let locked = std::mem::take(&mut self.hosts[start.host.index()].survivors);
        let application = Application { state, files, wants_guard, locked, ..Application::default() };
        self.runs += 1;
        let pid = Pid { host: start.host, run: self.runs };
        let host = &mut self.hosts[start.host.index()];
        (host.runs, host.last) = (host.runs + 1, Some((id, incarnation)));
        let mut process = Process::new(pid, me, peering, member, application);
        process.presence = presence;
        host.process = Some(Box::new(process));
    }

    /// Takes a process off its host, to run it or because it exits.
    pub(super) fn take(&mut self, host: HostId) -> Option<Box<Process>> {
        self.hosts.get_mut(host.index())?.process.take()
    }

    pub(super) fn put_back(&mut self, process: Box<Process>) {
        let host = process.pid.host;
        self.hosts[host.index()].process = Some(process);
    }

    /// Drops a process that has exited. The holders of locks wait for the next one.
    pub(super) fn bury(&mut self, mut process: Box<Process>) {
        if let Some(machine) = &mut self.machine {
            machine.unlocked_files.extend(process.presence.take());
        }
        process.application.locked.retain(|_, job| job.handle.is_some());
        self.hosts[process.pid.host.index()].survivors = process.application.locked;
    }

    pub(super) fn get_mut(&mut self, host: HostId) -> Option<&mut Process> {
        self.hosts.get_mut(host.index())?.process.as_deref_mut()
    }

    pub(super) fn iter_mut(&mut self) -> impl Iterator<Item = &mut Process> {
        self.hosts.iter_mut().filter_map(|host| host.process.as_deref_mut())
    }

    pub(super) fn get(&self, host: HostId) -> Option<&Process> {
        self.hosts.get(host.index())?.process.as_deref()
    }

    /// Returns a process unless it has exited.
    pub(super) fn find(&self, pid: Pid) -> Option<&Process> {
        self.get(pid.host).filter(|process| process.pid == pid)
    }

    pub(super) fn is_awake(&self, pid: Pid) -> bool {
        self.find(pid).is_some_and(|process| !process.is_paused())
    }

    /// Returns the processes in the order of their hosts.
    pub(super) fn iter(&self) -> impl Iterator<Item = &Process> {
        self.hosts.iter().filter_map(|host| host.process.as_deref())
    }

    pub(super) fn hosts(&self) -> impl ExactSizeIterator<Item = HostId> + use<> {
        (0..self.hosts.len()).map(HostId::at)
    }

    pub(super) fn secrets(&self) -> Vec<chat::SecretTag> {
        self.secrets.clone().unwrap_or_else(|| vec![SECRET])
    }

    pub(super) fn is_powered(&self, host: HostId) -> bool {
        !self.hosts[host.index()].is_off
    }

    /// Returns the identity of the last process started on a host.
    pub(super) fn last_identity(&self, host: HostId) -> Option<(PeerId, Incarnation)> {
        self.hosts[host.index()].last
    }

    /// Returns the trace's name for the last process started on a host: `p3`, then `p3'2`.
    pub(super) fn label(&self, host: HostId) -> String {
        let runs = self.hosts[host.index()].runs;
        if runs > 1 { format!("{host}'{runs}") } else { host.to_string() }
    }

    pub(super) fn founders(&self) -> Option<&[HostId]> {
        self.founders.as_deref()
    }

    /// Returns true if members may run with `--keep`.
    pub(super) fn trims_logs(&self) -> bool {
        self.founders.is_some() && !self.keeps_whole_log
    }

    /// Returns the hosts that a host lists, if the voters are fixed.
    pub(super) fn list(&self, host: HostId) -> Option<&[HostId]> {
        self.hosts[host.index()].list.as_deref().or(self.founders())
    }

    /// Returns the first index that can matter to the replicated state, as far as a process knows.
    pub(super) fn state_origin(&self, process: &Process) -> u64 {
        if self.workload(process.pid.host).has_keyspace {
            process.group().keyspace_origin().unwrap_or(u64::MAX)
        } else {
            1
        }
    }

    /// Returns each host's address, with the member that has last run there.
    fn last_addresses(&self) -> Vec<(PeerId, Address)> {
        let mut addresses = Vec::new();
        for host in self.hosts() {
            if let Some((id, _)) = self.last_identity(host) {
                addresses.push((id, host.address()));
            }
        }
        addresses
    }

    fn new_member(
        &self,
        settings: Settings,
        disk: Option<&Contents>,
        presence: Option<PresenceFile>,
        workload: Workload,
        mutations: &Mutations,
        now: Now,
    ) -> Member {
        let mut setup = Setup { presence, ..Setup::default() };
        setup.chat.serves_devices = self.serves_devices;
        setup.chat.is_pager = workload.pager.is_some();
        setup.chat.paging = self.paging.clone().filter(|_| setup.chat.is_pager).unwrap_or_default();
        setup.service.joins_only = workload.joins_only;
        setup.chat.repairs_files = self.repairs_files;
        setup.chat.takes_extra_copies = self.takes_extra_copies;
        if let Some(disk) = disk {
            (setup.recovered, setup.chat.records, setup.log_base) =
                (Some(disk.recovered()), disk.records(), disk.log.base);
            setup.gaps = disk.gaps.clone();
        }
        if let Some((founders, disk)) = self.founders.as_ref().zip(disk) {
            if workload.has_state_machine {
                setup.snapshot = Some(disk.saved.snapshot());
                setup.keep = (!self.keeps_whole_log).then_some(Limit::Bytes(KEEP_ENTRIES));
                setup.keyspace = workload.has_keyspace.then(|| disk.saved.image());
            }
            setup.work = workload.setup();
            setup.announces = workload.announces;
            setup.service.is_observer = workload.is_observer;
            if !settings.seeds.is_empty() && !mutations.has(&Mutation::ForgottenInitialConfig) {
                setup.service.voters = founders.len().try_into().ok();
                setup.service.stopping = if mutations.has(&Mutation::NoStopping) { Duration::ZERO } else { STOPPING };
                setup.service.initial_config.clone_from(&disk.initial_config);
                setup.service.level = disk.level;
                setup.service.remembered = self.last_addresses();
            }
        }
        let mut member = Member::new(settings, setup, now);
        member.handle_secrets(self.secrets(), now);
        if self.founders.is_some() && workload.program != Program::None {
            member.request_guard();
        }
        member
    }
}

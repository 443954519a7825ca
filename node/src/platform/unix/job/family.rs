//! All processes that a command has started, including those that left its process group.
//!
//! A command that runs under a lock must be gone before the next holder starts. A signal to its process group is not
//! enough, because a script may start a daemon that leaves the group, and whose parent then exits.
//!
//! So on Linux this process becomes a subreaper, which makes such orphans its own children. A [`Family`] signals the
//! group, and then follows the parent ids in `/proc` to find and signal the rest. Once this process has no children
//! left, the command has ended entirely. Without `/proc`, only the process group can be reached.

use std::collections::HashSet;
use std::ffi::CStr;
use std::fs;
use std::time::Duration;

use rustix::io::Errno;
use rustix::process::{self, Pid, Signal, WaitOptions, WaitStatus};
use transport::clock::uptime;

use crate::platform::orders::TerminalEvent;

/// The name by which the program knows that it is the supervisor. `pkill folkmoot` does not match it.
pub(super) const SUPERVISOR: &CStr = c"job-supervisor";

/// The unit of the times in `/proc`.
const MILLIS_PER_TICK: u64 = 10;

/// The processes of a command that descends from this process, which has no other children that matter.
pub(super) struct Family {
    /// The command's first process, which leads its process group unless it runs in the foreground. Without it, only
    /// descendants are found.
    head: Option<Pid>,
    is_in_foreground: bool,
    /// The descendants that are no part of the command, and neither are their own.
    bystanders: Vec<Pid>,
    /// The ids at which earlier searches found descendants. They may have been reused since.
    seen: HashSet<Pid>,
    /// True if the last signals have met a process that this one is not permitted to signal.
    is_out_of_reach: bool,
    status: Option<WaitStatus>,
    terminal_event: Option<TerminalEvent>,
}

impl Family {
    /// Makes this process the parent of orphans below it, so that a daemon cannot escape. Only Linux can do that.
    pub(super) fn adopt_orphans() {
        #[cfg(target_os = "linux")]
        let _ = process::set_child_subreaper(Some(process::getpid()));
    }

    /// Returns true if that has worked, so that a process without children has no descendants either.
    pub(super) fn adopts_orphans() -> bool {
        #[cfg(target_os = "linux")]
        return matches!(process::child_subreaper(), Ok(Some(_)));
        #[cfg(not(target_os = "linux"))]
        false
    }

    pub(super) fn of(head: Option<u32>) -> Self {
        Self {
            head: head.and_then(|head| Pid::from_raw(head.try_into().ok()?)),
            is_in_foreground: false,
            bystanders: Vec::new(),
            seen: HashSet::new(),
            is_out_of_reach: false,
            status: None,
            terminal_event: None,
        }
    }

    /// Returns the processes of a command that was started in this process's own group, beside some `bystanders`.
    pub(super) fn in_foreground(head: u32, bystanders: Vec<Pid>) -> Self {
        Self { is_in_foreground: true, bystanders, ..Self::of(Some(head)) }
    }

    /// Sends signals to each process once. The search for those that have left the group ends at the uptime `until`.
    ///
    /// That search reads an entry for every process of the host, which can take a busy host longer than the stopping
    /// time. So it begins with the likeliest ones, and signals each as soon as it is found.
    pub(super) fn signal(&mut self, signals: &[Signal], until: Duration) {
        // A process that has ended meanwhile needs none.
        signals.iter().for_each(|signal| _ = self.head.map(|head| process::kill_process_group(head, *signal)));
        self.is_out_of_reach = self.head.map(process::test_kill_process_group) == Some(Err(Errno::PERM));
        let mut ids = all_ids();
        // Without `/proc`, the head of a command that has no group of its own is all that can be found.
        if let Some(head) = self.head
            && self.is_in_foreground
            && self.status.is_none()
            && ids.is_empty()
        {
            signals.iter().for_each(|signal| _ = process::kill_process(head, *signal));
            self.is_out_of_reach = process::test_kill_process(head) == Err(Errno::PERM);
        }
        ids.retain(|id| !self.bystanders.contains(id));
        let after_head = |id: &Pid| Pid::as_raw(Some(*id)).wrapping_sub(Pid::as_raw(self.head)).cast_unsigned();
        ids.sort_by_key(|id| (!self.seen.contains(id), after_head(id)));
        let all = ids.into_iter().take_while(|_| uptime() < until).filter_map(read);
        // A nested `folkmoot lock` asks its own command to end.
        let all = all.filter(|process| !process.is_supervisor || signals.contains(&Signal::KILL));
        for found in descendants_among(process::getpid(), all) {
            self.seen.insert(found.id);
            // A signal to a group succeeds if it reaches any one process, so each has to be tested.
            self.is_out_of_reach |= process::test_kill_process(found.id) == Err(Errno::PERM);
            if Some(found.group) != self.head {
                signals.iter().for_each(|signal| _ = process::kill_process(found.id, *signal));
            }
        }
    }

    /// Returns true if this process was not permitted to send the last [signals](Self::signal) to one of them.
    pub(super) fn is_out_of_reach(&self) -> bool {
        self.is_out_of_reach
    }

    /// Collects the processes that have ended. Returns true if none is left.
    pub(super) fn reap(&mut self) -> bool {
        loop {
            match process::wait(WaitOptions::NOHANG | WaitOptions::UNTRACED) {
                Ok(Some((_, status))) if status.stopping_signal().is_some_and(is_sent_to_background) => {
                    self.terminal_event = Some(TerminalEvent::Wanted);
                }
                // Editors answer Ctrl-Z by tidying up and then suspending themselves, some of them with SIGSTOP.
                Ok(Some((id, status))) if Some(id) == self.head && status.stopped() => {
                    self.terminal_event.get_or_insert(TerminalEvent::Suspended);
                }
                Ok(Some((id, status))) if Some(id) == self.head => {
                    self.status = Some(status);
                    let is_interrupted = status.terminating_signal() == Some(Signal::INT.as_raw());
                    self.terminal_event = is_interrupted.then_some(TerminalEvent::Interrupted);
                }
                Ok(Some(_)) | Err(Errno::INTR) => {}
                // Some children are left, but they may all be bystanders.
                Ok(None) => return self.status.is_some() && !self.bystanders.is_empty() && self.processes().is_empty(),
                // The group may still hold the terminal's canary, which is no part of the command.
                Err(_) if Self::adopts_orphans() => return true,
                Err(_) => return self.head.is_none_or(|head| process::test_kill_process_group(head).is_err()),
            }
        }
    }

    /// Returns true if the system has suspended a process for using the terminal from the background.
    pub(super) fn has_used_terminal(&self) -> bool {
        self.terminal_event == Some(TerminalEvent::Wanted)
    }

    /// Looks for such a process below a first one that ignores the signal, as timeout(1) does. Only a parent is told.
    pub(super) fn search_for_terminal_use(&mut self, until: Duration) {
        let processes = descendants_in_time(until).unwrap_or_default();
        if processes.iter().any(|process| Some(process.group) == self.head && waits_for_terminal(process.id)) {
            self.terminal_event.get_or_insert(TerminalEvent::Wanted);
        }
    }

    pub(super) fn take_terminal_event(&mut self) -> Option<TerminalEvent> {
        self.terminal_event.take()
    }

    /// Returns the exit code of the first process in the shell's form, once it has been collected.
    pub(super) fn code(&self) -> Option<u8> {
        let status = self.status?;
        status.exit_status().or(status.terminating_signal().map(|signal| 128 + signal))?.try_into().ok()
    }

    fn processes(&self) -> Vec<Process> {
        let all = all_ids().into_iter().filter(|id| !self.bystanders.contains(id)).filter_map(read);
        descendants_among(process::getpid(), all).collect()
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Process {
    pub(super) id: Pid,
    pub(super) parent: Pid,
    pub(super) group: Pid,
    is_supervisor: bool,
    /// It is 0 if the session began in another namespace.
    pub(super) session: u32,
    /// The uptime at which it started.
    pub(super) started: Duration,
}

/// Returns the descendants of this process that are in another session.
pub(super) fn daemons() -> impl Iterator<Item = Pid> {
    let own = own_session();
    let all = descendants(process::getpid()).into_iter();
    all.filter(move |process| own.is_some_and(|own| own != process.session)).map(|process| process.id)
}

pub(super) fn own_session() -> Option<u32> {
    let stat = fs::read("/proc/self/stat").ok()?;
    fields(&String::from_utf8_lossy(&stat))?.nth(2)?.parse().ok()
}

/// Returns the descendants of this process, parents first, or `None` if the search reaches the uptime `until`.
pub(super) fn descendants_in_time(until: Duration) -> Option<Vec<Process>> {
    let all = all_ids().into_iter().take_while(|_| uptime() < until).filter_map(read);
    let found = descendants_among(process::getpid(), all).collect();
    (uptime() < until).then_some(found)
}

/// Returns the descendants of a process, parents first. Without `/proc` there are none.
pub(super) fn descendants(of: Pid) -> Vec<Process> {
    descendants_among(of, all_ids().into_iter().filter_map(read)).collect()
}

/// Returns the descendants of this process, without the `spared` ones, nested supervisors, and all below those.
pub(super) fn unsupervised(spared: &[Pid]) -> Vec<Process> {
    let all = all_ids().into_iter().filter(|id| !spared.contains(id)).filter_map(read);
    descendants_among(process::getpid(), all.filter(|process| !process.is_supervisor)).collect()
}

/// Yields each descendant of a process as soon as it and its ancestors have appeared in `all`.
fn descendants_among(of: Pid, all: impl Iterator<Item = Process>) -> impl Iterator<Item = Process> {
    let mut family = HashSet::from([of]);
    let mut others = Vec::new();
    all.flat_map(move |process| {
        let mut found = Vec::new();
        if family.contains(&process.parent) { &mut found } else { &mut others }.push(process);
        let mut next = 0;
        while let Some(&Process { id, .. }) = found.get(next) {
            family.insert(id);
            found.extend(others.extract_if(.., |other| other.parent == id));
            next += 1;
        }
        found
    })
}

fn is_sent_to_background(signal: i32) -> bool {
    [Signal::TTIN, Signal::TTOU].map(Signal::as_raw).contains(&signal)
}

fn waits_for_terminal(id: Pid) -> bool {
    // While a process is suspended, the field for its exit code holds the signal.
    const EXIT_CODE: usize = 48;
    let stat = fs::read_to_string(format!("/proc/{}/stat", id.as_raw_nonzero())).unwrap_or_default();
    let signal = fields(&stat).and_then(|mut fields| fields.nth(EXIT_CODE)?.trim().parse().ok());
    signal.is_some_and(is_sent_to_background)
}

/// Returns true if descendants of this process are in the process group, and none of those is suspended.
pub(super) fn is_running(group: Pid) -> bool {
    let mut members = descendants(process::getpid());
    members.retain(|process| process.group == group);
    !members.is_empty() && !members.iter().any(|process| is_suspended(process.id))
}

/// Returns true if a process group belongs to the command of another `folkmoot lock` in this process's own group.
pub(super) fn is_siblings_command(group: Pid) -> bool {
    let all: Vec<_> = all_ids().into_iter().filter_map(read).collect();
    let own_group = own_group();
    let is_sibling = |id: Pid| {
        id != process::getpid() && all.iter().any(|process| process.id == id && Some(process.group) == own_group)
    };
    for supervisor in all.iter().filter(|process| process.is_supervisor && is_sibling(process.parent)) {
        // The search begins at the lock, because its canary stays in the group after the command has ended.
        if descendants_among(supervisor.parent, all.iter().copied()).any(|process| process.group == group) {
            return true;
        }
    }
    false
}

fn is_suspended(id: Pid) -> bool {
    let stat = fs::read(format!("/proc/{}/stat", id.as_raw_nonzero())).unwrap_or_default();
    String::from_utf8_lossy(&stat).rsplit_once(") ").is_some_and(|(_, rest)| rest.starts_with(['T', 't']))
}

/// Returns this process's group, unless its leader is outside the PID namespace.
pub(super) fn own_group() -> Option<Pid> {
    Pid::from_raw(nix::unistd::getpgrp().as_raw())
}

fn all_ids() -> Vec<Pid> {
    let folders = fs::read_dir("/proc").into_iter().flatten().flatten();
    folders.filter_map(|folder| Pid::from_raw(folder.file_name().to_str()?.parse().ok()?)).collect()
}

fn read(id: Pid) -> Option<Process> {
    parse(&fs::read(format!("/proc/{}/stat", id.as_raw_nonzero())).ok()?)
}

/// Parses `/proc/PID/stat`.
fn parse(stat: &[u8]) -> Option<Process> {
    let stat = String::from_utf8_lossy(stat);
    let pid = |text: &str| Pid::from_raw(text.parse().ok().filter(|id| *id > 0)?);
    let id = pid(stat.split(' ').next()?)?;
    let mut fields = fields(&stat)?;
    let name = stat.split_once('(')?.1.rsplit_once(") ")?.0;
    Some(Process {
        id,
        is_supervisor: name.as_bytes() == SUPERVISOR.to_bytes(),
        parent: pid(fields.next()?)?,
        group: pid(fields.next()?)?,
        session: fields.next()?.parse().ok()?,
        started: Duration::from_millis(fields.nth(15)?.parse::<u64>().ok()?.saturating_mul(MILLIS_PER_TICK)),
    })
}

/// Returns the fields from the parent's id on. The name in parentheses before them may have any bytes.
fn fields(stat: &str) -> Option<impl Iterator<Item = &str>> {
    Some(stat.rsplit_once(") ")?.1.split(' ').skip(1))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_cannot_pass_for_the_fields_behind_it() {
        let [id, parent, group] = [70, 8, 9].map(|id| Pid::from_raw(id).expect("positive"));
        assert_eq!(
            parse(b"70 (a) S 1 2 \xff) S 8 9 9 0 -1 0 0 0 0 0 0 0 0 0 20 0 1 0 300 0"),
            Some(Process { id, parent, group, is_supervisor: false, session: 9, started: Duration::from_secs(3) })
        );
        assert_eq!(parse(b"2 (kthreadd) S 0 0 0"), None);
    }

    #[test]
    fn descendants_are_found_in_any_order_without_reading_further() {
        let pid = |id| Pid::from_raw(id).expect("positive");
        let process = |(id, parent)| Process {
            id: pid(id),
            parent: pid(parent),
            group: pid(id),
            is_supervisor: false,
            session: 1,
            started: Duration::ZERO,
        };
        let mut all = [(3, 4), (9, 1), (4, 7), (7, 5), (8, 3), (10, 9)].map(process).into_iter();
        let found: Vec<_> = descendants_among(pid(5), &mut all).take(4).map(|process| process.id).collect();
        assert_eq!(found, [7, 4, 3, 8].map(pid));
        assert_eq!(all.len(), 1);
    }
}

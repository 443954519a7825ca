//! All processes that a command has started, including those that left its process group.

use std::fs;

use rustix::io::Errno;
use rustix::process::{self, Pid, Signal, WaitOptions, WaitStatus};

/// The processes of a command that descends from this process, which has no other children that matter.
pub(super) struct Family {
    /// The command's first process, which leads its process group. Without it, only descendants are found.
    head: Option<Pid>,
    status: Option<WaitStatus>,
    has_used_terminal: bool,
}

impl Family {
    /// Makes this process the parent of orphans below it, so that a daemon cannot escape. Only Linux can do that.
    pub(super) fn adopt_orphans() {
        #[cfg(target_os = "linux")]
        let _ = process::set_child_subreaper(Some(process::getpid()));
    }

    pub(super) fn of(head: Option<u32>) -> Self {
        Self {
            head: head.and_then(|head| Pid::from_raw(head.try_into().ok()?)),
            status: None,
            has_used_terminal: false,
        }
    }

    /// Sends a signal to each process once.
    pub(super) fn signal(&self, signal: Signal) {
        // A process that has ended meanwhile needs none.
        let _ = self.head.map(|head| process::kill_process_group(head, signal));
        let strays = descendants(process::getpid()).into_iter().filter(|process| Some(process.group) != self.head);
        strays.for_each(|stray| _ = process::kill_process(stray.id, signal));
    }

    /// Returns true if this process may not signal one of them.
    pub(super) fn is_out_of_reach(&self) -> bool {
        let each = descendants(process::getpid()).into_iter().map(|process| process::test_kill_process(process.id));
        self.head.map(process::test_kill_process_group).into_iter().chain(each).any(|it| it == Err(Errno::PERM))
    }

    /// Collects the processes that have ended. Returns true if none is left.
    pub(super) fn reap(&mut self) -> bool {
        loop {
            match process::wait(WaitOptions::NOHANG | WaitOptions::UNTRACED) {
                Ok(Some((_, status))) if status.stopped() => {
                    let is_by_terminal = |signal| [Signal::TTIN, Signal::TTOU].map(Signal::as_raw).contains(&signal);
                    self.has_used_terminal |= status.stopping_signal().is_some_and(is_by_terminal);
                }
                Ok(Some((id, status))) if Some(id) == self.head => self.status = Some(status),
                Ok(Some(_)) | Err(Errno::INTR) => {}
                Ok(None) => return false,
                Err(_) => return self.head.is_none_or(|head| process::test_kill_process_group(head).is_err()),
            }
        }
    }

    /// Returns true if the system has suspended a process for using the terminal from the background.
    pub(super) fn has_used_terminal(&self) -> bool {
        self.has_used_terminal
    }

    /// Returns the exit code of the first process in the shell's form, once it has been collected.
    pub(super) fn code(&self) -> Option<u8> {
        let status = self.status?;
        status.exit_status().or(status.terminating_signal().map(|signal| 128 + signal))?.try_into().ok()
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Process {
    pub(super) id: Pid,
    parent: Pid,
    group: Pid,
    /// It is 0 if the session began in another namespace.
    session: u32,
}

/// Returns the descendants of this process that are in another session.
pub(super) fn daemons() -> impl Iterator<Item = Pid> {
    let stat = fs::read("/proc/self/stat").unwrap_or_default();
    let own = fields(&String::from_utf8_lossy(&stat)).and_then(|mut fields| fields.nth(2)?.parse().ok());
    let all = descendants(process::getpid()).into_iter();
    all.filter(move |process| own.is_some_and(|own: u32| own != process.session)).map(|process| process.id)
}

/// Returns the descendants of a process, parents first. Without `/proc` there are none.
pub(super) fn descendants(of: Pid) -> Vec<Process> {
    let folders = fs::read_dir("/proc").into_iter().flatten().flatten();
    let mut others: Vec<_> = folders.filter_map(|folder| parse(&fs::read(folder.path().join("stat")).ok()?)).collect();
    let (mut found, mut parents) = (Vec::new(), vec![of]);
    while let Some(parent) = parents.pop() {
        for child in others.extract_if(.., |process| process.parent == parent) {
            parents.push(child.id);
            found.push(child);
        }
    }
    found
}

/// Parses `/proc/PID/stat`.
fn parse(stat: &[u8]) -> Option<Process> {
    let stat = String::from_utf8_lossy(stat);
    let pid = |text: &str| Pid::from_raw(text.parse().ok().filter(|id| *id > 0)?);
    let (id, mut fields) = (pid(stat.split(' ').next()?)?, fields(&stat)?);
    Some(Process {
        id,
        parent: pid(fields.next()?)?,
        group: pid(fields.next()?)?,
        session: fields.next()?.parse().ok()?,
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
        assert_eq!(parse(b"70 (a) S 1 2 \xff) S 8 9 9 0"), Some(Process { id, parent, group, session: 9 }));
        assert_eq!(parse(b"2 (kthreadd) S 0 0 0"), None);
    }
}

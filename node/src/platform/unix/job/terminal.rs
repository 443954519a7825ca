//! Job control for the command of `folkmoot lock`, which has a process group of its own.
//!
//! Only one process group can use the terminal at a time, and this process may share its group with a calling script or
//! a pipeline. So the terminal goes to whichever of the two groups last tried to use it.
//!
//! A script may also run several locks side by side. These *siblings* share its process group, and their commands take
//! the terminal from each other in the same way.

use std::fs::File;
use std::io::{self, IsTerminal as _};
use std::sync::Arc;
use std::time::Duration;
use std::{env, mem, thread};

use nix::sys::signal::{SIGTTIN, SIGTTOU, SigSet};
use nix::unistd;
use rustix::io::Errno;
use rustix::process::{
    Pid, Signal, getpgrp, getpid, kill_current_process_group, kill_process_group, test_kill_process_group,
};
use rustix::termios::{OptionalActions, Termios, tcgetattr, tcgetpgrp, tcsetattr, tcsetpgrp};
use transport::clock::uptime;
use transport::runtime::spawn_thread;

use super::canary::Canary;
use super::family::{Family, is_running, is_siblings_command, own_group};
use crate::platform::orders::TerminalEvent;

/// The usual time between two searches for a process that waits for the terminal.
const SEARCH_INTERVAL: Duration = Duration::from_secs(1);

/// How often a lock tries to get the terminal while its siblings pass it around, and the pause between two attempts.
const MAX_ATTEMPTS: usize = 100;
const ATTEMPT_INTERVAL: Duration = Duration::from_millis(10);

/// The controlling terminal of this process.
pub(crate) struct Terminal {
    device: Arc<File>,
    /// The command's process group, once it runs.
    command: Option<Pid>,
    /// The settings from before the command first had the terminal.
    settings: Option<Termios>,
    /// It shares the command's group from then on, and so notices a Ctrl-C that the command traps.
    canary: Option<Canary>,
    /// True if the command has had a Ctrl-C that has missed this process group.
    is_interrupted: bool,
    serves_neighbours: bool,
}

impl Terminal {
    /// Returns `None` if there is none. Call it before the first thread starts, and after the supervisor has, because the
    /// command must not inherit the signal mask.
    pub(crate) fn open() -> Option<Self> {
        // The terminal could not be given back to a process group outside this PID namespace.
        own_group()?;
        let device = Arc::new(File::open("/dev/tty").ok()?);
        // This process must keep renewing its lock while its group is in the background.
        background_signals().thread_block().ok()?;
        Some(Self {
            device,
            command: None,
            settings: None,
            canary: None,
            is_interrupted: false,
            serves_neighbours: false,
        })
    }

    /// Returns true if stdin is a terminal that this process can neither use nor borrow, because it is in the background.
    pub(crate) fn withholds_stdin() -> bool {
        let is_foreign = |foreground| Some(foreground) != own_group() && !is_siblings_command(foreground);
        !is_nested() && tcgetpgrp(io::stdin()).is_ok_and(is_foreign)
    }

    /// Takes the id of the command's first process.
    pub(crate) fn handle_started(&mut self, head: u32) {
        self.command = head.try_into().ok().and_then(Pid::from_raw);
        let Some(command) = self.command else { return };
        // A thread that is just starting could take the signal with which this process borrows from an outer lock.
        if !is_nested() || tcgetpgrp(&self.device) == Ok(getpgrp()) {
            self.serve_neighbours(command);
        }
        // Typed at a prompt and outside a pipeline, this process has no such neighbours.
        if getpgrp() == getpid() && io::stdout().is_terminal() {
            self.lend(command);
        }
    }

    /// Returns false if the command needs the terminal and cannot have it, because this process is in the background.
    pub(crate) fn handle_event(&mut self, event: TerminalEvent) -> bool {
        let Some(command) = self.command else { return true };
        match event {
            TerminalEvent::Wanted => return self.handle_request(command),
            TerminalEvent::Suspended if pass(&self.device, command, getpgrp()) => {
                // This returns after `fg` or `bg`. The supervisor keeps the deadline meanwhile.
                let _ = kill_current_process_group(Signal::TSTP);
                if !self.lend(command) {
                    let _ = kill_process_group(command, Signal::CONT);
                }
            }
            // This is how su and top answer the signal for using the terminal from the background.
            TerminalEvent::Suspended => _ = self.lend(command),
            TerminalEvent::Interrupted => self.is_interrupted = tcgetpgrp(&self.device) == Ok(command),
        }
        true
    }

    /// Takes the terminal back from a command that has ended. Like a shell, it undoes the settings of one that `was_killed`.
    pub(crate) fn reclaim(&mut self, was_killed: bool) {
        self.is_interrupted |= self.canary.take().is_some_and(|canary| canary.was_interrupted());
        if self.command.take().is_some_and(|command| pass(&self.device, command, getpgrp()))
            && let Some(settings) = self.settings.take()
            && was_killed
        {
            let _ = tcsetattr(&self.device, OptionalActions::Now, &settings);
        }
    }

    /// Passes on a Ctrl-C, so that a calling script ends too. Typed at a prompt, a command that has survived it and ended
    /// with 0 keeps that `code`.
    pub(crate) fn forward_interrupt(self, code: u8) {
        if self.is_interrupted && (code != 0 || getpgrp() != getpid()) {
            let _ = kill_current_process_group(Signal::INT);
        }
    }

    /// Returns false if the command waits for the terminal in vain.
    fn handle_request(&mut self, command: Pid) -> bool {
        if self.lend_among_siblings(command) {
            return true;
        }
        // One suspension can be reported twice. By the second time, a nested lock may have passed the terminal on.
        let is_outdated = self.settings.is_some() && is_running(command);
        is_outdated || borrow_from_outer_lock() && self.lend_among_siblings(command)
    }

    /// Like [`lend`](Self::lend), but first takes the terminal from a sibling's command if need be.
    fn lend_among_siblings(&mut self, command: Pid) -> bool {
        for _ in 0..MAX_ATTEMPTS {
            if self.lend(command) {
                return true;
            }
            let Ok(foreground) = tcgetpgrp(&self.device) else { return false };
            if is_siblings_command(foreground) {
                pass(&self.device, foreground, getpgrp());
                continue;
            }
            // A sibling's command may have ended just now, and its lock is then about to take the terminal back.
            let has_ended = !is_alive(foreground);
            if foreground != getpgrp() && !has_ended {
                return false;
            }
            thread::sleep(ATTEMPT_INTERVAL);
        }
        false
    }

    /// Returns true if the command has the terminal afterwards.
    fn lend(&mut self, command: Pid) -> bool {
        if self.settings.is_none() && tcgetpgrp(&self.device) == Ok(getpgrp()) {
            self.settings = tcgetattr(&self.device).ok();
            // In the background, the canary could be suspended halfway through its start, and this process with it.
            if Family::adopts_orphans() && tcsetpgrp(&self.device, command).is_ok() {
                self.canary = Canary::start(Some(command.as_raw_nonzero().get())).ok();
            }
        }
        let is_lent = pass(&self.device, getpgrp(), command) || pass(&self.device, command, command);
        if is_lent {
            self.serve_neighbours(command);
        }
        is_lent
    }

    /// Starts the thread that takes the terminal back for other processes of this group, unless it runs.
    fn serve_neighbours(&mut self, command: Pid) {
        if mem::replace(&mut self.serves_neighbours, true) {
            return;
        }
        let device = self.device.clone();
        // The system suspends a neighbour that wants the terminal, such as a pager, by signalling this whole group.
        let _ = spawn_thread("terminal", move || {
            while background_signals().wait().is_ok() {
                pass(&device, command, getpgrp());
            }
        });
    }
}

/// The supervisor's side, which notices what the terminal does to the command.
pub(super) struct Lookout {
    /// The uptime of the last search or event.
    last: Duration,
    interval: Duration,
}

impl Lookout {
    /// Call it before the command starts.
    pub(super) fn new() -> io::Result<Self> {
        // Within `$(…)` bash ignores these, and a command that inherited that would get an error in place of its answer.
        // A handler outlives its stream, and is not inherited.
        async_signal::Signals::new([async_signal::Signal::Ttin, async_signal::Signal::Ttou])?;
        Ok(Self { last: uptime(), interval: SEARCH_INTERVAL })
    }

    /// Returns the next event. It takes no longer than the uptime `until`.
    pub(super) fn poll(&mut self, family: &mut Family, until: Duration) -> Option<TerminalEvent> {
        if self.last + self.interval <= uptime() {
            family.search_for_terminal_use(until);
            // A suspended holder reads no reports, and a full line would keep the supervisor from its deadline.
            self.interval = if family.has_used_terminal() { self.interval * 2 } else { SEARCH_INTERVAL };
            self.last = uptime();
        }
        family.take_terminal_event().inspect(|_| self.last = uptime())
    }
}

/// Returns the process group of a supervisor's `folkmoot lock`, unless its leader is outside this PID namespace.
pub(super) fn lender() -> Option<Pid> {
    Pid::from_raw(unistd::getpgid(Some(unistd::getppid())).ok()?.as_raw())
}

/// Gives the terminal back to the process group of a `folkmoot lock` that was killed while its command had it.
pub(super) fn give_back(command: Pid, lender: Pid) {
    if let Ok(device) = File::open("/dev/tty")
        && background_signals().thread_block().is_ok()
    {
        pass(&device, command, lender);
    }
}

/// Moves the terminal between two process groups, and resumes the second. Returns false unless the first had it.
fn pass(device: &File, from: Pid, to: Pid) -> bool {
    let has_passed = tcgetpgrp(device) == Ok(from) && tcsetpgrp(device, to).is_ok();
    if has_passed {
        let _ = kill_process_group(to, Signal::CONT);
    }
    has_passed
}

/// Under another `folkmoot lock`, asks for the terminal as any command does, by being suspended. Returns true if it did.
fn borrow_from_outer_lock() -> bool {
    let is_nested = is_nested();
    if is_nested {
        let _ = background_signals().thread_unblock();
        let _ = kill_current_process_group(Signal::TTIN);
        let _ = background_signals().thread_block();
    }
    is_nested
}

/// Returns true unless all processes of a group have ended.
fn is_alive(group: Pid) -> bool {
    test_kill_process_group(group) != Err(Errno::SRCH)
}

fn is_nested() -> bool {
    env::var_os("FOLKMOOT_FENCE").is_some()
}

fn background_signals() -> SigSet {
    SIGTTIN | SIGTTOU
}

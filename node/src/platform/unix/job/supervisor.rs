//! The process that owns a job, and ends it on time even if its member is stopped or killed.
//!
//! A job is a command that may run only while its member holds the leader's lease or a lock. If the member hangs, the
//! lease expires and another host starts the job, so something else has to stop this copy. Therefore the job is the
//! child of this separate process.
//!
//! The member sends orders over a socket on stdin: start with this deadline, extend it, or stop. If the deadline passes
//! or the socket closes, the supervisor sends SIGTERM to all of the job's processes, and SIGKILL after the stopping
//! time. It reports the end only when none is left, unless it was told that they may stay. Deadlines are uptimes of the
//! machine, which both processes can read.

use std::io;
use std::os::fd::AsFd as _;
use std::os::unix::net::UnixStream;
use std::os::unix::process::CommandExt as _;
use std::process::{Command, Stdio};
use std::time::Duration;

use async_signal::Signals;
use futures::{FutureExt as _, Stream, StreamExt as _, select_biased};
use group::service::Stoppability;
use rustix::process::{Pid, Signal};
use transport::clock::uptime;
use transport::runtime::{block_on, sleep, timeout};

use super::family::Family;
use super::helpers::{Purpose, purpose_of_leftovers};
use super::sentinel::Sentinel;
use super::terminal::{self, Lookout};
use super::{input, program};
use crate::platform::orders::{Cause, Leftovers, Line, Order, Report};

/// The longest time between two looks at the clock, whose timers stand still while the machine sleeps.
pub(super) const MAX_NAP: Duration = Duration::from_millis(250);

/// The longest time between two looks at a job that is being stopped. SIGCHLD cuts it short, but only for children.
const STOPPING_NAP: Duration = Duration::from_millis(10);

/// The time in which the rest of a pipeline may end after its shell, without counting as left behind.
const LAST_CHILDREN: Duration = Duration::from_millis(100);

/// Follows the orders on stdin until the member is gone.
pub(super) fn run() -> io::Result<()> {
    #[cfg(target_os = "linux")]
    let _ = rustix::thread::set_name(super::SUPERVISOR);
    let mut sentinel = Sentinel::start()?;
    Family::adopt_orphans();
    let stream = UnixStream::from(io::stdin().as_fd().try_clone_to_owned()?);
    let input = input::receive(&stream)?;
    block_on(async {
        // The member decides what these mean. Unlike ignored signals, caught ones do not pass to the command.
        use async_signal::Signal::{Child, Hup, Int, Quit, Term};
        let mut signals = Signals::new([Child, Hup, Int, Quit, Term])?;
        let mut line = Line::new(stream);
        let lender = terminal::lender();
        let mut borrower = None;
        while let Some(order) = line.heard.next().await {
            let Order::Start { program, arguments, variables, token, until, stop_after, leftovers, has_terminal } =
                order
            else {
                continue;
            };
            let prepare = |command: &mut Command| {
                command
                    .envs(variables.iter().cloned())
                    .env("FOLKMOOT_FENCE", &token)
                    .stdin(
                        input.as_ref().and_then(|input| input.try_clone().ok()).map_or_else(Stdio::null, Stdio::from),
                    )
                    .process_group(0);
            };
            let lookout = has_terminal.then(Lookout::new).transpose()?;
            let report = match (uptime() < until).then(|| program::spawn(&program, &arguments, prepare)) {
                Some(Ok(child)) => {
                    sentinel.guard(Some((child.id(), &token)));
                    line.send(&Report::Started(child.id())).await;
                    borrower = has_terminal.then(|| Pid::from_child(&child));
                    let family = Family::of(Some(child.id()));
                    watch(family, until, stop_after, leftovers, lookout, &mut line, &mut signals).await
                }
                Some(Err(error)) => Report::Failed(error.raw_os_error().unwrap_or_default()),
                None => Report::Ended { code: 0, cause: Cause::Stopped },
            };
            sentinel.guard(None);
            line.send(&report).await;
        }
        if let Some((borrower, lender)) = borrower.zip(lender) {
            terminal::give_back(borrower, lender);
        }
        Ok(())
    })
}

/// Lets a job run until it ends, its deadline passes or the member says so, and then stops what is left of it.
async fn watch(
    mut family: Family,
    mut until: Duration,
    stop_after: Duration,
    leftovers: Leftovers,
    mut lookout: Option<Lookout>,
    line: &mut Line<Order>,
    signals: &mut Signals,
) -> Report {
    let mut may_run = true;
    while may_run && family.code().is_none() && !family.has_used_terminal() {
        may_run = nap(MAX_NAP, &mut family, &mut until, line, signals).await;
        if may_run && let Some(event) = lookout.as_mut().and_then(|lookout| lookout.poll(&mut family, until)) {
            line.send(&Report::Terminal(event)).await;
        }
    }
    match (family.code(), leftovers) {
        (Some(code), Leftovers::Leave) => return Report::Ended { code, cause: Cause::Exited },
        (Some(_), Leftovers::Await) => {
            let end = uptime() + stop_after;
            let mut next_search = uptime() + LAST_CHILDREN;
            while may_run && !family.reap() && uptime() < end {
                if next_search <= uptime() {
                    if purpose_of_leftovers(until) == Purpose::Standby {
                        break;
                    }
                    next_search = uptime() + MAX_NAP;
                }
                may_run = nap(STOPPING_NAP, &mut family, &mut until, line, signals).await;
            }
        }
        _ => {}
    }
    let cause = match cause(&mut family, until, signals).await {
        Cause::LeftProcesses if leftovers == Leftovers::Await && purpose_of_leftovers(until) < Purpose::Work => {
            Cause::Exited
        }
        cause => cause,
    };
    let kill_at = until.min(uptime()) + stop_after;
    line.send(&Report::Stopping(kill_at)).await;
    ask_to_end(&mut family, kill_at);
    let mut reported = Stoppability::Stoppable;
    while !family.reap() {
        let stoppability = kill_if_due(&mut family, kill_at);
        // The first refusal is reported at once. By the time of the kill, the member may have released its lease.
        if stoppability != reported {
            reported = stoppability;
            line.send(&Report::Stoppability(stoppability)).await;
        }
        nap_while_stopping(kill_at, signals).await;
    }
    Report::Ended { code: family.code().unwrap_or_default(), cause }
}

/// Waits for an order or the end of a process, for `most` at the longest. Returns false if the job must stop.
async fn nap(
    most: Duration,
    family: &mut Family,
    until: &mut Duration,
    line: &mut Line<Order>,
    signals: &mut Signals,
) -> bool {
    if !has_time(until, line) {
        return false;
    }
    select_biased! {
        order = line.heard.next() => match order {
            Some(Order::Extend(later)) => *until = later,
            _ => return false,
        },
        _ = signals.next().fuse() => _ = family.reap(),
        () = sleep(until.saturating_sub(uptime()).min(most)).fuse() => {}
    }
    true
}

/// Returns true if the deadline lies ahead. One that has passed is first moved by the extensions that have already arrived,
/// since this process may have been paused or starved.
fn has_time(until: &mut Duration, line: &mut Line<Order>) -> bool {
    while *until <= uptime() {
        let Some(Order::Extend(later)) = line.heard.next().now_or_never().flatten() else { return false };
        *until = later;
    }
    true
}

/// Returns why a job is about to be stopped. That takes a moment if it has left processes behind, but never past `until`.
async fn cause(family: &mut Family, until: Duration, signals: &mut Signals) -> Cause {
    if family.code().is_none() {
        return if family.has_used_terminal() { Cause::UsedTerminal } else { Cause::Stopped };
    }
    let until = until.min(uptime() + LAST_CHILDREN);
    while !family.reap() {
        if until <= uptime() {
            return Cause::LeftProcesses;
        }
        timeout(STOPPING_NAP.min(until.saturating_sub(uptime())), signals.next()).await;
    }
    Cause::Exited
}

/// Asks all processes to end, kills them from `kill_at` on, and returns true when none is left. Returns false soon after that
/// time if one of them cannot be killed.
pub(super) async fn stop(family: &mut Family, kill_at: Duration, signals: &mut (impl Stream + Unpin)) -> bool {
    ask_to_end(family, kill_at);
    while !family.reap() {
        if kill_if_due(family, kill_at) == Stoppability::Unstoppable {
            return false;
        }
        nap_while_stopping(kill_at, signals).await;
    }
    true
}

fn ask_to_end(family: &mut Family, kill_at: Duration) {
    if !family.reap() && uptime() < kill_at {
        family.signal(&[Signal::TERM, Signal::CONT], kill_at);
    }
}

/// Kills all processes if `kill_at` has come. Returns whether the system permits that, as far as the signals have shown.
fn kill_if_due(family: &mut Family, kill_at: Duration) -> Stoppability {
    if kill_at <= uptime() {
        family.signal(&[Signal::KILL], Duration::MAX);
    }
    if !family.is_out_of_reach() {
        Stoppability::Stoppable
    } else if uptime() < kill_at + MAX_NAP {
        // Such a process may still follow one that has been signalled, as when sudo passes a signal on.
        Stoppability::Uncertain
    } else {
        Stoppability::Unstoppable
    }
}

/// Waits until the next look at a job that is being stopped.
async fn nap_while_stopping(kill_at: Duration, signals: &mut (impl Stream + Unpin)) {
    let left = kill_at.saturating_sub(uptime());
    // A process that hangs in the kernel may stay for days.
    let overdue = uptime().saturating_sub(kill_at).min(MAX_NAP);
    timeout(left.clamp(Duration::from_millis(1), STOPPING_NAP).max(overdue), signals.next()).await;
}

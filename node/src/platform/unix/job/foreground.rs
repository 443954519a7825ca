//! The command of `run --once`, which stays in this process group and so keeps the terminal.
//!
//! This process waits for the command's first process. Meanwhile `relay` passes signals on, and `recorder` keeps the end
//! of stderr. After `--max-time`, the command is stopped in the same way as one under `folkmoot lock`.

use std::collections::BTreeSet;
use std::ffi::{OsStr, OsString};
use std::io;
use std::process::Stdio;
use std::thread;
use std::time::Duration;

use async_signal::{Signal, Signals};
use futures::{FutureExt as _, StreamExt as _};
use rustix::process::{self, Pid};
use transport::clock::uptime;
use transport::runtime::{block_on, timeout};

use super::super::process::{heed_children, ignores_hangup};
use super::family::{self, Family};
use super::program;
use super::recorder::Recorder;
use super::relay::Relay;
use super::supervisor::{MAX_NAP, stop};
use crate::platform::orders::{Foreground, ForegroundEnd, ForegroundOutcome};

/// The time in which a sender that goes through the processes one by one has reached the canaries of the relay.
const SETTLING: Duration = Duration::from_millis(50);

/// Runs a command in the foreground until its first process has ended, or its time is over.
pub(crate) fn run_to_end(
    program: &OsStr,
    arguments: &[OsString],
    terms: Foreground,
    on_start: impl FnOnce(),
) -> io::Result<ForegroundOutcome> {
    heed_children()?;
    // A handler would keep the command from inheriting an ignored SIGHUP.
    let hangup = (!ignores_hangup()).then_some(Signal::Hup);
    let wanted = [Signal::Child, Signal::Int, Signal::Quit, Signal::Term, Signal::Usr1, Signal::Usr2];
    let mut signals = Signals::new(wanted.into_iter().chain(hangup))?;
    let (recorder, stderr) = terms.records_output.then(Recorder::start).transpose()?.unzip();
    Family::adopt_orphans();
    let bystanders: Vec<_> = family::descendants(process::getpid()).iter().map(|process| process.id).collect();
    let relay = Relay::new(terms.signal, bystanders.clone());
    let child = program::spawn(program, arguments, |command| {
        if let Some(pipe) = &stderr {
            command.stderr(pipe.try_clone().map_or_else(|_| Stdio::inherit(), Stdio::from));
        }
    })?;
    drop(stderr);
    on_start();

    let limit = terms.max_time.map(|time| uptime() + time);
    let mut family = Family::in_foreground(child.id(), bystanders);
    let end = match wait(&mut family, Pid::from_child(&child), relay, &mut signals, limit)? {
        Some(code) => ForegroundEnd::Exited(code),
        None => {
            let is_stopped = block_on(stop(&mut family, uptime() + terms.stop_after, &mut signals));
            if is_stopped { ForegroundEnd::Stopped } else { ForegroundEnd::Unstoppable }
        }
    };
    Ok(ForegroundOutcome { end, output: recorder.map(Recorder::finish) })
}

/// Passes signals on, and returns the exit code of the `head`, or `None` at the uptime `limit`.
fn wait(
    family: &mut Family,
    head: Pid,
    mut relay: Relay,
    signals: &mut Signals,
    limit: Option<Duration>,
) -> io::Result<Option<u8>> {
    loop {
        let next = match limit {
            Some(limit) => block_on(timeout(limit.saturating_sub(uptime()).min(MAX_NAP), signals.next())).flatten(),
            None => block_on(signals.next()),
        };
        let caught_at = uptime();
        if let Some(signal) = next.transpose()?
            && (signal != Signal::Child || relay.has_dead_canary())
        {
            thread::sleep(SETTLING);
            let mut caught = BTreeSet::from([signal]);
            while let Some(Some(signal)) = signals.next().now_or_never() {
                caught.insert(signal?);
            }
            caught.remove(&Signal::Child);
            relay.pass_on(&caught, caught_at, head);
        }
        family.reap();
        if let Some(code) = family.code() {
            relay.handle_head_ended();
            return Ok(Some(code));
        }
        if limit.is_some_and(|limit| limit <= uptime()) {
            return Ok(None);
        }
    }
}

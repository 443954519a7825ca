//! The command of `run --once`, which stays in this process group and so keeps the terminal.
//!
//! Each of its processes should get each signal once. But a terminal or timeout(1) signals the whole group, systemd
//! signals every process, and kill(1) only this one. The signal does not say which it was. So two idle shells serve as
//! canaries, one inside the group and one outside, and a signal is passed on wherever the canary has survived it.

use std::collections::BTreeSet;
use std::ffi::{OsStr, OsString};
use std::io::{self, IsTerminal as _};
use std::thread;
use std::time::Duration;

use async_signal::{Signal, Signals};
use futures::{FutureExt as _, StreamExt as _};
use rustix::process::{self, Pid};
use transport::clock::uptime;
use transport::runtime::block_on;

use super::super::process::{heed_children, ignores_hangup};
use super::canary::Canary;
use super::family::{self, Family};
use super::program;
use crate::platform::orders::SignalScope;

/// The time in which a sender that goes through the processes one by one has reached the canaries.
const SETTLING: Duration = Duration::from_millis(50);

/// How late this process may notice a signal to which others in its group have reacted already.
const REACTION: Duration = Duration::from_millis(100);

/// Runs a command in the foreground, passes signals on to its processes in `scope`, and returns its exit code.
pub(crate) fn run_to_end(
    program: &OsStr,
    arguments: &[OsString],
    scope: SignalScope,
    on_start: impl FnOnce(),
) -> io::Result<u8> {
    heed_children()?;
    // A handler would keep the command from inheriting an ignored SIGHUP.
    let hangup = (!ignores_hangup()).then_some(Signal::Hup);
    let wanted = [Signal::Child, Signal::Int, Signal::Quit, Signal::Term, Signal::Usr1, Signal::Usr2];
    let mut signals = Signals::new(wanted.into_iter().chain(hangup))?;
    Family::adopt_orphans();
    let mut relay = Relay::new(scope);
    let child = program::spawn(program, arguments, |_| {})?;
    on_start();
    let mut family = Family::of(Some(child.id()));
    loop {
        let mut caught = BTreeSet::from_iter(block_on(signals.next()).transpose()?);
        let caught_at = uptime();
        if !caught.contains(&Signal::Child) || relay.has_dead_canary() {
            thread::sleep(SETTLING);
            while let Some(Some(signal)) = signals.next().now_or_never() {
                caught.insert(signal?);
            }
            caught.remove(&Signal::Child);
            relay.pass_on(&caught, caught_at, Pid::from_child(&child));
        }
        family.reap();
        if let Some(code) = family.code() {
            return Ok(code);
        }
    }
}

struct Relay {
    scope: SignalScope,
    /// The processes that were there before the command, such as the logger in `> >(logger)`.
    bystanders: Vec<Pid>,
    /// A system without a shell has no canaries.
    inside: Option<Canary>,
    outside: Option<Canary>,
}

impl Relay {
    fn new(scope: SignalScope) -> Self {
        let bystanders = family::descendants(process::getpid()).iter().map(|process| process.id).collect();
        Self { scope, bystanders, inside: Canary::start(None).ok(), outside: Canary::start(Some(0)).ok() }
    }

    fn has_dead_canary(&self) -> bool {
        self.inside.iter().chain(&self.outside).any(Canary::is_dead)
    }

    /// Sends signals to the processes that have not had them, and replaces the canaries that have.
    fn pass_on(&mut self, signals: &BTreeSet<Signal>, caught_at: Duration, head: Pid) {
        let is_typed = io::stdin().is_terminal() && signals.iter().all(|it| matches!(it, Signal::Int | Signal::Quit));
        let has_reached_group = self.inside.as_ref().map_or(is_typed, Canary::is_dead);
        let has_reached_rest = self.outside.as_ref().is_some_and(Canary::is_dead);
        let canaries = self.inside.iter().chain(&self.outside).map(|canary| canary.id);
        let spared: Vec<_> = canaries.chain(self.bystanders.iter().copied()).collect();
        let mut processes = family::unsupervised(&spared);
        processes.retain(|process| self.scope == SignalScope::All || process.id == head);
        // What the command has started since it got the signal is its cleanup, which must not be interrupted.
        processes.retain(|process| !has_reached_group || process.started + REACTION < caught_at);
        let mut targets: Vec<_> = processes.iter().map(|it| (it.id, Some(it.group))).collect();
        if targets.is_empty() {
            // Only Linux lists the descendants.
            targets.push((head, family::own_group()));
        }
        targets.retain(|(_, group)| if *group == family::own_group() { !has_reached_group } else { !has_reached_rest });
        for signal in signals.iter().filter_map(|signal| process::Signal::from_named_raw(*signal as i32)) {
            targets.iter().for_each(|(id, _)| _ = process::kill_process(*id, signal));
        }
        if has_reached_group {
            self.inside = Canary::start(None).ok();
        }
        if has_reached_rest {
            self.outside = Canary::start(Some(0)).ok();
        }
    }
}

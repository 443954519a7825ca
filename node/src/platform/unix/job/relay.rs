//! Passes the signals of `run --once` on to the processes of its command.
//!
//! Each process should get each signal once. But a terminal or timeout(1) signals the whole process group, systemd
//! signals every process, and kill(1) only this one. The signal does not say which it was. So two idle shells serve as
//! *canaries*, one inside the group and one outside, and a signal is passed on wherever the canary has survived it.
//!
//! Normally a signal goes on in two stages. Suppose that a script exports one table after another, and traps SIGTERM to
//! stop between two of them. If the export in progress got the signal too, it would be cut short, and the script might
//! still exit with 0. So only the script, the *head*, gets it at first. But a shell without a trap dies at once, and
//! would leave its children running. So the rest get the signal once the head has ended.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, IsTerminal as _};
use std::time::Duration;

use async_signal::Signal;
use rustix::process::{self, Pid};

use super::canary::Canary;
use super::family::{self, Process};
use crate::platform::orders::SignalScope;

/// How late this process may notice a signal to which others in its group have reacted already.
const REACTION: Duration = Duration::from_millis(100);

pub(super) struct Relay {
    scope: SignalScope,
    /// The processes that were there before the command, such as the logger in `> >(logger)`.
    bystanders: Vec<Pid>,
    /// A system without a shell has no canaries.
    inside: Option<Canary>,
    outside: Option<Canary>,
    /// The signals that the rest get once the head has ended, each with its latest arrival.
    deferred: BTreeMap<Signal, Arrival>,
}

/// When a signal came, and whom its sender has reached besides this process.
#[derive(Clone, Copy)]
struct Arrival {
    /// An uptime.
    caught_at: Duration,
    has_reached_group: bool,
    has_reached_outside: bool,
}

impl Relay {
    pub(super) fn new(scope: SignalScope, bystanders: Vec<Pid>) -> Self {
        let inside = Canary::start(None).ok();
        let outside = Canary::start(Some(0)).ok();
        Self { scope, bystanders, inside, outside, deferred: BTreeMap::new() }
    }

    /// Sends signals to the processes that are due and have not had them, and replaces the canaries that have. The
    /// `head` must not have been collected yet.
    pub(super) fn pass_on(&mut self, signals: &BTreeSet<Signal>, caught_at: Duration, head: Pid) {
        let is_typed = io::stdin().is_terminal() && signals.iter().all(|it| matches!(it, Signal::Int | Signal::Quit));
        let arrival = Arrival {
            caught_at,
            has_reached_group: self.inside.as_ref().map_or(is_typed, Canary::is_dead),
            has_reached_outside: self.outside.as_ref().is_some_and(Canary::is_dead),
        };
        let mut processes = self.processes();
        if self.scope != SignalScope::All {
            processes.retain(|process| process.id == head);
        }
        for &signal in signals {
            arrival.complete(signal, &processes);
            // Only Linux lists the descendants.
            if processes.is_empty() && !arrival.has_reached_group {
                send(signal, head);
            }
            if self.scope == SignalScope::Staged {
                self.deferred.insert(signal, arrival);
            }
        }
        if arrival.has_reached_group {
            self.inside = Canary::start(None).ok();
        }
        if arrival.has_reached_outside {
            self.outside = Canary::start(Some(0)).ok();
        }
    }

    /// Sends the deferred signals to the processes that the head has left behind.
    pub(super) fn handle_head_ended(&self) {
        for (&signal, arrival) in &self.deferred {
            arrival.complete(signal, &self.processes());
        }
    }

    pub(super) fn has_dead_canary(&self) -> bool {
        self.inside.iter().chain(&self.outside).any(Canary::is_dead)
    }

    /// Returns the processes of the command.
    fn processes(&self) -> Vec<Process> {
        let canaries = self.inside.iter().chain(&self.outside).map(|canary| canary.id);
        let spared: Vec<_> = canaries.chain(self.bystanders.iter().copied()).collect();
        family::unsupervised(&spared)
    }
}

impl Arrival {
    /// Sends a signal to those of the `processes` that its sender has left out.
    fn complete(&self, signal: Signal, processes: &[Process]) {
        for process in processes {
            let is_inside = Some(process.group) == family::own_group();
            let has_had_it = if is_inside { self.has_reached_group } else { self.has_reached_outside };
            // What the command has started since it got the signal is its cleanup, which must not be interrupted.
            let is_cleanup = self.has_reached_group && self.caught_at <= process.started + REACTION;
            if !has_had_it && !is_cleanup {
                send(signal, process.id);
            }
        }
    }
}

fn send(signal: Signal, id: Pid) {
    if let Some(signal) = process::Signal::from_named_raw(signal as i32) {
        // A process that has ended meanwhile needs none.
        let _ = process::kill_process(id, signal);
    }
}

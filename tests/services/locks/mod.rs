//! Named locks and the Consul API.

mod api;
mod command;
mod crowding;
mod enabling;
mod faults;
pub(crate) mod http;
mod library;
mod resuming;
mod signals;
mod terminal;
mod waiters;

use std::process::Command;

use mesh_tests::places::eventually;
use mesh_tests::{Process, ports};

use self::http::Api;
use crate::trio::Trio;

/// Starts alice as the only voter, and waits until her API answers reads.
fn solo(trio: &Trio, options: &[&str]) -> (Process, Api) {
    let api = Api(ports::free());
    let alice = Process::spawn("alice", trio.solo(&["--headless", "--consul", &api.0.to_string()]).args(options));
    eventually("locks have begun", || trio.status(0)["locks"]["begun"] == true);
    (alice, api)
}

/// Returns the command that runs a script under the lock `a`.
fn locked(trio: &Trio, at: usize, options: &[&str], script: &str) -> Command {
    let mut command = trio.shell(at, &["lock", "a"]);
    command.args(options).args(["--", "sh", "-c", script]);
    command
}

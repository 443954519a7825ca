//! Requests that end with a verdict.

use std::time::Duration;

use group::Now;
use member::reports::Storage;
use member::{Member, Output};

use super::World;
use crate::sim::HostId;

/// How long the shell waits for a reply.
const PATIENCE: Duration = Duration::from_secs(7);

impl World {
    /// Revokes some guest, if the process is an unpaused member that admits one, and runs until the verdict.
    pub fn revoke_durably(&mut self, host: HostId) -> Option<Storage> {
        let request = self.command(host, |client| client.revoke_durably())??;
        let Output::Settled(_, settlement) = self.await_answer(host, request)? else { unreachable!("it has one kind") };
        Some(settlement.storage)
    }

    /// Does the same for a request such as [`Member::ask_hosts`].
    pub fn inquire(&mut self, host: HostId, begin: fn(&mut Member, u64, Now)) -> Option<Output> {
        let request = self.command(host, |client| client.inquire(begin))??;
        self.await_answer(host, request)
    }

    /// Fails if a process that still runs has not answered in time.
    fn await_answer(&mut self, host: HostId, request: u64) -> Option<Output> {
        let is_over =
            |world: &Self| world.invariants().verdicts.answer(request).is_some() || world.group(host).is_none();
        if self.run_until(PATIENCE, Duration::from_millis(5), is_over).is_none() {
            self.fail(&format!("{host} has not answered request {request}"));
        }
        self.invariants().verdicts.answer(request).cloned()
    }
}

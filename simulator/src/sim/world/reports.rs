//! Requests that end with a verdict.

use std::time::Duration;

use chat::output::{ChatAnswer, NotStored, Storage};
use group::Now;
use member::{Answer, Member};

use super::World;
use crate::sim::HostId;

/// How long the shell waits for a reply.
const TIMEOUT: Duration = Duration::from_secs(7);

/// The longest that a member lets a write take before its disk counts as hung.
const LONGEST_WRITE: Duration = Duration::from_secs(20);

/// The longest that a member may take for its verdict on a message.
const SAY_TIMEOUT: Duration = Duration::from_secs(26);

const STEP: Duration = Duration::from_millis(5);

impl World {
    /// Revokes some guest, if the process is an unpaused member that admits one, and runs until the verdict.
    pub fn revoke_durably(&mut self, host: HostId) -> Option<Storage> {
        let request = self.command(host, |client| client.revoke_durably())??;
        // If no peer can vouch, the verdict rightly waits for a slow disk that has not been given up yet.
        let is_writing = |world: &Self| {
            let is_trusted = world.group(host).is_some_and(|group| group.disk_trouble().is_none());
            is_trusted
                && world.has_disk(host)
                && !world.has_idle_disk(host)
                && world.invariants().verdicts.answer(request).is_none()
        };
        self.run_until(LONGEST_WRITE, STEP, |world| !is_writing(world));
        let Answer::Chat(ChatAnswer::Settled(settlement)) = self.await_answer(host, request)? else {
            unreachable!("it has one kind")
        };
        Some(settlement.storage)
    }

    /// Does the same for a message of `folkmoot say`. Fails if a member with a disk reports a message as stored that no
    /// disk has.
    pub fn say_until_stored(&mut self, host: HostId) -> Option<Result<(), NotStored>> {
        let message = self.say(host, 100)?;
        let begin =
            |member: &mut Member, request, now: Now| member.durability().settle_message(request, message, now.instant);
        let request = self.command(host, |client| client.inquire(begin))??;
        let answer = self.await_answer_within(SAY_TIMEOUT, host, request)?;
        let Answer::Chat(ChatAnswer::MessageSettled(outcome)) = answer else { unreachable!("it has one kind") };
        if outcome.is_ok() && self.has_disk(host) && !self.disks.all().any(|disk| disk.has_message(message)) {
            self.fail(&format!("stored message: {message} is reported as stored, but no disk has it"));
        }
        Some(outcome)
    }

    /// Does the same for a request such as `member.reports().ask_hosts`.
    pub fn inquire(&mut self, host: HostId, begin: fn(&mut Member, u64, Now)) -> Option<Answer> {
        let request = self.command(host, |client| client.inquire(begin))??;
        self.await_answer(host, request)
    }

    /// Fails if a process that still runs has not answered in time.
    fn await_answer(&mut self, host: HostId, request: u64) -> Option<Answer> {
        self.await_answer_within(TIMEOUT, host, request)
    }

    fn await_answer_within(&mut self, limit: Duration, host: HostId, request: u64) -> Option<Answer> {
        let is_over =
            |world: &Self| world.invariants().verdicts.answer(request).is_some() || world.group(host).is_none();
        if self.run_until(limit, STEP, is_over).is_none() {
            self.fail(&format!("{host} has not answered request {request}"));
        }
        self.invariants().verdicts.answer(request).cloned()
    }
}

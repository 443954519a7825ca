//! The parts of a [`Member`], and the one list that puts them in order.
//!
//! A member consists of small state machines. Each does one job, such as claiming once-keys or copying files. The member
//! must poll each part, wake it for its timers, and give it the messages from other members. [`Part`] is the interface for
//! that, and `for_each_part!` lists everything that has it.
//!
//! For example, an author corrects a message. [`Durability`] is then no longer idle, so it is polled. It asks another
//! member whether that has the correction, and sets a timer of 5 s. The answer arrives in `handle_input`, and the next
//! poll tells the author. Then the part is idle again, and the member skips it.
//!
//! To add a part, give `Member` a field for it, implement [`Part`] here, and put it in the list.

use std::time::Instant;

use chat::alerts::Alerts;
use chat::alerts::board::Board;
use chat::backfill::Backfill;
use chat::durability::Durability;
use chat::files::Files;
use chat::layer::{ChatLayer, Edits, Erasure};
use chat::people::People;
use chat::people::own_mail::{self, OwnMail};
use group::Now;
use group::layer::LayerInput;
use history::Earliest as _;
use services::guards::Guards;
use services::locks::Locks;
use services::machine::Choice;
use services::once::Claims;
use services::state::{Replica, Requests};
use services::work::Work;

use super::Member;
use crate::healing::Healing;
use crate::incidents::Incidents;
use crate::inquiries::Inquiries;
use crate::operations::Operations;
use crate::output::{DiskAction, Output};
use crate::takeovers::Takeovers;

/// Runs a block once for each part, in polling order. In the block, `$part` names the type of that part.
///
/// A member goes through this list several times for each message. With a macro the calls are direct, so skipping an idle
/// part costs only a comparison or two.
macro_rules! for_each_part {
    ($part:ident, $body:block) => {
        $crate::member::parts::for_each_part!($part, $body, [
            // Retracted text goes first, so that no other part sends or stores it.
            chat::layer::Erasure,
            chat::layer::ChatLayer,
            // A member that must not work gives up the lease here, before the guards look at it.
            services::work::Work,
            // The guards follow the lease before any part that may take long.
            services::guards::Guards,
            services::machine::Choice,
            services::state::Replica,
            services::state::Requests,
            services::once::Claims,
            crate::incidents::Incidents,
            chat::alerts::Alerts,
            chat::layer::Edits,
            // The operations ask it whether this member is current, so it comes before them.
            chat::backfill::Backfill,
            crate::operations::Operations,
            crate::takeovers::Takeovers,
            crate::healing::Healing,
            chat::files::Files,
            chat::alerts::board::Board,
            chat::people::own_mail::OwnMail,
            chat::people::People,
            // This judges what is stored, so it follows every part that has records or messages to store.
            chat::durability::Durability,
            crate::inquiries::Inquiries,
            crate::member::parts::Departure,
            crate::member::parts::Housekeeping
        ])
    };
    ($part:ident, $body:block, [$($each:ty),*]) => {
        $({
            type $part = $each;
            $body
        })*
    };
}

pub(super) use for_each_part;

/// What a member needs of each of its parts.
///
/// The functions get the whole member, because parts use each other: claims ask [`Work`] whether this host is fit, for
/// example. Each implementation hands its part exactly the fields that it may read or change.
pub(super) trait Part {
    /// Returns true if the part has no timer and a poll would change nothing, so that the member can skip it.
    ///
    /// A part that serves requests tells this from its own queues, so there is no flag that an input could forget to set.
    /// A part that watches the group or the clock is never idle.
    fn is_idle(_member: &Member) -> bool {
        false
    }

    /// Does the work that is due, and returns true if there was any.
    fn poll(member: &mut Member, now: Now) -> bool;

    /// Returns the time at which the part must be polled, even if no input arrives.
    fn poll_timeout(member: &Member) -> Option<Instant>;

    /// Looks at a message from another member, or at a change of the reachable members.
    ///
    /// Returns true if the message was for this part alone. A change of the members always goes on to the other parts.
    fn handle_input(_member: &mut Member, _input: &LayerInput, _now: Now) -> bool {
        false
    }
}

/// Retracted text is erased in the history, the list of alerts and the open calls, and then on the disk.
impl Part for Erasure {
    fn is_idle(member: &Member) -> bool {
        member.erasure.is_idle(member.chat.get(), &member.group)
    }

    fn poll(member: &mut Member, now: Now) -> bool {
        if member.erasure.erase_in_memory(member.chat.get_mut(), &mut member.group, now) {
            member.board.erase(member.chat.get(), &mut member.outbox);
            member.with_people(now, People::erase);
            // The disk is asked at the next poll, when it has got all outputs that follow from this one.
            return true;
        }
        member.erasure.ask_disk(&mut member.outbox, now.instant)
    }

    fn poll_timeout(member: &Member) -> Option<Instant> {
        member.erasure.poll_timeout()
    }
}

/// The chat sends older and waiting messages. It gets the envelopes that no other part has taken, in `Member::route`.
impl Part for ChatLayer {
    fn poll(member: &mut Member, now: Now) -> bool {
        member.chat.poll(&mut member.group, &mut member.outbox, now)
    }

    fn poll_timeout(member: &Member) -> Option<Instant> {
        member.chat.poll_timeout()
    }
}

/// The member judges whether it is fit for the group's job, announces that, and steers the lead.
impl Part for Work {
    fn is_idle(member: &Member) -> bool {
        member.work.is_idle(&member.guards, &member.group)
    }

    fn poll(member: &mut Member, now: Now) -> bool {
        member.work.poll(&member.guards, &mut member.group, &mut member.outbox, now)
    }

    fn poll_timeout(member: &Member) -> Option<Instant> {
        member.work.poll_timeout()
    }

    fn handle_input(member: &mut Member, input: &LayerInput, now: Now) -> bool {
        member.work.handle_input(input, &mut member.outbox, now.instant)
    }
}

/// The application's guards begin and end with the leader's lease.
impl Part for Guards {
    fn poll(member: &mut Member, now: Now) -> bool {
        member.guards.poll(&mut member.group, &mut member.outbox, now)
    }

    fn poll_timeout(_member: &Member) -> Option<Instant> {
        // The lease has its timer in the group.
        None
    }
}

/// The leader records which kind of state machine the group has, once all voters agree.
impl Part for Choice {
    fn poll(member: &mut Member, now: Now) -> bool {
        member.choice.poll(&member.work, &mut member.group, now)
    }

    fn poll_timeout(_member: &Member) -> Option<Instant> {
        None
    }
}

/// The state machine gets its next task. With `--locks` the machine is the keyspace, and the locks run its tasks.
impl Part for Replica {
    fn poll(member: &mut Member, now: Now) -> bool {
        let Some(replica) = &mut member.replica else {
            return false;
        };
        match &mut member.locks {
            Some(locks) => locks.poll(replica, &member.work, &mut member.group, &mut member.outbox, now),
            None => replica.poll(&mut member.group, &mut member.outbox, now),
        }
    }

    fn poll_timeout(member: &Member) -> Option<Instant> {
        let of_replica = member.replica.as_ref().and_then(Replica::poll_timeout);
        let of_locks = member.locks.as_ref().and_then(Locks::poll_timeout);
        of_replica.earliest(of_locks)
    }

    fn handle_input(member: &mut Member, input: &LayerInput, _now: Now) -> bool {
        if let Some(replica) = &mut member.replica
            && replica.handle_input(input)
        {
            return true;
        }
        match &mut member.locks {
            Some(locks) => locks.handle_input(input),
            None => false,
        }
    }
}

/// The application's reads and writes of the state machine wait for a quorum.
impl Part for Requests {
    fn is_idle(member: &Member) -> bool {
        member.requests.is_idle()
    }

    fn poll(member: &mut Member, now: Now) -> bool {
        member.requests.poll(&mut member.group, &mut member.outbox, now)
    }

    fn poll_timeout(member: &Member) -> Option<Instant> {
        member.requests.poll_timeout()
    }
}

/// Callers learn whether they have won a once-key, and the ends of their runs go into the log.
impl Part for Claims {
    fn is_idle(member: &Member) -> bool {
        member.claims.is_idle()
    }

    fn poll(member: &mut Member, now: Now) -> bool {
        member.claims.poll(&member.work, &mut member.group, &mut member.outbox, now)
    }

    fn poll_timeout(member: &Member) -> Option<Instant> {
        member.claims.poll_timeout()
    }

    fn handle_input(member: &mut Member, input: &LayerInput, now: Now) -> bool {
        member.claims.handle_input(input, &member.group, &mut member.outbox, now)
    }
}

/// The operator hears of failed, lost and missed runs.
impl Part for Incidents {
    fn poll(member: &mut Member, now: Now) -> bool {
        member.incidents.poll(&member.work, &mut member.claims, member.chat.get(), &mut member.group, now)
    }

    fn poll_timeout(_member: &Member) -> Option<Instant> {
        // Other parts wake the member every second, which is often enough for a report.
        None
    }

    fn handle_input(member: &mut Member, input: &LayerInput, _now: Now) -> bool {
        member.incidents.handle_input(input);
        false
    }
}

/// Alerts from webhooks are posted, here or at another member.
impl Part for Alerts {
    fn is_idle(member: &Member) -> bool {
        member.alerts.is_idle()
    }

    fn poll(member: &mut Member, now: Now) -> bool {
        let Member { alerts, board, chat, group, durability, outbox, .. } = member;
        alerts.poll(&board.table, chat.get_mut(), group, durability, outbox, now)
    }

    fn poll_timeout(member: &Member) -> Option<Instant> {
        member.alerts.poll_timeout()
    }

    fn handle_input(member: &mut Member, input: &LayerInput, now: Now) -> bool {
        member.alerts.handle_input(input, &member.group, &mut member.outbox, now.instant)
    }
}

/// An edited message is retracted once its correction is stored.
impl Part for Edits {
    fn is_idle(member: &Member) -> bool {
        member.edits.is_idle()
    }

    fn poll(member: &mut Member, now: Now) -> bool {
        member.edits.poll(&member.group, &mut member.durability, now.instant)
    }

    fn poll_timeout(_member: &Member) -> Option<Instant> {
        // The wait for a correction has its timer in `Durability`.
        None
    }
}

/// The old messages that the disk lacks come from other members.
impl Part for Backfill {
    fn is_idle(member: &Member) -> bool {
        member.backfill.is_idle()
    }

    fn poll(member: &mut Member, now: Now) -> bool {
        member.backfill.poll(member.chat.get(), &member.group, &mut member.outbox, now)
    }

    fn poll_timeout(member: &Member) -> Option<Instant> {
        member.backfill.poll_timeout()
    }

    fn handle_input(member: &mut Member, input: &LayerInput, _now: Now) -> bool {
        member.backfill.handle_input(input)
    }
}

/// An operator's handovers, upgrades and changes of the voters get their verdicts.
impl Part for Operations {
    fn is_idle(member: &Member) -> bool {
        member.operations.is_idle()
    }

    fn poll(member: &mut Member, now: Now) -> bool {
        member.operations.poll(&member.work, &member.backfill, &mut member.group, &mut member.outbox, now)
    }

    fn poll_timeout(member: &Member) -> Option<Instant> {
        member.operations.poll_timeout()
    }
}

/// The leader is asked to go on without lost voters.
impl Part for Takeovers {
    fn is_idle(member: &Member) -> bool {
        member.takeovers.is_idle()
    }

    fn poll(member: &mut Member, now: Now) -> bool {
        let given_up = member.healing.given_up();
        member.takeovers.poll(given_up, member.chat.get_mut(), &mut member.group, &mut member.outbox, now)
    }

    fn poll_timeout(member: &Member) -> Option<Instant> {
        member.takeovers.poll_timeout()
    }

    fn handle_input(member: &mut Member, input: &LayerInput, now: Now) -> bool {
        member.takeovers.handle_input(input, member.chat.get_mut(), &mut member.group, &mut member.outbox, now)
    }
}

/// The leader goes on without voters that have provably ended.
impl Part for Healing {
    fn is_idle(member: &Member) -> bool {
        member.healing.is_idle(member.chat.get(), &member.group)
    }

    fn poll(member: &mut Member, now: Now) -> bool {
        member.healing.poll(member.chat.get_mut(), &mut member.group, &mut member.outbox, now)
    }

    fn poll_timeout(member: &Member) -> Option<Instant> {
        member.healing.poll_timeout()
    }

    fn handle_input(member: &mut Member, input: &LayerInput, _now: Now) -> bool {
        member.healing.handle_input(input, &member.group, &mut member.outbox)
    }
}

/// Files get their copies at other members.
impl Part for Files {
    fn is_idle(member: &Member) -> bool {
        member.files.is_idle(&member.group)
    }

    fn poll(member: &mut Member, now: Now) -> bool {
        member.files.poll(member.chat.get(), &member.group, &mut member.outbox, now)
    }

    fn poll_timeout(member: &Member) -> Option<Instant> {
        member.files.poll_timeout()
    }

    fn handle_input(member: &mut Member, input: &LayerInput, now: Now) -> bool {
        member.files.handle_input(input, &member.group, now.instant)
    }
}

/// The list of open alerts follows the log.
impl Part for Board {
    fn is_idle(member: &Member) -> bool {
        member.board.is_idle(&member.group)
    }

    fn poll(member: &mut Member, now: Now) -> bool {
        let has_worked = member.board.poll(member.chat.get(), &member.group, &mut member.outbox, now);
        if member.board.take_late_erasure() {
            member.erasure.clear_files(member.chat.get());
        }
        // The log may have had messages that this member never showed, and somebody may still need a page about them.
        if let Some(missed) = member.board.take_missed() {
            member.with_people(now, |people, cx| people.handle_missed(missed, cx));
        }
        has_worked
    }

    fn poll_timeout(member: &Member) -> Option<Instant> {
        member.board.poll_timeout()
    }
}

/// The member's reader gets the private messages that keepers have held.
impl Part for OwnMail {
    fn poll(member: &mut Member, now: Now) -> bool {
        let Member { own_mail: Some(own_mail), people, chat, group, outbox, .. } = member else { return false };
        own_mail.poll(&mut own_mail::Context { devices: &mut people.devices, chat, group, outbox, now })
    }

    fn poll_timeout(_member: &Member) -> Option<Instant> {
        None
    }
}

/// Guests' devices get their private messages, and people are paged.
impl Part for People {
    fn poll(member: &mut Member, now: Now) -> bool {
        member.with_people(now, People::poll)
    }

    fn poll_timeout(member: &Member) -> Option<Instant> {
        member.people.poll_timeout()
    }

    fn handle_input(member: &mut Member, input: &LayerInput, now: Now) -> bool {
        member.with_people(now, |people, cx| people.handle_input(input, cx))
    }
}

/// A caller learns whether its message or its change is stored.
impl Part for Durability {
    fn is_idle(member: &Member) -> bool {
        member.durability.is_idle()
    }

    fn poll(member: &mut Member, now: Now) -> bool {
        let Member { durability, alerts, edits, chat, group, outbox, .. } = member;
        let verdicts = durability.poll(chat.get(), group, outbox, now);
        for &verdict in &verdicts {
            alerts.handle_verdict(verdict, chat.get_mut(), outbox, now.instant);
            edits.handle_verdict(verdict, chat.get_mut(), outbox, now.instant);
        }
        !verdicts.is_empty() || !outbox.is_empty()
    }

    fn poll_timeout(member: &Member) -> Option<Instant> {
        member.durability.poll_timeout()
    }

    fn handle_input(member: &mut Member, input: &LayerInput, now: Now) -> bool {
        member.durability.handle_input(input, now.instant)
    }
}

/// `status` and `doctor` get the answers of the other hosts.
impl Part for Inquiries {
    fn is_idle(member: &Member) -> bool {
        member.inquiries.is_idle()
    }

    fn poll(member: &mut Member, now: Now) -> bool {
        member.inquiries.poll(&member.group, &mut member.outbox, now)
    }

    fn poll_timeout(member: &Member) -> Option<Instant> {
        member.inquiries.poll_timeout()
    }

    fn handle_input(member: &mut Member, input: &LayerInput, now: Now) -> bool {
        member.inquiries.handle_input(input, &member.work, &member.group, &mut member.outbox, now)
    }
}

/// A member that was told to leave does so once its claims have nothing more to record.
pub(super) struct Departure;

impl Part for Departure {
    fn poll(member: &mut Member, now: Now) -> bool {
        let is_due = member.claims.poll_departure(now.instant);
        if is_due {
            member.with_people(now, |people, cx| people.devices.leave(cx));
            member.group.leave(now);
        }
        is_due
    }

    fn poll_timeout(_member: &Member) -> Option<Instant> {
        // The claims keep the deadline.
        None
    }
}

/// The tasks that only the driver can do, such as measuring the log or verifying a file. They wait for all other work.
pub(super) struct Housekeeping;

impl Part for Housekeeping {
    fn poll(member: &mut Member, now: Now) -> bool {
        let Some(task) = Self::next_task(member, now.instant) else {
            return false;
        };
        member.outbox.push_back(task);
        true
    }

    fn poll_timeout(member: &Member) -> Option<Instant> {
        member.retention.as_ref()?.poll_timeout()
    }
}

impl Housekeeping {
    fn next_task(member: &mut Member, now: Instant) -> Option<Output> {
        if let Some(retention) = &mut member.retention
            && retention.poll(now)
        {
            return Some(Output::Disk(DiskAction::MeasureLog));
        }
        if let Some(action) = member.group.poll_driver_action() {
            return Some(action.into());
        }
        if member.group.poll_disk_probe() {
            return Some(Output::Disk(DiskAction::Probe));
        }
        if let Some(audits) = &mut member.audits {
            let saved_state = member.replica.as_ref().map(Replica::saved);
            if let Some(audit) = audits.poll(saved_state, now) {
                return Some(audit);
            }
        }
        member.group.poll_displaced().map(|read| Output::Disk(DiskAction::ReadDisplaced(read)))
    }
}

//! The messages in which members tell each other whether they can do the group's work.
//!
//! Only the leader may work, for example by running a job. To give the lead to a member that can do so, everybody must
//! know how the others are. So each member announces a [`Candidacy`]. Host a may say "I am resting, because my job
//! ended with 1", and host b "I am ready". Then a hands the lead to b, and `status` can show the reason at every
//! member.
//!
//! A candidacy includes the member's [`Record`] of failures. After repeated ones the member rests, and lets others go
//! first for a while.
//!
//! The order of variants and fields is part of the protocol (`docs/internals/protocol.md`), and must not change.

use std::time::Duration;

use group::service::Machine;
use group::{Group, Name, Timestamp};
use serde::{Deserialize, Serialize};

use super::record::Record;

/// The most characters of a reason or of a program's name. Every member stores these texts, and gets them again with
/// each announcement, so they must stay short.
const MAX_TEXT_CHARS: usize = 200;

/// The reason that is shown for a member for which [`may_lead`] is false.
pub(super) const LACKS_LOCKS: &str = "it runs without --locks";

/// The reason of a member that is barred because it is not permitted to stop its job. The others recognise that state
/// by this text, because a candidacy has no room for another field.
pub(super) const UNSTOPPABLE: &str = "it is not permitted to stop its job";

/// The reason of a member that is unfit only because it leaves. The others recognise that too.
pub(super) const LEAVING: &str = "it is leaving";

/// A message about work. The time of a setback travels as an age, which means the same on every member's clock.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(super) enum Message {
    /// The sender's candidacy, and the age of its last setback. It goes to each peer that comes into reach, and to all
    /// in reach at each change and every few seconds.
    Candidacy(Candidacy, Duration),
    /// The answer to the first candidacy of a member that has restarted: the record that its earlier process had, and
    /// the age of that one's last setback. Without it, a member could shed its failures by restarting.
    Recall(Record, Duration),
    /// Asks the leader to hand over to the member with this name, because a person wants that.
    StepDown(Name),
}

/// A member's fitness for the work, the least first. A greater tier is preferred as the leader.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub(super) enum Tier {
    /// It must not work, for example because its host check fails.
    Barred,
    /// It is behind the log, its disk hangs or fails, its state machine is blocked, a voter refuses it as removed from
    /// the group, or it is leaving.
    Unfit,
    /// Its work has failed, and it may not try again yet.
    Resting,
    /// It has neither work nor a host check, or its job has finished.
    Idle,
    /// It has no work, but a host check, which passes.
    Checked,
    /// It rests, but has paused long enough to take a turn if nobody is ready. It comes before the members without
    /// work, because another attempt is better than none.
    Due,
    /// It has work, and nothing keeps it from doing it.
    Ready,
}

/// Whether a member is doing the work at the moment. The times are by that member's clock.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(super) enum Activity {
    None,
    /// The work began at this time, but has not passed its job check, or has failed before and has not lasted yet.
    Starting(Timestamp),
    /// The work began at this time, and runs well as far as anybody can tell.
    Running(Timestamp),
}

/// What a member announces about itself and its work.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(super) struct Candidacy {
    pub(super) name: Name,
    /// A random number that tells this process from earlier and later ones with the same name.
    pub(super) run: u64,
    pub(super) tier: Tier,
    /// Why it does not work although it should, as a clause such as "its host check fails".
    pub(super) reason: Option<String>,
    pub(super) activity: Activity,
    /// True if it has work, or had some until that failed or finished. The others then expect work, and if none runs
    /// for a while, they report a stall.
    pub(super) expects_work: bool,
    /// The file name of its job. The arguments are left out, because they may hold secrets.
    pub(super) program: Option<String>,
    pub(super) record: Record,
    /// The kind of replicated state machine that it runs, if any.
    pub(super) machine: Option<Machine>,
    /// True while it leads and waits for its work to stop, in order to hand over.
    pub(super) is_releasing: bool,
}

impl Tier {
    /// Returns true during a rest, whether or not the member is due for a turn.
    pub(super) fn is_resting(self) -> bool {
        matches!(self, Self::Resting | Self::Due)
    }
}

impl Candidacy {
    /// Returns why this member, which has no work, comes after some of the others.
    pub(super) fn why_behind<'a>(&self, others: impl Iterator<Item = &'a Self>) -> Option<&'static str> {
        let mut reason = None;
        for other in others {
            match other.tier {
                Tier::Checked if self.tier == Tier::Idle => reason = Some("it has no host check, and others do"),
                // A job that has finished is no work, although its member still says that it expects some.
                Tier::Idle | Tier::Checked => {}
                _ if other.expects_work => return Some("it has no work, and others do"),
                // The tier alone proves nothing: a member without a job is barred too if its host check fails.
                _ => {}
            }
        }
        reason
    }

    pub(super) fn is_running(&self) -> bool {
        matches!(self.activity, Activity::Running(_))
    }

    /// Returns true if its job has ended with success, and runs there again only if a person asks for that.
    pub(super) fn has_finished(&self) -> bool {
        self.tier == Tier::Idle && self.program.is_some()
    }

    /// Returns true if it has a job that has not finished.
    pub(super) fn has_job_to_run(&self) -> bool {
        self.program.is_some() && !self.has_finished()
    }

    /// Returns true if it has failed to stop its job for lack of permission. As the leader it then keeps the lease.
    pub(super) fn is_unstoppable(&self) -> bool {
        self.tier == Tier::Barred && self.reason.as_deref() == Some(UNSTOPPABLE)
    }

    /// Returns what makes this member give up the lead, unless that is planned, like a restart or a `step-down`.
    pub(super) fn trouble(&self) -> Option<&str> {
        if self.reason.as_deref() == Some(LEAVING) {
            // Under `--restart never`, a member leaves because its job has failed.
            return if self.record.is_resting { Some(&self.record.reason) } else { None };
        }
        // The reason of a member that is ready is about an earlier failure, which would not make it hand over.
        if self.tier == Tier::Ready { None } else { self.reason.as_deref() }
    }

    /// Returns when its work began, if that counts as working.
    pub(super) fn working_since(&self) -> Option<Timestamp> {
        match self.activity {
            Activity::Running(since) => Some(since),
            // A first attempt counts at once, so that a slow start is not reported as a stall. After a failure the work
            // must prove itself first, or a crash loop would look like work.
            Activity::Starting(since) if self.record.failures == 0 => Some(since),
            Activity::Starting(_) | Activity::None => None,
        }
    }
}

impl Message {
    /// Cuts the texts of a received message to their limit, since a peer cannot be relied on to have done that.
    pub(super) fn bounded(mut self) -> Self {
        match &mut self {
            Self::Candidacy(candidacy, _) => {
                candidacy.reason.iter_mut().chain(&mut candidacy.program).for_each(shorten);
                shorten(&mut candidacy.record.reason);
            }
            Self::Recall(record, _) => shorten(&mut record.reason),
            Self::StepDown(_) => {}
        }
        self
    }
}

/// Returns false if the group has the keyspace of `--locks`, and a member with this machine does not run it. The leader
/// runs the timers of the keyspace, and such a member could not.
pub(super) fn may_lead(machine: Option<Machine>, group: &Group) -> bool {
    group.keyspace_origin().is_none() || machine == Some(Machine::Keyspace)
}

/// Cuts a text to at most `MAX_TEXT_CHARS` characters.
pub fn shorten(text: &mut String) {
    if let Some((end, _)) = text.char_indices().nth(MAX_TEXT_CHARS) {
        // Unlike `truncate`, a copy also frees the memory of the long text.
        *text = text[..end].into();
    }
}

#[cfg(test)]
mod tests {
    use super::super::record::Failure;
    use super::*;

    fn member(tier: Tier, expects_work: bool) -> Candidacy {
        Candidacy {
            name: "a".parse().unwrap(),
            run: 1,
            tier,
            reason: None,
            activity: Activity::None,
            expects_work,
            program: None,
            record: Record::default(),
            machine: None,
            is_releasing: false,
        }
    }

    #[test]
    fn a_member_without_work_says_that_others_have_some_only_if_they_do() {
        let why = |own, others: &[Candidacy]| member(own, false).why_behind(others.iter());
        assert_eq!(why(Tier::Idle, &[member(Tier::Barred, false), member(Tier::Idle, true)]), None);
        assert_eq!(why(Tier::Checked, &[member(Tier::Checked, false)]), None);
        assert_eq!(why(Tier::Idle, &[member(Tier::Checked, false)]), Some("it has no host check, and others do"));
        let others = [member(Tier::Checked, false), member(Tier::Ready, true)];
        assert_eq!(why(Tier::Idle, &others), Some("it has no work, and others do"));
    }

    #[test]
    fn only_a_handover_that_nobody_has_planned_is_explained() {
        let trouble = |tier, reason: &str, has_failed| {
            let mut record = Record::default();
            if has_failed {
                record.fail(Failure::Fatal("its job ended with 3".into()));
            }
            let candidacy = Candidacy { reason: Some(reason.into()), record, is_releasing: true, ..member(tier, true) };
            candidacy.trouble().map(str::to_owned)
        };
        assert_eq!(trouble(Tier::Barred, "its host check fails", false).unwrap(), "its host check fails");
        assert_eq!(trouble(Tier::Unfit, LEAVING, true).unwrap(), "its job ended with 3");
        assert_eq!(trouble(Tier::Unfit, LEAVING, false), None);
        assert_eq!(trouble(Tier::Ready, "its job ended with 1", false), None);
    }

    #[test]
    fn messages_keep_their_bytes() {
        let (zero, one, second) = ("0".repeat(16), "0000000000000001", Duration::from_secs(1));
        let record = format!("0000000000{zero}00000000");
        let candidacy = Candidacy {
            name: "a".parse().unwrap(),
            run: 1,
            tier: Tier::Ready,
            reason: None,
            activity: Activity::Running(Timestamp::from_millis(1)),
            expects_work: true,
            program: Some("b".into()),
            record: Record::default(),
            machine: None,
            is_releasing: true,
        };
        let fields = format!("{one}61{one}000000060000000002{one}0101{one}62{record}0001");
        for (message, hex) in [
            (Message::Candidacy(candidacy, second), format!("00000000{fields}{one}00000000")),
            (Message::Recall(Record::default(), second), format!("00000001{record}{one}00000000")),
            (Message::StepDown("a".parse().unwrap()), format!("00000002{one}61")),
        ] {
            let bytes = overlay::encode(&message).unwrap();
            assert_eq!(bytes.iter().map(|byte| format!("{byte:02x}")).collect::<String>(), hex);
        }
    }
}

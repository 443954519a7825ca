//! What members tell each other about their work. The order of variants and fields is part of the protocol.

use std::time::Duration;

use group::service::Machine;
use group::{Group, Name, Timestamp};
use serde::{Deserialize, Serialize};

use super::record::Record;

/// The most characters of a reason or of a program's name.
const MAX_TEXT_CHARS: usize = 200;

/// The reason of a member that [may not lead](may_lead).
pub(super) const LACKS_LOCKS: &str = "it runs without --locks";

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(super) enum Message {
    /// The sender's candidacy and the age of its last setback: to each new contact, at each change, and now and then.
    Candidacy(Candidacy, Duration),
    /// In answer to the first candidacy of a run: the record that an earlier run under its name had, and its age.
    Recall(Record, Duration),
    /// To the leader: a person wants this member to lead.
    StepDown(Name),
}

/// A member's fitness for the work, the least first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub(super) enum Tier {
    /// It must not work.
    Barred,
    /// It is behind, its disk hangs or fails, a voter has removed it, or it is leaving.
    Unfit,
    Resting,
    /// It has neither work nor a host check.
    Idle,
    /// It has only a host check, which passes.
    Checked,
    /// It rests, but has paused long enough to take a turn.
    Due,
    Ready,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(super) enum Activity {
    None,
    /// The work began at this time, but has not passed its check, or has failed before and not lasted yet.
    Starting(Timestamp),
    Running(Timestamp),
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(super) struct Candidacy {
    pub(super) name: Name,
    /// A random number that tells this run from others under the name.
    pub(super) run: u64,
    pub(super) tier: Tier,
    /// Why it does not work although it should, as a clause such as "its host check fails".
    pub(super) reason: Option<String>,
    pub(super) activity: Activity,
    /// True if it has work, or had some until that failed.
    pub(super) expects_work: bool,
    /// The file name of its job. The arguments may hold secrets.
    pub(super) program: Option<String>,
    pub(super) record: Record,
    pub(super) machine: Option<Machine>,
    /// True while it leads and waits for its work to stop.
    pub(super) is_releasing: bool,
}

impl Candidacy {
    pub(super) fn is_running(&self) -> bool {
        matches!(self.activity, Activity::Running(_))
    }

    /// Returns when its work began. Work that has failed before counts only once it has proved itself.
    pub(super) fn working_since(&self) -> Option<Timestamp> {
        match self.activity {
            Activity::Running(since) => Some(since),
            Activity::Starting(since) => Some(since).filter(|_| self.record.failures == 0),
            Activity::None => None,
        }
    }
}

impl Message {
    /// Cuts a peer's texts to their limit.
    pub(super) fn bounded(mut self) -> Self {
        match &mut self {
            Self::Candidacy(Candidacy { reason, program, record, .. }, _) => {
                reason.iter_mut().chain(program).chain([&mut record.reason]).for_each(shorten);
            }
            Self::Recall(record, _) => shorten(&mut record.reason),
            Self::StepDown(_) => {}
        }
        self
    }
}

/// Returns false if the group has a keyspace, whose timers a member with this machine could not run.
pub(super) fn may_lead(machine: Option<Machine>, group: &Group) -> bool {
    group.keyspace_origin().is_none() || machine == Some(Machine::Keyspace)
}

pub(crate) fn shorten(text: &mut String) {
    if let Some((end, _)) = text.char_indices().nth(MAX_TEXT_CHARS) {
        *text = text[..end].into();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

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

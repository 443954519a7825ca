//! Each rule broken, one at a time: what peers send is changed on its way. Nothing in the crate can be switched off.

use history::{Ballot, Beat, CatchUpBatch, HistoryId, Log, LogMessage, Prepare, Promise, SyncPiece};

use crate::group::Id;

/// The rule that is broken.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) enum Rule {
    /// Nothing.
    #[default]
    Whole,
    /// A history is ranked by its age alone: nobody is known to be of a younger one.
    RanksByAge,
    /// A follower gives its history up for that of anybody who says what it has.
    SwitchesOnStatus,
    /// A leader that loses sight of a voter takes over without a person's word.
    RaisesByItself,
    /// A log is of the history that it has accepted the beginning of.
    NamedByAccepted,
    /// A log that goes over to another history forgets what it accepted there.
    ForgetsAccepted,
    /// A promise counts, whatever was left.
    CountsLeft,
    /// A log that is kept back counts as an empty one.
    CountsWithheld,
    /// A leader is sure at once.
    SureAtOnce,
    /// A member that goes over to another history gets all of it, from its start.
    TeachesFromStart,
}

/// A ballot above another, of a leader that there is not.
pub(crate) fn above(promised: Option<Ballot<Id>>, history_id: HistoryId<Id>, peer: Id) -> Ballot<Id> {
    let highest = promised.map_or(history_id, |promised| promised.history_id.max(history_id));
    Ballot { history_id: highest, round: promised.map_or(1, |promised| promised.round + 1), peer }
}

impl Rule {
    /// Changes a message from the peer that has this log.
    pub(crate) fn change(self, log: &Log<Id>, mut message: LogMessage<Id>) -> Option<LogMessage<Id>> {
        match (self, &mut message) {
            (Self::SureAtOnce, LogMessage::Beat(Beat { sure, .. })) => *sure = true,
            (Self::CountsLeft, LogMessage::Promise(Promise { abandoned: left, .. })) => *left = None,
            (
                Self::CountsWithheld,
                LogMessage::Promise(Promise { withheld, abandoned: left, accepted, history_id, .. }),
            ) if *withheld => {
                (*withheld, *left, *accepted, *history_id) = (false, None, None, None);
            }
            (
                Self::ForgetsAccepted,
                LogMessage::Promise(Promise {
                    decided_history: chain,
                    history_id,
                    accepted,
                    len,
                    from,
                    decided,
                    entries,
                    ..
                }),
            ) if chain != history_id => {
                (*history_id, *accepted, *len) = (*chain, None, *decided);
                *from = (*from).min(*decided);
                entries.truncate(0);
            }
            (Self::NamedByAccepted, LogMessage::Beat(Beat { history_id, .. })) => *history_id = accepted(log),
            (Self::NamedByAccepted, LogMessage::Sync(SyncPiece { history_id, .. })) => *history_id = accepted(log),
            (Self::NamedByAccepted, LogMessage::Learn(CatchUpBatch { history_id, .. })) => *history_id = accepted(log)?,
            (Self::NamedByAccepted, LogMessage::Promise(Promise { decided_history: chain, history_id, .. })) => {
                *chain = *history_id
            }
            (Self::NamedByAccepted, LogMessage::Prepare(Prepare { decided_history: chain, history_id, .. })) => {
                *chain = *history_id
            }
            (Self::RanksByAge, LogMessage::Status { log_status, .. }) => {
                if let (Some(config), Some(history_id)) = (&mut log_status.config, log_status.lineage.history_id()) {
                    config.voters = vec![log.me()];
                    config.tie_breaker = log.me();
                    log_status.proposed.clear();
                    log_status.decided = u64::from(u8::MAX - history_id.by.0);
                }
            }
            _ => {}
        }
        Some(message)
    }
}

/// The history of what a log has accepted.
fn accepted(log: &Log<Id>) -> Option<HistoryId<Id>> {
    let at = |at| history::Index::new(at).and_then(|at| log.accepted_entry(at));
    let begun = (log.decided() + 1..=log.accepted_len()).rev().filter_map(at).find_map(|entry| match &*entry {
        history::Entry::Config(config) => config.fork.map(|fork| fork.history_id),
        _ => None,
    });
    begun.or(log.history_id())
}

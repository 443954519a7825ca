//! The JSON replies that a member writes and the shell reads.
//!
//! The two may be of different versions. So a field that some release lacks is optional, unknown fields are ignored, and
//! each enum has a variant for words that it does not know. Fields stand in the order in which releases write them.

use chat::alerting::{self, AlertAction};
use std::path::PathBuf;
use std::time::Duration;

use folkmoot::KeptState;
use serde::{Deserialize, Serialize};

use super::alert_names::SHOWN_DIGITS;

/// The `event` of a line that belongs to a command.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Kind {
    Reply,
    /// Has the fields of [`Failed`].
    Error,
    /// The member is ready for the bytes of an upload.
    Continue,
    Chunk,
    Progress,
    Guard,
    #[serde(other)]
    Other,
}

/// An error.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Failed {
    /// A stable word for programs.
    pub(crate) code: String,
    /// A sentence for people, which any release may reword.
    pub(crate) message: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) cause: Option<Cause>,
}

/// Tells apart errors that were released with the same code.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Cause {
    UnknownCommand,
    Expired,
    Away,
    #[serde(other)]
    Other,
}

/// The console's text for a reply or an event, if the command asked for it.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Text {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) shown: Option<String>,
}

/// The reply to `msg`.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Sent {
    pub(crate) message: String,
    pub(crate) delivered: bool,
    /// Only for a message that may wait.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) state: Option<SentState>,
}

/// What has become of a private message that may wait.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum SentState {
    Waiting,
    Delivered,
    Expired,
    Retracted,
    #[serde(other)]
    Other,
}

impl From<KeptState> for SentState {
    fn from(state: KeptState) -> Self {
        match state {
            KeptState::Waiting => Self::Waiting,
            KeptState::Delivered => Self::Delivered,
            KeptState::Expired => Self::Expired,
            KeptState::Retracted => Self::Retracted,
            _ => Self::Other,
        }
    }
}

/// The reply to `leader`, without its tags. While nobody leads, the fields about the leader are null.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Leadership {
    pub(crate) id: Option<String>,
    pub(crate) name: Option<String>,
    pub(crate) epoch: Option<u64>,
    pub(crate) me: bool,
    pub(crate) since: Option<String>,
    pub(crate) reason: Option<String>,
    pub(crate) fence: Option<String>,
    /// Whether the member holds the lease.
    pub(crate) lease: bool,
}

/// The reply to `history` and `search`: messages, the oldest first.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Page<T> {
    pub(crate) entries: Vec<T>,
    pub(crate) more: bool,
    /// Takes the place of `more` if a search's first result is unconfirmed.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) truncated: bool,
    /// True if messages may be missing, because the member is still catching up.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) incomplete: bool,
    /// The first index that the member has, if that is later than the one asked for.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) first: Option<u64>,
}

/// The reply to `invite`. The member lends its text as `T`, so that no further copy of the secret stays in its memory.
#[derive(Serialize, Deserialize)]
pub(crate) struct Invited<T = String> {
    /// `None` if the group has no secret.
    pub(crate) invitation: Option<T>,
    /// The lifetime of a one-time invitation.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) seconds: Option<u64>,
}

/// What the shell reads of the reply to `status`, which has [`folkmoot::Status`] and [`folkmoot::Details`] whole.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct Status {
    pub(crate) id: String,
    pub(crate) name: String,
    pub(crate) group: String,
    pub(crate) confirmed: u64,
    pub(crate) quorum: Option<bool>,
    /// The number in `--voters`, if the group has that.
    pub(crate) fixed_voters: Option<usize>,
    pub(crate) disk: Option<Disk>,
    /// Whether the member has caught up with a quorum since the request. It says so only if asked.
    pub(crate) current: Option<bool>,
    /// The number of older indexes that it is yet to fetch.
    pub(crate) backfill: u64,
}

impl Status {
    /// Returns false if the member may lack confirmed messages.
    pub(crate) fn is_current(&self) -> bool {
        self.current != Some(false)
    }

    /// Returns true if the member has fetched anything since an earlier status, at either end of its history.
    pub(crate) fn has_advanced_since(&self, earlier: &Self) -> bool {
        self.confirmed > earlier.confirmed || self.backfill != earlier.backfill
    }
}

/// A member's data directory.
#[derive(Debug, Deserialize)]
pub(crate) struct Disk {
    pub(crate) path: PathBuf,
    /// The number of messages that only this member's search finds.
    #[serde(default)]
    pub(crate) stranded: u64,
    pub(crate) fit: bool,
}

/// A file that a message brings.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct File {
    pub(crate) id: String,
    pub(crate) name: String,
    pub(crate) size: u64,
    pub(crate) image: bool,
}

impl From<&folkmoot::Attachment> for File {
    fn from(file: &folkmoot::Attachment) -> Self {
        Self { id: file.id.to_string(), name: file.name.as_str().into(), size: file.size, image: file.image }
    }
}

/// The reply to `send` and `upload`.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Stored {
    pub(crate) file: File,
    pub(crate) message: String,
    pub(crate) copies: usize,
}

/// The reply to `fetch`.
#[derive(Debug, Serialize)]
pub(crate) struct Fetched {
    pub(crate) output: String,
    pub(crate) size: u64,
}

/// Announces the next `size` bytes of a transfer of `total` bytes.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Chunk {
    pub(crate) size: u64,
    pub(crate) total: u64,
}

/// The number of entries that a backup has copied so far.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Progress {
    pub(crate) done: u64,
    pub(crate) total: u64,
}

/// The reply to `download`.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Downloaded {
    /// The file's whole id. Version 0.1.6 leaves it out.
    pub(crate) id: Option<String>,
    #[serde(flatten)]
    pub(crate) transferred: Transferred,
}

/// The part that all replies have which follow chunks.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Transferred {
    pub(crate) size: u64,
}

/// The reply to `backup`.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct BackedUp {
    /// True if the backup may lack the latest changes.
    #[serde(default)]
    pub(crate) behind: bool,
    /// Whether a quorum vouched that it has everything confirmed before the request.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) current: Option<bool>,
    /// True if damage has cost it retractions, hooks or the topic.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) lacks_facts: bool,
    /// The number of entries before its first.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) omitted: Option<u64>,
    /// Its last index.
    pub(crate) confirmed: u64,
    #[serde(flatten)]
    pub(crate) transferred: Transferred,
}

/// The reply to `lead` and `lock`, and each `guard` event after it.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Guard {
    pub(crate) held: bool,
    pub(crate) fence: String,
    /// The deadline, as the machine's uptime in seconds.
    pub(crate) until: f64,
    /// What resumes a named lock on another connection. Only a reply has it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) handle: Option<String>,
}

/// The reply to `finish` and `release`.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Concluded {
    /// Whether the group has confirmed the end. That of a guard of the lease needs no confirmation.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) confirmed: Option<bool>,
}

impl Concluded {
    pub(crate) fn is_confirmed(&self) -> bool {
        self.confirmed == Some(true)
    }
}

/// The reply to `once`.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Claimed {
    /// The id of a claim that has won. Older members give none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) claim: Option<String>,
    /// The run that has the key instead.
    #[serde(flatten)]
    pub(crate) rival: Option<Run>,
    pub(crate) won: bool,
}

/// The run of a once-key.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Run {
    /// The exit code, once it has finished.
    pub(crate) code: Option<u8>,
    /// It is `None` if the run is so old that the group no longer knows.
    pub(crate) runner: Option<String>,
    pub(crate) since: String,
    pub(crate) state: RunState,
}

impl From<&folkmoot::Run> for Run {
    fn from(run: &folkmoot::Run) -> Self {
        Self::new(Some(run.runner.to_string()), run.since, run.state)
    }
}

impl From<folkmoot::OldRun> for Run {
    fn from(run: folkmoot::OldRun) -> Self {
        Self::new(None, run.since, run.state)
    }
}

impl Run {
    fn new(runner: Option<String>, since: folkmoot::Timestamp, state: folkmoot::RunState) -> Self {
        let (state, code) = match state {
            folkmoot::RunState::Running => (RunState::Running, None),
            folkmoot::RunState::Finished(code) => (RunState::Finished, Some(code)),
            _ => (RunState::Lost, None),
        };
        Self { code, runner, since: since.to_string(), state }
    }
}

/// An item in the reply to `runs`.
#[derive(Debug, Serialize)]
pub(crate) struct KeyedRun {
    pub(crate) key: String,
    #[serde(flatten)]
    pub(crate) run: Run,
    pub(crate) duration_ms: Option<u64>,
    /// The recorded output, if this very key was asked for.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) output: Option<String>,
}

impl KeyedRun {
    pub(crate) fn new(key: String, run: Run, duration: Option<Duration>, output: Option<String>) -> Self {
        Self { key, run, duration_ms: duration.map(|duration| duration.as_millis() as u64), output }
    }
}

/// An item of `missed` in that reply.
#[derive(Debug, Serialize)]
pub(crate) struct MissedRun {
    pub(crate) key: String,
    pub(crate) host: String,
    pub(crate) since: String,
    pub(crate) reason: String,
}

impl From<folkmoot::MissedRun> for MissedRun {
    fn from(run: folkmoot::MissedRun) -> Self {
        Self { key: run.title(), host: run.host.to_string(), since: run.since.to_string(), reason: run.reason }
    }
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum RunState {
    Running,
    Finished,
    /// Nothing is known of its end.
    #[serde(other)]
    Lost,
}

/// The part of the reply to `web close` and `web open` by which a client knows that the member has understood.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Closed {
    pub(crate) closed: bool,
}

/// A reply that takes or closes one alert.
#[derive(Debug, Deserialize)]
pub(crate) struct AlertReply {
    action: AlertAction,
    id: String,
    name: Option<String>,
}

impl AlertReply {
    /// Says in plain text what its author did. Returns `None` if they have typed more into its `body`, which must stay.
    pub(crate) fn deed(&self, body: &str) -> Option<String> {
        let (_, rest) = body.split_once(&self.id)?;
        // Stored replies may quote the alert's headline.
        let is_quote = rest.starts_with(" `") && rest.ends_with('`');
        if !rest.is_empty() && !is_quote {
            return None;
        }
        let action = match self.action {
            AlertAction::Take => "took",
            AlertAction::Close => "closed",
        };
        Some(match &self.name {
            Some(name) => format!("{action} the alert: {name}"),
            None => format!("{action} the alert {:.SHOWN_DIGITS$}", self.id),
        })
    }
}

impl From<&alerting::AlertReply> for AlertReply {
    fn from(reply: &alerting::AlertReply) -> Self {
        Self { action: reply.action, id: reply.id.to_string(), name: reply.name.clone() }
    }
}

#[cfg(test)]
mod tests {
    use serde::de::DeserializeOwned;

    use super::*;

    #[test]
    fn released_replies_keep_their_bytes() {
        survives::<Failed>(r#"{"code":"empty","message":"x"}"#);
        survives::<Sent>(r#"{"message":"a:1","delivered":false}"#);
        survives::<Sent>(r#"{"message":"a:1","delivered":false,"state":"waiting"}"#);
        survives::<Leadership>(
            r#"{"id":null,"name":null,"epoch":null,"me":false,"since":null,"reason":null,"fence":null,"lease":false}"#,
        );
        survives::<Page<u8>>(r#"{"entries":[],"more":false,"first":3}"#);
        survives::<Invited>(r#"{"invitation":"i","seconds":60}"#);
        survives::<Invited>(r#"{"invitation":null}"#);
        survives::<Stored>(r#"{"file":{"id":"f","name":"n","size":1,"image":false},"message":"a:1","copies":2}"#);
        survives::<Chunk>(r#"{"size":1,"total":2}"#);
        survives::<Progress>(r#"{"done":1,"total":2}"#);
        survives::<BackedUp>(r#"{"behind":false,"confirmed":7,"size":9}"#);
        survives::<Guard>(r#"{"held":true,"fence":"00","until":1.5}"#);
        survives::<Concluded>("{}");
        survives::<Claimed>(r#"{"claim":"a:1","won":true}"#);
        survives::<Claimed>(r#"{"code":null,"runner":"al","since":"t","state":"lost","won":false}"#);
    }

    #[track_caller]
    fn survives<T: Serialize + DeserializeOwned>(json: &str) {
        assert_eq!(serde_json::to_string(&serde_json::from_str::<T>(json).unwrap()).unwrap(), json);
    }
}

//! The replies about alerts and pages, for programs and for people.
//!
//! Monitoring systems post alerts to the chat. An alert stays open until it is resolved or closed, and a person takes
//! it to say that they are dealing with it. To page somebody is to notify them outside the chat.
//!
//! An [`AlertReply`] answers `alerts`, `ack` or `person test`. Programs get its serialized fields, and people get
//! [`AlertReply::text()`], such as "you have taken: ..." or a table. The table has the untaken alerts first, by
//! urgency, because those still need somebody.

use chat::alerting::{Gist, Urgency};
use chat::alerts::board::OpenAlert;
use folkmoot::text::{self, escape};
use folkmoot::{MessageId, Name, RoomName, Timestamp};
use serde::{Serialize, Serializer};
use serde_json::{Value, json};

use super::format::{between, span, table};
use crate::command::alert_names::{AlertName, alerts_command, ids_and_names, short_id};
use crate::command::wording::Wording;

/// Begins the last part of the answer to a plain `ack`, if that has left alerts untaken.
pub(crate) const STILL_UNTAKEN: &str = "\nstill untaken:";

/// The notice for somebody who has sent the word `ack` while an alert is untaken.
pub(crate) const WORD_TOOK_NOTHING: &str = "that was sent as a message, and took nothing: to take an alert, type /ack";

#[derive(Debug, Serialize)]
#[serde(untagged)]
pub(crate) enum AlertReply {
    Listed {
        #[serde(serialize_with = "of_alerts")]
        alerts: Vec<OpenAlert>,
        complete: bool,
    },
    Closed {
        closed: String,
        #[serde(flatten)]
        name: AlertName,
    },
    Taken {
        taken: String,
        #[serde(flatten)]
        name: AlertName,
    },
    GivenBack {
        given_back: String,
        #[serde(flatten)]
        name: AlertName,
    },
    Paged {
        paged: Name,
    },
    Acked(Acked),
}

/// The reply to `ack`.
#[derive(Debug, Serialize)]
pub(crate) struct Acked {
    /// The acknowledgement itself.
    #[serde(serialize_with = "text::display")]
    pub(crate) message: MessageId,
    /// The message that it answers.
    #[serde(serialize_with = "text::display")]
    pub(crate) target: MessageId,
    #[serde(flatten)]
    pub(crate) name: AlertName,
    /// The ids of the alerts that were taken.
    pub(crate) taken: Vec<String>,
    /// The ids of those that stay open, because the message is about an earlier outage.
    pub(crate) refired: Vec<String>,
    /// After a plain `ack`, the alerts that nobody has taken yet.
    #[serde(serialize_with = "of_ids", skip_serializing_if = "Vec::is_empty")]
    pub(crate) untaken: Vec<OpenAlert>,
    /// True if the reaction's own line says all of this, so that a terminal need not.
    #[serde(skip)]
    pub(crate) is_whole: bool,
}

impl AlertReply {
    pub(crate) fn text(&self, wording: Wording, now: Timestamp) -> String {
        match self {
            Self::Listed { alerts, complete: true } => list(alerts, now),
            Self::Listed { alerts, .. } => {
                list(alerts, now) + "\nthis may be wrong: the member lacks part of the history, or its list was full"
            }
            Self::Closed { name, .. } => format!("you have closed: {}", name.text(wording)),
            Self::Taken { name, .. } => format!("you have taken: {}", name.text(wording)),
            Self::GivenBack { name, .. } => format!("you have given back: {}", name.text(wording)),
            Self::Paged { paged } => format!("a test page was sent: ask {paged} whether it has arrived"),
            Self::Acked(acked) => acked.text(wording),
        }
    }
}

impl Acked {
    fn text(&self, wording: Wording) -> String {
        let mut text = if self.taken.is_empty() && !self.refired.is_empty() {
            "you have taken nothing".into()
        } else {
            format!("you have taken: {}", self.name.text(wording))
        };
        let command = alerts_command(wording);
        for id in &self.refired {
            text += &format!("\nan alert has fired again since that message: `{command} take {id}` takes it");
        }
        if !self.untaken.is_empty() {
            text += STILL_UNTAKEN;
            text += &ids_and_names(&self.untaken, wording);
            text += &format!("\nto take one, use `{command} take ID`");
        }
        text
    }
}

pub(super) fn list(alerts: &[OpenAlert], now: Timestamp) -> String {
    let mut rows = vec![["id", "age", "room", "calls", "taken by", "alert"].map(String::from)];
    let mut sorted = Vec::from_iter(alerts);
    sorted.sort_by_cached_key(|alert| (!alert.taken_by.is_empty(), urgency_of(alert)));
    rows.extend(sorted.into_iter().map(|alert| row(alert, alerts, now)));
    if alerts.is_empty() { "no alert is open".into() } else { table(&rows) }
}

fn row(alert: &OpenAlert, all: &[OpenAlert], now: Timestamp) -> [String; 6] {
    let names = |names: Vec<&str>| if names.is_empty() { "-".into() } else { names.join(", ") };
    let is_ambiguous =
        !alert.detail.is_empty() && all.iter().filter(|other| other.headline == alert.headline).nth(1).is_some();
    let cells = [
        short_id(alert),
        span(between(alert.since, now)),
        format!("#{}", room_of(alert)),
        names(alert.calls.iter().map(String::as_str).collect()),
        names(alert.taken_by.iter().map(Name::as_str).collect()),
        match &alert.gist {
            Some(gist) => gist.to_string(),
            None if is_ambiguous => format!("{}: {}", alert.headline, alert.detail),
            None => alert.headline.clone(),
        },
    ];
    cells.map(|cell| escape(&cell).into())
}

fn urgency_of(alert: &OpenAlert) -> Urgency {
    alert.gist.as_ref().map_or(Urgency::Unknown, Gist::urgency)
}

fn room_of(alert: &OpenAlert) -> &str {
    alert.room.as_ref().map_or(RoomName::MAIN, RoomName::as_str)
}

fn of_ids<S: Serializer>(alerts: &[OpenAlert], serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_seq(alerts.iter().map(|alert| alert.id.to_string()))
}

pub(super) fn of_alerts<S: Serializer>(alerts: &[OpenAlert], serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_seq(alerts.iter().map(|alert| {
        let mut fields = json!({
            "id": alert.id.to_string(),
            "hook": alert.hook.as_str().trim_end_matches("[hook]"),
            "room": room_of(alert),
            "state": if alert.taken_by.is_empty() { "open" } else { "taken" },
            "headline": alert.headline,
            "detail": alert.detail,
            "message": alert.message.to_string(),
            "since": alert.since.to_string(),
            "calls": alert.calls,
            "taken_by": alert.taken_by,
        });
        if alert.is_retracted {
            fields["retracted"] = json!(true);
        }
        if let (Value::Object(fields), Value::Object(gist)) = (&mut fields, json!(alert.gist)) {
            fields.extend(gist);
            fields.insert("urgency".into(), json!(urgency_of(alert)));
        }
        fields
    }))
}

//! The replies about alerts and pages, for programs and for people.

use std::fmt;

use chat::alerting::{Gist, Urgency};
use folkmoot::text::{self, escape};
use folkmoot::{MessageId, Name, RoomName, Timestamp};
use member::board::OpenAlert;
use serde::{Serialize, Serializer};
use serde_json::{Value, json};

use super::format::{between, span, table};
use super::wording::Wording;

/// The digits of an id that people see.
const SHOWN_DIGITS: usize = 8;

/// The most alerts that one sentence names. It counts any others.
const MAX_NAMED: usize = 5;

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
    #[serde(skip)]
    pub(crate) untaken: Vec<OpenAlert>,
    /// True if the reaction's own line says all of this, so that a terminal need not.
    #[serde(skip)]
    pub(crate) is_whole: bool,
}

/// What an answer calls an alert, or the message that was acknowledged.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize)]
pub(crate) struct AlertName {
    pub(crate) headline: String,
    #[serde(skip)]
    pub(crate) short_form: String,
}

/// Why a plain `ack` has taken nothing. `Display` gives the text for scripts.
#[derive(Debug)]
pub(crate) struct NothingToTake {
    /// What has just become of the taker's own alert, if that is the reason.
    pub(crate) own: Option<OwnAlert>,
    /// The alerts that the taker could take by their ids.
    pub(crate) open: Vec<OpenAlert>,
    /// True if the command has looked only in one room.
    pub(crate) is_in_room: bool,
}

/// The alert that a late `ack` was probably meant for.
#[derive(Debug)]
pub(crate) enum OwnAlert {
    Ended(AlertName),
    Retracted,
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
        }
        text
    }
}

impl AlertName {
    pub(crate) fn of(alert: &OpenAlert) -> Self {
        Self { headline: alert.headline.clone(), short_form: alert.short_form() }
    }

    fn text(&self, wording: Wording) -> String {
        match wording {
            Wording::ForPeople => escape(&self.short_form).into(),
            Wording::ForScripts => escape(&self.headline).into(),
        }
    }
}

impl NothingToTake {
    pub(crate) fn text(&self, wording: Wording) -> String {
        let place = if self.is_in_room { " in this room" } else { "" };
        let remedy = if self.open.is_empty() {
            format!("there is no open alert{place}")
        } else {
            let command = alerts_command(wording);
            format!("to take another, use `{command} take ID`:{}", ids_and_names(&self.open, wording))
        };
        match (&self.own, wording) {
            (None, _) => remedy,
            (Some(OwnAlert::Retracted), _) => format!("nothing was taken, because your alert was retracted; {remedy}"),
            (Some(OwnAlert::Ended(name)), Wording::ForPeople) => {
                format!("nothing was taken, because your alert has ended: {}\n{remedy}", name.text(wording))
            }
            (Some(OwnAlert::Ended(name)), Wording::ForScripts) => {
                format!("nothing was taken, because your alert has ended ({}); {remedy}", name.text(wording))
            }
        }
    }
}

impl fmt::Display for NothingToTake {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text(Wording::ForScripts))
    }
}

/// Names some alerts behind a colon, as in ` 7f3a92d0 DiskFull; c41e07b9 The backup failed`. People get a line for each.
fn ids_and_names(alerts: &[OpenAlert], wording: Wording) -> String {
    let mut parts = Vec::new();
    for alert in alerts.iter().take(MAX_NAMED) {
        let state = if alert.taken_by.is_empty() { "" } else { " (taken)" };
        parts.push(format!("{} {}{state}", short_id(alert), AlertName::of(alert).text(wording)));
    }
    if alerts.len() > MAX_NAMED {
        parts.push(format!("and {} more, which `{}` lists", alerts.len() - MAX_NAMED, alerts_command(wording)));
    }
    match wording {
        Wording::ForPeople if parts.len() > 1 => format!("\n{}", parts.join("\n")),
        _ => format!(" {}", parts.join("; ")),
    }
}

/// Returns the command `alerts` as the reader has to type it. Without its slash, the chat would send it as a message.
fn alerts_command(wording: Wording) -> &'static str {
    match wording {
        Wording::ForPeople => "/alerts",
        Wording::ForScripts => "alerts",
    }
}

fn short_id(alert: &OpenAlert) -> String {
    alert.id.to_string()[..SHOWN_DIGITS].into()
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
        if let (Value::Object(fields), Value::Object(gist)) = (&mut fields, json!(alert.gist)) {
            fields.extend(gist);
            fields.insert("urgency".into(), json!(urgency_of(alert)));
        }
        fields
    }))
}

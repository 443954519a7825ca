//! How answers and errors name alerts, for scripts and for people.
//!
//! A command such as `ack` says which alert of a monitoring system it has taken, or why it has taken none, and which
//! others are open. Scripts look for an alert's headline in that text, so they get the headline, all on one line. A
//! person may be reading on a phone, and gets fewer alerts, each in its short form and on a line of its own. An
//! [`AlertName`] has both forms, and the caller chooses one by its `Wording`.

use std::fmt;

use chat::alerts::board::OpenAlert;
use folkmoot::text::escape;
use serde::Serialize;

use super::wording::Wording;

/// The digits of an id that people see.
pub(super) const SHOWN_DIGITS: usize = 8;

/// The most alerts that one sentence names. It counts any others.
const MAX_NAMED: usize = 5;

/// The same for people. A short form takes several lines on a phone, and the answer must leave the chat in view.
const MAX_NAMED_FOR_PEOPLE: usize = 2;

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
    /// It has ended too, but its text is retracted.
    Retracted,
}

impl AlertName {
    pub(crate) fn of(alert: &OpenAlert) -> Self {
        Self { headline: alert.headline.clone(), short_form: alert.short_form() }
    }

    pub(super) fn text(&self, wording: Wording) -> String {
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
            (Some(OwnAlert::Retracted), _) => format!("nothing was taken, because your alert has ended; {remedy}"),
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
pub(super) fn ids_and_names(alerts: &[OpenAlert], wording: Wording) -> String {
    let mut alerts = Vec::from_iter(alerts);
    let mut most = MAX_NAMED;
    if wording == Wording::ForPeople {
        most = MAX_NAMED_FOR_PEOPLE;
        // There is room for only a few, so those that still need somebody come first.
        alerts.sort_by_key(|alert| !alert.taken_by.is_empty());
    }
    let mut parts = Vec::new();
    for alert in alerts.iter().take(most) {
        let state = if alert.taken_by.is_empty() { "" } else { " (taken)" };
        parts.push(format!("{} {}{state}", short_id(alert), AlertName::of(alert).text(wording)));
    }
    if alerts.len() > most {
        parts.push(format!("and {} more, which `{}` lists", alerts.len() - most, alerts_command(wording)));
    }
    match wording {
        Wording::ForPeople if parts.len() > 1 => format!("\n{}", parts.join("\n")),
        _ => format!(" {}", parts.join("; ")),
    }
}

/// Returns the command `alerts` as the reader has to type it. Without its slash, the chat would send it as a message.
pub(super) fn alerts_command(wording: Wording) -> &'static str {
    match wording {
        Wording::ForPeople => "/alerts",
        Wording::ForScripts => "alerts",
    }
}

pub(super) fn short_id(alert: &OpenAlert) -> String {
    alert.id.to_string()[..SHOWN_DIGITS].into()
}

//! The replies about accounts and the guest URL, as fields for programs and as text for people.
//!
//! People can chat in a browser without running a member. A plain guest comes in through the guest URL, which all of
//! them share. An account has a reserved name, and a personal link that serves as its password. That link lapses when
//! the group's secret changes, until somebody confirms or renews it.
//!
//! A [`PeopleReply`] answers commands such as `person add ana`. Its text also says what a change has left open: which
//! members have not heard of it yet, and whether a removed person could come back through the guest URL.

use folkmoot::text::escape;
use folkmoot::{ConfirmedAccounts, Name, Spread};
use serde::Serialize;

use super::format::table;
use super::guest_url::GuestUrl;
use super::level::LevelNotice;
use super::notices;
use super::phrases::list;
use super::shown::Shown;
use crate::command::wire::Closed;
use crate::display::qr;

#[derive(Debug, Serialize)]
#[serde(untagged)]
pub(crate) enum PeopleReply {
    Listed {
        closed: bool,
        people: Vec<Listed>,
    },
    Added {
        name: Name,
        token: String,
        url: String,
        qr: Vec<String>,
        moderator: bool,
        #[serde(flatten)]
        spread: Spread,
        #[serde(skip)]
        is_renewal: bool,
    },
    Confirmed {
        #[serde(flatten)]
        outcome: ConfirmedAccounts,
        /// The id of their secret, if the group has one.
        secret: Option<String>,
        #[serde(skip)]
        is_rotating: bool,
    },
    Removed {
        name: String,
        closed: bool,
        unreached: Vec<Name>,
        #[serde(skip_serializing_if = "Option::is_none")]
        notice: Option<String>,
        #[serde(flatten)]
        url: GuestUrl,
        #[serde(flatten)]
        level: LevelNotice,
    },
    Switched {
        #[serde(flatten)]
        state: Closed,
        #[serde(flatten)]
        spread: Spread,
    },
}

#[derive(Debug, Serialize)]
pub(crate) struct Listed {
    pub(crate) person: String,
    pub(crate) name: Name,
    pub(crate) nick: Option<Name>,
    pub(crate) role: &'static str,
    pub(crate) here: bool,
    pub(crate) lapsed: bool,
    #[serde(skip)]
    pub(crate) is_restored: bool,
}

const RENEWED: &str = "\nthe earlier link is signed out; if a phone was lost, also change where its pages are sent";
const STILL_OPEN: &str = "whoever has the guest URL can join: `web close` stops that";
pub(crate) const CLOSED: &str = "the guest URL admits nobody new until `web open`";

impl PeopleReply {
    /// `warning` returns what a person must know about a link.
    pub(crate) fn shown(&self, warning: fn(&str) -> &'static str) -> Shown {
        let door = |is_closed: &bool| if *is_closed { CLOSED } else { STILL_OPEN };
        match self {
            Self::Listed { closed, people } => Shown::Answer(format!("{}\n{}", rows(people), door(closed))),
            Self::Added { name, url, spread, is_renewal, .. } => Shown::Command(format!(
                "{}\n{url}{}\n**this link is {name}'s password, for every device, and is not shown again{}**{}",
                qr::draw(url).unwrap_or_default(),
                warning(url),
                notices::unreached(&spread.unreached),
                if *is_renewal { RENEWED } else { "" },
            )),
            Self::Confirmed { outcome, secret, is_rotating } => {
                let secret = if *is_rotating { secret.as_deref() } else { None };
                Shown::Answer(confirmed(outcome, secret))
            }
            Self::Removed { name, closed, unreached, notice, url, level } => Shown::Answer(format!(
                "{} is signed out on every device{}{}{}{}",
                escape(name),
                notices::unreached(unreached),
                if url.text().is_none() && (*closed || url.lets_back_in) {
                    format!("\n{}", door(closed))
                } else {
                    url.lines()
                },
                notice.as_ref().map(|notice| format!("\n{notice}")).unwrap_or_default(),
                level.line()
            )),
            Self::Switched { state: Closed { closed: true }, spread } => {
                Shown::Answer(format!("{CLOSED}, and nobody is signed out{}", notices::unreached(&spread.unreached)))
            }
            Self::Switched { spread, .. } => {
                Shown::Answer(format!("the guest URL admits newcomers{}", notices::unreached(&spread.unreached)))
            }
        }
    }
}

/// Returns the addition to the reply to `web new`.
pub(crate) fn lapsed(accounts: &[Name]) -> String {
    if accounts.is_empty() {
        return String::new();
    }
    format!(
        "\n**the accounts of {} are signed out too: `person confirm` lets their links work again, and `person renew` \
         gives new ones**",
        list(accounts)
    )
}

/// `secret` is given if others are accepted too.
fn confirmed(outcome: &ConfirmedAccounts, secret: Option<&str>) -> String {
    let ConfirmedAccounts { confirmed, restored, changed, spread, .. } = outcome;
    if confirmed.is_empty() {
        return "there is no account to confirm".into();
    }
    let unreached = notices::unreached(&spread.unreached);
    let mut lines = vec![match secret {
        Some(secret) => format!("the links of {} last as long as the secret {secret}{unreached}", list(confirmed)),
        None => format!("the links of {} work{unreached}", list(confirmed)),
    }];
    if let Some(secret) = secret
        && !changed
    {
        lines.push(format!("nothing has changed: if {secret} is the old secret, repeat this after `secret promote`"));
    }
    if !restored.is_empty() {
        lines.push(format!("these accounts come from a backup, and need `person renew`: {}", list(restored)));
    }
    lines.join("\n")
}

fn rows(people: &[Listed]) -> String {
    let row = |Listed { person, name, nick, role, here, lapsed, is_restored }: &Listed| {
        let state = match (lapsed, here) {
            (true, _) if *is_restored => "lapsed: renew",
            (true, _) => "lapsed: confirm or renew",
            (_, true) => "here",
            _ => "away",
        };
        let nick = nick.as_ref().filter(|nick| *nick != name).map(|nick| format!(" as {nick}")).unwrap_or_default();
        [name.to_string(), (*role).into(), person.clone(), format!("{state}{nick}")]
    };
    let mut rows = vec![["name", "role", "id", "state"].map(String::from)];
    rows.extend(people.iter().map(row));
    if people.is_empty() {
        "there is no account or guest: `person add NAME` creates an account".into()
    } else {
        table(&rows)
    }
}

//! The replies about accounts and the guest URL, as fields for programs and as text for people.

use folkmoot::text::escape;
use folkmoot::{Name, Spread};
use serde::Serialize;

use super::format::table;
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
    },
    Removed {
        name: String,
        closed: bool,
        unreached: Vec<Name>,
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
}

const STILL_OPEN: &str = "whoever has the guest URL can join: `web close` stops that";
pub(crate) const CLOSED: &str = "the guest URL admits nobody new until `web open`";

impl PeopleReply {
    /// `warning` returns what a person must know about a link.
    pub(crate) fn shown(&self, warning: fn(&str) -> &'static str) -> Shown {
        let door = |is_closed: &bool| if *is_closed { CLOSED } else { STILL_OPEN };
        match self {
            Self::Listed { closed, people } => Shown::Answer(format!("{}\n{}", rows(people), door(closed))),
            Self::Added { name, url, spread, .. } => Shown::Command(format!(
                "{}\n{url}{}\n**this link is {name}'s password, for every device, and is not shown again{}**",
                qr::draw(url).unwrap_or_default(),
                warning(url),
                gaps(spread, "the name is not reserved"),
            )),
            Self::Removed { name, closed, unreached } => Shown::Answer(format!(
                "{} is signed out on every device{}\n{}",
                escape(name),
                notices::unreached(unreached),
                door(closed)
            )),
            Self::Switched { state: Closed { closed: true }, spread } => {
                Shown::Answer(format!("{CLOSED}, and nobody is signed out{}", gaps(spread, "it still admits guests")))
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
        "\n**the accounts of {} are signed out too, and are not paged: `person add` gives each a new link**",
        list(accounts)
    )
}

fn rows(people: &[Listed]) -> String {
    let row = |Listed { person, name, nick, role, here, lapsed }: &Listed| {
        let state = match (lapsed, here) {
            (true, _) => "lapsed: add again",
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

fn gaps(spread: &Spread, at_older: &str) -> String {
    let older = (!spread.older.is_empty()).then(|| format!("; {at_older} at {}, until upgraded", list(&spread.older)));
    older.unwrap_or_default() + &notices::unreached(&spread.unreached)
}
